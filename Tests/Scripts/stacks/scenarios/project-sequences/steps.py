"""Generates what the owners of a project edit and type."""

import dataclasses
import random

# It counts its start outside its volumes and in its log, and reports it. The test's reply says that it is counted.
REPORT = (
    "echo >> /count; n=$$(wc -l < /count); echo start $$n; "
    "busybox wget -qO /dev/null http://192.0.2.254:8000/$$n/$$SIDE/"
)
SERVER = "exec sleep 9999"
ONE_SHOTS = ("seed", "migrate", "restore")


@dataclasses.dataclass
class File:
    """The project's Compose file, and the options that it is read with."""

    key: str = "data"
    is_external: bool = False
    has_cache: bool = True
    seed_has_profile: bool = False
    restore_status: int = 0
    has_override: bool = False

    @property
    def volume(self):
        return "shop_live" if self.has_override else f"shop_{self.key}"

    def active(self, has_profile):
        return [name for name, service in self.services().items() if has_profile or "profiles" not in service]

    def services(self):
        def program(name, command, **keys):
            common = {"image": "box:1", "environment": ["SIDE"], "stop_signal": "SIGKILL"}
            return common | {"command": ["sh", "-c", f"{REPORT}{name}; {command}"]} | keys

        data, tools = f"{self.key}:/data", {"profiles": ["tools"]}
        return {
            "db": program("db", SERVER, restart="always", volumes=[data, "/anonymous"]),
            "web": program(
                "web",
                SERVER,
                restart="always",
                volumes=["./files:/files:ro"] + ["cache:/cache"] * self.has_cache,
                depends_on={"migrate": {"condition": "service_completed_successfully"}},
            ),
            "migrate": program("migrate", "exit 0", volumes=["./files:/files:ro"]),
            "seed": program("seed", "echo seed >> /data/log", volumes=[data], **tools if self.seed_has_profile else {}),
            "restore": program(
                "restore",
                f"cat /files/dump > /data/rows; exit {self.restore_status}",
                restart="no",
                volumes=[data, "./files:/files:ro"],
                depends_on=["db"],
                **tools,
            ),
        }

    def texts(self):
        """The documents by their file names."""
        own = {"external": True, "name": f"shop_{self.key}"} if self.is_external else None
        return {
            "compose.yaml": {"name": "shop", "services": self.services(), "volumes": {self.key: own, "cache": None}},
            "live.yaml": {"volumes": {self.key: {"name": "shop_live", "external": False}}},
        }


@dataclasses.dataclass
class Step:
    """A command in Compose's words, or another kind of change."""

    verb: str
    services: tuple = ()
    has_profile: bool = False
    # Whether it has -p in place of the files.
    is_by_name: bool = False
    # The field of `File` that it changes.
    edit: str = ""


def steps(seed, count):
    """Begins with a deploy. A command that destroys the project is followed by one."""
    dice = random.Random(seed)
    yield Step("up")
    weights = {"up": 2, "restore": 4, "edit": 6, "rename": 3, "move": 2, "stop": 1, "start": 2, "restart": 3}
    weights |= {"down": 1, "down -v": 4, "reset": 1}
    for verb in dice.choices(list(weights), list(weights.values()), k=count):
        options = {"has_profile": dice.random() < 0.25, "is_by_name": dice.random() < 0.25}
        if verb == "restore":
            yield Step("up", ("restore",))
        elif verb == "edit":
            yield Step(verb, edit=dice.choice([field.name for field in dataclasses.fields(File)]))
        elif verb in ("stop", "start", "restart"):
            yield Step(verb, dice.choice([(), (), (), ("db",), ("web",), ("seed",), ("restore",)]), **options)
        elif verb == "up":
            yield Step(verb, has_profile=options["has_profile"])
        else:
            yield Step(verb, **options if verb == "down -v" else {})
        if verb in ("down", "down -v", "reset"):
            yield Step("up")

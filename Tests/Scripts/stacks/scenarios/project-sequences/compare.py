"""Gives the same steps to Waggle and to plain Compose, and compares what runs and what is deleted.

usage: compare.py WAGGLE FOLDER STEPS SEED...
FOLDER has the nodes' sockets. Each fault names its property: 1 for a command that runs again, 2 for a deleted volume,
4 for a reset, 5 for a lost container. The commands correspond as in the table of docs/guides/compose.md.
"""

import collections
import concurrent.futures
import http.server
import json
import os
import pathlib
import re
import subprocess
import sys
import threading
import time

from steps import ONE_SHOTS, File, Step, steps

WAGGLE, WORK = sys.argv[1], pathlib.Path(sys.argv[2])
starts = collections.Counter()
# The counter and the node's address at each program's last start.
counters = {}


class Reports(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        count, *program = self.path.split("/")[1:]
        starts[tuple(program)] += 1
        counters[tuple(program)] = int(count), self.client_address[0]
        self.send_response(200)
        self.end_headers()

    def log_message(self, *_):
        pass


class Fault(Exception):
    pass


def expect(condition, text):
    if not condition:
        raise Fault(text)


def run(words, socket, side="", folder=None):
    variables = {"DOCKER_HOST": f"unix://{WORK}/{socket}", "WAGGLE_SOCKET": f"{WORK}/{socket}", "SIDE": side}
    options = {"stdin": subprocess.DEVNULL, "stdout": subprocess.PIPE, "stderr": subprocess.STDOUT, "text": True}
    return subprocess.run(words, cwd=folder, env=os.environ | variables, timeout=200, **options)


def engine(node, *words):
    """Asks the engine itself."""
    return run(["docker", *words], f"{node}/engine/engine.sock").stdout.split()


def volumes(*nodes):
    """Without anonymous volumes, and those that were set aside."""
    return {name for node in nodes for name in engine(node, "volume", "ls", "-q") if re.fullmatch(r"shop_\w+", name)}


def composes_containers():
    """Each with its service."""
    words = engine(3, "ps", "-a", "--format", '{{.Label "com.docker.compose.service"}} {{.ID}}')
    return set(zip(words[::2], words[1::2]))


class Series:
    """Both projects, and what has to be true of Waggle's."""

    def __init__(self, seed):
        self.file = File()
        self.folder = WORK / f"{seed}-0"
        (self.folder / "files").mkdir(parents=True)
        (self.folder / "files/dump").write_text("dump\n")
        self.node = 1
        # The volume of each deployed service, and the rows of each volume.
        self.deployed = {}
        self.rows = collections.defaultdict(list)
        self.runs = collections.Counter()
        self.is_up = False
        # That of the deployed restore.
        self.status = 0
        self.count = 0
        self.said = ""
        # The services that Compose has recreated, or that Waggle may, since their last start under Waggle.
        self.recreated = set()
        starts.clear()
        counters.clear()

    def options(self, step):
        if step.is_by_name:
            return ["-p", "shop"]
        files = ["-f", "compose.yaml", "-f", "live.yaml"] * self.file.has_override
        return files + ["--profile", "tools"] * step.has_profile

    def waggle(self, *words, status=0):
        done = run([WAGGLE, *words], f"{self.node}/waggle.sock", "waggle", self.folder)
        self.said = done.stdout
        expect(status in (None, done.returncode), f"waggle {' '.join(words)} exits with {done.returncode}")
        return done.returncode

    def compose(self, *words):
        run(["docker", "compose", *words], "3/engine/engine.sock", "compose", self.folder)
        end = time.monotonic() + 60
        while any(name in " ".join(engine(3, "ps", "--format", "{{.Names}}")) for name in ONE_SHOTS):
            expect(time.monotonic() < end, "Compose's one-shots do not end")
            time.sleep(0.2)

    def both(self, theirs, ours):
        with concurrent.futures.ThreadPoolExecutor() as pool:
            other = pool.submit(self.compose, *theirs)
            ours()
            other.result()

    def ran(self, names):
        self.runs.update(name for name in names if name in ONE_SHOTS)
        if "restore" in names:
            self.rows[self.deployed["restore"]] = ["dump"]

    def up(self, step, flags=()):
        names = [*step.services, "db"] if step.services else self.file.active(step.has_profile)
        status = self.file.restore_status if "restore" in names else 0

        def deploy():
            words = ["deploy", *self.options(step), *flags, *step.services]
            found = self.waggle(*words, status=None)
            if "take the project over without that mount" in self.said:
                return
            if advice := re.search(r"refused: .*'docker (service rm [^']*)'", self.said):
                run(["docker", *advice[1].split()], f"{self.node}/waggle.sock")
            if advice := re.search(r"refused: .*'waggle (volume move [^']*)'", self.said):
                self.waggle(*advice[1].split())
                found = self.waggle(*words, status=None)
            expect(found == status, f"the deploy exits with {found}")

        self.both([*self.options(step), "up", "-d", *step.services], deploy)
        if "take the project over without that mount" in self.said:
            for has_cache in (False, True):
                self.file.has_cache = has_cache
                self.write_files()
                self.up(step, flags)
            return
        self.deployed |= dict.fromkeys(names, self.file.volume)
        self.ran(names)
        self.is_up = True
        if "restore" in names:
            self.status = status

    def rename(self, step):
        self.folder = self.folder.rename(self.folder.with_name(self.folder.name + "0"))
        # An external volume has to exist on the deploying node.
        if self.count % 2 and not self.file.is_external:
            self.node = 3 - self.node
        self.up(step, ["--take-over"])

    def home(self):
        homes = json.loads(run([WAGGLE, "volume", "ls", "--json"], "1/waggle.sock").stdout)
        return next(int(home["node"][-1]) for home in homes if home["task"] == "shop_db.1")

    def move(self, _):
        if self.is_up and not self.file.is_external:
            self.waggle("volume", "move", "shop_db.1", f"node{3 - self.home()}")

    def edit(self, step):
        old = getattr(self.file, step.edit)
        if step.edit == "key":
            self.file.key, self.file.is_external = "data17" if old == "data" else "data", False
        elif step.edit != "is_external" or old or f"shop_{self.file.key}" in volumes(self.node) & volumes(3):
            setattr(self.file, step.edit, type(old)(not old))

    def control(self, step):
        if not set(step.services) <= self.deployed.keys():
            return
        names = () if step.verb == "stop" else step.services
        # A restore on another node than its data would wait for a move.
        if "restore" in names and (self.home() != self.node or self.deployed["restore"] != self.deployed["db"]):
            return
        if "seed" in names and self.deployed["seed"] != self.deployed["db"]:
            return
        status = self.status if "restore" in names else 0
        words = [*self.options(step), step.verb, *step.services]
        self.both(words, lambda: self.waggle("project", step.verb, *self.options(step), *step.services, status=status))
        self.ran(names)
        if step.verb == "stop":
            self.is_up = self.is_up and step.services not in ((), ("db",))
        else:
            self.is_up = self.is_up or step.services in ((), ("db",))

    def down(self, step):
        # `waggle project down` removes the services of all profiles.
        self.both(["-p", "shop", "down"], lambda: self.waggle("project", "down", *self.options(step)))
        self.deployed, self.is_up = {}, False

    def down_with_volumes(self, step):
        ours, theirs = volumes(1, 2), volumes(3)
        words = ["project", "down", *self.options(step), "-v", "-y"]
        self.both([*self.options(step), "down", "-v"], lambda: self.waggle(*words))
        if step.is_by_name:
            # Of two volumes that have had the same key in the file, Compose deletes either one in each run.
            self.compose("-p", "shop", "down", "-v")
        kept, left = volumes(3), volumes(1, 2)
        expect(ours & kept <= left, f"property 2: Compose keeps {sorted(ours & kept - left)}")
        for name in left:
            expect(f"the volume {name} on" in self.said, f"property 2: {name} stays, and is not listed")
        for name in left & theirs - kept:
            expect(re.search(f"{name} on .* (external|owner)", self.said), f"{name} stays without a reason")
        names = engine(1, "volume", "ls", "-q") + engine(2, "volume", "ls", "-q")
        expect(not any(re.fullmatch(r"shop_db-anonymous.*\.1", name) for name in names), "an anonymous volume stays")
        for name in ours - left:
            self.rows[name] = []
        self.compose("-p", "shop", "down")
        self.deployed, self.is_up = {}, False
        self.file.is_external &= f"shop_{self.file.key}" in left & kept

    def reset(self, step):
        name, home = self.deployed["db"], self.home()
        self.down(step)
        engine(3, "volume", "rm", name)
        done = run(["docker", "volume", "rm", name], f"{home}/waggle.sock")
        expect(done.returncode == 0, f"property 4: {done.stdout}")
        self.rows[name] = []
        self.file.is_external &= name != f"shop_{self.file.key}"

    def write_files(self):
        for name, document in self.file.texts().items():
            (self.folder / name).write_text(json.dumps(document))

    def compare_files(self, name, earlier, runs):
        count, node = counters["waggle", name]
        if name == "migrate":
            expect(count == 1, f"property 5: a run of the job {name} has the files of {count - 1} earlier ones")
        elif earlier and name not in self.recreated and node == earlier[1]:
            expect(count == earlier[0] + runs, f"property 5: {name} has counted {count} after {earlier[0]}")
        self.recreated.discard(name)
        log = run(["docker", "logs", f"shop-{name}-1"], "1/waggle.sock").stdout.split("\n")[-count - 1 : -1]
        expect(log == [f"start {n + 1}" for n in range(count)], f"property 5: {name} has the log {log}")

    def take(self, step):
        self.count += 1
        self.write_files()
        before, counted, containers = starts.copy(), counters.copy(), composes_containers()
        verbs = dict.fromkeys(["stop", "start", "restart"], self.control) | {"down -v": self.down_with_volumes}
        verbs.get(step.verb, getattr(self, step.verb, None))(step)
        for name in ONE_SHOTS:
            ours, theirs = ((starts - before)[side, name] for side in ("waggle", "compose"))
            total = starts["waggle", name]
            expect(total == self.runs[name], f"property 1: {name} has run {total} times, and not {self.runs[name]}")
            expect(ours <= theirs or name in step.services, f"property 1: {name} runs, and does not under Compose")
        self.recreated |= {name for name, _ in containers ^ composes_containers()}
        if step.verb in ("rename", "move"):
            self.recreated |= self.file.services().keys()
        for name in self.file.services():
            if runs := (starts - before)["waggle", name]:
                self.compare_files(name, counted.get(("waggle", name)), runs)
        if self.is_up:
            rows = self.rows[self.deployed["db"]]
            rows.append(str(self.count))
            command = f"echo {self.count} >> /data/rows; cat /data/rows"
            found = run(["docker", "exec", "shop-db-1", "sh", "-c", command], "1/waggle.sock").stdout.split()
            expect(found == rows, f"the database has the rows {found}, and not {rows}")

    def remove(self):
        self.both(["-p", "shop", "down"], lambda: self.waggle("project", "down", "-p", "shop", "-v", "-y"))
        for node in (1, 2, 3):
            for name in engine(node, "volume", "ls", "-q"):
                run(["docker", "volume", "rm", name], f"{node}/waggle.sock")


def main(count, seeds):
    server = http.server.ThreadingHTTPServer(("192.0.2.254", 8000), Reports)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    faults = 0
    for seed in seeds:
        series = Series(seed)
        try:
            for step in [*steps(seed, count), Step("restart")]:
                print(f"seed {seed}, step {series.count + 1}: {step}", flush=True)
                series.take(step)
        except Fault as fault:
            print(f"FAILED: seed {seed}, step {series.count}: {fault}\n{series.file}\n{series.said}", flush=True)
            faults += 1
        series.remove()
    return faults


sys.exit(bool(main(int(sys.argv[3]), map(int, sys.argv[4:]))))

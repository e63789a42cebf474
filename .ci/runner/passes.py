"""Keeps .ci/passed.txt: the checks that have passed, each with a digest of its commands and source files."""

import functools
import hashlib
import json
import os
import pathlib
import re
import subprocess
from collections.abc import Iterable

from runner.table import ROOT, Check, Table, with_needs

FILE = ROOT / ".ci/passed.txt"
HEADER = "# The checks that have passed, with the digests of their inputs. .ci/tests writes this file.\n"


@functools.cache
def targets() -> dict[str, tuple[str, list[str]]]:
    """The folder of each target of the manifest, and the targets and plugins that it uses."""
    everything = {"WAGGLE_SUITE": "unit quick full peers release", "WAGGLE_WITH": "benchmarks replay"}
    words = ["swift", "package", "--scratch-path", ".build-manifest", "dump-package"]
    found = {}
    for target in json.loads(subprocess.check_output(words, cwd=ROOT, env=os.environ | everything))["targets"]:
        uses = target["dependencies"] + (target.get("pluginUsages") or [])
        found[target["name"]] = (target["path"], [use[kind][0] for use in uses for kind in use if kind != "product"])
    return found


@functools.cache
def linked(target: str) -> set[str]:
    """The paths of all sources that a target is built from."""
    folder, uses = targets()[target]
    return {"Package.swift", folder}.union(*map(linked, uses))


@functools.cache
def versions() -> str:
    """The packages that the manifest resolves to, each with its version."""
    words = ["swift", "package", "--scratch-path", ".build-manifest", "resolve"]
    if not (ROOT / "Package.resolved").exists():
        subprocess.run(words, cwd=ROOT, check=True, capture_output=True)
    pins = json.loads((ROOT / "Package.resolved").read_text())["pins"]
    return ", ".join(sorted(f"{pin['identity']} {pin['state']['version']}" for pin in pins))


def content(file: pathlib.Path) -> bytes:
    """Of a page, only the command blocks and the headings by which a script finds them."""
    if file.suffix != ".md":
        return file.read_bytes()
    return b"\n".join(re.findall(rb"(?m)^#.*\n|(?:^    .*\n)+", file.read_bytes()))


@functools.cache
def files(pattern: str) -> dict[str, str]:
    """The digest of each file that a pattern names, or that is in a folder that it names and is no page."""
    found = {}
    for path in ROOT.glob(pattern):
        for file in [path, *(inner for inner in path.rglob("*") if inner.suffix != ".md")]:
            if file.is_file() and "__pycache__" not in file.parts:
                digest = hashlib.sha256(content(file)).hexdigest()
                found[str(file.relative_to(ROOT))] = f"{digest} {file.stat().st_mode & 0o100}"
    return found


def with_imports(patterns: Iterable[str]) -> set[str]:
    """The patterns, and the modules that their Python files import from their own folders."""
    found, waiting = set(), list(patterns)
    while waiting:
        pattern = waiting.pop()
        if pattern not in found:
            found.add(pattern)
            for script in (pathlib.Path(name) for name in files(pattern) if name.endswith(".py")):
                modules = re.findall(r"(?m)^(?:from|import) (\w+)", (ROOT / script).read_text())
                waiting += [str(script.with_name(f"{module}.py")) for module in modules]
    return found


def inputs(check: Check, table: Table) -> dict[str, str]:
    """The scripts in a check's command, what its suite links, and what it and its needs read."""
    words = [word for word in check.command.split() if re.match(r"(\.ci|Tests|fixtures)/", word)]
    words += [f"@{check.suite}Tests"] if check.suite else []
    words += [word for part in with_needs([check], table) for word in part.details["reads"]]
    patterns = with_imports(path for word in words for path in (linked(word[1:]) if word[0] == "@" else [word]))
    found = {name: digest for pattern in patterns for name, digest in files(pattern).items()}
    return found | ({"Package.resolved": versions()} if "Package.swift" in found else {})


def digest(check: Check, table: Table) -> str:
    """The same in every checkout of these sources that resolves to the same packages."""
    commands = sorted((part.command, part.only, part.without) for part in with_needs([check], table))
    return hashlib.sha256(json.dumps([commands, inputs(check, table)], sort_keys=True).encode()).hexdigest()[:32]


def variables(check: Check, table: Table) -> list[str]:
    """The variables of this process that change what a check does, such as SEEDS."""
    scripts = [ROOT / name for name in inputs(check, table) if name.startswith("Tests/Scripts/")]
    text = check.command + "".join(map(pathlib.Path.read_text, scripts))
    read = re.findall(r'(?:\$\{|environ\.get\(")([A-Z_]+)(?::-|")', text)
    given = [name for name, value in os.environ.items() if value and name != "WAGGLE_STRICT"]
    return [name for name in given if name in read or name.startswith("WAGGLE_")]


def load() -> dict[str, str]:
    """The digests by the checks' names. A line that cannot be read counts as no pass."""
    text = FILE.read_text(errors="replace") if FILE.exists() else ""
    return dict(re.findall(r"(?m)^(\S+) ([0-9a-f]{32})$", text))


def record(check: Check, table: Table, before: str, has_passed: bool) -> None:
    """Keeps a pass unless the inputs have changed since the digest `before`. Any other result removes it."""
    files.cache_clear()
    versions.cache_clear()
    passes = {name: old for name, old in load().items() if name in table and name != check.name}
    if has_passed and digest(check, table) == before:
        passes[check.name] = before
    new = ROOT / f".build-checks/passed.{os.getpid()}"
    packages = f"# Packages: {versions()}\n" if (ROOT / "Package.swift").exists() else ""
    new.write_text(HEADER + packages + "".join(f"{name} {passes[name]}\n" for name in sorted(passes)))
    new.replace(FILE)

"""Reads .ci/checks.txt, the table of all checks."""

import dataclasses
import fnmatch
import pathlib
import re

ROOT = pathlib.Path(__file__).resolve().parents[2]
SUITE = re.compile(r"((?:\w+=\S+ )*)suite (\w+) ?(\S*)")


@dataclasses.dataclass
class Check:
    """One command, or some tests of one Swift suite."""

    name: str
    levels: list[str]
    needs: list[str]
    at_once: int
    flags: list[str]
    # Of a suite, only its variables.
    command: str
    # The words of the lines below its row, by their keys.
    details: dict[str, list[str]]
    suite: str = ""
    # Regular expressions for the suite's tests to run, and to leave out.
    only: str = ""
    without: str = ""


Table = dict[str, Check]


def names_of(words: list[str]) -> list[str]:
    """Expands a line `each`: names, files, the test types of a folder, and names to leave out."""
    names: list[str] = []
    for word in words:
        if word.endswith("/"):
            text = "\n".join(file.read_text() for file in sorted(ROOT.glob(f"{word}**/*.swift")))
            names += re.findall(r"(?m)^(?:struct|final class) (\w+)Tests\b", text)
        elif "*" in word:
            names += [file.stem.removesuffix("Tests") for file in sorted(ROOT.glob(word))]
        elif not word.startswith("-"):
            names.append(word)
    return [name for name in names if f"-{name}" not in words]


def details_of(lines: list[str]) -> dict[str, list[str]]:
    """Joins the lines with the same key, and expands one pair of braces in each word."""
    details: dict[str, list[str]] = {key: [] for key in ("each", "except", "reads", "with", "bin")}
    for key, *words in map(str.split, lines):
        for word in words:
            start, choices, end = re.split("[{}]", word) if "{" in word else ("", word, "")
            details[key] += [start + choice + end for choice in choices.split(",")]
    return details


def load() -> Table:
    """All checks by name, in the table's order. The first row with a name counts."""
    text = re.sub(r"(?m)^(#.*)?\n", "", (ROOT / ".ci/checks.txt").read_text())
    blocks = [block.splitlines() for block in re.split(r"\n(?=\S)", text)]
    rules = [(row.removeprefix("when "), lines) for row, *lines in blocks if row.startswith("when ")]
    table: Table = {}
    for row, *lines in (block for block in blocks if not block[0].startswith("when ")):
        pattern, *columns, template = row.split(maxsplit=4)
        levels, needs, (at_once, *flags) = ([] if column == "-" else column.split(",") for column in columns)
        for name in names_of(details_of(lines)["each"]) if "*" in pattern else [""]:
            command = template.replace("{name}", name)
            more = [match.expand(line) for rule, own in rules if (match := re.search(rule, command)) for line in own]
            details = details_of(lines + more)
            check = Check(pattern.replace("*", name), levels, needs, int(at_once), flags, command, details)
            if parts := SUITE.fullmatch(command):
                check.command, check.suite, tests = parts.groups()
                check.only = rf"^{check.suite}Tests\.({tests})"
            table.setdefault(check.name, check)
    for check in table.values():
        others = [table[name] for pattern in check.details["except"] for name in fnmatch.filter(table, pattern)]
        check.without = "|".join(other.only for other in others if other.suite == check.suite)
    return table


def with_needs(checks: list[Check], table: Table) -> list[Check]:
    """The checks and all that they need, in the table's order."""
    found = {check.name: check for check in checks}
    while missing := {need for check in found.values() for need in check.needs} - found.keys():
        found |= {name: table[name] for name in missing}
    return [found[name] for name in table | found if name in found]

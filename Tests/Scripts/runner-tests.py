#!/usr/bin/env python3
"""Tests .ci/tests and .ci/build in small projects, and the real table against the real tests.

usage: runner-tests.py DEBUG OPTIMISED [TEST...]
The folders have the test programs that `.ci/run` builds.
"""

import contextlib
import io
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import time
import unittest
from unittest import mock

sys.dont_write_bytecode = True
ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / ".ci"))
from runner import passes, table
from runner.results import Result
from runner.schedule import Schedule

TABLE = table.load()
FOLDERS = dict(zip(["debug", "optimised"], sys.argv[1:3]))


def eventually(condition):
    end = time.monotonic() + 60
    while not condition():
        assert time.monotonic() < end
        time.sleep(0.1)


class SmallProject(unittest.TestCase):
    """Has the checks a, b and c, whose scripts note their runs."""

    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())) / "one"
        shutil.copytree(ROOT / ".ci", self.root / ".ci", ignore=shutil.ignore_patterns("passed.txt"))
        rows = "build - - 1 test ! -e broken\n  reads source\n"
        rows += "* ci,proof,bench build 1,retry echo {name} >> ran; sh Tests/Scripts/{name}\n  each a b c\n"
        self.write(".ci/checks.txt", rows)
        for name in ["source", "Tests/unsteady.txt", "Tests/Scripts/a", "Tests/Scripts/b", "Tests/Scripts/c"]:
            self.write(name, "")
        self.enterContext(mock.patch.dict(os.environ, {key: os.environ[key] for key in ("PATH", "HOME")}, clear=True))

    def write(self, name, text):
        (self.root / name).parent.mkdir(parents=True, exist_ok=True)
        (self.root / name).write_text(text)

    def command(self, words, status=0, **variables):
        done = subprocess.run(words, cwd=self.root, env=os.environ | variables, capture_output=True, text=True)
        self.assertEqual(done.returncode, status, done.stdout + done.stderr)
        return done.stdout

    def ran(self, words, status=0, **variables):
        self.write("ran", "")
        self.output = self.command([sys.executable, ".ci/tests", *words.split()], status, **variables)
        return (self.root / "ran").read_text().replace("\n", "")

    def expect_pending(self, names):
        self.ran("pending proof", status=int(bool(names)))
        self.assertEqual(self.output.split(), list(names))

    def test_a_killed_run_leaves_no_daemon_and_goes_on_in_another_checkout(self):
        self.write("Tests/Scripts/b", "[ -e pid ] || { (setsid sleep 300 & echo $! > new; mv new pid); sleep 300; }")
        with subprocess.Popen([self.root / ".ci/tests", "proof"], stdout=subprocess.DEVNULL) as runner:
            eventually((self.root / "pid").exists)
            runner.kill()
        eventually(lambda: not os.path.exists(f"/proc/{int((self.root / 'pid').read_text())}"))
        self.root = shutil.copytree(self.root, self.root.with_name("two"), copy_function=shutil.copy)
        self.expect_pending("bc")
        self.assertEqual(self.ran("proof"), "bc")
        self.expect_pending("")

    def test_only_checks_with_changed_inputs_run_again(self):
        self.assertEqual([self.ran("proof"), self.ran("proof")], ["abc", ""])
        self.write("Tests/Scripts/b", "true")
        self.assertEqual([self.ran("bench"), self.ran("bench")], ["b", "abc"])
        self.write("source", "new")
        self.assertEqual([self.ran("proof"), self.ran("proof c", AGAIN="1")], ["abc", "c"])

    def test_only_the_commands_of_a_page_count(self):
        with (self.root / ".ci/checks.txt").open("a") as rows:
            rows.write("when Scripts/b\n  reads page.md\n")
        self.write("page.md", "# Title\nType this:\n\n    waggle deploy\n")
        self.ran("proof")
        self.write("page.md", "# Title\nA correction.\n\nRun:\n\n    waggle deploy\n\n| a | 0.65 ms |\n")
        self.expect_pending("")
        self.write("page.md", "# Title\nRun:\n\n    waggle deploy --detach\n")
        self.expect_pending("b")

    def test_another_version_of_a_package_removes_a_pass(self):
        def resolve(version, revision):
            pin = {"identity": "swift-nio", "state": {"version": version, "revision": revision}}
            self.write("Package.resolved", json.dumps({"pins": [pin]}))

        with (self.root / ".ci/checks.txt").open("a") as rows:
            rows.write("when Scripts/c\n  reads Package.swift\n")
        self.write("Package.swift", "")
        resolve("2.1.0", "a")
        self.ran("proof")
        self.assertIn("swift-nio 2.1.0", (self.root / ".ci/passed.txt").read_text())
        resolve("2.1.0", "b")
        self.expect_pending("")
        resolve("2.2.0", "b")
        self.expect_pending("c")

    def test_ci_ignores_the_passes(self):
        self.ran("proof a")
        self.assertEqual(self.ran("ci"), "abc")
        self.expect_pending("bc")

    def test_skips_other_variables_and_edits_during_a_run_are_no_pass(self):
        self.write("Tests/Scripts/a", "echo 1 passed, 0 failed, 1 skipped")
        self.write("Tests/Scripts/b", "echo ${SEEDS:-1 2 3}")
        self.write("Tests/Scripts/c", "echo new > source")
        self.ran("proof", status=1, SEEDS="1")
        self.expect_pending("abc")
        self.write("source", "")
        self.expect_pending("abc")

    def test_nothing_passes_without_its_build(self):
        self.write("broken", "")
        self.assertEqual(self.ran("proof", status=1), "")
        self.expect_pending("abc")

    def test_a_failure_removes_a_pass_and_names_its_step(self):
        self.write("Tests/Scripts/a", "[ ! -e bad ] || { echo FAILED: step 2; exit 1; }")
        self.ran("proof")
        self.write("bad", "")
        self.assertEqual(self.ran("proof", status=1, AGAIN="1"), "abcaa")
        self.assertEqual(self.output.splitlines()[-2:], ["failed: a: step 2", "2 passed, 1 failed, 0 skipped"])
        self.expect_pending("a")

    def test_the_cpu_time_includes_a_daemon(self):
        self.write("busy.py", "import time\nwhile time.process_time() < 2: pass\nopen('done', 'w')\ntime.sleep(300)")
        self.write("Tests/Scripts/a", "(setsid python3 busy.py &); until [ -e done ]; do sleep 0.2; done")
        self.ran("ci a")
        self.assertGreaterEqual(int(re.search(r"(\d+) +\d+  a\n", self.output)[1]), 2)

    def test_wrong_names_run_nothing(self):
        for words in ("prof", "proof a d", "bench x", "pending prof", "steady . 0"):
            self.assertEqual(self.ran(words, status=2), "")

    def test_a_warning_fails_only_a_strict_build_also_if_the_file_is_compiled_already(self):
        manifest = 'import PackageDescription\nlet package = Package(name: "A", targets: [.target(name: "A")])'
        self.write("Package.swift", f"// swift-tools-version: 6.2\n{manifest}")
        self.write("Sources/A/A.swift", "func a() { let unused = 1 }")
        self.command([".ci/build", "debug"])
        self.assertRegex(self.command([".ci/build", "debug"], 1, WAGGLE_STRICT="1"), "FAILED: .*A.swift.*unused")
        self.write("Sources/A/A.swift", "func a() {}")
        self.command([".ci/build", "debug"], WAGGLE_STRICT="1")


class RealTable(unittest.TestCase):
    def readers(self, path):
        checks = [check for check in TABLE.values() if {"proof", "machine"} & set(check.levels)]
        return {check.name for check in checks if path in passes.inputs(check, TABLE)}

    def test_a_scenario_is_an_input_only_of_itself(self):
        self.assertEqual(self.readers("Tests/Scripts/stacks/scenarios/doctor/check.sh"), {"stack/doctor"})
        guests = {"guest/volumes/encryption/restarts"}
        self.assertEqual(self.readers("Tests/Scripts/machine/scenarios/volumes.sh"), guests)
        self.assertEqual(self.readers(".ci/passed.txt"), set())

    def test_an_edit_repeats_only_the_checks_that_read_the_file(self):
        for path in (
            "docs/internals/performance.md",
            "Sources/Benchmarks/README.md",
            "Tests/Scripts/healing/growth.py",
        ):
            self.assertEqual(self.readers(path), set(), path)
        self.assertEqual(self.readers("Tests/Scripts/healing/ledger.py"), {"churn", "flows"})
        self.assertEqual(self.readers("fixtures/raft/frames.txt"), {"all/RaftWire", "mutations/raft"})
        self.assertLessEqual(self.readers("Package.resolved"), self.readers(".ci/runner/results.py"))
        self.assertLess({"all/Raft", "churn", "guest/arm64"}, self.readers("Package.resolved"))

    def test_each_fixture_that_a_suite_names_is_an_input(self):
        for check in (check for check in TABLE.values() if check.suite and "proof" in check.levels):
            inputs = passes.inputs(check, TABLE)
            code = "".join(file.read_text() for file in ROOT.glob(f"Tests/{check.suite}Tests/**/*.swift"))
            for path in re.findall(r'"[./]*(fixtures/[\w./-]+)"', code):
                self.assertTrue(any(name.startswith(path) for name in inputs), f"{check.name} reads {path}")

    def test_a_source_is_an_input_of_all_that_link_it(self):
        readers = self.readers("Sources/Wire/DockerWire/Task+JSON.swift")
        self.assertLess({"all/Routes", "stack/doctor", "guest/arm64", "upgrade/8212e2ad", "fuzz", "image"}, readers)
        self.assertNotIn("all/Raft", readers)

    def test_each_input_exists(self):
        for word in {word for check in TABLE.values() for word in check.details["reads"]}:
            self.assertTrue(passes.linked(word[1:]) if word[0] == "@" else passes.files(word), word)

    def test_each_file_that_a_scenario_names_is_an_input(self):
        for check in (check for check in TABLE.values() if check.name.startswith(("stack/", "guest/"))):
            inputs = passes.inputs(check, TABLE)
            for script in (ROOT / name for name in inputs if "/scenarios/" in name):
                for start, rest in re.findall(r"(\$root|\.\.)/([\w./-]+)", script.read_text()):
                    file = ((script.parent.parent if start == ".." else ROOT) / rest).resolve()
                    if file.is_file() and not rest.startswith(".build"):
                        self.assertTrue(str(file.relative_to(ROOT)) in inputs, f"{check.name} reads {file}")

    def test_each_suite_is_in_the_manifest_and_in_ci(self):
        suites = {f"{check.suite}Tests" for check in TABLE.values() if {"quick", "ci"} & set(check.levels)}
        folders = {folder.name for folder in ROOT.glob("Tests/*Tests")}
        self.assertEqual(folders - (suites & passes.targets().keys()), {"ReleaseTests"})

    def test_each_built_test_runs_once_before_a_release(self):
        checks = [check for check in TABLE.values() if check.suite and {"all", "proof"} & set(check.levels)]
        checks += [check for check in TABLE.values() if check.suite == "Peer" and "ci" in check.levels]
        for folder in FOLDERS.values():
            words = [f"{folder}/wagglePackageTests.xctest", "--testing-library", "swift-testing", "--list-tests"]
            for test in subprocess.check_output(words, text=True).split():
                count = sum(bool(re.search(check.only, test)) for check in checks)
                self.assertEqual(count, "PlantedTests" not in test, test)

    def test_of_the_planted_faults_only_a_rare_one_is_forgiven(self):
        for name in ("second", "third", "loss", "crash"):
            with tempfile.TemporaryDirectory() as folder, contextlib.redirect_stdout(io.StringIO()):
                row = ["planted", ["ci"], ["debug"], 1, ["retry"], f"WAGGLE_PLANTED={folder}", table.details_of([])]
                schedule = Schedule(TABLE, [table.Check(*row, "Peer", rf"PlantedTests/{name}\(")], [])
                schedule.results = {"packages": Result(), "debug": Result()}
                schedule.folders = FOLDERS
                schedule.run(schedule.checks)
                self.assertEqual(list(schedule.results["planted"].failures), [f"PeerTests.PlantedTests/{name}()"])
                schedule.retry()
                self.assertEqual(not schedule.results["planted"].failures, name == "third", name)


outcome = unittest.main(argv=[sys.argv[0], *sys.argv[3:]], exit=False).result
failed = len(outcome.failures + outcome.errors)
print(f"{outcome.testsRun - failed} passed, {failed} failed")
sys.exit(bool(failed))

# SPDX-License-Identifier: Apache-2.0
"""Runs the runner on small repositories."""

import os
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

RUNNER = [sys.executable, str(Path(__file__).resolve().parent)]
#: Starts a process that leaves the test's session, as kvd members do.
START_SERVER = "server = subprocess.Popen(['sleep', '600'], start_new_session=True)\n"


class RunTests(unittest.TestCase):
    def setUp(self) -> None:
        self.outside = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.root = self.outside / "repository"
        self.scripts = self.root / "Tests/Process/disks"
        self.scripts.mkdir(parents=True)
        self.variables = {
            "PATH": f"{Path(sys.executable).parent}:{os.environ['PATH']}",
            "PYTHONDONTWRITEBYTECODE": "1",
        }
        (self.root / ".gitignore").write_text(".test-results\n")
        self.git("init", "-q", "-b", "main")

    def git(self, *words: str) -> None:
        command = ["git", "-c", "user.name=test", "-c", "user.email=test@example.com", *words]
        subprocess.run(command, cwd=self.root, env=self.variables, check=True)

    def add(self, name: str, code: str = "", **fields: object) -> None:
        fields = {"topic": "'disks'", "tier": "'nightly'", "needs": [], "seconds": 1} | fields
        header = "".join(f"# {key} = {value}\n" for key, value in fields.items())
        text = f"# [test]\n{header}import os, signal, subprocess, sys\n{code}\n"
        (self.scripts / f"{name}.py").write_text(text)
        self.git("add", ".")
        self.git("commit", "-qm", name)

    def expect(
        self, arguments: str, code: int, text: str = "", tier: str = "nightly", **variables: str
    ) -> str:
        command = [RUNNER[0], f"{RUNNER[1]}/soak.py"] if tier == "soak" else [*RUNNER, tier]
        done = subprocess.run(
            [*command, *arguments.split()],
            cwd=self.root,
            env=self.variables | variables,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            check=False,
        )
        self.assertEqual(done.returncode, code, done.stdout)
        self.assertIn(text, done.stdout)
        return done.stdout

    def test_a_missing_or_wrong_declaration_is_an_error(self) -> None:
        for key, value, message in (
            ("tier", "'weekly'", "unknown tier 'weekly'"),
            ("needs", "['gpu']", "unknown need 'gpu'"),
            ("timd", "true", "unknown key 'timd'"),
            ("timed", "'no'", "wrong type"),
            ("expected_failure.reason", "'a bug'", "needs a reason and an output"),
        ):
            self.add("a", "", **{key: value})
            self.expect("", 2, message)
        (self.scripts / "a.py").write_text("print()")
        self.expect("", 2, "disks/a.py: no '# [test]' declaration")

    def test_parts_and_resumed_runs_add_up(self) -> None:
        for name in "ab":
            self.add(name, f"open('../ran', 'a').write('{name}')")
        self.expect("--part 1/2", 0, "PASSED: a selection")
        self.expect("--status", 1, "not run: b")
        self.expect("--resume", 0, "PASSED: the whole")
        self.expect("--status", 0, "2 PASS")
        self.assertEqual((self.outside / "ran").read_text(), "ab")
        self.add("c")
        self.expect("--status", 1, "not run: c")

    def write(self, name: str, text: str) -> None:
        (self.root / name).parent.mkdir(parents=True, exist_ok=True)
        (self.root / name).write_text(text)

    def test_an_edit_reruns_only_the_tests_that_it_can_affect(self) -> None:
        self.add("a")
        self.add("b", 'import a\nPAGE = "docs/b.yaml"')
        self.add("c", needs=["build-folder"])
        self.add("d", topic="'documentation'")
        for name, text, outdated in (
            ("docs/README.md", "new", "d"),
            ("docs/b.yaml", "new", "b d"),
            ("Tests/KVTests/New.swift", "new", "c"),
            ("Tests/Process/disks/a.py", (self.scripts / "a.py").read_text() + "\n", "a b"),
            ("Sources/kvd/main.swift", "new", "a b c d"),
        ):
            self.expect("--resume", 0)
            self.write(name, text)
            self.expect("--status", 1, f"not run: {outdated}\n")

    def test_passes_are_carried_over_with_their_commit_and_failures_run_again(self) -> None:
        self.add("a")
        self.add("b", "sys.exit(os.environ['KVD_TESTS_SEED'] == '7')")
        self.add("c", topic="'time'")
        commit = self.expect("--seed 7", 1).split()[3]
        self.write("Sources/kvd/main.swift", "no fix")
        self.assertIn("b --seed 7", self.expect("--resume --carry disks", 1, "2 to run"))
        self.expect("--status", 1, f"disks carried over from {commit}: a\n")

    def test_a_pass_is_not_carried_past_a_failure_or_a_change_of_its_script(self) -> None:
        self.add("a", "sys.exit(os.environ['KVD_TESTS_SEED'] == '7')")
        self.add("b")
        self.expect("--seed 7", 1)
        self.write("Sources/kvd/main.swift", "another version")
        self.expect("--seed 8", 0)
        self.write("Sources/kvd/main.swift", "no fix")
        self.add("b", "sys.exit(1)")
        self.expect("--resume --carry disks", 1, "2 FAIL")

    def test_a_soak_adds_up_its_counts_and_keeps_its_failures(self) -> None:
        code = "print('seeds=5', 'priority', os.nice(0))\nsys.exit(os.getenv('FAULT'))"
        self.add("a", code, arguments="{soak = ''}")
        self.add("b", "sys.exit(1)")
        self.expect("run --seed 1", 1, "run a: --seed 1", tier="soak", FAULT="a rare fault")
        self.expect("run --seed 2", 1, "seeds=10", tier="soak")
        (log,) = self.root.glob(".test-results/soak/logs/*/*.log")
        self.assertEqual(log.read_text(), "seeds=5 priority 19\na rare fault\n")
        self.expect("run a: --seed 1", 0, "1 failed, 0 open failures", tier="soak")
        self.assertIn("a rare fault", log.with_name("a.1.failed-1.log").read_text())
        self.expect("run", 1, "could not start", tier="soak", KVD_BIN="missing")

    def test_a_soak_runs_in_the_background_until_it_is_stopped(self) -> None:
        os.mkfifo(pipe := self.outside / "pipe")
        code = f"{START_SERVER}open('{pipe}', 'w').write(str(server.pid))\nsignal.pause()"
        self.add("a", code, arguments="{soak = ''}", timeout=300)
        self.expect("start", 0, tier="soak")
        server = pipe.read_text()
        self.expect("start", 2, "in progress", tier="soak")
        self.expect("stop", 0, "0 rounds", tier="soak")
        self.assertFalse(Path("/proc", server).exists())
        self.expect("status", 1, "Not running", tier="soak")

    def test_a_dirty_tree_does_not_count_for_the_commit(self) -> None:
        self.add("a")
        for name in (".gitignore", "untracked"):
            (self.root / name).write_text(".test-results\none\n")
            self.expect("", 0, "-dirty-")
            (self.root / name).write_text(".test-results\ntwo\n")
            self.expect("--status", 1, "not run: a")
            self.git("stash", "-qu")
            self.expect("--status", 1, "not run: a")

    def test_other_binaries_do_not_count_for_the_commit(self) -> None:
        self.add("a", needs=["binaries"])
        (self.outside / "kvd").touch(0o755)
        self.expect("", 0, KVD_BIN="..")
        self.expect("--status", 0, KVD_BIN="..")
        self.expect("--status", 1, "not run: a")
        (self.outside / "kvd").write_text("another")
        self.expect("--status", 1, "not run: a", KVD_BIN="..")

    def test_nothing_is_saved_after_the_tree_changes(self) -> None:
        self.add("a", "open('new', 'w')")
        self.assertIn("INCOMPLETE", self.expect("", 1, "its result is not saved"))
        (self.root / "new").unlink()
        self.expect("--status", 1, "not run: a")

    def test_a_failure_stands_until_its_seed_passes(self) -> None:
        self.add("a", "sys.exit(os.environ['KVD_TESTS_SEED'] == '7' and not os.getenv('FIXED'))")
        self.expect("--seed 7", 1, "reproduce: .ci/nightly a --seed 7")
        self.expect("--seed 8", 1, "--seed 7")
        self.expect("--status", 1, "--seed 7")
        self.expect("--resume", 1, "--seed 7")
        self.expect("--resume", 0, "earlier attempts that failed: 2", FIXED="1")

    def test_a_rerun_keeps_the_log_and_reports_of_a_failure(self) -> None:
        code = "os.mkdir(sys.argv[1])\nsys.exit(os.getenv('FAULT'))"
        self.add("a", code, arguments="{nightly = '{output}'}")
        self.expect("--seed 7", 1, FAULT="a rare fault")
        self.expect("--resume", 0)
        (folder,) = self.root.glob(".test-results/nightly/*")
        self.assertIn("a rare fault", (folder / "a.7.failed-1.log").read_text())
        self.assertTrue((folder / "a.7.failed-1").is_dir())

    def test_the_runner_alone_does_not_pass_the_whole_change_tier(self) -> None:
        self.add("a", tier="'change'")
        self.expect("", 0, "PASSED: the change tier without `swift test`", tier="change")
        self.expect("--status", 2, "no status", tier="change")

    def test_a_skip_is_not_a_pass(self) -> None:
        self.add("a", "print('skipped: ' + 'a long reason ' * 10)")
        output = self.expect("", 0, "INCOMPLETE")
        self.assertLessEqual(max(map(len, output.splitlines())), 80)
        self.expect("--status", 1, "1 SKIP")
        self.expect("--resume --strict", 1, "1 to run")

    def test_an_unexpected_pass_fails(self) -> None:
        known = "{reason = 'a bug', output = 'stale'}"
        self.add("a", "sys.exit(os.getenv('FAULT'))", expected_failure=known)
        self.expect("", 0, "1 XFAIL", FAULT="stale")
        self.expect("", 1, "1 XPASS")

    def test_settings_are_not_inherited(self) -> None:
        self.add("a", "sys.exit('KVD_VALUE_CACHE' in os.environ)")
        self.expect("", 0, KVD_VALUE_CACHE="0")
        self.expect("", 1, "FAIL  a+cold", CI_COLD="a")

    def test_independent_tests_run_side_by_side(self) -> None:
        os.mkfifo(self.outside / "pipe")
        for mode in "rw":
            self.add(mode, f"open('../pipe', '{mode}')", timeout=60)
        self.expect("--cores 2", 0, "2 PASS")

    def test_a_timeout_fails_the_test_and_spares_other_processes(self) -> None:
        bystander = self.enterContext(subprocess.Popen(["sleep", "600"]))
        self.addCleanup(bystander.kill)
        self.add("a", START_SERVER + "signal.pause()", timeout=1)
        self.expect("", 1, "not finished within 1 s")
        self.assertIsNone(bystander.poll())

    def test_an_interrupted_run_ends_its_servers_and_saves_no_result(self) -> None:
        os.mkfifo(self.outside / "pipe")
        self.add("a", START_SERVER + "open('../pipe', 'w').write(str(server.pid))\nsignal.pause()")
        quiet = subprocess.DEVNULL
        command = [*RUNNER, "nightly"]
        with subprocess.Popen(command, cwd=self.root, env=self.variables, stdout=quiet) as runner:
            server = (self.outside / "pipe").read_text()
            runner.terminate()
        self.assertEqual(runner.returncode, 1)
        self.assertFalse(Path("/proc", server).exists())
        self.expect("--status", 1, "not run: a")

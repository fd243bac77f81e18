# SPDX-License-Identifier: Apache-2.0
"""Reads shell commands from the documentation, and runs them as a reader would."""

import os
import re
import shutil
import subprocess
import textwrap
from contextlib import contextmanager

import environment
from cluster import expect
from script import say
from terminal import Terminal


def patience(command):
    """The seconds that a command may take. Only builds take long."""
    return 1500 if re.search(r"\bswift |lint-documentation", command) else 60


def blocks(text, language="sh"):
    """The code blocks of one language, without their indentation."""
    found = re.findall(rf"^ *```{language}\n(.*?)^ *```", text, re.DOTALL | re.MULTILINE)
    return [textwrap.dedent(block) for block in found]


def needs_packages(block):
    """True for a manifest that names other packages, and for a file of such a package."""
    is_manifest = block.startswith("// swift-tools-version")
    return "https://github.com/" in block if is_manifest else block.startswith("// Sources/")


def commands(text):
    """The commands of all shell blocks, with their continuation lines."""
    return [
        command
        for block in blocks(text)
        for command in re.split(r"(?<!\\)\n", block)
        if command.strip()
    ]


def page(name):
    return (environment.REPOSITORY / name).read_text()


def publish(folder, tag=None):
    """Makes a repository of the checkout's files as they are now, and returns its folder."""
    listing = ["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"]
    for name in subprocess.check_output(listing, cwd=environment.REPOSITORY, text=True).split("\0"):
        if (environment.REPOSITORY / name).is_file():
            (folder / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(environment.REPOSITORY / name, folder / name)
    git = ["git", "-c", "user.name=test", "-c", "user.email=test@localhost"]
    steps = ["init --initial-branch main", "add --force .", "commit --no-gpg-sign -m Release"]
    for words in steps + ([f"tag {tag}"] if tag else []):
        subprocess.run(git + words.split(), cwd=folder, check=True, stdout=subprocess.DEVNULL)
    return folder


class Reader:
    """Types commands in a folder. They get no environment variables but PATH, HOME and TERM."""

    def __init__(self, folder, *programs):
        self.folder = folder
        self.path = os.pathsep.join([*map(str, programs), os.environ["PATH"]])

    def use_checkout(self):
        """Lets `swift` find this checkout's package, so that the commands leave no data in it."""
        shim = self.folder / "bin" / "swift"
        shim.parent.mkdir()
        scratch = environment.REPOSITORY / os.environ.get("CI_SCRATCH", ".build")
        back_end = f"export SWIFT_RAFT_PORTABLE={os.environ.get('SWIFT_RAFT_PORTABLE', '')}"
        shim.write_text(
            f'#!/bin/sh\n{back_end}\ncommand=$1\nshift\nexec "{shutil.which("swift")}" "$command" '
            f'--package-path "{environment.REPOSITORY}" --scratch-path "{scratch}" "$@"\n'
        )
        shim.chmod(0o755)
        self.path = f"{shim.parent}{os.pathsep}{self.path}"

    def start(self, command, prefix=()):
        """Starts a command at a terminal of its own."""
        variables = [f"PATH={self.path}", f"HOME={os.environ['HOME']}", "TERM=dumb"]
        return Terminal([*prefix, "env", "-i", *variables, "bash", "-c", command], self.folder)

    def run(self, command, expected=""):
        """Runs a command, which must succeed and print the pattern `expected`."""
        terminal = self.start(command)
        try:
            code = terminal.end(patience(command))
        finally:
            terminal.kill()
        text = terminal.text.replace("\r", "")
        expect(code == 0, f"`{command}` ended with {code}: {text[-3000:]}")
        expect(re.search(expected, text), f"`{command}` did not print {expected!r}: {text[-3000:]}")
        say(f"ran: {command}")
        return text

    @contextmanager
    def serving(self, command, ready="Ctrl-C"):
        """Runs a server until the block ends, and then requires that Ctrl-C stops it cleanly."""
        terminal = self.start(command)
        try:
            terminal.wait(ready, patience(command))
            say(f"started: {command}")
            yield terminal
            terminal.press("\x03")
            code = terminal.end(30)
            expect(code == 0, f"after Ctrl-C, `{command}` ended with {code}: {terminal.text}")
        finally:
            terminal.kill()

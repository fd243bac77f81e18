# SPDX-License-Identifier: Apache-2.0
"""A minimal Debian 12 system without Swift, and processes that run inside it."""

import os
import shlex
import shutil
import subprocess
from dataclasses import dataclass, field
from pathlib import Path

import environment
from cluster import expect
from script import Skipped

PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"


def call(*command, **options):
    """Runs a command that must succeed, and returns its standard output."""
    if "input" not in options:
        options["stdin"] = subprocess.DEVNULL
    done = subprocess.run(command, capture_output=True, text=True, check=False, **options)
    expect(
        done.returncode == 0,
        f"{' '.join(map(str, command))[-400:]} exited with {done.returncode}:\n"
        f"{done.stdout[-2000:]}{done.stderr[-2000:]}",
    )
    return done.stdout


def make_certificates(folder, names):
    """Writes ca.crt, and tls.crt and tls.key for the given host names only."""
    environment.require_tools("openssl")
    request = "openssl req -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2"
    subjects = ",".join(f"DNS:{name}" for name in names)
    extensions = f"-addext subjectAltName={subjects} -addext basicConstraints=CA:FALSE"
    for options in (
        "-x509 -subj /CN=ca -keyout ca.key -out ca.crt",
        f"-CA ca.crt -CAkey ca.key -subj /CN=kvd -keyout tls.key -out tls.crt {extensions}",
    ):
        call(*request.split(), *options.split(), cwd=folder)


@dataclass
class Sandbox:
    """What one process sees besides the root. Its mounts vanish when it exits."""

    #: "USER:GROUP", by name or number.
    user: str = "0:0"
    variables: dict = field(default_factory=dict)
    #: Maps a path inside the root to a file or directory outside.
    mounts: dict = field(default_factory=dict)
    #: The paths inside the root that cannot be written; "/" excludes the mounts.
    read_only: tuple = ()
    hostname: str = "sandbox"
    #: The process whose network namespace it joins.
    network: subprocess.Popen | None = None


class Root:
    """A private copy of the system, which has only the essential packages and apt."""

    def __init__(self, folder):
        if os.geteuid() != 0:
            raise Skipped("only root can use chroot")
        self.folder = Path(folder)
        call("cp", "-a", _pristine(), self.folder)
        for name in ("resolv.conf", "hosts"):
            shutil.copyfile(f"/etc/{name}", self.folder / "etc" / name)

    def __truediv__(self, path):
        return self.folder / str(path).lstrip("/")

    def command(self, words, sandbox=None):
        """The command line that runs `words` inside, with an empty environment."""
        sandbox = sandbox or Sandbox()
        steps = [["hostname", sandbox.hostname], ["mount", "--bind", self.folder, self.folder]]
        for inside, outside in ({"/dev": "/dev", "/proc": "/proc"} | sandbox.mounts).items():
            if Path(outside).is_dir():
                (self / inside).mkdir(parents=True, exist_ok=True)
            steps.append(["mount", "--rbind", outside, self / inside])
        steps += [["mount", "-o", "remount,bind,ro", self / path] for path in sandbox.read_only]
        user, group = sandbox.user.split(":")
        variables = {"PATH": PATH} | sandbox.variables
        steps.append(
            ["exec", "chroot", self.folder, "setpriv", f"--reuid={user}", f"--regid={group}"]
            + ["--clear-groups", "--pdeathsig=KILL", "--no-new-privs", "env", "-i"]
            + [f"{name}={value}" for name, value in variables.items()]
            + list(words)
        )
        script = " && ".join(shlex.join(map(str, step)) for step in steps)
        # The shell becomes the process, whereas /proc/self would mean mount's own process.
        script = script.replace(f" {self / 'proc/self'}/", f" {self / 'proc'}/$$/")
        enter = ["nsenter", f"--net=/proc/{sandbox.network.pid}/ns/net"] if sandbox.network else []
        return [*enter, "unshare", "--mount", "--uts", "sh", "-c", script]

    def shell(self, script, **mounts):
        """Runs shell commands as root, with this machine's network and proxy settings."""
        variables = {
            name: value for name, value in os.environ.items() if name.lower().endswith("_proxy")
        }
        variables["DEBIAN_FRONTEND"] = "noninteractive"
        sandbox = Sandbox(variables=variables, mounts={f"/{k}": v for k, v in mounts.items()})
        return call(*self.command(["sh", "-ec", script], sandbox))


class Process:
    """A server inside a root, with its output in a file. Used in a `with` statement."""

    def __init__(self, root, words, sandbox, log):
        self.log = log
        with open(log, "wb") as output:
            self.process = subprocess.Popen(
                root.command(words, sandbox), stdin=subprocess.DEVNULL, stdout=output, stderr=output
            )

    def __enter__(self):
        return self

    def __exit__(self, failure, *_):
        self.kill()
        if failure:
            print(f"--- {self.log.name}\n{self.log.read_text()[-1500:]}")

    def has_logged(self, text):
        """Fails if the process has exited."""
        expect(self.process.poll() is None, f"{self.log.name}: exit code {self.process.returncode}")
        return text in self.log.read_text()

    def kill(self):
        self.process.kill()
        self.process.wait()

    def stop(self):
        self.process.terminate()
        code = self.process.wait(15)
        expect(code == 0, f"{self.log.name}: exit code {code} after SIGTERM")


@environment.locked("bookworm")
def _pristine():
    folder = environment.CACHE / "bookworm"
    if not folder.exists():
        environment.require_packages(["mmdebstrap", "debian-archive-keyring"])
        partial = folder.with_suffix(".partial")
        shutil.rmtree(partial, ignore_errors=True)
        # Its mounts stay in a namespace, so that an interrupted run leaves none behind.
        call("unshare", "--mount", "mmdebstrap", "--variant=apt", "bookworm", partial)
        partial.rename(folder)
    return folder

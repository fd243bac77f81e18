# SPDX-License-Identifier: Apache-2.0
"""The release's tarball and Debian package work in a minimal root without Swift.

Each runs three members with TLS and host names, from the shipped config file and with the
commands and the user of the shipped unit. systemd itself does not run.
"""

# [test]
# topic = "packaging"
# tier = "release"
# needs = ["binaries", "root", "micromamba", "build-folder"]
# seconds = 50
# cores = 2

import gzip
import re
import shlex
import shutil
import subprocess
import tempfile
from contextlib import ExitStack
from dataclasses import replace
from pathlib import Path

import _harness  # noqa: F401
import environment
from cluster import expect, wait_until
from conda_tools import tool
from debian_root import Process, Root, Sandbox, call, make_certificates
from image import binaries_option
from namespaces import Network
from script import run, say

REPOSITORY = environment.REPOSITORY
HOSTS = [f"kvd-{number}.example" for number in (1, 2, 3)]


def lint():
    call(tool("actionlint"), f"-shellcheck={tool('shellcheck')}", cwd=REPOSITORY)
    scripts = [
        *REPOSITORY.glob("packaging/debian/p*"),
        "packaging/build-binaries",
        "packaging/train",
    ]
    call(tool("shellcheck"), *scripts, "deploy/start-member", cwd=REPOSITORY)
    say("actionlint and shellcheck found nothing")


def release(output, binaries):
    """Builds the release and returns its version."""
    given = ["--binaries", binaries] if binaries else []
    source = (REPOSITORY / "Sources/Raft/SwiftRaft.swift").read_text()
    version = re.search(r'version = "(.*)"', source)[1]
    given += ["--tag", f"v{version}", "--image", "registry.example/kvd"]
    call(REPOSITORY / "packaging/release", "--output", output, *given)
    call("sha256sum", "--check", "SHA256SUMS", cwd=output)
    for path in sorted(output.glob("kvd*")):
        expect(version in path.name, f"{path.name} lacks the version {version}")
        say(f"{path.name}: {path.stat().st_size / 1e6:.1f} MB")
    for name in ("kvd", "kvd-operator"):
        chart = call(tool("helm"), "template", output / f"{name}-chart-{version}.tgz")
        expect(f'image: "registry.example/kvd:{version}"' in chart, f"{name} has another image tag")
    return version


def install_tarball(root, output):
    root.shell(
        """
        apt-get update && apt-get install -y --no-install-recommends libssl3 libstdc++6
        tar -xzf /mnt/kvd-*-linux-*.tar.gz -C /usr/local --strip-components=1
        useradd --system --user-group --home-dir /var/lib/kvd --shell /usr/sbin/nologin kvd
        install -D -m 0644 /usr/local/share/doc/kvd/kvd.conf /etc/kvd/kvd.conf
        """,
        mnt=output,
    )


def install_package(root, output):
    root.shell("apt-get update && apt-get install -y /mnt/kvd_*.deb", mnt=output)
    expect(not root.shell("dpkg --verify kvd"), "dpkg --verify finds differences")


def check_files(root, prefix, version):
    expect(not root.shell("find / -xdev -name 'libswift*'"), "the root contains Swift")
    for name, typed, completed in (("kvd", "--max-mem", "--max-memory"), ("kvcli", "hge", "hget")):
        expect(root.shell(f"{name} --version") == f"{name} {version}\n", f"{name}: wrong version")
        sections = call("readelf", "--sections", root / f"{prefix}/bin/{name}")
        expect(".symtab" not in sections, f"{name} is not stripped")
        segments = call("readelf", "--wide", "--segments", root / f"{prefix}/bin/{name}")
        expect(" RWE " not in segments, f"{name} would fail under MemoryDenyWriteExecute")

        page = gzip.decompress((root / f"{prefix}/share/man/man1/{name}.1.gz").read_bytes())
        call("mandoc", "-Tlint", "-Wwarning", input=page.decode())
        shown = re.sub(".\b", "", call("mandoc", "-Tutf8", input=page.decode()))
        words = iter(re.findall(r"\w+", shown.lower()))
        for word in re.findall(r"\w+", root.shell(f"{name} --help").split("\n", 1)[1].lower()):
            expect(word in words, f"the man page of {name} lacks '{word}' or has it out of order")
        terms = "\n".join(re.findall(r"^\.TP\n(.*)", page.decode(), re.MULTILINE)).replace(
            "\\-", "-"
        )
        for option in re.findall(r"^  (--[a-z-]+)", root.shell(f"{name} --help"), re.MULTILINE):
            expect(option in terms, f"the man page of {name} has no entry for {option}")

        script = (
            f". {prefix}/share/bash-completion/completions/{name}; COMP_WORDS=({name} {typed});"
            f' COMP_CWORD=1; _{name}; echo "${{COMPREPLY[@]}}"'
        )
        choices = call(*root.command(["bash", "-c", script])).split()
        expect(completed in choices, f"bash completes '{name} {typed}' to {choices}")
        (zsh,) = (root / f"{prefix}/share/zsh").glob(f"*/_{name}")
        call("zsh", "--no-exec", zsh)
        fish = root / f"{prefix}/share/fish/vendor_completions.d/{name}.fish"
        call("fish", "--no-config", "--no-execute", fish)


class Machine:
    """A host with its own /etc/kvd, /var/lib/kvd and /run/kvd, which runs the unit's commands."""

    def __init__(self, root, unit, folder, network):
        self.root, self.folder = root, folder
        self.unit = dict(re.findall(r"^(\w+)=(.*)", (root / unit).read_text(), re.MULTILINE))
        user = f"{self.unit['User']}:{self.unit['Group']}"
        self.owner = [
            int(n) for n in root.shell(f"getent passwd {self.unit['User']}").split(":")[2:4]
        ]
        shutil.copytree(root / "/etc/kvd", folder / "etc")
        (folder / "data").mkdir(mode=int(self.unit["StateDirectoryMode"], 8))
        (folder / "run").mkdir()
        for name in ("data", "run"):
            shutil.chown(folder / name, *self.owner)
        mounts = {
            "/etc/kvd": folder / "etc",
            f"/var/lib/{self.unit['StateDirectory']}": folder / "data",
            f"/run/{self.unit['RuntimeDirectory']}": folder / "run",
        }
        self.sandbox = Sandbox(user, mounts=mounts, read_only=("/", "/etc/kvd"), network=network)

    def put_secret(self, name, text):
        path = self.folder / "etc" / name
        path.write_text(text)
        shutil.chown(path, 0, self.owner[1])
        path.chmod(0o640)

    def configure(self, number, certificates):
        """Uncomments every example in the shipped file that suits an initial member."""
        path = self.folder / "etc/kvd.conf"
        text = re.sub(r"^(id|initial-cluster) = .*", "", path.read_text(), flags=re.MULTILINE)
        text = re.sub(r"^#(?!join|advertise)(?=[a-z-]+ = )", "", text, flags=re.MULTILINE)
        path.write_text(f"{text}id = {number}\n")
        self.put_secret("cluster-secret", "s" * 32)
        self.put_secret("password", "first")
        for name, source in (("ca.crt",) * 2, ("member.crt", "tls.crt"), ("member.key", "tls.key")):
            self.put_secret(name, (certificates / source).read_text())

    def start(self):
        words = shlex.split(self.unit["ExecStart"])
        self.server = Process(self.root, words, self.sandbox, self.folder / "log")
        return self.server

    def wait_ready(self):
        wait_until(f"{self.folder.name} ready", lambda: self.server.has_logged("kvd ready"), 60)

    def reload(self):
        words = shlex.split(self.unit["ExecReload"])
        variables = {"MAINPID": self.server.process.pid}
        call(*self.root.command(words, replace(self.sandbox, variables=variables)))

    def kvcli(self, *words):
        return self.root.command(["kvcli", *words], self.sandbox)


def check_default_config(root, unit, folder, network):
    machine = Machine(root, unit, folder / "alone", network.places[0])
    with machine.start() as server:
        machine.wait_ready()
        expect(call(*machine.kvcli("set", "a", "1")) == "OK\n", "the default config does not work")
        server.stop()


def check_cluster(root, unit, folder, network):
    lines = [f"10.0.0.{number} {host}\n" for number, host in enumerate(HOSTS, 1)]
    (root / "/etc/hosts").write_text("".join(lines))
    make_certificates(folder, HOSTS)
    machines = [
        Machine(root, unit, folder / host, place)
        for host, place in zip(HOSTS, network.places, strict=True)
    ]

    def kvcli(hosts, *words):
        endpoints = ",".join(f"{host}:6379" for host in hosts)
        files = ["--cacert", "/etc/kvd/ca.crt", "--password-file", "/etc/kvd/password"]
        return machines[2].kvcli("--endpoints", endpoints, "--timeout", "10", *files, *words)

    def succeeds(command):
        return subprocess.run(command, capture_output=True, check=False).returncode == 0

    with ExitStack() as stack:
        for number, machine in enumerate(machines, 1):
            machine.configure(number, folder)
            stack.enter_context(machine.start())
        for machine in machines:
            machine.wait_ready()
        call(*kvcli(HOSTS[:1], "set", "greeting", "hello"))
        for host in HOSTS:
            expect("hello" in call(*kvcli([host], "get", "greeting")), f"{host} lacks the key")
        expect(not succeeds(kvcli(["10.0.0.1"], "ping")), "kvcli accepts a name not in the SAN")

        for machine in machines:
            machine.put_secret("password", "second")
            machine.reload()
        for host in HOSTS:
            command = kvcli([host], "get", "greeting")
            wait_until(f"{host} accepts the new password", lambda c=command: succeeds(c), 20)

        machines[0].server.kill()
        call(*kvcli(HOSTS, "append", "greeting", " again"))
        stack.enter_context(machines[0].start())
        machines[0].wait_ready()
        expect("hello again" in call(*kvcli(HOSTS[:1], "get", "greeting")), "a write was lost")
        for machine in machines:
            machine.server.stop()


def check_upgrade_and_purge(root, output):
    (root / "/var/lib/kvd/data").write_text("kept")
    (root / "/etc/kvd/kvd.conf").write_text("id = 2\n")
    root.shell("dpkg --install /mnt/kvd_*.deb", mnt=output)
    expect((root / "/etc/kvd/kvd.conf").read_text() == "id = 2\n", "an upgrade reset the config")
    root.shell("dpkg --purge kvd")
    expect(not (root / "/usr/bin/kvd").exists(), "purging left kvd installed")
    expect((root / "/var/lib/kvd/data").exists(), "purging deleted the data")


def body(options):
    environment.require_packages(["binutils", "dpkg-dev", "mandoc", "zsh", "fish"])
    lint()
    with tempfile.TemporaryDirectory(prefix="kvd-packages-") as name:
        folder = Path(name)
        output = folder / "dist"
        tarball, package = Root(folder / "tarball"), Root(folder / "package")
        version = release(output, options.binaries)
        install_tarball(tarball, output)
        install_package(package, output)
        with Network(3) as network:
            for root, prefix, unit in (
                (tarball, "/usr/local", "/usr/local/lib/systemd/system/kvd.service"),
                (package, "/usr", "/lib/systemd/system/kvd.service"),
            ):
                check_files(root, prefix, version)
                machines = folder / f"{root.folder.name}-machines"
                machines.mkdir()
                check_default_config(root, unit, machines, network)
                check_cluster(root, unit, machines, network)
                say(f"{root.folder.name}: three members and kvcli ran with TLS and host names")
        check_upgrade_and_purge(package, output)
        say(f"kvd {version} runs from the tarball and from the package, without Swift")


if __name__ == "__main__":
    run(__doc__.split("\n")[0], body, binaries_option, limit=1800)

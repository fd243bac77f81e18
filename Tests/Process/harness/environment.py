# SPDX-License-Identifier: Apache-2.0
"""What the scripts need on a machine, installed when it is missing.

Importing this moves the script into a virtual environment that has redis-py in the version
of requirements.txt. The environment lives in the user's cache folder and is made once.
"""

import fcntl
import hashlib
import os
import shutil
import subprocess
import sys
from contextlib import contextmanager
from pathlib import Path

HERE = Path(__file__).resolve().parent
REPOSITORY = HERE.parents[2]
#: What is made once, for all runs.
CACHE = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "kvd-tests"
_MARKER = "KVD_TESTS_VENV"

# Command to Debian package.
_PACKAGES = {
    "redis-cli": "redis-tools",
    "redis-benchmark": "redis-tools",
    "redis-server": "redis-server",
    "strace": "strace",
    "zstd": "zstd",
    "xz": "xz-utils",
    "bzip2": "bzip2",
    "lz4": "lz4",
    "curl": "curl",
    "chromium": "chromium",
    "wrk": "wrk",
    "openssl": "openssl",
    "tclsh": "tcl",
    "faketime": "faketime",
    "time": "time",
    "mkfs.ext4": "e2fsprogs",
    "losetup": "mount",
    "setpriv": "util-linux",
    "unshare": "util-linux",
    "nsenter": "util-linux",
    "ip": "iproute2",
    "tc": "iproute2",
    "nft": "nftables",
    "promtool": "prometheus",
    "systemd-analyze": "systemd",
}


@contextmanager
def locked(name):
    """Keeps scripts that run side by side from installing the same thing at once."""
    CACHE.mkdir(parents=True, exist_ok=True)
    with open(CACHE / f"{name}.lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        yield


def require_tools(*commands):
    """Installs the packages of the commands that are not there."""
    # A package is visible before another script has finished installing it.
    with locked("apt"):
        missing = [name for name in commands if _find(name) is None]
    if not missing:
        return
    unknown = [name for name in missing if name not in _PACKAGES]
    if unknown or os.geteuid() != 0:
        raise SystemExit(f"please install: {' '.join(missing)}")
    install_packages(sorted({_PACKAGES[name] for name in missing}))
    still = [name for name in commands if _find(name) is None]
    if still:
        raise SystemExit(f"installed, yet not found: {' '.join(still)}")


def require_packages(packages):
    """Installs those packages of Debian that are not there."""
    with locked("apt"):
        status = subprocess.run(["dpkg", "--status", *packages], capture_output=True)
    if status.returncode:
        if os.geteuid() != 0:
            raise SystemExit(f"please install: {' '.join(packages)}")
        install_packages(packages)


@locked("apt")
def install_packages(packages):
    """apt-get install, quietly, without starting any service that a package brings."""
    policy = Path("/usr/sbin/policy-rc.d")
    ours = not policy.exists()
    if ours:
        policy.write_text("#!/bin/sh\nexit 101\n")
        policy.chmod(0o755)
    try:
        environment = dict(os.environ, DEBIAN_FRONTEND="noninteractive")
        install = ["apt-get", "install", "-y", "-qq", "--no-install-recommends", *packages]
        for command in (["apt-get", "update", "-qq"], install):
            done = subprocess.run(
                command,
                env=environment,
                stdin=subprocess.DEVNULL,
                text=True,
                stdout=subprocess.PIPE,
                stderr=subprocess.STDOUT,
            )
        if done.returncode != 0:
            raise SystemExit(f"{' '.join(install)} failed:\n{done.stdout}")
    finally:
        if ours:
            policy.unlink()


def _find(command):
    return shutil.which(command) or shutil.which(command, path="/usr/sbin:/sbin")


def _make(folder, packages):
    """Makes the virtual environment, complete or not at all."""
    partial = folder.with_name(folder.name + ".partial")
    shutil.rmtree(partial, ignore_errors=True)
    made = subprocess.run([sys.executable, "-m", "venv", str(partial)], capture_output=True)
    if made.returncode != 0 and os.geteuid() == 0:
        # Debian keeps venv's installer in a package of its own.
        install_packages(["python3-venv"])
        shutil.rmtree(partial, ignore_errors=True)
        made = subprocess.run([sys.executable, "-m", "venv", str(partial)], capture_output=True)
    if made.returncode != 0:
        raise SystemExit(f"python3 -m venv failed: {made.stdout.decode()}{made.stderr.decode()}")
    subprocess.run(
        [
            str(partial / "bin/python3"),
            "-m",
            "pip",
            "install",
            "--quiet",
            "--disable-pip-version-check",
            *packages,
        ],
        check=True,
        stdin=subprocess.DEVNULL,
    )
    shutil.rmtree(folder, ignore_errors=True)
    partial.rename(folder)


def python(packages):
    """The interpreter of a virtual environment that has packages of PyPI, made when it is missing."""
    version = f"{sys.version_info.major}.{sys.version_info.minor}"
    requirements = "\n".join(packages)
    key = hashlib.sha256(f"{version} {sys.base_prefix} {requirements}".encode())
    folder = CACHE / f"venv-{version}-{key.hexdigest()[:12]}"
    with locked(folder.name):
        if not (folder / "bin/python3").exists():
            _make(folder, packages)
    return str(folder / "bin/python3")


def _enter():
    """Goes on as the same script under the virtual environment's interpreter."""
    if os.environ.get(_MARKER) and sys.prefix != sys.base_prefix:
        return
    interpreter = python((HERE / "requirements.txt").read_text().split())
    os.environ[_MARKER] = interpreter
    os.execv(interpreter, [interpreter, *sys.argv])


if sys.version_info < (3, 11):
    raise SystemExit("these scripts need Python 3.11 or newer")
_enter()

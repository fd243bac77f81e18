# SPDX-License-Identifier: Apache-2.0
"""Under the read-only mounts that the systemd unit asks for, kvd can write a file:// archive.

systemd does not run. The mounts follow the description of ProtectSystem= in systemd.exec(5).
"""

# [test]
# topic = "packaging"
# tier = "nightly"
# needs = ["binaries", "root"]
# seconds = 20

import os
import re
import shutil
import tempfile
from pathlib import Path

import _harness  # noqa: F401
import environment
from cluster import binary, expect, wait_until
from debian_root import Process, Root, Sandbox
from namespaces import Network
from operator_bench import runtime_mounts
from script import run

READ_ONLY = {"yes": ["/usr", "/boot"], "full": ["/usr", "/boot", "/etc"], "strict": ["/"]}
USER = 6379


def check(root, network, unit, archive):
    state = f"/var/lib/{unit['StateDirectory']}"
    shutil.rmtree(root / state, ignore_errors=True)
    for path in (state, archive):
        (root / path).mkdir(parents=True)
        os.chown(root / path, USER, USER)
    protected = READ_ONLY[unit["ProtectSystem"]]
    expect({"/", "/etc"} & set(protected), "kvd could change the system's configuration")
    mounts = {path: root / path for path in (*protected, state) if path != "/"}
    mounts |= runtime_mounts(binary("kvd"))
    sandbox = Sandbox(f"{USER}:{USER}", mounts=mounts, read_only=protected, network=network)
    words = ["kvd", "--id=1", "--initial-cluster=1=127.0.0.1:7379", f"--data-dir={state}"]
    words += ["--archive", f"file://{archive}"]
    with Process(root, words, sandbox, root.folder.parent / "kvd.log") as server:
        wait_until(
            f"kvd writes to {archive}",
            lambda: server.has_logged("kvd ready") and any((root / archive).iterdir()),
            60,
        )


def body(_):
    text = (environment.REPOSITORY / "deploy/kvd.service").read_text()
    unit = dict(re.findall(r"^(\w+)=(.*)", text, re.MULTILINE))
    with tempfile.TemporaryDirectory(prefix="kvd-service-") as name:
        root = Root(Path(name) / "root")
        shutil.copy(binary("kvd"), root / "/usr/local/bin")
        with Network(1) as network:
            for archive in ("/mnt/nfs/kvd", "/var/backups/kvd", "/archive"):
                check(root, network.places[0], unit, archive)


if __name__ == "__main__":
    run(__doc__.split("\n")[0], body)

# SPDX-License-Identifier: Apache-2.0
"""HTTP requests to a member through curl."""

import subprocess


def curl(member, path, *options, data=None):
    """The status and the body of a response."""
    done = subprocess.run(
        [
            "curl",
            "-s",
            "--max-time",
            "20",
            "-w",
            "\n%{http_code}",
            *options,
            f"http://127.0.0.1:{member.http_port}{path}",
        ],
        input=data,
        capture_output=True,
        check=True,
    )
    body, _, status = done.stdout.rpartition(b"\n")
    return int(status), body

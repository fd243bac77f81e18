# SPDX-License-Identifier: Apache-2.0
"""Another package depends on this one by git URL and version tag, and runs the README's example.

SwiftPM is stricter with a versioned dependency than with a path, for example about unsafe flags.
"""

# [test]
# topic = "packaging"
# tier = "release"
# needs = ["fixed-ports"]
# seconds = 120
# cores = 2

import re
import shutil
import tempfile
from pathlib import Path

import _harness  # noqa: F401
import environment
from cluster import expect, require_free
from debian_root import call
from script import run, say

REPOSITORY = environment.REPOSITORY


def publish(folder, version):
    """Makes a repository of the checkout's tracked files as they are now, and tags it."""
    for name in call("git", "ls-files", "-z", cwd=REPOSITORY).split("\0"):
        if (REPOSITORY / name).is_file():
            (folder / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(REPOSITORY / name, folder / name)
    git = ["git", "-c", "user.name=test", "-c", "user.email=test@localhost"]
    for words in ("init", "add --force .", "commit --no-gpg-sign -m Release", f"tag {version}"):
        call(*git, *words.split(), cwd=folder)


def first_block(page, containing):
    blocks = re.findall(r"```swift\n(.*?)```", (REPOSITORY / page).read_text(), re.DOTALL)
    block = next((block for block in blocks if containing in block), None)
    expect(block, f"{page} has no Swift example with {containing}")
    return block


def body(_):
    source = (REPOSITORY / "Sources/Raft/SwiftRaft.swift").read_text()
    version = re.search(r'version = "(.*)"', source)[1]
    with tempfile.TemporaryDirectory(prefix="kvd-dependent-") as name:
        library, program = Path(name) / "swift-raft", Path(name) / "counter"
        publish(library, version)
        manifest = first_block("docs/start/install.md", "swift-tools-version")
        manifest = manifest.replace("<repository URL>", library.as_uri())
        (program / "Sources/counter").mkdir(parents=True)
        (program / "Package.swift").write_text(manifest.replace("<version>", version))
        example = first_block("README.md", "import RaftTransport")
        (program / "Sources/counter/main.swift").write_text(example)

        call("swift", "build", "--product", "counter", cwd=program)
        resolved = (program / "Package.resolved").read_text()
        expect(f'"version" : "{version}"' in resolved, f"not resolved by version: {resolved}")
        require_free((7501, 7502, 7503))
        printed = call(program / ".build/debug/counter", cwd=program, timeout=60).split()
        expect(printed == ["14", "28", "42", "42"], f"the example printed {printed}")
        say(f"a package that depends on version {version} by git URL printed {' '.join(printed)}")


if __name__ == "__main__":
    run(__doc__.split("\n")[0], body, limit=1200)

# SPDX-License-Identifier: Apache-2.0
"""The README's counter package builds and runs outside the checkout, with no variables set."""

# [test]
# topic = "packaging"
# tier = "nightly"
# needs = ["fixed-ports"]
# seconds = 45
# cores = 1.5
#
# [variant.tagged]
# summary = "The same with the manifest of docs/start/install.md, which names a version."
# tier = "release"
# arguments.release = "--tagged"

import re
import tempfile
from pathlib import Path

import _harness  # noqa: F401
import manual
from cluster import expect, require_free
from script import run


def first_block(page, containing):
    block = next((b for b in manual.blocks(manual.page(page), "swift") if containing in b), None)
    expect(block, f"{page} has no Swift example with {containing}")
    return block


def body(options):
    version = re.search(r'version = "(.*)"', manual.page("Sources/Raft/SwiftRaft.swift"))[1]
    with tempfile.TemporaryDirectory(prefix="kvd-dependent-") as name:
        library, program = manual.publish(Path(name) / "swift-raft", version), Path(name, "counter")
        page = "docs/start/install.md" if options.tagged else "README.md"
        manifest = first_block(page, "swift-tools-version").replace("<version>", version)
        for placeholder in ("<repository URL>", "file:///path/to/swift-raft"):
            manifest = manifest.replace(placeholder, library.as_uri())
        (program / "Sources/counter").mkdir(parents=True)
        (program / "Package.swift").write_text(manifest)
        example = first_block("README.md", "import RaftTransport")
        (program / "Sources/counter/main.swift").write_text(example)

        require_free((7501, 7502, 7503))
        manual.Reader(program).run("swift run", r"\n14\n28\n42\n42\n$")
        resolved = (program / "Package.resolved").read_text()
        pin = f'"version" : "{version}"' if options.tagged else '"branch" : "main"'
        expect(pin in resolved, f"not resolved by {pin}: {resolved}")


def options(parser):
    parser.add_argument("--tagged", action="store_true", help="depend on a version, not a branch")


if __name__ == "__main__":
    run(__doc__, body, options, limit=1800)

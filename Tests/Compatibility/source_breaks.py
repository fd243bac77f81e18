#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Fails if a program written against a release might no longer compile.

The files in api/ list the public declarations of each release, as the compiler's symbol graphs
give them. These are breaks: a declaration or conformance that is gone or changed, a new case of a
released enum, and a new protocol requirement without a default. A new parameter with a default
value is not a break. api/known-breaks.txt lists the exceptions, each with its reason.

The releases are commits 79f2fa9 and ff76d86 (both 0.1.0), 762ec3ee (0.2.0), e80da516 (0.3.0), and
5dc453d2 (0.4.0).
After a release, record its declarations with `--record api/NAME.txt`.
"""

# [test]
# topic = "library"
# tier = "change"
# needs = ["binaries"]
# seconds = 20

import argparse
import json
import os
import re
import subprocess
import sys
import tempfile
from pathlib import Path

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[1]
KNOWN = HERE / "api" / "known-breaks.txt"
# Attributes and modifiers that make no difference to a caller.
IRRELEVANT = re.compile(
    r"(@inlinable|@discardableResult|@frozen|@safe|nonisolated|final|indirect|convenience) "
)

# Not recorded, because internal changes add and remove them: conformances to protocols of internal
# modules, and the Copyable that a graph shows for any conformance in an extension.
INCIDENTAL = re.compile(r": conforms to (SwiftRaft\w+\.\w+|Swift\.Copyable)$")


def output(*command):
    return subprocess.run(command, cwd=ROOT, check=True, text=True, stdout=subprocess.PIPE).stdout


def library_products():
    manifest = (ROOT / "Package.swift").read_text()
    return re.findall(r'\.library\(name: "(\w+)"', manifest)


def symbol_graphs(modules, sources):
    """The graph of each library product, and of its extensions of other modules."""
    target = json.loads(output("swiftc", "-print-target-info"))["target"]["triple"]
    maps = [f"-fmodule-map-file={path}" for path in sorted(sources.rglob("module.modulemap"))]
    with tempfile.TemporaryDirectory(prefix="symbols-") as folder:
        for product in library_products():
            # Only a graph at the internal level has what is hidden from the documentation.
            output(
                *("swift", "symbolgraph-extract", "-module-name", product, "-I", modules),
                *("-target", target, "-minimum-access-level", "internal", "-output-dir", folder),
                *("-skip-synthesized-members", "-skip-inherited-docs"),
                *(word for flag in maps for word in ("-Xcc", flag)),
            )
        graphs = [json.loads(path.read_text()) for path in sorted(Path(folder).glob("*.json"))]
    return public_parts(graphs)


def public_parts(graphs):
    """The graphs without what is not public, has an underscored name, or is within such a type."""
    symbols = [symbol for graph in graphs for symbol in graph["symbols"]]
    excluded = {
        symbol["identifier"]["precise"]
        for symbol in symbols
        if symbol["accessLevel"] not in ("public", "open")
        or any(name.startswith("_") for name in symbol["pathComponents"])
    }
    links = [link for graph in graphs for link in graph["relationships"]]
    owners = {link["source"]: link["target"] for link in links if link["kind"] == "memberOf"}

    def is_public(key):
        return key not in excluded and (key not in owners or is_public(owners[key]))

    for graph in graphs:
        graph["symbols"] = [s for s in graph["symbols"] if is_public(s["identifier"]["precise"])]
        graph["relationships"] = [
            link
            for link in graph["relationships"]
            if is_public(link["source"]) and is_public(link["target"])
        ]
    return graphs


def spelling(symbol):
    """A declaration without what callers do not see."""
    text = ""
    for fragment in symbol["declarationFragments"]:
        if fragment["kind"] == "internalParam":
            text = text.rstrip() if symbol["kind"]["identifier"] != "swift.func.op" else text
        else:
            text += fragment["spelling"]
    text = IRRELEVANT.sub("", " ".join(text.split()))
    return re.sub(r"\blet (\w+: .*)", r"var \1 { get }", text)


def declarations(graphs):
    """One line for each public declaration and conformance: `Module.Owner: declaration`."""
    lines = set()
    for graph in graphs:
        module = graph["module"]["name"]
        names = {}
        links = graph["relationships"]
        required = {link["source"] for link in links if link["kind"] == "requirementOf"}
        required -= {link["target"] for link in links if link["kind"] == "defaultImplementationOf"}
        for symbol in graph["symbols"]:
            key = symbol["identifier"]["precise"]
            names[key] = ".".join([module, *symbol["pathComponents"]])
            owner = ".".join([module, *symbol["pathComponents"][:-1]])
            text = spelling(symbol)
            has_default = text.startswith("associatedtype") and " = " in text
            mark = "required " if key in required and not has_default else ""
            lines.add(f"{owner}: {mark}{text}")
        for link in links:
            if link["kind"] == "conformsTo" and link["source"] in names:
                protocol = names.get(link["target"]) or link.get("targetFallback", link["target"])
                if not protocol.endswith((".SendableMetatype", ".Escapable")):
                    lines.add(f"{names[link['source']]}: conforms to {protocol}")
    return lines


def split_parameters(line):
    """The text before a parameter list, the parameters, and the text after; None without a list."""
    if not re.search(r": (\w+ |@\w+ )*(func |init\b|subscript\b)", line):
        return None
    start = line.index("(")
    depth, parameters, begin = 0, [], start + 1
    for index in range(start, len(line)):
        character = line[index]
        if character in "([{" or character == "<" and line[index - 1].isalnum():
            depth += 1
        elif character in ")]}" or character == ">" and line[index - 1] not in "- ":
            depth -= 1
        if depth == 0 or depth == 1 and character == ",":
            parameters.append(line[begin:index].strip())
            begin = index + 1
        if depth == 0:
            return line[:start], [part for part in parameters if part], line[index + 1 :]
    return None


def serves(new, old):
    """True if everything that compiled against the old declaration compiles against the new."""
    if new in (old, old.replace(" { get }", ""), old.replace("{ get }", "{ get set }")):
        return True
    if new == old.replace(": required ", ": ") or new == old + " { get set }":
        return True
    new_parts, old_parts = split_parameters(new), split_parameters(old)
    if not new_parts or not old_parts or new_parts[::2] != old_parts[::2]:
        return False
    wanted = list(old_parts[1])
    for parameter in new_parts[1]:
        plain, _, default = parameter.partition(" = ")
        if wanted and plain == wanted[0].partition(" = ")[0]:
            if " = " in wanted.pop(0) and not default:
                return False
        elif not default:
            return False
    return not wanted


def breaks(release, current):
    """`removed …` and `added …` lines for what could keep a program from compiling."""
    by_owner = {}
    for line in current:
        by_owner.setdefault(line.partition(": ")[0], []).append(line)
    owners = {line.partition(": ")[0] for line in release}
    for old in sorted(release - current):
        if not any(serves(new, old) for new in by_owner.get(old.partition(": ")[0], [])):
            yield f"removed {old}"
    for new in sorted(current - release):
        owner, _, text = new.partition(": ")
        if owner in owners and text.startswith(("case ", "required ")):
            yield f"added {new}"


# A release, what became of it, and how many breaks that is.
SELF_TEST = [
    ({"M.A: func f(a: Int)"}, set(), 1),
    ({"M.A: func f(a: Int)"}, {"M.A: func f(a: UInt)"}, 1),
    ({"M.A: func f(a: Int)"}, {"M.A: func f(a: Int) throws"}, 1),
    ({"M.A: func f(a: Int)"}, {"M.A: func f(a: Int, b: Int)"}, 1),
    ({"M.A: func f(a: Int = 1)"}, {"M.A: func f(a: Int)"}, 1),
    ({"M.A: func f(a: Int)"}, {"M.A: func f(b: [Int: Int] = [:], a: Int = 1)"}, 0),
    ({"M.A: init(a: (Int, Int) -> Void)"}, {"M.A: init(a: (Int, Int) -> Void, b: Int = 1)"}, 0),
    ({"M.A: var a: Int"}, {"M.A: var a: Int { get }"}, 1),
    ({"M.A: var a: Int { get }"}, {"M.A: var a: Int"}, 0),
    ({"M.A: conforms to Swift.Sendable"}, set(), 1),
    ({"M.E: case a"}, {"M.E: case a", "M.E: case b", "M.New: case c"}, 1),
    ({"M.P: required func f()"}, {"M.P: required func f()", "M.P: required func g()"}, 1),
    ({"M.P: required func f()"}, {"M.P: func f()", "M.P: func g()"}, 0),
]


def read_lines(path):
    return {line for line in path.read_text().splitlines() if line and not line.startswith("#")}


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--built", type=Path, help="a build's binary folder (default: KVD_BIN)")
    parser.add_argument("--sources", type=Path, default=ROOT / "Sources", help="that build's code")
    parser.add_argument("--record", type=Path, help="write the declarations to this file")
    options = parser.parse_args()
    for release, current, count in SELF_TEST:
        if len(list(breaks(release, current))) != count:
            sys.exit(f"self-test failed: from {release} to {current} is not {count} breaks")
    built = options.built or os.environ.get("KVD_BIN")
    built = Path(built or output("swift", "build", "--show-bin-path").strip()).resolve()
    current = declarations(symbol_graphs(built / "Modules", options.sources.resolve()))
    if options.record:
        recorded = sorted(line for line in current if not INCIDENTAL.search(line))
        options.record.write_text("".join(f"{line}\n" for line in recorded))
        return 0

    known, found = read_lines(KNOWN), set()
    releases = sorted(path for path in KNOWN.parent.glob("*.txt") if path != KNOWN)
    for path in releases:
        found |= {f"{path.stem} {line}" for line in breaks(read_lines(path), current)}
    for line in sorted(found - known):
        print(f"source break against {line}")
    for line in sorted(known - found):
        print(f"no longer a break, remove it from {KNOWN.name}: {line}")
    print(
        f"{len(current)} declarations compared with {len(releases)} releases: "
        f"{len(found - known)} new breaks, {len(found & known)} known"
    )
    return 0 if found == known else 1


if __name__ == "__main__":
    sys.exit(main())

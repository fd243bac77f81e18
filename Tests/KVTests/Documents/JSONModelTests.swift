// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import Raft
import Testing

@testable import KVStateMachine

/// A document as a plain tree, whose changes are too simple to be wrong.
private final class Tree {
    enum Kind { case scalar(String), array, object }

    var kind: Kind
    var children: [(name: String, value: Tree)] = []

    var isArray: Bool { if case .array = kind { true } else { false } }
    var isObject: Bool { if case .object = kind { true } else { false } }

    init(_ kind: Kind) { self.kind = kind }

    static func random(size: Int, _ random: inout SplitMix64) -> Tree {
        guard size > 1 else {
            let long = "\"\(String(repeating: "x", count: .random(in: 0...300, using: &random)))\""
            let leaves: [Kind] = [
                .scalar("1"), .scalar("null"), .scalar("2.5"), .scalar(long), .array, .object,
            ]
            return Tree(leaves[.random(in: leaves.indices, using: &random)])
        }
        let tree = Tree(Bool.random(using: &random) ? .array : .object)
        let count = Int.random(in: 1...min(size, 6), using: &random)
        tree.children = ["a", "b", "c", "d", "e", "f"].prefix(count).map {
            ($0, .random(size: size / count - 1, &random))
        }
        return tree
    }

    var text: String {
        switch kind {
        case .scalar(let text): text
        case .array: "[" + children.map(\.value.text).joined(separator: ",") + "]"
        case .object:
            "{" + children.map { "\"\($0.name)\":\($0.value.text)" }.joined(separator: ",") + "}"
        }
    }

    var copy: Tree {
        let tree = Tree(kind)
        tree.children = children.map { ($0.name, $0.value.copy) }
        return tree
    }

    var descendants: [Tree] { [self] + children.flatMap(\.value.descendants) }

    func become(_ other: Tree) { (kind, children) = (other.kind, other.copy.children) }

    func merge(_ patch: Tree) {
        guard patch.isObject else { return become(patch) }
        if !isObject { become(Tree(.object)) }
        for (name, value) in patch.children {
            if value.text == "null" {
                children.removeAll { $0.name == name }
                continue
            }
            if !children.contains(where: { $0.name == name }) {
                children.append((name, Tree(.scalar("0"))))
            }
            children.first { $0.name == name }?.value.merge(value)
        }
    }

    /// A random path, and what it selects.
    func select(_ random: inout SplitMix64) -> (path: String, values: [Tree]) {
        var (path, values) = ("$", [self])
        repeat {
            let containers = values.filter { !$0.children.isEmpty }
            guard let sample = containers.randomElement(using: &random) else { break }
            if Int.random(in: 0..<12, using: &random) == 0, !path.contains("..") {
                (path, values) = (path + "..", values.flatMap(\.descendants))
            }
            let position = Int.random(in: sample.children.indices, using: &random)
            if Int.random(in: 0..<8, using: &random) == 0 {
                (path, values) = (path + "[*]", values.flatMap { $0.children.map(\.value) })
            } else if sample.isArray {
                path += "[\(position)]"
                values = values.filter { $0.isArray && position < $0.children.count }.map {
                    $0.children[position].value
                }
            } else {
                let name = sample.children[position].name
                path += "['\(name)']"
                values = values.filter(\.isObject).compactMap {
                    $0.children.first { $0.name == name }?.value
                }
            }
        } while Int.random(in: 0..<8, using: &random) > 0
        return (path, values)
    }
}

@Suite struct `Random changes of a JSON document` {
    @Test(.slow, arguments: 0..<testSize(quick: 6, full: 200))
    func `give what they give in a plain tree, in slices and with cold values`(seed: Int) throws {
        var random = SplitMix64(seed: UInt64(seed))
        let kv = seed % 2 == 0 ? StoreBench() : StoreBench(on: ValueDisk())
        var model = Tree(.array)
        for round in 0..<120 {
            if round % 12 == 0 {
                model = .random(size: [20, 1500][round / 12 % 2], &random)
                try kv.run("JSON.SET k $", model.text.bytes)
            }
            let (path, values) = model.select(&random)
            guard path != "$" else { continue }
            let selected = "[" + values.map(\.text).joined(separator: ",") + "]"
            #expect(
                try kv.read(["JSON.GET", "k", path].map(\.bytes)) == .bytes(selected.bytes),
                "\(path)")
            let (name, arguments) = change(values, in: model, &random)
            let words =
                ["JSON.\(name)", "k", path] + arguments
                + (name == "MSET" ? ["other", "$", "1"] : [])
            let reply = kv.apply(
                try KVCommand(words.map(\.bytes)), steps: .random(in: 1...40, using: &random))
            try #require(!StoreBench.show(reply).hasPrefix("-"), "\(words)")
            kv.settle()
            if name == "DEL", !values.isEmpty, model.children.isEmpty {
                try #require(try kv.show("JSON.SET k $", model.text, "NX") == "OK")
            }
            // The digest of a collection covers every count and span.
            try kv.run("JSON.SET copy $", model.text.bytes)
            let digests = ["k", "copy"].map { key in
                key.bytes.withView {
                    kv.store.databases.first.peek(Key($0))?.elements.recountedDigest.rawValue
                }
            }
            try #require(digests[0] == digests[1], "round \(round): \(words)")
        }
        kv.store._checkInvariants()
    }

    @Test(arguments: ["[1]", "[1,2]", "[1,[2],3]", "[[1],2]"])
    func `empty an array that is cleared together with its elements`(array: String) throws {
        let kv = StoreBench()
        try kv.run("JSON.SET k $", "[\(array)]".bytes)
        try kv.run("JSON.CLEAR k", "$..*".bytes)
        #expect(try kv.read(["JSON.GET", "k"].map(\.bytes)) == .bytes("[[]]".bytes))
    }

    /// Changes the selected values of the model.
    /// - Returns: The command that does the same, and its arguments after the path.
    private func change(_ values: [Tree], in model: Tree, _ random: inout SplitMix64) -> (
        String, [String]
    ) {
        let value = Tree.random(size: .random(in: 1...12, using: &random), &random)
        let arrays = values.filter(\.isArray)
        switch Int.random(in: 0..<9, using: &random) {
        case 0, 1:
            for target in values { target.become(value) }
            return (Bool.random(using: &random) ? "SET" : "MSET", [value.text])
        case 2:
            for target in values { target.merge(value) }
            return ("MERGE", [value.text])
        case 3:
            for tree in model.descendants {
                tree.children.removeAll { child in values.contains { $0 === child.value } }
            }
            return ("DEL", [])
        case 4:
            for array in arrays { array.children += [("", value.copy), ("", value.copy)] }
            return ("ARRAPPEND", [value.text, value.text])
        case 5:
            for array in arrays { array.children.insert(("", value.copy), at: 0) }
            return ("ARRINSERT", ["0", value.text])
        case 6:
            for array in arrays { _ = array.children.popLast() }
            return ("ARRPOP", [])
        case 7:
            for array in arrays { array.children = Array(array.children.dropFirst().prefix(2)) }
            return ("ARRTRIM", ["1", "2"])
        default:
            for target in values {
                if ["1", "2.5"].contains(target.text) { target.kind = .scalar("0") }
                target.children = []
            }
            return ("CLEAR", [])
        }
    }
}

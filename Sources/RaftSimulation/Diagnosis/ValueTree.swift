// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// A deep copy of any value, made by reflection, with the names of its types and properties.
struct ValueTree: Sendable {
    enum Kind: Equatable {
        case leaf
        /// A pointer, a reference cycle, or a part beyond the size limit. It compares as equal to every other value.
        case opaque
        /// A struct or a class.
        case record
        case tuple
        /// An enum case with one child, its payload.
        case enumCase
        case array
        case set
        case dictionary
    }

    struct Child: Sendable {
        /// The component that this child adds to a property path, as in Swift: `.name`, `[3]` or `["key"]`.
        let step: String
        let value: ValueTree
    }

    let kind: Kind
    /// The text of a scalar value (a leaf), and otherwise the name of the value's type.
    let name: String
    /// The value's properties or elements. Those of a set or dictionary are in iteration order.
    var children: [Child] = []

    var isUnordered: Bool { kind == .set || kind == .dictionary }

    subscript(path: some Sequence<String>) -> ValueTree? {
        var node = self
        for step in path {
            guard let child = node.children.first(where: { $0.step == step }) else { return nil }
            node = child.value
        }
        return node
    }

    /// The value as Swift source would show it. Equal values have equal texts.
    var text: String {
        switch kind {
        case .leaf, .opaque: return name
        case .record: return "\(name)(\(arguments))"
        case .tuple: return "(\(arguments))"
        case .enumCase:
            return children.map {
                $0.step + ($0.value.kind == .tuple ? $0.value.text : "(\($0.value.text))")
            }.joined()
        case .array: return "[\(children.map(\.value.text).joined(separator: ", "))]"
        case .set: return "[\(children.map(\.value.text).sorted().joined(separator: ", "))]"
        case .dictionary:
            let pairs = children.map { "\($0.key): \($0.value.text)" }.sorted()
            return pairs.isEmpty ? "[:]" : "[\(pairs.joined(separator: ", "))]"
        }
    }

    private var arguments: String {
        children.map {
            let label = $0.step.dropFirst()
            return Int(label) == nil ? "\(label): \($0.value.text)" : $0.value.text
        }.joined(separator: ", ")
    }

    /// The property paths of all sets and dictionaries in this value that have more than one element.
    var unorderedPaths: [[String]] {
        let nested = children.flatMap { child in
            child.value.unorderedPaths.map { [child.step] + $0 }
        }
        return isUnordered && children.count > 1 ? [[]] + nested : nested
    }

    /// The position of the element that has `text` as its key, or else of the first element that
    /// contains it as a scalar.
    func position(of text: String) -> Int? {
        children.firstIndex { $0.key == text } ?? children.firstIndex { $0.value.contains(text) }
    }

    private func contains(_ leaf: String) -> Bool {
        kind == .leaf ? name == leaf : children.contains { $0.value.contains(leaf) }
    }
}

extension ValueTree.Child {
    /// The text of a dictionary key or set element.
    var key: String { String(step.dropFirst().dropLast()) }
}

extension ValueTree {
    init(reflecting value: Any) {
        var reflector = Reflector()
        self = reflector.tree(of: value, depth: 0)
    }

    /// Describes a command or output for a failure message, using its own description if it has one. Long text is cut.
    static func summary(of value: Any) -> String {
        let tree = ValueTree(reflecting: value)
        let isDescribed =
            value is any CustomStringConvertible && (tree.kind == .record || tree.kind == .enumCase)
        return abbreviated(isDescribed ? "\(value)" : tree.text)
    }

    static func abbreviated(_ text: String) -> String {
        text.count <= 200 ? text : "\(text.prefix(200))… (\(text.count) characters)"
    }
}

private struct Reflector {
    private static let maximumDepth = 48
    private static let opaque = ValueTree(kind: .opaque, name: "…")
    private var remainingNodes = 200_000
    /// The class instances that enclose the value being reflected, which are kept to detect reference cycles.
    private var objects: [AnyObject] = []

    mutating func tree(of value: Any, depth: Int) -> ValueTree {
        remainingNodes -= 1
        guard remainingNodes > 0, depth < Self.maximumDepth else { return Self.opaque }
        let mirror = Mirror(reflecting: value)
        if mirror.displayStyle == .optional {
            guard let wrapped = mirror.children.first else { return leaf("nil") }
            return tree(of: wrapped.value, depth: depth)
        }
        if let text = value as? String { return leaf(text.debugDescription) }
        if value is ClusterTime || value is Duration { return leaf("\(value)") }
        let name = "\(type(of: value))"
        if name.hasPrefix("Unsafe") || name == "OpaquePointer" { return Self.opaque }
        if mirror.displayStyle == .class {
            let object = value as AnyObject
            guard !objects.contains(where: { $0 === object }) else { return Self.opaque }
            objects.append(object)
            defer { objects.removeLast() }
            return node(.record, name, mirror, depth)
        }
        if mirror.displayStyle == .collection { return node(.array, name, mirror, depth) }
        if mirror.displayStyle == .set { return node(.set, name, mirror, depth) }
        if mirror.displayStyle == .dictionary { return node(.dictionary, name, mirror, depth) }
        let isEnum = mirror.displayStyle == .enum
        if mirror.children.isEmpty { return leaf(isEnum ? ".\(value)" : "\(value)") }
        return node(
            isEnum ? .enumCase : mirror.displayStyle == .tuple ? .tuple : .record, name, mirror,
            depth)
    }

    private func leaf(_ text: String) -> ValueTree { ValueTree(kind: .leaf, name: text) }

    private mutating func node(
        _ kind: ValueTree.Kind, _ name: String, _ mirror: Mirror, _ depth: Int
    ) -> ValueTree {
        var node = ValueTree(kind: kind, name: name)
        for level in sequence(first: mirror, next: \.superclassMirror) {
            for (label, value) in level.children where remainingNodes > 0 {
                let child = tree(of: value, depth: depth + 1)
                node.children.append(Self.child(child, label, of: node))
            }
        }
        // Treat a truncated set or dictionary as opaque. Which elements fit within the node limit depends on the
        // iteration order, so equal collections could appear to differ.
        return node.isUnordered && remainingNodes <= 0 ? Self.opaque : node
    }

    private static func child(
        _ value: ValueTree, _ label: String?, of parent: ValueTree
    ) -> ValueTree.Child {
        let position = parent.children.count
        switch parent.kind {
        case .array: return .init(step: "[\(position)]", value: value)
        case .set: return .init(step: "[\(value.text)]", value: value)
        case .dictionary where value.children.count == 2:
            return .init(step: "[\(value.children[0].value.text)]", value: value.children[1].value)
        case .dictionary, .record, .tuple, .enumCase, .leaf, .opaque:
            let label = label ?? "\(position)"
            return .init(step: label.hasPrefix(".") ? label : ".\(label)", value: value)
        }
    }
}

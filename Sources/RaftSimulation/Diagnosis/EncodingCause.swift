// SPDX-License-Identifier: Apache-2.0

internal import Raft

// Diagnoses for bugs in how a state, command or output is encoded.
extension SimulationFailure.Diagnosis {
    /// Returns the diagnosis for two values that look equal but have different bytes.
    static func unstableEncoding(of name: String) -> Self {
        Self(
            evidence: "Reflection shows no difference between the two values, but their bytes "
                + "differ.",
            cause:
                "The encoding of \(name) probably writes a Set or Dictionary in iteration order.",
            fix:
                "Sort the elements before you write them. In encode(to:), you can instead pass the "
                + "whole collection to a container, which sorts it.")
    }

    /// Returns the diagnosis for a value that changes when it is encoded and decoded.
    /// - Parameters:
    ///   - original: The value and its encoding.
    ///   - decoded: The value that was decoded from those bytes.
    ///   - initial: The state of a new instance, if the value is a state.
    ///   - root: The name with which paths start.
    /// - Returns: Nil if no property has changed.
    static func roundTrip(
        of original: Sample, decoded: ValueTree, initial: ValueTree? = nil, root: String
    ) -> Self? {
        let differences = ValueDifference.perProperty(original.tree, decoded)
        guard let difference = differences.first else { return nil }
        let changes = differences.prefix(3).map { $0.change(from: root) }.joined(
            separator: ", and ")
        let evidence = "Encoding and decoding changes \(changes)."
        let omitted = differences.compactMap {
            omittedProperty(on: $0.path, original, decoded, initial)
        }
        if omitted.count == differences.count {
            return Self(
                evidence: evidence,
                cause: "The encoding leaves out \(omitted.prefix(3).joined(separator: " and ")).",
                fix: "Add what is missing to CodingKeys, or to the code that writes and reads the "
                    + "type. Rebuild a derived value when you decode.")
        }
        let name = differences.count == 1 ? difference.path(from: root) : "these properties"
        return Self(
            evidence: evidence, cause: "The encoding of \(name) does not round-trip.",
            fix: "Write the whole value and read it back unchanged. Look for a narrowing "
                + "conversion, or a property that is not written or not read.")
    }

    /// Returns the first stored property on a path, as `Type.name`, that a value's encoding evidently leaves out.
    ///
    /// The property's name must be absent from the bytes. That alone proves nothing, because some encodings contain no
    /// names. So the bytes must also name another property of the same type, or the property must be back at its
    /// initial value.
    private static func omittedProperty(
        on path: [String], _ original: Sample, _ decoded: ValueTree, _ initial: ValueTree?
    ) -> String? {
        func isNamed(_ step: String) -> Bool {
            var writer = ByteWriter()
            writer.encode(String(step.dropFirst()))
            return original.bytes.firstRange(of: writer.bytes) != nil
        }
        for (depth, step) in path.enumerated() {
            guard let owner = original.tree[path[..<depth]], owner.kind == .record, !isNamed(step)
            else { continue }
            var isReset = false
            if let value = decoded[path[...depth]], let first = initial?[path[...depth]] {
                isReset = ValueDifference(value, first) == nil
            }
            if isReset || owner.children.contains(where: { isNamed($0.step) }) {
                return owner.name + step
            }
        }
        return nil
    }
}

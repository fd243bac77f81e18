// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Checks that values survive a round trip through their encoding.
struct CodecChecker {
    let docket: Docket
    private var count = 0

    init(_ docket: Docket) { self.docket = docket }

    /// Checks that a value's bytes decode to an equal value, and that this value encodes to the same bytes.
    mutating func check<Value>(
        _ kind: String, _ value: Value, _ bytes: [UInt8],
        read: (inout ByteReader) throws(DecodingFailure) -> Value,
        write: (Value, inout ByteWriter) -> Void
    ) {
        var reader = ByteReader(bytes)
        var again = ByteWriter()
        do throws(DecodingFailure) {
            let copy = try read(&reader)
            try reader.finish()
            write(copy, &again)
            let isSame = isSame(value, copy)
            guard !isSame || again.bytes != bytes else { return }
            let root = "\(Value.self)"
            let original = Sample(tree: ValueTree(reflecting: value), bytes: bytes)
            let diagnosis = SimulationFailure.Diagnosis.roundTrip(
                of: original, decoded: ValueTree(reflecting: copy), root: root)
            note(
                kind,
                ValueTree.summary(of: copy) + (isSame ? ", which encodes to different bytes" : ""),
                of: value, diagnosis ?? (isSame ? .unstableEncoding(of: root) : nil))
        } catch {
            note(
                kind, "\(error)", of: value,
                SimulationFailure.Diagnosis(
                    evidence: "The \(bytes.count) bytes that were written do not decode.",
                    cause: "The encoding of \(Value.self) does not round-trip.",
                    fix: "Read exactly the values that you write, with the same types and order."))
        }
    }

    private func note(
        _ kind: String, _ found: String, of value: some Any,
        _ diagnosis: SimulationFailure.Diagnosis?
    ) {
        docket.note(
            SimulationFailure(
                property: "\(kind) is the same when it has been written and read", found: found,
                expected: ValueTree.summary(of: value), diagnosis: diagnosis))
    }

    private mutating func isSame<Value>(_ value: Value, _ copy: Value) -> Bool {
        if let value = value as? any Equatable {
            if Self.equals(value, copy) { return true }
        } else {
            // Comparing descriptions is slow, so check the first values, and then only every 16th.
            count += 1
            guard count < 64 || count % 16 == 0 else { return true }
        }
        // Compare descriptions, because NaN is not equal to itself. Sort their bytes, because sets
        // have no fixed order.
        return "\(value)".utf8.sorted() == "\(copy)".utf8.sorted()
    }

    private static func equals<Value: Equatable>(_ value: Value, _ other: Any) -> Bool {
        value == other as? Value
    }
}

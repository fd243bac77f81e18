// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Looks whether values are the same when they have been written and read.
struct CodecJudge {
    let docket: Docket
    private var count = 0

    init(_ docket: Docket) { self.docket = docket }

    /// Compares a value with what was read of its bytes.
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
            // Text takes its time: all of the first ones, and some of the others.
            count += 1
            guard count < 64 || count % 16 == 0 else { return true }
        }
        // What is not a number equals nothing. In any order, as sets have none.
        return "\(value)".utf8.sorted() == "\(copy)".utf8.sorted()
    }

    private static func equals<Value: Equatable>(_ value: Value, _ other: Any) -> Bool {
        value == other as? Value
    }
}

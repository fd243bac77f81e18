// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftRDB

extension RDBOutput {
    mutating func write(string: ByteView) {
        assert(WorkProbe.note(bytes: string.count))
        unsafe write(string: string.buffer)
    }

    /// Moves the bytes to the end of `payload`, which computes their checksum.
    /// - Returns: False if the steps ran out first.
    mutating func move(to payload: inout [UInt8], _ steps: inout Int) -> Bool {
        guard count > 0, steps > 0 else { return count == 0 }
        // A block costs one step, in addition to the four for its bytes.
        let blockBytes: Int = 4 * Semantics.bytesPerStep
        let blocks: Int = min((count - 1) / blockBytes, (steps - 1) / 5) + 1
        let part: [UInt8] = take(atMost: blocks * blockBytes)
        assert(WorkProbe.note(bytes: part.count))
        steps -= blocks + part.count / Semantics.bytesPerStep
        if count == 0, payload.capacity == 0 {
            payload = part
        } else {
            if payload.isEmpty { payload.reserveCapacity(part.count + count + 8) }
            payload += part
        }
        return count == 0
    }
}

extension RDBStreamID {
    init(_ id: EntryID) {
        self.init(milliseconds: id.milliseconds, sequence: id.sequence)
    }
}

extension EntryID {
    init(_ id: RDBStreamID) {
        self.init(id.milliseconds, id.sequence)
    }
}

extension [UInt8] {
    func withView<Result>(_ body: (ByteView) -> Result) -> Result {
        unsafe withUnsafeBytes { unsafe body(ByteView($0)) }
    }
}

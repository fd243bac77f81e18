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
        if payload.isEmpty { payload.reserveCapacity(count + 8) }
        while count > 0 {
            guard steps > 0 else { return false }
            let part: [UInt8] = take(atMost: 4 * Semantics.bytesPerStep)
            assert(WorkProbe.note(bytes: part.count))
            payload += part
            steps -= 1 + part.count / Semantics.bytesPerStep
        }
        return true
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

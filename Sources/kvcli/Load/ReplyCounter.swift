// SPDX-License-Identifier: Apache-2.0

import RESP

/// Counts replies without keeping them, so that a load costs the client less than the servers.
struct ReplyCounter {
    private var reader = ReplyReader()
    /// The number of elements that the current reply still lacks.
    private var missing: Int = 1
    private(set) var errors: Int = 0
    /// The text of the first error.
    private(set) var firstError: String?

    /// Returns the number of replies that end within the bytes.
    mutating func count(_ bytes: borrowing RawSpan) throws(ReplyError) -> Int {
        try bytes.withUnsafeBytes { bytes throws(ReplyError) -> Int in
            var (offset, replies): (Int, Int) = (0, 0)
            while offset < bytes.count {
                let next = try reader.next(UnsafeRawBufferPointer(rebasing: bytes[offset...]))
                offset += next.taken
                switch next.part {
                case nil, .value, .bytes: continue
                case .status, .integer, .null, .valueEnd: break
                case .list(let count): missing += count
                case .error(let text):
                    errors += 1
                    firstError = firstError ?? text
                }
                missing -= 1
                if missing == 0 { (missing, replies) = (1, replies + 1) }
            }
            return replies
        }
    }
}

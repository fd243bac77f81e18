// SPDX-License-Identifier: Apache-2.0

/// Owns a copy of the payloads that a front end has sent last, from which the slow log takes a command's arguments.
///
/// Whether a command is slow is known only when its reply arrives. One copy per batch is much cheaper than keeping each
/// command's arguments until then. A position counts the bytes of all payloads, and wraps around.
package struct RequestHistory {
    /// The position of the payload that is being filled.
    private(set) var end: UInt32 = 0
    private var newer: (start: UInt32, bytes: [UInt8]) = (0, [])
    private var older: (start: UInt32, bytes: [UInt8]) = (0, [])

    /// Longer requests are summarized when they are sent, so they need not be copied.
    package static var longestRequest: Int { 16 << 10 }
    private static var generationBytes: Int { 256 << 10 }

    mutating func append(_ payload: [UInt8], requestCount: Int) {
        guard !payload.isEmpty else { return }
        defer { end &+= UInt32(truncatingIfNeeded: payload.count) }
        guard payload.count <= min(Self.generationBytes, requestCount * Self.longestRequest) else {
            return
        }
        let isAdjacent: Bool = newer.start &+ UInt32(newer.bytes.count) == end
        if !isAdjacent || newer.bytes.count + payload.count > Self.generationBytes {
            swap(&older, &newer)
            newer.start = end
            newer.bytes.removeAll(keepingCapacity: true)
        }
        newer.bytes += payload
    }

    /// Returns nil if the bytes are no longer kept.
    func bytes(at position: UInt32, count: Int) -> ArraySlice<UInt8>? {
        for generation in [newer, older] {
            let offset: Int = Int(position &- generation.start)
            if offset + count <= generation.bytes.count {
                return generation.bytes[offset..<offset + count]
            }
        }
        return nil
    }
}

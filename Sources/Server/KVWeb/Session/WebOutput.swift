// SPDX-License-Identifier: Apache-2.0

/// Bytes on their way to a client.
struct WebOutput {
    private var bytes: [UInt8] = []
    private var sentBytes = 0

    /// How many the client has yet to take before it is given more of a long value.
    static let limit = 64 << 10

    /// How many have not been sent.
    var count: Int { bytes.count - sentBytes }

    /// Adds some at the end.
    mutating func append(_ body: (inout [UInt8]) -> Void) { body(&bytes) }

    /// Offers what there is to `body`, which says how much of it was taken; nil if the client is gone.
    mutating func send(_ body: (UnsafeRawBufferPointer) -> Int?) -> Int? {
        let taken = unsafe bytes.withUnsafeBytes {
            unsafe body(UnsafeRawBufferPointer(rebasing: $0[sentBytes...]))
        }
        guard let taken else { return nil }
        sentBytes += taken
        if sentBytes == bytes.count {
            sentBytes = 0
            bytes.removeAll(keepingCapacity: bytes.capacity <= 2 * Self.limit)
        } else if sentBytes > bytes.count / 2 {
            bytes.removeSubrange(..<sentBytes)
            sentBytes = 0
        }
        return taken
    }
}

// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// The responses that clients have not read yet, and the limits on them.
struct ResponseBacklog {
    /// Above this many unsent response bytes, a connection is not read, and its requests wait.
    static let pauseBytes: Int = 1 << 20
    /// Above this many unsent response bytes, a connection is closed if its client stops reading. Only unexpectedly
    /// large outputs can add up to this.
    private static let connectionBytes: Int = 64 << 20
    /// While all connections together have this many unsent bytes, all requests wait and stalled connections are
    /// closed.
    private static let serviceBytes: Int = 128 << 20
    private static let stallTimeout: Interval = .seconds(1)

    /// For each connection with unsent bytes, their number and when the connection counts as stalled.
    private var unsent: [Int: (byteCount: Int, stallsAt: MonotonicTime)] = [:]
    private(set) var totalBytes: Int = 0
    /// The unsent bytes that exceed `connectionBytes`, summed over all connections. They do not count toward the limit
    /// for all connections (`serviceBytes`), so that one client cannot make all others wait.
    private var excessBytes: Int = 0

    private var isFull: Bool { totalBytes - excessBytes >= Self.serviceBytes }

    var connections: [Int] { unsent.keys.sorted() }

    var deadline: MonotonicTime? {
        guard isFull || excessBytes > 0 else { return nil }
        return connections.compactMap { unsent[$0] }.filter { mustRead($0.byteCount) }.map(
            \.stallsAt
        ).min()
    }

    func hasRoom(on id: Int) -> Bool { !isFull && unsent[id]?.byteCount ?? 0 <= Self.pauseBytes }

    /// Records the unsent bytes of a connection.
    /// - Returns: False if the connection must be closed.
    mutating func update(_ byteCount: Int, on id: Int, at now: MonotonicTime) -> Bool {
        var stallsAt: MonotonicTime = now + Self.stallTimeout
        if let before = unsent[id], byteCount >= before.byteCount { stallsAt = before.stallsAt }
        remove(id)
        guard byteCount > 0 else { return true }
        unsent[id] = (byteCount, stallsAt)
        totalBytes += byteCount
        excessBytes += max(0, byteCount - Self.connectionBytes)
        return now < stallsAt || !mustRead(byteCount)
    }

    mutating func remove(_ id: Int) {
        let byteCount: Int = unsent.removeValue(forKey: id)?.byteCount ?? 0
        totalBytes -= byteCount
        excessBytes -= max(0, byteCount - Self.connectionBytes)
    }

    private func mustRead(_ byteCount: Int) -> Bool { isFull || byteCount > Self.connectionBytes }
}

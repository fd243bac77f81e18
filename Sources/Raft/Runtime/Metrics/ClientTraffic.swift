// SPDX-License-Identifier: Apache-2.0

internal import Synchronization

/// Counts the bytes that your server sends to its clients, over the network link that its nodes also use.
///
/// A leader whose replies saturate that link looks like a leader with a faulty link, but a
/// successor would be no faster. With this count, the leader keeps its role as long as it commits
/// entries. Give the nodes of one process the same object. This class is thread-safe.
@_documentation(visibility: internal)
public final class ClientTraffic: Sendable {
    private let total: Atomic<UInt64> = Atomic(0)

    /// Creates a counter at zero.
    public init() {}

    /// Counts bytes that your server has sent to its clients.
    /// - Parameter byteCount: The number of bytes since the last call.
    public func add(byteCount: UInt64) { total.wrappingAdd(byteCount, ordering: .relaxed) }

    var byteCount: UInt64 { total.load(ordering: .relaxed) }
}

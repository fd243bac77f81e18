// SPDX-License-Identifier: Apache-2.0

internal import KVGateway

/// Limits the long commands that a front end has sent to all groups together, because each is copied many times on its way.
struct LongRequestGate {
    private struct Entry {
        let connection: ConnectionID
        let byteCount: Int
        /// When it was admitted or has last asked, in milliseconds.
        var time: UInt64
    }

    private let limit: Int
    private var admitted: [Entry] = []
    private var waiting: [Entry] = []

    /// After this time an entry no longer counts, so that a dead group or a slow client does not stop the others.
    private static var milliseconds: UInt64 { 1000 }
    /// An admitted command counts for longer, at about the speed of a slow disk.
    private static var bytesPerMillisecond: Int { 4000 }

    init(_ options: GatewayOptions) {
        limit =
            options.clientMemory / 4 / ClientMemory.copiesInFlight
            / max(1, options.process.ioThreads)
    }

    /// The connection whose turn is next.
    var next: ConnectionID? { waiting.first?.connection }

    /// Admits connections in order. One command may exceed the limit. A connection that has to wait keeps asking.
    mutating func admits(_ byteCount: Int, of connection: ConnectionID, at now: UInt64) -> Bool {
        if let index = waiting.firstIndex(where: { $0.connection == connection }) {
            waiting[index].time = now
        } else {
            waiting.append(Entry(connection: connection, byteCount: byteCount, time: now))
        }
        admitted.removeAll {
            now >= $0.time + Self.milliseconds + UInt64($0.byteCount / Self.bytesPerMillisecond)
        }
        waiting.removeAll { now >= $0.time + Self.milliseconds }
        guard next == connection,
            admitted.isEmpty || admitted.reduce(byteCount, { $0 + $1.byteCount }) <= limit
        else { return false }
        admitted.append(waiting.removeFirst())
        return true
    }

    mutating func finish(_ connection: ConnectionID) {
        if let index = admitted.firstIndex(where: { $0.connection == connection }) {
            admitted.remove(at: index)
        }
    }
}

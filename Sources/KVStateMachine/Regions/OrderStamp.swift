// SPDX-License-Identifier: Apache-2.0

package import Raft

/// A command that raises the *order time* of its log entry and of all later ones.
///
/// An entry's order time is the highest timestamp or stamp up to it. No entry has a lower order time than an entry of another
/// group that has caused it. So the entries before any order time form a consistent state of a sharded cluster.
package enum OrderStamp: CommandFamily {
    static var number: UInt16 { 654 }

    static let all: [CommandSpec] = [
        .storeWrite(
            number, "kv.order", 2, [.admin, .noscript], .cluster, since: "1.0.0",
            "Order the following commands after those of other groups", syntax: "", keys: .none,
            from: .regions
        ) { store, call throws(KVError) in
            var argument: ByteReader = ByteReader(call.next().bytes)
            guard let time = try? argument.read(Int64.self), 0..<1 << 53 ~= time else {
                throw .syntax
            }
            store.region.stamp = max(store.region.stamp, time)
            if argument.remaining > 0 { store.region.lastHeartbeat = store.now }
            return .ok
        }.ofMembers
    ]

    /// - Parameter isHeartbeat: True if a receiver of the shipped log, a standby or an archive, has asked for the
    ///   stamp.
    package static func command(_ time: Int64, isHeartbeat: Bool) -> KVCommand {
        var writer: ByteWriter = ByteWriter(capacity: 9)
        writer.write(time)
        if isHeartbeat { writer.write(UInt8(1)) }
        return KVCommand(own: "kv.order", writer.bytes)
    }
}

/// What a receiver needs to know about an entry in order to cut the logs of all groups at one point.
package struct EntryOrder: Sendable {
    package let index: LogIndex
    /// The entry's order time in milliseconds; see ``OrderStamp``.
    package private(set) var time: Int64
    /// True if the entry may create groups.
    package private(set) var mayAddGroups: Bool = false
    /// True if the entry contains only stamps, so no client waits for it to be shipped.
    package private(set) var isOnlyStamps: Bool = false

    /// - Parameter previous: The order time of the entry before, or ``KVStore/orderTime``.
    package init(_ shipped: ShippedEntry, after previous: Int64) {
        (index, time) = (shipped.entry.index, max(previous, shipped.entry.time.milliseconds))
        var stampCount: UInt32 = 0
        shipped.forEachCommand { _, bytes in
            var reader: ByteReader = bytes
            let number: UInt16? = try? reader.read()
            guard number == OrderStamp.number || number == ShardCommands.directoryNumber,
                let argument = try? reader.readCounted()
            else { return }
            if number == OrderStamp.number {
                stampCount += 1
                var stamp: ByteReader = ByteReader(argument)
                time = max(time, (try? stamp.read()) ?? 0)
            } else if let change = try? argument.decoded() as DirectoryChange {
                if case .plan = change { mayAddGroups = true }
                if case .repair = change { mayAddGroups = true }
            }
        }
        isOnlyStamps = stampCount > 0 && stampCount == shipped.entry.commandCount
    }
}

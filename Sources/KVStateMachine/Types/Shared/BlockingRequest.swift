// SPDX-License-Identifier: Apache-2.0

/// What a blocked client waits for.
package struct BlockingRequest {
    package enum Subject: Hashable, Sendable {
        /// An element of a list or a sorted set.
        case element
        /// A stream entry with a greater id.
        case entry(after: EntryID)
        /// A stream entry that has not been delivered to a group yet.
        /// With `claimingAfter`, also a pending entry of the group that has been idle for so many milliseconds.
        case delivery(to: [UInt8], claimingAfter: Int64? = nil)
    }

    /// The keys that the client waits on, each with what it waits for.
    package let keys: [(name: [UInt8], subject: Subject)]
    /// The type that the keys must have.
    package let type: DataType
    /// The timeout in milliseconds; 0 means no timeout.
    package var timeout: Int64
    /// How many elements the client may consume, which other blocked clients then cannot get. It is 0 for `XREAD`.
    package let share: Int
    /// The consumer of an `XREADGROUP`.
    package var consumer: [UInt8]?
    /// The user whose permissions were checked. It is not sent to other nodes.
    package var user: User?
}

extension BlockingRequest {
    /// - Parameter arguments: The command's arguments, encoded as in the log.
    /// - Returns: nil if the command never blocks with these arguments.
    package init?(_ command: CommandID, _ arguments: UnsafeRawBufferPointer) throws(KVError) {
        var call = CommandCall(command, unsafe ByteView(arguments), now: 0)
        guard command.spec.group != .stream else {
            try self.init(StreamRequest(&call))
            return
        }
        let positions = command.spec.keys
        guard let type = command.spec.group.type else { return nil }
        var keys: [(name: [UInt8], subject: Subject)] = []
        guard !positions.areCounted else {
            let timeout = try call.next().timeout()
            let count = try call.integer()
            while keys.count < count, !call.isEmpty { keys.append((call.next().bytes, .element)) }
            self.init(keys: keys, type: type, timeout: timeout, share: 1)
            return
        }
        // For a move such as `BLMOVE`, wait only on the first key. The second is the destination.
        let count = positions.last < 0 ? call.count + 1 + positions.last : 1
        while keys.count < count { keys.append((call.next().bytes, .element)) }
        while call.count > 1 { _ = call.next() }
        self.init(keys: keys, type: type, timeout: try call.next().timeout(), share: 1)
    }

}

extension BlockingRequest.Subject {
    /// Returns the type of a key, and how many of its elements match this subject. The type is nil if the key is
    /// missing.
    ///
    /// From now on, ``News`` reports the changes of all keys.
    package func find(under key: [UInt8], in database: UInt8, of store: borrowing KVStore) -> (
        type: DataType?, count: Int
    ) {
        unsafe store.news.isWatched = true
        let entry: Entry? = key.withView { key in
            store.databases.read(database) { $0.peek(Key(key)) }
        }
        if case .delivery(let group, _) = self {
            store.news.recordsGroups = true
            return Self.deliveries(to: group, in: entry)
        }
        guard let entry else { return (nil, 0) }
        guard !entry.isString else { return (.string, 1) }
        guard case .entry(let id) = self else { return (entry.type, entry.elements.count) }
        return (entry.type, Self.entries(after: id, in: entry))
    }
}

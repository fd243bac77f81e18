// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// What a client waits for that has sent a command which blocks.
package struct Wish {
    package enum Subject: Hashable, Sendable {
        /// An element of a list or a sorted set.
        case element
        /// An entry of a stream behind an id.
        case entry(after: EntryID)
        /// An entry of a stream that a group was not given yet.
        /// With `claimingAfter`, also a pending entry of the group that has been idle for so many milliseconds.
        case delivery(to: [UInt8], claimingAfter: Int64? = nil)
    }

    /// Under which keys.
    package let keys: [(name: [UInt8], subject: Subject)]
    /// Of which type they have to be.
    package let type: KVType
    /// For how many milliseconds; 0: for ever.
    package let timeout: Int64
    /// How much of what there is the client may take from others.
    package let share: Int
}

extension Wish {
    /// - Parameter arguments: As they would stand in the log.
    /// - Returns: nil if the command is answered at once whatever there is.
    package init?(_ command: CommandID, _ arguments: UnsafeRawBufferPointer) throws(KVError) {
        var call = CommandCall(command, unsafe ByteView(arguments), now: 0)
        guard command.spec.group != .stream else {
            try self.init(StreamRequest(&call))
            return
        }
        let positions = command.spec.keys
        let type = command.spec.group == .sortedSet ? KVType.sortedSet : .list
        var keys: [(name: [UInt8], subject: Subject)] = []
        guard !positions.areCounted else {
            let timeout = try call.next().timeout()
            let count = try call.integer()
            while keys.count < count, !call.isEmpty { keys.append((call.next().bytes, .element)) }
            self.init(keys: keys, type: type, timeout: timeout, share: 1)
            return
        }
        // Of two keys, the second is where the element goes.
        let count = positions.last < 0 ? call.count + 1 + positions.last : 1
        while keys.count < count { keys.append((call.next().bytes, .element)) }
        while call.count > 1 { _ = call.next() }
        self.init(keys: keys, type: type, timeout: try call.next().timeout(), share: 1)
    }

    private init?(_ request: StreamRequest) {
        guard let timeout = request.timeout else { return nil }
        var keys: [(name: [UInt8], subject: Subject)] = []
        for stream in request.streams {
            let subject: Subject
            switch stream.start {
            case .entries(let id):
                // What a consumer has already is there, or not.
                guard !request.hasGroup else { return nil }
                subject = .entry(after: id)
            case .coming: subject = .entry(after: .greatest)
            case .last: subject = .entry(after: .zero)
            case .undelivered:
                subject = .delivery(to: request.group.bytes, claimingAfter: request.minimumIdle)
            }
            keys.append((stream.key.bytes, subject))
        }
        self.init(
            keys: keys, type: .stream, timeout: timeout,
            share: request.hasGroup ? request.count ?? StreamRequest.usualCount : 0)
    }
}

extension KVStore {
    /// What a client would find who waits for something under a key: of which type that is, and how much there is.
    ///
    /// From now on ``News`` tells when it changes.
    package borrowing func lookOut(
        for subject: Wish.Subject, under key: [UInt8], in database: UInt8
    ) -> (type: KVType, count: Int) {
        unsafe news.isWatched = true
        return unsafe key.withUnsafeBytes { bytes in
            let key = unsafe Key(ByteView(bytes))
            return withDatabase(database) { store in
                guard let entry = store.peek(key, at: now) else {
                    return subject.found(in: nil)
                }
                if case .delivery = subject, entry.isString { return subject.found(in: nil) }
                return entry.isString ? (.string, 1) : subject.found(in: entry.elements)
            }
        }
    }

    /// The pending entries that a client could claim who waits under a key.
    /// - Returns: How many are idle enough as of the last applied entry, and the cluster time at which the next one will be.
    package borrowing func claimableEntries(
        for subject: Wish.Subject, under key: [UInt8], in database: UInt8
    ) -> (count: Int, nextTime: Int64?) {
        guard case .delivery(let name, let minimumIdle?) = subject else { return (0, nil) }
        return unsafe key.withUnsafeBytes { bytes in
            let key = unsafe Key(ByteView(bytes))
            return withDatabase(database) { store in
                guard let entry = store.peek(key, at: now),
                    entry.type == .stream,
                    let group = unsafe name.withUnsafeBytes({
                        unsafe entry.elements.group(ByteView($0))
                    })
                else { return (0, nil) }
                return entry.elements.claimableEntries(
                    of: group.number, idleFor: minimumIdle, at: now)
            }
        }
    }

    /// The arguments of `XREAD` with the ids that `$` stands for now.
    package borrowing func settle(_ command: CommandID, _ arguments: [UInt8]) -> [UInt8] {
        unsafe arguments.withUnsafeBytes { bytes in
            var call = CommandCall(command, unsafe ByteView(bytes), now: now)
            guard let request = try? StreamRequest(&call) else { return arguments }
            var writer = ByteWriter()
            let ids = request.streams.map { stream -> [UInt8] in
                switch stream.start {
                case .entries(let id): id.text
                case .last: Array("+".utf8)
                case .coming, .undelivered:
                    withDatabase(command.database) {
                        (try? $0.elements(of: Key(stream.key), .stream))?.stream.last ?? .zero
                    }.text
                }
            }
            func write(_ text: String) { writer.write(counted: Array(text.utf8)) }
            write("BLOCK")
            write(String(request.timeout ?? 0))
            if let count = request.count {
                write("COUNT")
                write(String(count))
            }
            write("STREAMS")
            for stream in request.streams { unsafe writer.write(counted: stream.key.buffer) }
            for id in ids { writer.write(counted: id) }
            return writer.bytes
        }
    }
}

extension Wish.Subject {
    fileprivate func found(in elements: Elements?) -> (type: KVType, count: Int) {
        switch self {
        case .element: return elements.map { ($0.type, $0.count) } ?? (.none, 0)
        case .entry(let id):
            guard let elements, elements.type == .stream else {
                return (elements?.type ?? .none, 0)
            }
            // There is enough for all.
            return (.stream, elements.entries(after: id).isEmpty ? 0 : .max)
        case .delivery(let name, _):
            let group = unsafe name.withUnsafeBytes { name in
                elements?.type == .stream ? unsafe elements?.group(ByteView(name)) : nil
            }
            // Without the group all are to be told so.
            guard let elements, let group else { return (.stream, .max) }
            return (.stream, elements.entries(after: group.last).count)
        }
    }
}

// SPDX-License-Identifier: Apache-2.0

// Reads that bypass the log. The reads that must not wait for the disk are in `ColdReads`.
extension KVStore {
    /// Answers a command that reads, as of ``clusterTime``.
    public borrowing func answer(_ query: borrowing KVCommand) -> KVReply {
        query.withCall(at: now) { call in
            unsafe KVReply(answer(call.command, call.arguments.buffer, at: now).found(in: self))
        }
    }

    /// Answers a command that reads. The caller decides whether the state is recent enough.
    /// - Parameters:
    ///   - arguments: In their log format.
    ///   - now: The member's estimate of the cluster time, in milliseconds.
    /// - Returns: An answer that is valid until the store changes.
    package borrowing func answer(
        _ command: CommandID, _ arguments: UnsafeRawBufferPointer, at now: Int64
    ) -> KVAnswer {
        var call = CommandCall(command, unsafe ByteView(arguments), now: max(now, self.now))
        call.isLogged = false
        lookups.accessTimes.readTime = now
        return answer(&call)
    }

    @inline(__always)
    func answer(_ call: inout CommandCall) -> KVAnswer {
        guard call.command.database == 0, case .read(_, let read) = call.command.spec.action else {
            return answerSlowly(&call)
        }
        return databases.first.answer(read, &call)
    }

    @inline(never)
    private func answerSlowly(_ call: inout CommandCall) -> KVAnswer {
        if case .storeRead(_, let read) = call.command.spec.action { return read(self, call) }
        guard case .read(_, let read) = call.command.spec.action else {
            if let found = findScripts(askedBy: call) { return .reply(found) }
            return TransactionReading.answer(call, in: self)
        }
        let answer: KVAnswer = databases.read(call.command.database) { $0.answer(read, &call) }
        if case .later(let rest) = answer { rest.database = call.command.database }
        return answer
    }

    /// Answers a long read (``CommandID/isLong(_:steps:)``) for some of its keys.
    /// - Parameters:
    ///   - position: The offset of the first such key in the arguments. It is advanced to the next part.
    ///   - steps: The maximum number of keys.
    package borrowing func answerPart(
        _ command: CommandID, _ arguments: UnsafeRawBufferPointer, from position: inout Int,
        steps: Int, at now: Int64
    ) -> KVAnswer {
        let call = CommandCall(command, unsafe ByteView(arguments), now: now)
        return call.withPart(from: &position, steps: steps, .current) {
            unsafe answer(command, $0.arguments.buffer, at: now)
        }
    }

    /// How many bytes a reply with the value of a key may need; 0 if the key does not exist.
    /// - Parameter elements: How many elements of a collection are asked for, as far as that is known.
    package borrowing func valueLength(
        of key: UnsafeRawBufferPointer, in database: UInt8, elements: Int = .max
    ) -> Int {
        let key: Key = unsafe Key(ByteView(key))
        guard let entry = databases.read(database, { $0.peek(key) }) else { return 0 }
        guard elements < .max, !entry.isString, !entry.isCold else { return entry.contentBytes }
        let all: Elements = entry.elements
        let fields: HashFields? = entry.hasExpiringFields && !isTiered ? entry.fields(at: now) : nil
        let count: Int = fields?.count ?? all.count + (all.expiringFields?.count ?? 0)
        let bytes: Int = fields?.byteCount ?? entry.contentBytes
        return elements < count ? bytes / count * elements : bytes
    }

    /// See ``Keyspace/revision(of:)``.
    package func revision(of key: UnsafeRawBufferPointer, in database: UInt8 = 0) -> UInt64 {
        unsafe revision(of: Key(ByteView(key)), in: database)
    }

    func revision(of key: Key, in database: UInt8) -> UInt64 {
        databases.read(database) { $0.revision(of: key) }
    }
}

// SPDX-License-Identifier: Apache-2.0

/// What a command has left to do in its database, if its cost depends on the data. It runs in slices.
package protocol LongWork {
    /// Executes one slice.
    /// - Parameter steps: The budget of the slice. On return, it holds the unused steps.
    /// - Returns: The reply if the work has finished, otherwise nil.
    mutating func proceed(_ steps: inout Int, on keyspace: inout Keyspace) -> KVReply?

    /// Starts loading the cold values of the next slice, and returns true once they are in memory.
    ///
    /// See ``Keyspace/prepareSlice(keeping:_:)``.
    func isReady(for steps: Int, in keyspace: borrowing Keyspace) -> Bool

}

extension LongWork {
    /// By default, all values were loaded before the command began, and stay in memory until it ends.
    func isReady(for _: Int, in _: borrowing Keyspace) -> Bool { true }

}

/// The same as ``LongWork`` for work that uses the whole store.
package protocol StoreWork {
    mutating func proceed(_ steps: inout Int, on store: inout KVStore) -> KVReply?

    func isReady(for steps: Int, in store: borrowing KVStore) -> Bool
}

extension StoreWork {
    func isReady(for _: Int, in _: borrowing KVStore) -> Bool { true }
}

/// Work that has already finished, and only holds the reply.
struct FinishedWork: LongWork, StoreWork {
    let reply: KVReply

    func proceed(_: inout Int, on _: inout Keyspace) -> KVReply? { reply }
    func proceed(_: inout Int, on _: inout KVStore) -> KVReply? { reply }
}

/// Runs ``LongWork`` in its database, and has its changes recorded at the end.
struct KeyspaceWork: StoreWork {
    private let command: CommandID
    private let keys: NamedKeys?
    private var work: any LongWork

    /// Begins a command.
    init(_ call: inout CommandCall, in keyspace: inout Keyspace, _ begin: CommandSpec.Begin)
        throws(KVError)
    {
        let (command, keys): (CommandID, NamedKeys?) = (
            call.command, keyspace.hook.beginCommand(call)
        )
        do throws(KVError) { work = try begin(&keyspace, &call) } catch {
            keyspace.hook.endCommand(keys, in: keyspace) { _ in Change.Cause(command) }
            throw error
        }
        (self.command, self.keys) = (command, keys)
    }

    /// Continues a command that has changed nothing so far.
    init(_ work: any LongWork, of call: CommandCall, in keyspace: borrowing Keyspace) {
        let hint: EventHint = keyspace.news.hint
        (command, keys, self.work) = (call.command, keyspace.hook.beginCommand(call), work)
        keyspace.news.hint = hint
    }

    func isReady(for steps: Int, in store: borrowing KVStore) -> Bool {
        store.databases.read(command.database) { work.isReady(for: steps, in: $0) }
    }

    mutating func proceed(_ steps: inout Int, on store: inout KVStore) -> KVReply? {
        store.databases.change(command.database) { keyspace in
            guard let reply = work.proceed(&steps, on: &keyspace) else { return nil }
            keyspace.hook.endCommand(keys, in: keyspace) { _ in Change.Cause(command) }
            return reply
        }
    }
}

/// A copy of the remaining arguments of a call, for work that outlives the call.
struct KeptArguments {
    private let command: CommandID
    private let now: Int64
    private let bytes: [UInt8]
    private var position = 0

    init(_ call: CommandCall) {
        (command, now) = (call.command, call.now)
        bytes = call.arguments[call.position..<call.arguments.count].bytes
    }

    var isEmpty: Bool { position == bytes.count }

    /// Goes back to the first kept argument.
    mutating func rewind() { position = 0 }

    /// Calls `body` to consume further arguments.
    mutating func take<Result>(_ body: (inout CommandCall) -> Result) -> Result {
        unsafe bytes.withUnsafeBytes {
            var call = CommandCall(command, unsafe ByteView($0), now: now)
            call.position = position
            defer { position = call.position }
            return body(&call)
        }
    }
}

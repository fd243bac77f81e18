// SPDX-License-Identifier: Apache-2.0

package import KVStateMachine
package import Raft

/// Rebuilds one group's store outside a cluster, for a restore from an archive or for a rejoin.
package final class StoreReplay {
    private let directory: String
    private var state: ShippedState<KVStore>

    /// - Parameters:
    ///   - snapshot: The name of a file beside `directory`.
    ///   - directory: An empty scratch directory, for the values that exceed `memoryBytes`.
    package init(snapshot: String, beside directory: String, memoryBytes: Int) throws(RaftError) {
        self.directory = directory
        state = try ShippedState(
            snapshot: "../" + snapshot, in: POSIXFileSystem(directory: directory), environment: (),
            memoryBudget: MemoryBudget(bytes: memoryBytes))
    }

    package var index: LogIndex { state.index }
    /// True if it has executed a command that the cluster has later decided to skip.
    package var hasLateSkips: Bool { !state.lateSkips.isEmpty }

    package func inspect<Value>(_ body: (borrowing KVStore) -> Value) -> Value {
        state.inspect(body)
    }

    package func apply(_ entry: ShippedEntry) throws(RaftError) { try state.apply(entry) }

    /// Makes the next entry for a command that is not in the log, or a tick. The log cannot be replayed after it.
    package func ownEntry(_ command: KVCommand?) -> ShippedEntry {
        var (body, record): (ByteWriter, ByteWriter) = (ByteWriter(), ByteWriter())
        command?.write(to: &body)
        // A `CommandRecord` has a stream, which no member uses here, a sequence number and the command.
        record.write(UInt64.max)
        record.write(index.next.rawValue)
        record.write(counted: body.bytes)
        let records: [ArraySlice<UInt8>] = command == nil ? [] : [record.bytes[...]]
        return ShippedEntry(
            LogEntry(
                kind: command == nil ? .tick : .commands, group: .first,
                term: max(Term(1), inspect { $0.commandTerm } ?? .zero), index: index.next,
                time: state.time, commandCount: UInt32(records.count), commands: records))
    }

    /// - Returns: The path of the backup, in the scratch directory.
    package func writeBackup() throws(RaftError) -> String {
        try state.writeBackup(in: POSIXFileSystem(directory: directory))
        return directory + "/backup"
    }
}

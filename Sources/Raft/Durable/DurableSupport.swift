// SPDX-License-Identifier: Apache-2.0

/// The location of a ``DurableStateMachine``'s files, and the cluster and snapshot that they must
/// match.
struct DurableLocation: Sendable {
    let dataDirectory: String
    let cluster: ClusterID
    /// The entry after which the member applies its log.
    let snapshot: LogIndex

    static var name: String { "machine" }
    /// This file exists while the directory ``name`` holds a complete state that can be trusted.
    static var marker: String { "machine.complete" }
}

/// What a member does with a ``Durable`` state machine besides applying entries.
protocol DurableControl: AnyObject {
    /// The first failure, if any. Once it is set, the state machine is not called again.
    var failure: RaftError? { get }
    /// While the member replays entries that the state already reflects, the last of them.
    var replayEnd: LogIndex? { get }
    /// The size of the replies that the next snapshot would remove from the metadata.
    var replyBytes: Int { get }
    /// Records that an entry has been applied. Call it after every entry.
    func finishEntry(_ index: LogIndex)
    /// Commits the open transaction, if there is one.
    func commit()
    /// Reports the newest durable snapshot, whose session table has the replies before it.
    func noteSnapshot(at index: LogIndex)
    /// Makes the next instance rebuild the state.
    func invalidate()
}

/// The hooks through which generic state machine code calls a ``Durable`` state machine.
public struct _DurableSupport<Machine: StateMachine & ~Copyable>: Sendable {
    let open: @Sendable (DurableLocation, Machine.Environment) -> Machine
    let restore:
        @Sendable (inout ByteReader, DurableLocation, Machine.Environment) throws(DecodingFailure)
            -> Machine
    let control: @Sendable (borrowing Machine) -> any DurableControl
}

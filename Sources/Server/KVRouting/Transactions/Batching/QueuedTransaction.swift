// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
import KVStateMachine
import RESP
import Raft

/// One client's write across groups, while it is in the ``TransactionQueue``.
final class QueuedTransaction {
    /// How a transaction can be combined with others.
    enum Kind: Hashable {
        case pop(isOfLists: Bool)
        /// The home and the scripts decide which values are shipped.
        case commands(home: GroupNumber, hasScripts: Bool)
        /// It has a retry identity, watched keys or long replies, or reads streams.
        case single
    }

    /// What all transactions of a batch must share. They use the same groups, so an outage fails none that would
    /// succeed alone.
    struct Shape: Hashable {
        let kind: Kind
        let groups: [GroupNumber]
        let isRESP3: Bool
    }

    let command: KVCommand
    let request: RoutedRequest
    let operation: GroupOperation
    let shape: Shape
    let keys: [DatabaseKey]
    /// What it adds to the `MULTI` block of a batch.
    let items: [KVCommand]
    let choice: KeyChoice?
    /// False for a blocking command that goes on waiting if it finds nothing.
    let isFinal: Bool
    let completion: (TransactionCoordinator.Result) -> Void
    /// The maximum size of a batch that begins with this transaction. A refused batch sets it to half its own size.
    var batchLimit: Int = .max
    /// The keys that this transaction has registered in the queue, so that later transactions on them wait behind it.
    var listedKeys: [DatabaseKey] = []

    private let wasClosing: Bool

    private static var maximumKeys: Int { 1024 }

    /// - Returns: nil if the command has to run on its own connection.
    init?(
        _ command: KVCommand, in operation: GroupOperation, isFinal: Bool,
        completion: @escaping (TransactionCoordinator.Result) -> Void
    ) {
        request = operation.requests[0]
        // A long request fits into no batch, and listing its keys would hold up the other clients.
        guard let table = operation.table, table.supportsDatabases, request.isWrite,
            command.id.kind != .read, !request.isLong,
            operation.router.tracking == nil
        else { return nil }
        let used: CommandKeys = CommandKeys(of: command)
        let groups: [GroupNumber] = used.slots.map { table.map.owners[$0].group }
        let distinct: [GroupNumber] = Set(groups).sorted()
        guard let home = groups.first, groups.count <= Self.maximumKeys, used.refusal == nil,
            !used.usesAllKeys,
            used.names.allSatisfy({ !$0.isWhole && $0.name.count <= KVStore.maximumKeyBytes }),
            distinct.allSatisfy(operation.isServing)
        else { return nil }
        let items: [KVCommand]? = TransactionPlan.unconditionalItems(of: command)
        choice = KeyChoice(command)
        var kind: Kind = .commands(home: home, hasScripts: used.hasScripts)
        if let choice { kind = choice.isPop ? .pop(isOfLists: choice.isOfLists) : .single }
        if items == nil || request.identity.isSome { kind = .single }
        // Do not batch reads, because a participant would notice only at the commit that the batch's reply is too long.
        if case .log(let details) = request.details,
            details.reads.contains(where: { !$0.command.isScript })
        {
            kind = .single
        }
        shape = Shape(kind: kind, groups: distinct, isRESP3: request.version == .resp3)
        (self.command, self.operation, self.isFinal) = (command, operation, isFinal)
        (self.items, self.completion, keys) = (items ?? [], completion, used.names)
        wasClosing = operation.router.connection.isClosing
    }

    /// True if it must not start any more: its client has left, has been unblocked, or has lost a permission.
    var isWithdrawn: Bool {
        operation.hasEnded || !request.isPermitted
            || request.isWaiting && !wasClosing && operation.router.connection.isClosing
    }
}

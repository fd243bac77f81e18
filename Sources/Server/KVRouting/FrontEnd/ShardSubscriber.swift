// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVStateMachine
internal import RESP
internal import Raft
internal import SwiftRaftNumerics

/// Routes an `SSUBSCRIBE` to the groups of its channels.
struct ShardSubscriber {
    let command: RoutedCommand

    func subscribe(in slot: UInt16) -> Step? {
        guard command.table.map.owners[slot].group == .directory else {
            return command.route(to: slot)
        }
        command.router.subscriptions.add(slot, .directory, nil)
        return nil
    }

    /// Subscribes to shard channels of several slots one by one. The command waits and is started again for each.
    func subscribeToNext(of arguments: RequestArguments) -> Step {
        guard command.connection.replies.isSettled else { return .wait }
        let refusals: Int = command.connection.info.refusalCount
        let index: Int =
            command.router.subscriptions.nextChannel.flatMap {
                $0.refusals == refusals && $0.index < arguments.count ? $0.index : nil
            } ?? 1
        let channel: [UInt8] = arguments.bytes(at: index)
        let step: Step =
            subscribe(in: KeySlot.of(channel))
            ?? RequestArguments.with([arguments.bytes(at: 0), channel]) {
                PubSubCommands.subscribe(to: .shardChannel, $0, on: command.connection)
            }
        guard step == .done, command.connection.info.refusalCount == refusals else { return step }
        let isLast: Bool = index + 1 == arguments.count
        command.router.subscriptions.nextChannel = isLast ? nil : (index + 1, refusals)
        return isLast ? .done : .wait
    }
}

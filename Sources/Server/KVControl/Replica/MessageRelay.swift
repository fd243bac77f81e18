// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVRouting
internal import KVStateMachine
internal import Raft
internal import SwiftRaftNumerics

/// Passes on what a data group's scripts and transactions have for other groups. It owns nothing.
struct MessageRelay {
    let calls: GroupCalls

    /// How many times a message for a moving slot is sent, which matches the retries of a client's command.
    private static var attempts: Int { 30 }

    /// Passes on the messages that are for other groups. The store may be in the middle of their entry.
    func send(
        _ messages: [News.Message], of store: borrowing KVStore, through gate: inout ReplyGate
    ) {
        let (slots, time): (GroupSlots?, Int64) = (store.slots, store.orderTime)
        // The same entry may have set a barrier.
        if !gate.isClosed, let barrier = slots?.barrier { gate.observe(barrier) }
        for message in messages where Self.isForOtherGroup(message, than: slots) {
            if gate.isClosed {
                gate.postpone { send(message, after: time) }
            } else {
                send(message, after: time)
            }
        }
    }

    /// True unless the message's subscribers listen in this group.
    private static func isForOtherGroup(_ message: News.Message, than slots: GroupSlots?) -> Bool {
        !message.isSharded
            || slots.map { $0.owners[KeySlot.of(message.channel)].group != $0.group } == true
    }

    /// Publishes a message at most once.
    /// - Parameter time: The ``KVStore/orderTime`` of the store that has published it.
    private func send(_ message: News.Message, after time: Int64) {
        let name: String = message.isSharded ? "spublish" : "publish"
        guard let command = try? KVCommand([Array(name.utf8), message.channel, message.text]) else {
            return
        }
        cover(.messageRelayed)
        guard message.isSharded else {
            return calls.call(.directory, command, after: time) {
                if $0 == nil { cover(.relayedMessageInDoubt) }
            }
        }
        send(command, to: KeySlot.of(message.channel), after: time, attempts: Self.attempts)
    }

    /// Tells the nodes that do not apply the group's log of a denial, for their `ACL LOG`.
    func send(
        _ refusal: Refusal, of user: [UInt8], in group: GroupNumber, _ switchboard: Switchboard
    ) {
        guard let table = calls.table, table.supportsDatabases, let record = table.map.group(group)
        else { return }
        for place in table.places where !place.isDown && record.replica(on: place.id) == nil {
            switchboard.send(
                .question(.unanswered(from: table.node), .directory, .denied(user: user, refusal)),
                to: place.id)
        }
    }

    private func send(_ command: KVCommand, to slot: UInt16, after time: Int64, attempts: Int) {
        guard attempts > 0, let owners = calls.table?.map.owners else { return }
        calls.call(owners[slot].group, command.routed(owners.route(to: slot)), after: time) {
            reply in
            guard let reply else { return cover(.relayedMessageInDoubt) }
            guard reply.isRedirect || reply.isLocked else { return }
            calls.after(milliseconds: 100) {
                send(command, to: slot, after: time, attempts: attempts - 1)
            }
        }
    }
}

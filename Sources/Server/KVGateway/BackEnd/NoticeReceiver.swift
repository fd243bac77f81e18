// SPDX-License-Identifier: Apache-2.0

import KVStateMachine

/// Passes the notices of connections to the parts of the back end that they concern. It owns no state of its own.
struct NoticeReceiver {
    let clients: ClientTable
    let memory: ClientMemory
    let pubSub: PubSub
    let watchers: Watchers
    let blocked: BlockedClients
    let tracking: KeyTracking
    let operations: OperatorRequests
    let admin: AdminRequests
    let exports: Exports
    let admission: WriteAdmission
    let longReads: LongReads
    let fence: PermissionFence

    func receive(_ notice: Notice, _ frontEnd: Int, _ slot: UInt32) {
        var client: Client { clients[frontEnd, slot] }
        switch notice {
        case .connected(let generation, let clientID):
            clients.add(ConnectionID(index: slot, generation: generation), clientID, at: frontEnd)
        case .closing:
            client.stopEvents()
            blocked.cancel(client)
            exports.cancel(client)
        case .inputEnded:
            client.hasEndedInput = true
            longReads.review(client)
        case .disconnected:
            longReads.review(client)
            client.stopEvents()
            blocked.cancel(client)
            tracking.remove(client)
            if client.outbox.isLink {
                // A link can break before its front end has said what ends.
                watchers.remove(client)
                pubSub.removeFromShardChannels(client)
            }
            operations.monitors.remove(client)
            pubSub.forwardingClients.remove(client.id)
            exports.cancel(client)
            memory.forget(client)
            clients.remove(client)
        case .backlog(let backlog): client.learn(backlog)
        case .wantsMemory(let bytes): memory.reserveInput(bytes, for: client)
        case .largeTurn(let isWanted): memory.setLargeTurn(isWanted: isWanted, for: client)
        case .requestPart(let part):
            if memory.uploadTurns.holder === client { client.receive(part) }
        case .loanReturned(let loan): memory.loans.end(loan, of: client)
        case .forwards: pubSub.forwardingClients.insert(client.id)
        case .subscribed(let topic, let names): pubSub.list(client, in: topic, names)
        case .subscribesAlso(let names): client.furtherSubscriptions += names
        case .unsubscribed(let topic, let names): pubSub.remove(client, from: topic, names)
        case .stoppedWatching: watchers.remove(client)
        case .tracking(let notice): tracking.receive(notice, from: client)
        case .permissionsChanged(let user):
            client.recheckDeferred(as: user)
            fence.permissionsChanged(of: client, to: user)
            blocked.recheck(client, as: user)
            if client.deferred.isEmpty, !blocked.contains(clientID: client.id) {
                admission.shard?.withdraw(client)
            }
        case .denied(let refusal, let context, let user, let description):
            admin.logRefusal(refusal, context, user: user, client: description)
        case .monitored(let line): operations.monitors.send(line)
        case .stoppedMonitoring: operations.monitors.remove(client)
        case .chain: admission.shard?.beginChain(of: client)
        case .lockedChain(let number): client.chain = RequestChain(number: number)
        case .breakChain:
            client.chain.isBroken = true
            longReads.review(client)
        case .operationEnded:
            blocked.cancel(client)
            admission.shard?.release(client)
        }
    }
}

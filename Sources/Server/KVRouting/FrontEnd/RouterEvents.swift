// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
import KVStateMachine
import Raft

/// Applies changes of the connection, the routes and the links to a ``ConnectionRouter``. It owns nothing.
struct RouterEvents {
    let router: ConnectionRouter

    /// Repeats a notice to the groups, if it concerns them.
    func repeatToGroups(_ notice: Notice) {
        switch notice {
        case .closing: break
        case .inputEnded: return router.links.searches.review()
        case .permissionsChanged(let user):
            for request in router.unsent + router.traffic.inFlight.suffix().map(\.request) {
                (request.fanOut?.request ?? request).recheck(as: user)
            }
            // Another node would make it queue again.
            if router.blockingRequest?.isPermitted == true { return }
        case .tracking(.stopped): router.tracking = nil
        case .stoppedWatching: router.watch.take()?.stop()
        case .unsubscribed(.shardChannel, _):
            if router.connection.subscriptions.count(of: .shardChannel) == 0 {
                router.subscriptions = ShardSubscriptions()
            }
        case .disconnected:
            router.links.searches.remove(of: router.connection.id)
            router.operation?.onDisconnect?()
            router.operation?.discard()
            router.unblocking.take()?.completion(false)
        case .connected, .forwards, .backlog, .wantsMemory, .largeTurn, .requestPart, .loanReturned,
            .subscribed,
            .unsubscribed, .tracking, .denied, .subscribesAlso, .monitored, .stoppedMonitoring,
            .chain,
            .lockedChain, .breakChain, .operationEnded:
            return
        }
        router.attachments.notifyAll(notice)
    }

    func routesChanged() {
        router.isOutdated = true
        router.traffic.inFlight.closeShortcut()
        router.watch?.connect()
        router.tracking?.connect()
        guard let owners = router.connection.context.view.routing?.map.owners else { return }
        ShardSubscriptions.end(
            router.subscriptions.removeMoved(by: owners), on: router.connection,
            forwards: router.forwards)
    }

    func messagesLost(on link: GroupLink) {
        if router.subscriptions.uses(link) { router.connection.beginClosing() }
    }

    /// - Parameter wasRefused: True if none of the link's requests was executed.
    func closed(_ link: GroupLink, wasRefused: Bool, hasTimedOut: Bool) {
        router.traffic.inFlight.closeShortcut()
        router.attachments.remove(link)
        router.traffic.parts.discard(from: link.id)
        if !wasRefused { messagesLost(on: link) }
        router.watch?.closed(link)
        router.tracking?.closed(link, wasRefused: wasRefused)
        for (number, request) in router.traffic.inFlight.suffix() where request.link === link {
            if hasTimedOut { markOverdue() }
            let isUnsent: Bool = link.uploads.contains {
                $0.connection == router.connection.id && $0.number == number && !$0.isSent
            }
            if !wasRefused, !isUnsent { cover(.linkClosedInDoubt) }
            unsafe router.receive(
                wasRefused || isUnsent ? .redirected([]) : .failed(.outcomeUnknown),
                UnsafeRawBufferPointer(start: nil, count: 0), number: number)
        }
    }

    /// Takes a reply that owns memory.
    func receive(
        _ reply: Reply, _ payload: UnsafeRawBufferPointer, number: UInt32, on link: GroupLink
    ) {
        var reply: Reply = reply
        if link.isRemote {
            reply = router.traffic.parts.complete(reply, number: number, from: link.id)
        }
        if case .lent(let value) = reply {
            let isLarge: Bool =
                value.count > router.connection.context.options.largeValues.valueBytes
            let mayKeep: Bool =
                router.isNextReply(number)
                || isLarge && router.operation == nil && router.traffic.inFlight.isSingle(number)
            reply = router.traffic.borrow(value, from: link, mayKeep: mayKeep)
        } else if reply.isLeaderTimeout {
            router.links.noteSilence(on: link)
            markOverdue()
        }
        unsafe router.receive(reply, payload, number: number)
    }

    /// Without sharding, the waiting requests would have timed out together with the one in flight.
    private func markOverdue() {
        guard (router.backlog.last ?? router.operation?.requests.last)?.isOverdue == false else {
            return
        }
        for request in router.unsent { request.isOverdue = true }
    }
}

extension Reply {
    /// True if a replica has waited for a leader or a majority in vain.
    fileprivate var isLeaderTimeout: Bool {
        if case .failed(let error) = self {
            return error == .outcomeUnknown || error == .rejected(.noLeader)
        }
        if case .refused(let text) = self {
            return text.elementsEqual(ReadError.unavailable.replyText.utf8)
        }
        return false
    }
}

// SPDX-License-Identifier: Apache-2.0

import KVStateMachine
import Raft

/// Passes the changes and messages of each applied entry to the clients that wait for them. It owns no state of its own.
struct EntryEvents {
    let clients: ClientTable
    let pubSub: PubSub
    let watchers: Watchers
    let blocked: BlockedClients
    let tracking: KeyTracking

    /// - Parameter observer: Set if other nodes may want the keyspace events.
    @inline(__always)
    func distribute(
        from store: borrowing KVStore, at index: LogIndex, _ messages: [News.Message],
        through observer: (any ShardObserver)?
    ) {
        var isInParts: Bool = false
        var position: KeyEventPosition = KeyEventPosition(
            index: index.rawValue, batch: store.news.announcedParts)
        let hasUnchanged: Bool = store.news.takeHasUnchanged()
        while let all = store.news.takeChanges() {
            if let changes = hasUnchanged ? all.withoutUnchanged : all {
                isInParts = changes.numbers.lowerBound > 0
                if !isInParts { blocked.checkKeys(in: changes.bytes, of: store) }
                watchers.record(changes, at: index)
                tracking.record(changes)
            }
            pubSub.publishKeyEvents(all.bytes)
            observer?.relayKeyEvents(all.bytes, at: position)
            position.batch += 1
        }
        if store.news.recordsGroups { blocked.checkGroups(of: store) }
        tracking.finishEntry(at: index, store.news)
        // Fewer keys are waited for than have changed.
        if isInParts { blocked.checkAllKeys(of: store) }
        pubSub.publish(messages)
    }

    /// Starts over after a snapshot, which has no record of changes or messages.
    func restart(from store: borrowing KVStore, for backEnd: BackEnd) {
        while store.news.takeChanges() != nil {}
        store.news.isWatched = true
        store.news.deliverEarly = { [weak backEnd] messages, store in
            backEnd?.observer?.relay(messages, of: store)
            backEnd?.pubSub.publish(messages, isEarly: true)
        }
        store.news.announceEarly = { [weak backEnd] changes, batch in
            guard let backEnd else { return }
            let index: UInt64 = backEnd.member.appliedIndex.next.rawValue
            backEnd.pubSub.publishKeyEvents(changes)
            backEnd.observer?.relayKeyEvents(
                changes, at: KeyEventPosition(index: index, batch: batch))
        }
        pubSub.publish([])
        watchers.restartHistory()
        blocked.checkAllKeys(of: store)
        clients.broadcast(.messagesLost)
        tracking.restart(store.news)
    }
}

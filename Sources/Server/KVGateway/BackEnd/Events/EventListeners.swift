// SPDX-License-Identifier: Apache-2.0

/// Tells the store whether anybody receives keyspace notifications.
///
/// The store refers to this weakly. A weak reference to the back end itself would slow all its reference counting.
final class EventListeners {
    private unowned let backEnd: BackEnd

    init(_ backEnd: BackEnd) { self.backEnd = backEnd }

    var exist: Bool { backEnd.pubSub.wantsKeyEvents || backEnd.observer?.relaysKeyEvents == true }
}

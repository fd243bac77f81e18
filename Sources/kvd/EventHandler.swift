// SPDX-License-Identifier: Apache-2.0

import SwiftRaftPlatform

/// Calls a closure when a descriptor is ready.
final class EventHandler: IOHandler {
    private let body: () -> Void

    init(_ body: @escaping () -> Void) { self.body = body }

    func ready(_ events: ReadyEvents) { body() }
}

// SPDX-License-Identifier: Apache-2.0

/// Calls a closure when several calls have ended. Its creator has entered already, and leaves after the last call is made.
package final class Countdown {
    private var count: Int = 1
    private let body: () -> Void

    package init(_ body: @escaping () -> Void) { self.body = body }

    package func enter() { count += 1 }

    package func leave() {
        count -= 1
        if count == 0 { body() }
    }
}

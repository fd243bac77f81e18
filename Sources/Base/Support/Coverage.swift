// SPDX-License-Identifier: Apache-2.0

/// Tells a simulator which rarely taken branches the code has reached. Outside a simulation it does nothing.
package enum Coverage {
    /// A simulation runs on one thread, so its observer is never called concurrently.
    private struct Observer: @unchecked Sendable {
        let body: (String) -> Void
    }

    @TaskLocal private static var observer: Observer?

    /// Reports a coverage point. It costs a thread-local lookup, so keep it off the path of ordinary commands.
    @inline(never)
    package static func reach(_ point: String) { observer?.body(point) }

    /// Calls `observer` for each point that this thread reaches during `body`.
    package static func observe<Value>(
        with observer: @escaping (String) -> Void, during body: () -> Value
    ) -> Value {
        $observer.withValue(Observer(body: observer), operation: body)
    }
}

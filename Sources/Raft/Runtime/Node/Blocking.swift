// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftPlatform

/// Runs blocking work on a new thread, so that it does not occupy a thread of the concurrency pool.
package func runBlocking<Value: Sendable>(
    _ body: @escaping @Sendable () throws(RaftError) -> Value
) async throws(RaftError) -> Value {
    let result: Result<Value, RaftError> = await withCheckedContinuation { continuation in
        Thread.spawn(name: "raft-blocking") {
            continuation.resume(returning: Result(catching: body))
        }
    }
    return try result.get()
}

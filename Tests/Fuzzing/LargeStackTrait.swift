// SPDX-License-Identifier: Apache-2.0

import SwiftRaftPlatform
package import Testing

/// Runs a suite's tests on threads with the stack size that the product's threads have.
///
/// On macOS, the test runner's threads have only 512 KiB, which deeply nested input exceeds in a debug build.
package struct LargeStackTrait: SuiteTrait, TestTrait, TestScoping {
    package var isRecursive: Bool { true }

    package func provideScope(
        for test: Test, testCase: Test.Case?, performing function: @Sendable () async throws -> Void
    ) async throws {
        try await withTaskExecutorPreference(ThreadPerJob.shared) { try await function() }
    }
}

extension Trait where Self == LargeStackTrait {
    /// Marks a suite whose tests recurse deeply.
    package static var largeStack: Self { LargeStackTrait() }
}

private final class ThreadPerJob: TaskExecutor {
    static let shared = ThreadPerJob()

    func enqueue(_ job: consuming ExecutorJob) {
        let job = UnownedJob(job)
        Thread.spawn(name: "test") { job.runSynchronously(on: self.asUnownedTaskExecutor()) }
    }
}

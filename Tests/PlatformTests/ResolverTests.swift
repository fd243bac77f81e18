// SPDX-License-Identifier: Apache-2.0

import SwiftRaftPlatform
import Testing

@Suite(.timeLimit(.minutes(1))) struct `A resolver` {
    /// Runs `body` on a loop's thread, and returns the first text that it reports.
    private func report(
        for name: String, _ body: @escaping @Sendable (Resolver, @escaping (String) -> Void) -> Void
    ) async throws -> String {
        let loop = try EventLoop(name: "test")
        loop.start()
        defer { loop.stop() }
        return await withCheckedContinuation { continuation in
            loop.perform { body(Resolver(name, on: loop)) { continuation.resume(returning: $0) } }
        }
    }

    @Test func `answers at once for an IP address`() async throws {
        let text = try await report(for: "127.0.0.1:7") { resolver, done in
            var text = "later"
            resolver.resolve { text = "\((try? $0.get()) ?? [])" }
            done(text)
        }
        #expect(text == "[127.0.0.1:7]")
    }

    @Test func `answers all callers that have not cancelled, and can look a name up again`()
        async throws
    {
        let text = try await report(for: "localhost:7") { resolver, done in
            var calls = ""
            resolver.resolve { _ in calls += "cancelled " }
            resolver.cancel()
            resolver.resolve { _ in calls += "first " }
            resolver.resolve { _ in
                calls += "second "
                resolver.resolve { result in
                    let isFound = (try? result.get())?.contains { "\($0)" == "127.0.0.1:7" }
                    done(calls + "\(isFound == true)")
                }
            }
            calls += resolver.isBusy ? "busy " : "idle "
        }
        #expect(text == "busy first second true")
    }
}

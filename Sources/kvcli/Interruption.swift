// SPDX-License-Identifier: Apache-2.0

import SwiftRaftPlatform

/// What Ctrl-C ends: at a prompt the command that runs, else the program.
enum Interruption {
    private enum Subject {
        case program
        /// A command that has been typed, and is about to run; until then nothing is ended.
        case typed(isCancelled: Bool)
        case running(@Sendable () -> Void)
    }

    private static let subject = Locked(Subject.program)

    private static let farewell = Locked<String?>(nil)

    /// Sets what to tell the user if a signal ends the program from now on.
    static func setFarewell(_ text: String) { farewell.withLock { $0 = text } }

    /// Ends the program because of a signal.
    /// - Parameter usual: What to say if ``setFarewell(_:)`` was never called.
    static func exit(_ status: Int32, saying usual: String?) -> Never {
        // Under the lock, so that a load cannot go past what the text says.
        farewell.withLock { text in
            if let text = text.map({ "interrupted; \($0)" }) ?? usual { Console.complain(text) }
            Process.exit(status)
        }
    }

    /// From now on Ctrl-C is for the command that runs next, and ends no prompt: a key that came late is forgotten.
    static func awaitCommand() { subject.withLock { $0 = .typed(isCancelled: false) } }

    /// Runs something that Ctrl-C cancels.
    static func endsOnly<Success: Sendable>(
        _ body: @escaping @Sendable () async -> Success
    ) async -> Success {
        let task = Task { await body() }
        let outer = subject.withLock { exchange(&$0, with: .running { task.cancel() }) }
        var next = outer
        if case .typed(let isCancelled) = outer {
            if isCancelled { task.cancel() }
            next = .typed(isCancelled: false)
        }
        let result = await task.value
        subject.withLock { [next] in $0 = next }
        return result
    }

    /// Cancels what runs; false if that is the program.
    static func take() -> Bool {
        let subject = subject.withLock { subject in
            if case .typed = subject { subject = .typed(isCancelled: true) }
            return subject
        }
        switch subject {
        case .program: return false
        case .typed: break
        case .running(let cancel): cancel()
        }
        return true
    }
}

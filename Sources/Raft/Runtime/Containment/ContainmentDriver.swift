// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftPlatform

/// Performs a member's ``ContainmentOutput`` for a node.
///
/// It is confined to the event loop, except for its `Locked` properties.
final class ContainmentDriver: @unchecked Sendable {
    typealias Completion = @Sendable (Result<Void, SkipError>) -> Void

    /// nil until the directory is open, after the node has stopped applying, and if crashes cannot be recorded.
    var recorder: CrashRecorder?
    let observer: Locked<@Sendable (ContainmentEvent) -> Void> = Locked {
        Console.write("swift-raft: \($0)\n", to: .standardError)
    }
    let heldObserver: Locked<(@Sendable (HeldCommand) -> Void)?> = Locked(nil)
    /// True if watchers do not see the entry that is being applied; see ``Precautions/isUnwatched``.
    var hidesEntry: Bool = false
    private var callers: [Completion] = []
    /// True once a halt has waited for an operator or a corrected program.
    let hasStalled: Locked<Bool> = Locked(false)

    /// Registers a caller that waits for the result of the pending skip.
    func awaitSkip(_ completion: @escaping Completion) { callers.append(completion) }

    func perform(_ outputs: [ContainmentOutput]) {
        for output in outputs {
            switch output {
            case .event(let event):
                observer.withLock { $0 }(event)
                if case .halted(let halt) = event.kind, halt.resolution.needsIntervention {
                    hasStalled.withLock { $0 = true }
                }
            case .held(let entries, let culprit):
                guard let observer = heldObserver.withLock({ $0 }) else { break }
                for entry in entries {
                    for command in HeldCommand.all(in: entry, culprit: culprit) {
                        observer(command)
                    }
                }
            case .horizon(let index): recorder?.setHorizon(index)
            case .skipEnded(let error):
                for caller in exchange(&callers, with: []) {
                    caller(error.map { .failure($0) } ?? .success(()))
                }
            }
        }
    }
}

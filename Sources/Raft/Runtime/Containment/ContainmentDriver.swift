// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftPlatform

/// Performs a node's I/O and callbacks for containing commands that crash members (``ContainmentOutput``).
///
/// It is confined to the event loop, except for its `Locked` properties.
final class ContainmentDriver: @unchecked Sendable {
    typealias Completion = @Sendable (Result<Void, SkipError>) -> Void

    /// Records which command is being applied, in case the process crashes. It is nil until the data directory is open,
    /// after the node has stopped applying, and if crashes cannot be recorded.
    var recorder: CrashRecorder?
    let observer: Locked<(@Sendable (ContainmentEvent) -> Void)?> = Locked(nil)
    let heldObserver: Locked<(@Sendable (HeldCommand) -> Void)?> = Locked(nil)
    /// True if the entry that is being applied is hidden from watchers, because a watcher may have
    /// crashed on it before. See ``Precautions/isUnwatched``.
    var hidesEntry: Bool = false
    private var callers: [Completion] = []
    /// True once the member has halted at a command that crashes it, and needs an operator or a corrected program.
    let hasStalled: Locked<Bool> = Locked(false)

    /// Registers a caller that waits for the result of the pending request to skip a crashing command.
    func awaitSkip(_ completion: @escaping Completion) { callers.append(completion) }

    func perform(_ outputs: [ContainmentOutput], log: LogEventFeed) {
        for output in outputs {
            switch output {
            case .event(let event):
                let isLogged: Bool = log.publish {
                    RaftLogEvent(event.logLevel, event.message, event.fields)
                }
                if let observer = observer.withLock({ $0 }) {
                    observer(event)
                } else if !isLogged {
                    Console.write("swift-raft: \(event)\n", to: .standardError)
                }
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

// SPDX-License-Identifier: Apache-2.0

/// Counts the work of compiling in steps, also for a text that is refused.
///
/// The time and the memory that the compiler takes are proportional to this count.
public struct CompileMeter: Sendable {
    /// The steps so far.
    public private(set) var steps: Int = 0
    private let limit: Int

    /// The units of work, with their costs in steps. The costs are replicated behavior.
    enum Work: Int {
        case byte = 4
        /// One variable that one function captures or passes on to an inner function.
        case upvalue = 8
        case token = 50
        case function = 200
    }

    /// Creates a meter.
    /// - Parameter limit: Compiling fails when it has taken more steps than this.
    public init(limit: Int = .max) { self.limit = limit }

    mutating func charge(_ work: Work, count: Int = 1) throws(SyntaxFault) {
        steps += work.rawValue * count
        guard steps <= limit else {
            throw SyntaxFault(message: Array("compiling exceeded the step limit".utf8))
        }
    }
}

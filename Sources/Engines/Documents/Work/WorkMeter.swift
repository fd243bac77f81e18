// SPDX-License-Identifier: Apache-2.0

/// Counts the steps of one command, pauses its loops at the end of a slice, and ends them at ``DocumentLimits/steps``.
///
/// A step is about one node. The total depends only on the input, never on the slices or on how a document is stored.
package final class WorkMeter {
    /// The steps so far.
    package private(set) var total: Int = 0
    private var sliceEnd: Int = 0
    /// The caller's steps that slices have accounted for.
    private var reported: Int = 0
    private let scale: Int

    /// - Parameter scale: How many of the meter's steps make one step of a slice.
    package init(scale: Int = 1) { self.scale = scale }

    /// Runs one slice. It also accounts for what has been charged since the last one.
    /// - Parameter steps: The length of the slice. What is left of it remains.
    package func slice<Result>(_ steps: inout Int, _ body: () throws -> Result) rethrows -> Result {
        sliceEnd = (reported + min(steps, 1 << 40)) * scale
        defer { steps -= total / scale - exchange(&reported, with: total / scale) }
        return try body()
    }

    package func charge(_ steps: Int) { total += steps }

    /// Charges for bytes that are scanned, compared or copied.
    package func charge(bytes: Int) { total += bytes / 128 }

    /// Whether the slice has steps left.
    package var hasSteps: Bool { total < sliceEnd }

    /// Calls `body` while it returns true.
    package func whileTrue(_ body: @escaping () throws -> Bool) throws -> Sliced<Void> {
        if try run(body) { return .done(()) }
        return .paused { try self.run(body) ? () : nil }
    }

    /// The same for a body that may pause.
    package func repeating(_ body: @escaping () throws -> Sliced<Bool>) throws -> Sliced<Void> {
        guard var waiting = try run(body) else { return .done(()) }
        return .paused {
            guard let continues = try waiting.resume() else { return nil }
            guard continues, let next = try self.run(body) else { return () }
            waiting = next
            return nil
        }
    }

    /// Calls `body` with each number of a range.
    package func forEach(_ numbers: Range<Int>, _ body: @escaping (Int) throws -> Sliced<Void>)
        throws -> Sliced<Void>
    {
        if numbers.isEmpty { return .done(()) }
        var next: Int = numbers.lowerBound
        return try repeating {
            next += 1
            return try body(next - 1).map { next < numbers.upperBound }
        }
    }

    /// Whether a test holds for any number of a range.
    func contains(_ numbers: Range<Int>, _ test: @escaping (Int) throws -> Sliced<Bool>) throws
        -> Sliced<Bool>
    {
        if numbers.isEmpty { return .done(false) }
        var (next, isFound): (Int, Bool) = (numbers.lowerBound, false)
        return try repeating {
            next += 1
            return try test(next - 1).map { holds in
                isFound = holds
                return !holds && next < numbers.upperBound
            }
        }.map { isFound }
    }

    /// - Returns: False if the slice has ended first.
    private func run(_ body: () throws -> Bool) throws -> Bool {
        while try beginStep() { guard try body() else { return true } }
        return false
    }

    /// - Returns: The iteration that has to finish before the loop goes on; nil if the loop has ended.
    private func run(_ body: () throws -> Sliced<Bool>) throws -> Sliced<Bool>? {
        while try beginStep() {
            let iteration: Sliced<Bool> = try body()
            guard let continues = iteration.value else { return iteration }
            guard continues else { return nil }
        }
        return .done(true)
    }

    private func beginStep() throws -> Bool {
        guard total < DocumentLimits.steps else {
            throw DocumentError(
                limit:
                    "the command would take more than \(DocumentLimits.steps) steps; use a simpler path or smaller documents"
            )
        }
        guard hasSteps else { return false }
        total += 1
        return true
    }
}

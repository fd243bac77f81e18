// SPDX-License-Identifier: Apache-2.0

/// Estimates each script's running time from its own earlier runs, in microseconds. It is not part of the state.
struct ScriptTimes {
    /// The digest of the text or name by which the running script was called.
    var current: UInt64 = 0 { didSet { compileSteps = 0 } }
    private var compileSteps: Int = 0
    private var times: [UInt64: Int] = [:]
    /// The estimate for a script that has not run yet, from the first runs of others; nil before any.
    private var firstRun: Int?

    /// The highest estimate. Scripts with this estimate enter the log one at a time.
    private static var longest: Int { 500_000 }
    /// The lowest estimate for a command, because other arguments can make a fast script slow.
    private static var shortest: Int { 5000 }
    private static var capacity: Int { 8192 }

    /// The estimate for a command, or for all scripts of a transaction.
    func expected(of call: CommandCall) -> Int {
        var time: Int = total(of: call)
        if call.command.spec.number == TransactionStep.number,
            let part = unsafe TransactionStep(call.arguments.buffer)?.part
        {
            time = part.commands.withCall(at: 0) { total(of: $0) }
        }
        return min(max(time, Self.shortest), Self.longest)
    }

    private func total(of call: CommandCall) -> Int {
        var (rest, total): (CommandCall, Int) = (call, 0)
        if call.command.kind == .transaction {
            while !rest.isEmpty, total < Self.longest {
                guard case .command(let item) = rest.item(), item.command.isScripting else {
                    continue
                }
                total += time(of: item)
            }
        } else if call.command.isScripting {
            total = time(of: call)
        }
        return total
    }

    /// Records a run of the ``current`` script.
    mutating func noteRun(steps: Int) {
        let time: Int = min((steps + compileSteps) / ScriptRun.stepsOfMicrosecond, Self.longest)
        if let index = times.index(forKey: current) {
            firstRun = firstRun.map { $0 - $0 / 128 }
            let earlier: Int = times.values[index]  // unordered: one value
            return times.values[index] = max(time, earlier - earlier / 128)  // unordered: one value
        }
        if times.count == Self.capacity { times.removeAll(keepingCapacity: true) }
        times[current] = time
        noteOtherWork(steps: steps)
    }

    /// Records a compilation, a change of functions, or a call of a missing script.
    mutating func noteOtherWork(steps: Int) {
        compileSteps = steps
        let earlier: Int = firstRun ?? 0
        firstRun = max(
            min(steps / ScriptRun.stepsOfMicrosecond, Self.longest), earlier - earlier / 32)
    }

    func time(of call: CommandCall) -> Int {
        var call: CommandCall = call
        guard call.command.isScript, !call.isEmpty else { return firstRun ?? Self.longest }
        return times[ValueDigest(call.next()).rawValue] ?? firstRun ?? Self.longest
    }
}

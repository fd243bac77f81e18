// SPDX-License-Identifier: Apache-2.0

/// Prepares the memory for a command's long arguments in slices, before the command runs.
///
/// A string is copied and hashed completely. An element is encoded by the command, so its memory is only touched.
final class LongArguments {
    private enum Job {
        case string(address: UInt, StringBuilder)
        case spare(capacity: Int)
    }

    /// The next one is last.
    private var jobs: [Job] = []
    private var spare: [UInt8] = []

    /// The space in a spare array for the rest of an element, such as the name of a hash field.
    private static var slackBytes: Int { 1 << 20 }

    /// The call's bytes must stay where they are until its command has ended.
    init(of call: CommandCall) { call.forEachCommand { add($0) } }

    private func add(_ call: CommandCall) {
        guard call.command.makesDataGrow, call.arguments.isLong else { return }
        let group: CommandSpec.Group = call.command.spec.group
        // A sorted set also has the member in its index, and a stream entry is encoded in two stages.
        let copies: Int = group == .sortedSet || group == .stream ? 2 : group.type == nil ? 0 : 1
        var rest: CommandCall = call
        while !rest.isEmpty {
            let argument: ByteView = rest.next()
            guard argument.isLong else { continue }
            if group == .string {
                jobs.append(.string(address: argument.address, StringBuilder(patch: argument)))
            }
            jobs += repeatElement(
                .spare(capacity: argument.count + Self.slackBytes), count: copies)
        }
    }

    /// - Returns: Whether everything is prepared.
    func proceed(_ steps: Int, for values: LongValues) -> Bool {
        var left: Int = steps
        switch jobs.last {
        case nil: return true
        case .string(let address, let builder):
            guard builder.proceed(&left) else { return false }
            values.add(
                LongValues.Offer(address: address, bytes: builder.take(), digest: builder.digest))
        case .spare(let capacity):
            if spare.isEmpty { spare = LongValues.array(capacity: capacity) }
            spare.append(zeros: min(capacity - spare.count, LongValues.byteCount(forSteps: steps)))
            guard spare.count == capacity else { return false }
            spare.removeAll(keepingCapacity: true)
            values.add(spare: exchange(&spare, with: []))
        }
        jobs.removeLast()
        return false
    }
}

extension CommandCall {
    /// Calls `body` with each command of a transaction, or else with this call.
    func forEachCommand<Failure>(_ body: (CommandCall) throws(Failure) -> Void) throws(Failure) {
        guard command.kind == .transaction else { return try body(self) }
        var rest: CommandCall = self
        while !rest.isEmpty {
            if case .command(let call) = rest.item() { try body(call) }
        }
    }
}

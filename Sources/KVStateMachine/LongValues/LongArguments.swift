// SPDX-License-Identifier: Apache-2.0

/// Prepares the memory for a command's long arguments in slices, before the command runs.
///
/// A string, an argument of a script and a payload of `RESTORE` are copied and hashed completely. An element is encoded by the command, so its memory is only touched.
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

    /// Prepares the memory for the copies of one element.
    init(elementOf length: Int, copies: Int) { addSpares(copies, for: length) }

    private func addSpares(_ count: Int, for length: Int) {
        jobs += repeatElement(.spare(capacity: length + Self.slackBytes), count: count)
    }

    private func add(_ call: CommandCall) {
        let command: CommandID = call.command
        guard command.makesDataGrow || command.isScript, call.arguments.isLong else { return }
        let group: CommandSpec.Group = command.spec.group
        let keepsArrays: Bool = group == .string || command.isScript || command.name == "restore"
        // A sorted set also has the member in its index, and a stream entry is encoded in two stages.
        let copies: Int = group == .sortedSet || group == .stream ? 2 : group.type == nil ? 0 : 1
        var rest: CommandCall = call
        while !rest.isEmpty {
            let argument: ByteView = rest.next()
            guard argument.isLong else { continue }
            if keepsArrays {
                jobs.append(.string(address: argument.address, StringBuilder(patch: argument)))
            }
            addSpares(copies, for: argument.count)
        }
    }

    /// Like ``proceed(_:for:)``, for work that counts its steps.
    func proceed(spending steps: inout Int, for values: LongValues) -> Bool {
        while steps > 0 {
            let slice: Int = min(steps, 1 << 10)
            if proceed(slice, for: values) { return true }
            steps -= slice
        }
        return false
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

// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import Raft

/// Encodes reads as log commands, if they are cheap enough to run while the log is applied.
struct LoggedReads {
    private(set) var requests: [Request] = []
    private(set) var payload: ByteWriter = ByteWriter(capacity: 256)
    /// The ends of the arguments of the read that is being added.
    private var ends: [Int] = []
    /// The reads whose first key exists now, and the others. Reads in the log do not count their lookups.
    private(set) var lookups: (hits: UInt64, misses: UInt64) = (0, 0)
    private let time: Int64

    private static var maximumBytes: Int { 64 << 10 }

    private static let randomReads: [UInt16] = [
        "srandmember", "hrandfield", "zrandmember", "randomkey",
    ].compactMap { CommandID(named: Array($0.utf8))?.spec.number }

    /// True for the reads that would all choose the same element within one log entry, before ``StoreFeature/independentCommands``.
    static func isRandom(_ id: CommandID) -> Bool { randomReads.contains(id.spec.number) }

    init(at time: Int64) { self.time = time }

    /// - Returns: False if the read is invalid, may take long, or may make a member wait for its disk.
    mutating func add(
        _ id: CommandID, _ arguments: UnsafeRawBufferPointer, _ ticket: Ticket,
        in store: borrowing KVStore
    ) -> Bool {
        let start: Int = payload.bytes.count
        guard id.isOfOneKey || id.spec.flags.contains(.fast), !id.spec.isInternal, !id.hasCaller,
            !store.isTiered, !Self.isRandom(id),
            start + arguments.count <= Self.maximumBytes,
            unsafe !ReadCost.isHigh(id, arguments, in: store)
        else { return false }
        ends.removeAll(keepingCapacity: true)
        ends.append(0)
        unsafe EncodedArguments.forEach(in: arguments) { ends.append(ends[$0 - 1] + 4 + $1.count) }
        let answer: CommandSpec.AnswerSize? = try? unsafe KVCommand.encode(
            id, count: ends.count, extent: arguments.count, at: time, to: &payload
        ) { [ends] in
            unsafe UnsafeRawBufferPointer(rebasing: arguments[ends[$0 - 1] + 4..<ends[$0]])
        }
        guard let answer else { return false }
        if ends.count > 1 {
            let key: UnsafeRawBufferPointer = unsafe UnsafeRawBufferPointer(
                rebasing: arguments[4..<ends[1]])
            let length: Int = unsafe store.valueLength(
                of: key, in: id.database)
            guard length < Self.maximumBytes || id.spec.flags.contains(.fast) else { return false }
            if length > 0 {
                lookups.hits += 1
            } else {
                lookups.misses += 1
            }
        }
        let command: LogCommand = LogCommand(
            id: id, readConsistency: .linearizable, makesDataGrow: false, expands: false,
            hasScripts: false, answerElements: answer.elementCount)
        requests.append(
            Request(
                reply: ticket.reply, version: ticket.version, route: ticket.route,
                bytes: start..<payload.bytes.count, body: .log(command)))
        return true
    }
}

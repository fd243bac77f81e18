// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine

/// Owns the estimate of how long the reply to a log command will be, from the values that its keys have now.
struct ReplyEstimate {
    /// The sum over the keys that were looked up.
    private(set) var measuredBytes = 0
    private var measuredKeys = 0
    private var skippedKeys = 0
    /// An earlier command that is still in flight may write a value of this size.
    private let minimumValueBytes: Int

    /// The most lookups for one estimate. Further keys are assumed to be like the first.
    private static var keyLimit: Int { 16 << 10 }

    init(minimumValueBytes: Int) { self.minimumValueBytes = minimumValueBytes }

    /// 0 if nothing was added; otherwise at least 1.
    var bytes: Int {
        guard skippedKeys > 0 else { return measuredBytes }
        let total = measuredBytes + skippedKeys * (measuredBytes / measuredKeys)
        return max(measuredBytes, min(total, KVStore.maximumReplyBytes))
    }

    /// Adds the reads of a transaction with these arguments.
    mutating func add(
        _ reads: [TransactionRead], of arguments: UnsafeRawBufferPointer,
        in store: borrowing KVStore
    ) {
        for (index, read) in reads.enumerated() {
            guard measuredKeys < Self.keyLimit else { return skippedKeys += reads.count - index }
            let before = measuredBytes
            let own = unsafe UnsafeRawBufferPointer(rebasing: arguments[read.arguments])
            unsafe add(read.command, own, read.elements, in: store)
            measuredBytes = max(measuredBytes, before + read.minimumBytes)
        }
    }

    /// Adds a command.
    /// - Parameters:
    ///   - arguments: In their log format.
    ///   - elements: The most elements of a collection that it replies with.
    mutating func add(
        _ command: CommandID, _ arguments: UnsafeRawBufferPointer, _ elements: Int,
        in store: borrowing KVStore
    ) {
        guard command.spec.number != TransactionStep.number else {
            return measuredBytes += unsafe TransactionStep(arguments)?.replyBytes(in: store) ?? 0
        }
        let before = measuredBytes
        let keys = unsafe Self.keyPositions(of: command, in: arguments)
        unsafe EncodedArguments.forEach(in: arguments) { index, key in
            guard keys.contains(index) else { return }
            guard measuredKeys < Self.keyLimit else { return skippedKeys += 1 }
            measuredKeys += 1
            let length = unsafe store.valueLength(of: key, in: command.database, elements: elements)
            measuredBytes += max(length, minimumValueBytes)
        }
        measuredBytes = max(measuredBytes, before + 1)
    }

    private static func keyPositions(of command: CommandID, in arguments: UnsafeRawBufferPointer)
        -> KeyPositions
    {
        let keys = command.spec.keys
        guard keys.areInStreams else { return keys }
        var (word, count): (Int?, Int) = (nil, 0)
        unsafe EncodedArguments.forEach(in: arguments) { index, argument in
            count = index
            guard word == nil, argument.count == 7 else { return }
            if unsafe String(decoding: argument, as: UTF8.self).lowercased() == "streams" {
                word = index
            }
        }
        return word.map { .from($0 + 1, through: $0 + (count - $0) / 2) } ?? keys
    }
}

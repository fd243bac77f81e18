// SPDX-License-Identifier: Apache-2.0

internal import Raft
internal import SwiftRaftLua

/// Encodes a script's call with long arguments in slices, and prepares the memory for those arguments.
///
/// The script has been charged for the arguments already, so the slices may differ between members.
final class LongCall {
    let id: CommandID
    private let words: LuaWords
    private let values: LongValues
    private let earlierOffers: Int
    private var bytes: [UInt8]
    /// The word that is being copied, and how much of it is in `bytes`.
    private var next: (word: Int, offset: Int) = (1, 0)
    private var encoded: (command: KVCommand, arguments: LongArguments)?

    init(_ id: CommandID, _ words: LuaWords, in store: borrowing KVStore) throws(KVError) {
        let byteCount: Int =
            KVCommand.numberBytes + words.byteCount - words[0].count
            + CommandCall.lengthBytes * (words.count - 1)
        guard byteCount <= store.semantics.maximumCommandBytes else {
            throw store.semantics.commandTooLarge
        }
        self.id = id
        self.words = words
        values = store.allocator.longValues
        earlierOffers = values.offerCount
        var writer: ByteWriter = ByteWriter(LongValues.array(capacity: byteCount))
        writer.write(id.logged)
        bytes = writer.bytes
    }

    /// Call it when the command has been executed or refused. Its prepared arrays are known by the addresses of its bytes.
    func end() { values.endPart(keepingOffers: earlierOffers) }

    /// - Returns: The command, once it is ready to be executed.
    /// - Throws: The error for invalid arguments.
    func proceed(_ steps: inout Int, in version: MachineVersion) throws(KVError) -> KVCommand? {
        while next.word < words.count {
            guard steps > 0 else { return nil }
            copyNextBytes(&steps)
        }
        if encoded == nil {
            let command: KVCommand = KVCommand(checked: ByteReader(bytes))
            let arguments: ByteView = command.withCall(at: 0) { $0.arguments }
            _ = try unsafe KVCommand.check(
                id, count: words.count, encoded: arguments.buffer, at: 0, version: version)
            encoded = (command, command.withCall(at: 0) { LongArguments(of: $0) })
        }
        guard let (command, arguments) = encoded, arguments.proceed(spending: &steps, for: values)
        else { return nil }
        return command
    }

    private func copyNextBytes(_ steps: inout Int) {
        let (index, offset): (Int, Int) = next
        let word: ByteView = unsafe words.withUnsafeWords { unsafe ByteView($0(index)) }
        if offset == 0 {
            unsafe withUnsafeBytes(of: UInt32(word.count).littleEndian) { unsafe bytes += $0 }
        }
        let end: Int = min(word.count, offset + LongValues.byteCount(forSteps: steps))
        bytes.append(word[offset..<end])
        steps -= 1 + (end - offset) / Semantics.bytesPerStep
        next = end == word.count ? (index + 1, 0) : (index, end)
    }
}

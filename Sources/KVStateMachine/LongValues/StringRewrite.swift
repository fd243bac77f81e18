// SPDX-License-Identifier: Apache-2.0

/// Changes a part of a long string by building the new string in slices, when it cannot be changed in place quickly.
///
/// That depends on the member, for example on whether a snapshot shares the string. So scripts, whose steps all members
/// must count alike, never use it.
struct StringRewrite: LongWork {
    /// Runs once the key has its new value, and returns the command's reply.
    typealias Finish = (Key, inout Keyspace) -> KVReply

    private let key: [UInt8]
    /// The builder reads these.
    private let sources: (old: [UInt8]?, patch: [UInt8])
    private let builder: StringBuilder
    private let finish: Finish

    /// - Parameter entry: The key's string; nil if the key does not exist.
    /// - Returns: nil if the caller should write in one piece.
    init?(
        _ key: Key, _ entry: Entry?, from offset: Int, _ patch: ByteView, for call: CommandCall,
        in keyspace: borrowing Keyspace, finish: @escaping Finish
    ) {
        let old: ByteView = entry?.value ?? .empty
        let length: Int = max(old.count, offset + patch.count)
        let isQuick: Bool =
            max(patch.count, length - old.count) <= LongValues.threshold
            && entry?.canGrowInPlace(to: length, in: keyspace.shards[key.hash].epoch) == true
        guard call.turn == 0, !isQuick else { return nil }
        self.key = key.bytes.bytes
        self.finish = finish
        sources = (entry?.longBytes, keyspace.allocator.longValues.array(of: patch).bytes)
        builder = StringBuilder(
            old, patch: sources.patch.withView { $0 }, at: offset,
            capacity: Entry.room(forGrowing: length))
    }

    func proceed(_ steps: inout Int, on keyspace: inout Keyspace) -> KVReply? {
        guard builder.proceed(&steps) else { return nil }
        return key.withView { name in
            let key: Key = Key(name)
            let values: LongValues = keyspace.allocator.longValues
            values.offering(builder.take(), digest: builder.digest) {
                keyspace.store(key, at: keyspace.find(key), $0)
            }
            return finish(key, &keyspace)
        }
    }
}

extension Keyspace {
    /// Leaves a write to a string as ``unfinished`` work, if the string is or becomes long and the write would be slow.
    /// - Returns: False if the caller has to write.
    @inline(__always)
    mutating func defersWrite(
        to key: Key, _ entry: Entry?, from offset: Int, _ patch: ByteView, for call: CommandCall,
        finish: () -> StringRewrite.Finish
    ) -> Bool {
        guard max(entry?.valueLength ?? 0, offset &+ patch.count) > LongValues.threshold,
            let work = StringRewrite(
                key, entry, from: offset, patch, for: call, in: self, finish: finish())
        else { return false }
        unfinished = work
        return true
    }
}

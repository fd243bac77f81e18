// SPDX-License-Identifier: Apache-2.0

// Argument parsers that the stream commands share.
extension CommandCall {
    /// Takes the next argument, which is the id of an entry.
    mutating func entryID() throws(KVError) -> EntryID {
        guard let id = EntryID(next()) else { throw .invalidEntryID }
        return id
    }

    /// Takes all remaining arguments as entry ids.
    mutating func entryIDs() throws(KVError) -> [EntryID] {
        var ids: [EntryID] = []
        while !isEmpty { ids.append(try entryID()) }
        return ids
    }

    /// Takes a bound of a range of entries: `5-1`, the exclusive `(5-1`, `-` for the lowest id or `+` for the highest.
    mutating func entryBound(isUpper: Bool) throws(KVError) -> EntryID {
        let text = next()
        if text.matches("-") { return .zero }
        if text.matches("+") { return .greatest }
        let isExclusive = text.count > 1 && text[0] == UInt8(ascii: "(")
        let id = EntryID(
            isExclusive ? text[1..<text.count] : text, sequence: isUpper ? .max : 0)
        guard let id else { throw .invalidEntryID }
        guard isExclusive else { return id }
        guard let other = isUpper ? id.previous : id.next else {
            throw KVError("ERR invalid \(isUpper ? "end" : "start") ID for the interval")
        }
        return other
    }

    /// Takes the next argument, which is the name of a key, a group or a consumer.
    mutating func name() throws(KVError) -> ByteView {
        let name = next()
        guard name.count <= KVStore.maximumKeyBytes else {
            throw .tooLarge(limit: KVStore.maximumKeyBytes)
        }
        return name
    }
}

// SPDX-License-Identifier: Apache-2.0

/// Answers `PUBSUB` in a script, from the ``SubscriberTable``.
enum ScriptPubSub {
    /// - Parameters:
    ///   - words: The command, with its name.
    ///   - work: Counts the compared bytes, for which the script is charged.
    static func answer(
        _ words: [[UInt8]], from table: SubscriberTable, _ semantics: Semantics, _ work: inout Int
    )
        throws(KVError) -> KVReply
    {
        let word: String = String(
            decoding: words.dropFirst().first?.prefix(32) ?? [], as: UTF8.self
        ).lowercased()
        let topic: Topic = word.hasPrefix("shard") ? .shardChannel : .channel
        let arguments: ArraySlice<[UInt8]> = words.dropFirst(2)
        switch word {
        case "numsub", "shardnumsub":
            return .array(
                arguments.flatMap { name -> [KVReply] in
                    let count: Int = name.withView { table.count(of: $0, topic, &work) }
                    return [.bytes(name), .integer(Int64(count))]
                })
        case "numpat" where arguments.isEmpty:
            return .integer(Int64(table.names(of: .pattern, &work).count))
        case "channels" where arguments.count <= 1, "shardchannels" where arguments.count <= 1:
            var names: [[UInt8]] = table.names(of: topic, &work)
            if let pattern = arguments.first {
                names = try filter(names, by: pattern, semantics, &work)
            }
            return .array(names.map { .bytes($0) })
        case "numpat", "channels", "shardchannels":
            throw KVError("ERR Wrong number of args calling Redis command from script")
        case _: throw KVError("ERR Unknown Redis command called from script")
        }
    }

    private static func filter(
        _ names: [[UInt8]], by pattern: [UInt8], _ semantics: Semantics, _ work: inout Int
    )
        throws(KVError) -> [[UInt8]]
    {
        var compared: Int = 0
        let found: [[UInt8]] = pattern.withView { bytes in
            let glob: GlobPattern = GlobPattern(bytes).charged(by: semantics)
            return names.filter { name in name.withView { glob.matches($0, &compared) } }
        }
        work += compared
        guard compared <= GlobPattern.mostWork else { throw .patternTooLong }
        return found
    }
}

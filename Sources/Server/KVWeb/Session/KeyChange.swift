// SPDX-License-Identifier: Apache-2.0

internal import RESP

/// How a key is to be set or deleted: on which conditions, and by which name a repeat is recognised.
struct KeyChange {
    let key: [UInt8]
    /// The revision that it must have; nil if any will do. With one, its commands have to stand behind `MULTI`.
    var revision: String?
    /// What `KV.IDEM` is given; nil if each request counts.
    var token: [UInt8]?

    /// Seconds until it expires, as a number; nil if it does not.
    var ttl: String?
    /// Whether it must not exist.
    var isNew = false

    /// The commands that set it to a value of so many bytes, which stands between the two parts.
    func setting(bytes length: Int) -> (start: ArraySlice<UInt8>, tail: [UInt8]) {
        var options: [String] = []
        if let ttl { options += ["EX", ttl] }
        if isNew { options.append("NX") }
        return encode([Array("SET".utf8), key], valueBytes: length, options: options)
    }

    /// The commands that delete it.
    var deleting: ArraySlice<UInt8> { encode([Array("DEL".utf8), key], valueBytes: nil).start }

    /// Encodes a write with the condition and the token. With a condition or follow-ups, `MULTI` must be sent first.
    /// - Parameters:
    ///   - words: The command, up to its value.
    ///   - valueBytes: The length of the value, which belongs between the two results. If nil, `tail` is empty.
    ///   - options: The arguments after the value.
    ///   - followUps: Further commands of the transaction.
    func encode(
        _ words: [[UInt8]], valueBytes: Int?, options: [String] = [], followUps: [StoreCommand] = []
    ) -> (start: ArraySlice<UInt8>, tail: [UInt8]) {
        let isTransaction: Bool = revision != nil || !followUps.isEmpty
        let wrapper: [[UInt8]] = token.map { [Array("KV.IDEM".utf8), $0] } ?? []
        let opening: [[UInt8]] = isTransaction ? words : wrapper + words
        var text: [UInt8] = []
        if let revision {
            RequestWriter.append([Array("KV.REVISION".utf8), key, Array(revision.utf8)], to: &text)
        }
        let writer = ReplyWriter()
        writer.beginArray(opening.count + (valueBytes == nil ? 0 : 1) + options.count, to: &text)
        for word in opening { writer.bulk(word, to: &text) }
        let valueOffset: Int? = valueBytes.map { writer.bulk(ofCount: $0, to: &text) }
        for option in options { writer.bulk(option, to: &text) }
        for command in followUps { RequestWriter.append(command.words, to: &text) }
        if isTransaction { RequestWriter.append(wrapper + [Array("EXEC".utf8)], to: &text) }
        let split: Int = valueOffset ?? text.count
        return (text[..<split], Array(text[split...]))
    }
}

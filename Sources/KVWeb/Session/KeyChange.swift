// SPDX-License-Identifier: Apache-2.0

internal import RESP

/// How a key is to be set or deleted: on which conditions, and by which name a repeat is recognised.
struct KeyChange: Equatable {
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
        var text = condition
        let writer = ReplyWriter()
        let name = revision == nil ? self.name : []
        writer.beginArray(name.count + 3 + options.count, to: &text)
        for word in name + [Array("SET".utf8), key] { writer.bulk(word, to: &text) }
        let place = writer.bulk(ofCount: length, to: &text)
        for option in options { writer.bulk(option, to: &text) }
        return (text[..<place], text[place...] + end)
    }

    /// The commands that delete it.
    var deleting: [UInt8] {
        var text = condition
        RequestWriter.append((revision == nil ? name : []) + [Array("DEL".utf8), key], to: &text)
        return text + end
    }

    /// What makes a repeat of the command behind it known.
    private var name: [[UInt8]] { token.map { [Array("KV.IDEM".utf8), $0] } ?? [] }

    private var condition: [UInt8] {
        var text: [UInt8] = []
        guard let revision else { return text }
        RequestWriter.append(
            [Array("KV.REVISION".utf8), key, Array(revision.utf8)], to: &text)
        return text
    }

    private var end: [UInt8] {
        var text: [UInt8] = []
        if revision != nil { RequestWriter.append(name + [Array("EXEC".utf8)], to: &text) }
        return text
    }
}

// SPDX-License-Identifier: Apache-2.0

package import KVGateway
internal import KVStateMachine
package import Raft

/// Owns the parts of large replies that one connection has received from other nodes.
struct ReplyAssembly {
    private struct Unfinished {
        let link: LinkID
        let number: UInt32
        /// By position. Only looked up.
        var strings: [UInt32: [UInt8]] = [:]
        var byteCount: Int = 0
    }

    private(set) var byteCount: Int = 0
    private var replies: [Unfinished] = []

    mutating func add(_ part: ReplyPart, from link: LinkID) {
        let index: Int = index(of: part.number, from: link) ?? replies.count
        if index == replies.count { replies.append(Unfinished(link: link, number: part.number)) }
        replies[index].strings[part.string, default: []].reserveCapacity(part.totalBytes)
        replies[index].strings[part.string, default: []] += part.bytes
        replies[index].byteCount += part.bytes.count
        byteCount += part.bytes.count
    }

    /// Puts the strings back into a reply, if it has been sent in parts.
    mutating func complete(_ reply: Reply, number: UInt32, from link: LinkID) -> Reply {
        guard let index = index(of: number, from: link) else { return reply }
        let parts: Unfinished = replies.remove(at: index)
        byteCount -= parts.byteCount
        if case .buffer = reply { return .buffer(parts.strings[0] ?? []) }
        guard case .output(let output) = reply else { return reply }
        var position: UInt32 = 0
        return .output(output.replacingStrings(from: &position) { parts.strings[$0] ?? $1 })
    }

    mutating func discard(from link: LinkID) {
        replies.removeAll { $0.link == link }
        byteCount = replies.reduce(0) { $0 + $1.byteCount }
    }

    private func index(of number: UInt32, from link: LinkID) -> Int? {
        replies.firstIndex { $0.number == number && $0.link == link }
    }
}

extension ReplyPart: WireCodable {
    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        self.init(
            number: try reader.read(), string: try reader.read(), totalBytes: try reader.read(),
            bytes: try reader.readCounted())
        guard bytes.count <= totalBytes, totalBytes <= 1 << 36 else {
            throw reader.invalid("part of a reply")
        }
    }

    package func write(to writer: inout ByteWriter) {
        writer.write(number)
        writer.write(string)
        writer.write(totalBytes)
        writer.write(counted: bytes)
    }
}

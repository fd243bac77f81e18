// SPDX-License-Identifier: Apache-2.0

package import KVGateway
internal import KVStateMachine
package import Raft

// The encoding of messages between nodes. Each enum is a byte for its case, followed by its values. Node protocol 2 only
// adds cases, and a node sends them only once the directory has `StoreFeature.selfHealing.version`.
extension NodeMessage {
    func write(to writer: inout ByteWriter) {
        switch self {
        case .requests(let link, let group, let batch):
            writer.write(tag: 1, link, group)
            batch.write(to: &writer)
        case .close(let link, let group): writer.write(tag: 2, link, group)
        case .replies(let link, let batch):
            writer.write(tag: 3, link)
            batch.write(to: &writer)
        case .broken(let link, let wasRefused): writer.write(tag: 4, link, wasRefused)
        case .call(let id, let group, let command): writer.write(tag: 5, id, group, command)
        case .result(let id, let reply): writer.write(tag: 6, id, reply)
        case .question(let id, let group, let question):
            writer.write(tag: 7, id, group)
            writer.write(counted: [UInt8].encoding(question))
        case .memory(let report): writer.write(tag: 16, report)
        case .keyEvents(let events, let group, let node):
            writer.write(tag: 8, events, group, node.rawValue)
        }
    }

    /// Precedes a reading of the sender's ``OrderClock``, and then the message.
    static var clockTag: UInt8 { 9 }

    package init(_ bytes: [UInt8], clock: OrderClock? = nil) throws(DecodingFailure) {
        var reader: ByteReader = ByteReader(bytes)
        if bytes.first == Self.clockTag {
            _ = try reader.skip(1)
            let time: Int64 = try reader.read()
            guard time < 1 << 52 else { throw reader.invalid("time") }
            clock?.raise(to: time)
        }
        switch try reader.read(UInt8.self) {
        case 1: self = .requests(try reader.next(), try reader.next(), try .read(from: &reader))
        case 2: self = .close(try reader.next(), try reader.next())
        case 3: self = .replies(try reader.next(), try .read(from: &reader))
        case 4: self = .broken(try reader.next(), wasRefused: try reader.next())
        case 5: self = .call(try reader.next(), try reader.next(), try reader.next())
        case 6: self = .result(try reader.next(), try reader.next())
        case 7:
            self = .question(
                try reader.next(), try reader.next(), try reader.readCounted().decoded())
        case 8: self = .keyEvents(try reader.next(), of: try reader.next(), from: try reader.node())
        case 16: self = .memory(try reader.next())
        case _: throw reader.invalid("message between nodes")
        }
        try reader.finish()
    }
}

extension ByteWriter {
    mutating func write<each Value: WireCodable>(tag: UInt8, _ values: repeat each Value) {
        write(tag)
        repeat (each values).write(to: &self)
    }

    mutating func write(range: Range<Int>) {
        write(UInt32(range.lowerBound))
        write(UInt32(range.count))
    }

    mutating func write(_ header: BatchSequence.Header) {
        write(header.number)
        write(header.acknowledges)
        header.wantsAcknowledgement.write(to: &self)
    }
}

extension ByteReader {
    mutating func next<Value: WireCodable>() throws(DecodingFailure) -> Value {
        try Value(from: &self)
    }

    mutating func size() throws(DecodingFailure) -> Int { Int(try read(UInt32.self)) }

    /// Reads a range that ends at `end` or before.
    mutating func range(upTo end: Int) throws(DecodingFailure) -> Range<Int> {
        let (start, count): (Int, Int) = (try size(), try size())
        guard start + count <= end else { throw invalid("range") }
        return start..<start + count
    }

    mutating func header() throws(DecodingFailure) -> BatchSequence.Header {
        BatchSequence.Header(
            number: try read(), acknowledges: try read(), wantsAcknowledgement: try next())
    }

    mutating func node() throws(DecodingFailure) -> MemberID {
        guard let node = MemberID(UInt64(try read(UInt16.self))) else { throw invalid("node") }
        return node
    }

    func invalid(_ what: String) -> DecodingFailure {
        DecodingFailure("a valid \(what)", at: position)
    }
}

extension LinkID: WireCodable {
    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        self.init(node: try reader.node(), frontEnd: try reader.read(), number: try reader.read())
    }

    package func write(to writer: inout ByteWriter) {
        writer.write(node.rawValue)
        writer.write(frontEnd)
        writer.write(number)
    }
}

extension GroupCallID: WireCodable {
    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        self.init(node: try reader.node(), caller: try reader.read(), number: try reader.read())
    }

    package func write(to writer: inout ByteWriter) {
        writer.write(node.rawValue)
        writer.write(caller)
        writer.write(number)
    }
}

extension KeyEvent: WireCodable {
    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        let (name, type): (String, KeyEvents) = (
            try reader.next(), KeyEvents(rawValue: try reader.read())
        )
        let key: DatabaseKey = try reader.next()
        self.init(name: name, type: type, key: key.name, database: key.database)
    }

    package func write(to writer: inout ByteWriter) {
        name.write(to: &writer)
        writer.write(type.rawValue)
        DatabaseKey(key, in: database).write(to: &writer)
    }
}

// SPDX-License-Identifier: Apache-2.0

/// Decodes one value, element by element.
struct ValueDecoder {
    private let type: RDBType
    private let dialect: RDBDialect
    /// The number of elements or packed nodes still in the input. It is nil until the value's header has been read.
    private var remaining: Int?
    private var node: PackedElements?
    private var earliestExpiry: Int64 = 0
    private var stream: StreamDecoder
    private var filter: BloomDecoder?

    /// - Parameter code: The value's type byte.
    init(code: UInt8, dialect: RDBDialect) throws(RDBError) {
        guard let type = RDBType(rawValue: code),
            dialect == .redis || code <= RDBType.hashWithExpiries.rawValue
        else { throw RDBError("the value type \(code) is unknown") }
        self.type = type
        self.dialect = dialect
        stream = StreamDecoder(type)
    }

    var kind: RDBValueKind { type.kind }

    /// Returns nil after the last element.
    mutating func next(from input: inout RDBInput) throws(RDBError) -> RDBElement? {
        let element: RDBElement? =
            kind == .stream ? try stream.next(from: &input) : try nextElement(from: &input)
        if let reason = input.takeExcess() ?? node?.takeExcess() { return .unsupported(reason) }
        return element
    }

    private mutating func nextElement(from input: inout RDBInput) throws(RDBError) -> RDBElement? {
        if let first = try node?.next() { return try packedElement(startingWith: first) }
        node = nil
        if let part = try filter?.next(from: &input) { return part }
        guard let left = remaining else { return try readHeader(from: &input) }
        guard left > 0 else { return nil }
        let start: (index: Int, expandedBytes: Int) = input.mark
        let element: RDBElement? = try readElement(from: &input)
        guard input.endElement(from: start) else { return .progress }
        remaining = left - 1
        return element
    }

    private mutating func readElement(from input: inout RDBInput) throws(RDBError) -> RDBElement? {
        switch type {
        case .string: return .string(try input.element())
        case .list: return .listItem(try input.element())
        case .set: return .setMember(try input.element())
        case .sortedSet:
            return try Self.scored(try input.element(), try Self.textScore(from: &input))
        case .sortedSet2:
            let member: [UInt8] = try input.element()
            return try Self.scored(member, Double(bitPattern: try input.bigEndian(8).byteSwapped))
        case .hash: return .field(try input.element(), value: try input.element(), expiry: nil)
        case .hashWithExpiries, .hashWithExpiries2: return try expiringField(from: &input)
        case .hashZipmap: node = try input.packed(.zipmap)
        case .setIntset: node = try input.packed(.intset)
        case .listZiplist, .sortedSetZiplist, .hashZiplist, .listQuicklist:
            node = try input.packed(.ziplist)
        case .hashListpack, .sortedSetListpack, .setListpack, .hashListpackWithExpiries,
            .hashListpackWithExpiries2:
            node = try input.packed(.listpack)
        case .listQuicklist2:
            switch try input.number() {
            case 1: return .listItem(try input.element())
            case 2: node = try input.packed(.listpack)
            default: throw RDBError("a list node has an unknown container")
            }
        case .module: try input.skipModuleData()
        case .array: try Self.skipArrayElement(in: &input)
        case .earlyModule, .streamListpacks, .streamListpacks2, .streamListpacks3,
            .streamListpacks4, .streamListpacks5:
            return nil
        }
        return .progress
    }

    private mutating func readHeader(from input: inout RDBInput) throws(RDBError) -> RDBElement {
        remaining = 1
        if type == .hashWithExpiries2 || type == .hashListpackWithExpiries2 {
            earliestExpiry = try input.integer(8)
        }
        switch type {
        case .list, .set, .sortedSet, .sortedSet2, .hash, .hashWithExpiries, .hashWithExpiries2,
            .listQuicklist, .listQuicklist2:
            remaining = try input.count()
        case .module: return try moduleValue(from: &input)
        case .earlyModule:
            let name: String = try input.moduleName()
            throw RDBError(
                "its type is the module type \(name), in a format that cannot be skipped",
                kind: .unsupported)
        case .array:
            remaining = try input.count()
            let hasInsertIndex: Bool = try input.number() != 0
            if hasInsertIndex { _ = try input.number() }
            return .unsupported("its type is array")
        case .string, .hashZipmap, .setIntset, .listZiplist, .sortedSetZiplist, .hashZiplist,
            .hashListpack, .sortedSetListpack, .setListpack, .hashListpackWithExpiries,
            .hashListpackWithExpiries2, .streamListpacks, .streamListpacks2, .streamListpacks3,
            .streamListpacks4, .streamListpacks5:
            break
        }
        return .progress
    }

    /// Reads the start of a module's value. The rest, at least its end marker, is skipped afterwards.
    private mutating func moduleValue(from input: inout RDBInput) throws(RDBError) -> RDBElement {
        let id: RDBModuleID = RDBModuleID(rawValue: try input.number())
        if input.limits.filterBytes > 0, id.name == RDBModuleID.bloom.name, 2...4 ~= id.encoding {
            filter = try BloomDecoder(from: &input, encoding: id.encoding)
            return .progress
        }
        guard input.limits.allowsDocuments, id.name == RDBModuleID.json.name else {
            return .unsupported("its type is the module type \(id.name)")
        }
        guard id == .json else {
            return .unsupported(
                "it is a JSON document in encoding \(id.encoding), and kvd reads only encoding 3; copy it with JSON.GET and JSON.SET"
            )
        }
        guard try input.number() == 5 else { throw RDBError("a JSON document is malformed") }
        return .document(try input.string())
    }

    private mutating func packedElement(startingWith first: [UInt8]) throws(RDBError) -> RDBElement
    {
        if kind == .list { return .listItem(first) }
        if kind == .set { return .setMember(first) }
        guard let second = try node?.next() else { throw PackedElements.malformed }
        if kind == .sortedSet { return try Self.scored(first, Self.score(second)) }
        let hasExpiry: Bool =
            type == .hashListpackWithExpiries || type == .hashListpackWithExpiries2
        let expiry: Int64 = hasExpiry ? try node?.integer() ?? 0 : 0
        return .field(first, value: second, expiry: expiry == 0 ? nil : try Self.checked(expiry))
    }

    private func expiringField(from input: inout RDBInput) throws(RDBError) -> RDBElement {
        if dialect == .valkey {
            let (name, value): ([UInt8], [UInt8]) = (try input.element(), try input.element())
            let expiry: Int64 = try input.integer(8)
            return .field(name, value: value, expiry: expiry == -1 ? nil : try Self.checked(expiry))
        }
        // Zero means no expiry. A relative expiry is therefore stored plus one.
        let stored: Int64 = Int64(truncatingIfNeeded: try input.number())
        let time: Int64 = type == .hashWithExpiries2 ? earliestExpiry &+ stored &- 1 : stored
        let expiry: Int64? = stored == 0 ? nil : try Self.checked(time)
        return .field(try input.element(), value: try input.element(), expiry: expiry)
    }

    private static func checked(_ expiry: Int64) throws(RDBError) -> Int64 {
        guard expiry >= 0 else { throw RDBError("the expiry of a field is negative") }
        return expiry
    }

    private static func scored(_ member: [UInt8], _ score: Double) throws(RDBError) -> RDBElement {
        if score.isNaN { throw RDBError("a score is not a number") }
        return .scoredMember(member, score: score)
    }

    private static func score(_ text: [UInt8]) -> Double {
        Double(String(decoding: text, as: UTF8.self)) ?? .nan
    }

    private static func textScore(from input: inout RDBInput) throws(RDBError) -> Double {
        switch try input.byte() {
        case 253: .nan
        case 254: .infinity
        case 255: -.infinity
        case let length: score(try input.bytes(Int(length)))
        }
    }

    /// An element is its index, a tag, and a string or a number of eight bytes.
    private static func skipArrayElement(in input: inout RDBInput) throws(RDBError) {
        _ = try input.number()
        switch try input.number() {
        case 0, 3: try input.skipString()
        case 1, 2: try input.skip(8)
        default: throw RDBError("an array element has an unknown tag")
        }
    }
}

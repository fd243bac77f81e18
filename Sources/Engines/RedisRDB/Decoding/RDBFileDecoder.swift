// SPDX-License-Identifier: Apache-2.0

/// One part of an RDB file.
package enum RDBRecord: Equatable, Sendable {
    /// A property of the file, such as `redis-ver`.
    case auxiliary(name: [UInt8], value: [UInt8])
    /// The code of a function library.
    case library([UInt8])
    /// Starts a key. Its elements and ``endOfKey`` follow. The expiry is in milliseconds since 1970.
    case key([UInt8], database: Int, kind: RDBValueKind, expiry: Int64?)
    case element(RDBElement)
    case endOfKey
    /// Something that was skipped and is not a key, as a noun phrase.
    case unsupported(String)
}

/// Decodes an RDB file of Redis (versions 1 to 14) or Valkey (version 80), record by record.
package struct RDBFileDecoder {
    private var input: RDBInput
    /// Zero until the header has been read.
    private var version: Int = 0
    private var dialect: RDBDialect = .redis
    private var database: Int = 0
    private var expiry: Int64?
    private var key: [UInt8] = []
    private var value: ValueDecoder?

    package init(_ input: RDBInput) {
        self.input = input
    }

    /// The number of bytes that have been read. Commands follow the last record in an AOF file.
    package var position: Int { input.position }

    /// Returns nil once, when the end marker has been read and the checksum verified.
    package mutating func next() throws(RDBError) -> RDBRecord? {
        if value != nil { return try nextOfKey() }
        if version == 0 { try readHeader() }
        while true {
            let code: UInt8 = try input.byte()
            guard let opcode = RDBOpcode(rawValue: code) else { return try readKey(code: code) }
            let record: RDBRecord? = try read(opcode)
            if input.takeExcess() != nil {
                let limit: String = RDBLimits.describe(bytes: input.limits.stringBytes)
                return .unsupported("a script or library of more than \(limit)")
            }
            if record != nil || opcode == .end { return record }
        }
    }

    private mutating func readHeader() throws(RDBError) {
        let header: [UInt8] = try input.bytes(9)
        guard let magic = ["REDIS", "VALKEY"].first(where: { header.starts(with: $0.utf8) }),
            let number = Int(String(decoding: header.dropFirst(magic.utf8.count), as: UTF8.self))
        else { throw RDBError("it is not an RDB file") }
        guard let known = RDBDialect(version: number) else {
            throw RDBError(
                "it has RDB version \(number); the supported versions are 1 to 14 (Redis 8.8) and 80 (Valkey 9.1)",
                kind: .unsupported)
        }
        (version, dialect) = (number, known)
    }

    private mutating func readKey(code: UInt8) throws(RDBError) -> RDBRecord {
        // A key over the limit is reported with the first element.
        key = try input.string()
        let decoder: ValueDecoder
        do { decoder = try ValueDecoder(code: code, dialect: dialect) } catch { throw named(error) }
        value = decoder
        return .key(key, database: database, kind: decoder.kind, expiry: expiry.take())
    }

    private mutating func nextOfKey() throws(RDBError) -> RDBRecord {
        do {
            while let element = try value?.next(from: &input) {
                if case .progress = element { continue }
                return .element(element)
            }
        } catch { throw named(error) }
        value = nil
        return .endOfKey
    }

    private func named(_ error: RDBError) -> RDBError {
        RDBError("key \(key.quoted) in database \(database): \(error.reason)", kind: error.kind)
    }

    /// Returns nil for an opcode that gives no record.
    private mutating func read(_ opcode: RDBOpcode) throws(RDBError) -> RDBRecord? {
        switch opcode {
        case .keyMetadataOrSlotImport:
            return dialect == .redis ? try skipKeyMetadata() : try skipSlotImport()
        case .slotInfo: for _ in 0..<3 { _ = try input.number() }
        case .library: return .library(try input.string())
        case .earlyLibrary:
            throw RDBError(
                "it has functions in the format of a Redis 7.0 release candidate",
                kind: .unsupported)
        case .moduleState:
            let name: String = try input.moduleName()
            try input.skipModuleData()
            if name == "ft_index0" {
                return .unsupported("the search indexes, which FT.CREATE can make again")
            }
            return .unsupported("the state of the module \(name)")
        case .idleTime: _ = try input.number()
        case .frequency: try input.skip(1)
        case .auxiliary: return .auxiliary(name: try input.string(), value: try input.string())
        case .databaseSize: for _ in 0..<2 { _ = try input.number() }
        case .expiryMilliseconds: expiry = try input.integer(8)
        case .expirySeconds: expiry = try input.integer(4) * 1000
        case .selectDatabase: database = try input.count()
        case .end: try verifyChecksum()
        }
        return nil
    }

    private mutating func skipKeyMetadata() throws(RDBError) -> RDBRecord {
        for _ in 0..<(try input.count()) {
            try input.skip(4)  // The metadata's class.
            try input.skipModuleData()
        }
        return .unsupported("a module's metadata of a key in database \(database)")
    }

    private mutating func skipSlotImport() throws(RDBError) -> RDBRecord {
        try input.skipString()  // The name of the migration.
        for _ in 0..<(try input.count()) { _ = (try input.number(), try input.number()) }
        return .unsupported("a slot migration in progress, whose keys may be incomplete")
    }

    /// Files have a checksum from version 5. It is zero with `rdbchecksum no`.
    private mutating func verifyChecksum() throws(RDBError) {
        guard version >= 5 else { return }
        let computed: UInt64 = input.checksum
        let stored: UInt64 = try input.bigEndian(8).byteSwapped
        guard stored == computed || stored == 0 else {
            throw RDBError(
                "the checksum does not match the bytes before it", kind: .versionOrChecksum)
        }
    }
}

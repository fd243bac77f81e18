// SPDX-License-Identifier: Apache-2.0

/// The server whose numbering a file or payload uses. Redis and Valkey agree up to RDB version 11.
package enum RDBDialect: Sendable {
    case redis
    case valkey

    /// Returns nil for a version that neither Redis 8.8 nor Valkey 9.1 loads.
    package init?(version: Int) {
        switch version {
        case 1...14: self = .redis
        case 80: self = .valkey
        default: return nil
        }
    }
}

/// The byte that says how a value is encoded.
package enum RDBType: UInt8, Sendable {
    case string = 0
    case list = 1
    case set = 2
    /// Scores are text.
    case sortedSet = 3
    case hash = 4
    /// Scores are binary.
    case sortedSet2 = 5
    /// Written by release candidates of Redis 4. Only the module itself can find the end of the value.
    case earlyModule = 6
    case module = 7
    case hashZipmap = 9
    case listZiplist = 10
    case setIntset = 11
    case sortedSetZiplist = 12
    case hashZiplist = 13
    case listQuicklist = 14
    case streamListpacks = 15
    case hashListpack = 16
    case sortedSetListpack = 17
    case listQuicklist2 = 18
    /// Adds the counters of the stream and of its groups.
    case streamListpacks2 = 19
    case setListpack = 20
    /// Adds the active times of consumers.
    case streamListpacks3 = 21
    /// Valkey writes each field's expiry after its value. Release candidates of Redis 7.4 wrote it before the name.
    case hashWithExpiries = 22
    case hashListpackWithExpiries = 23
    /// Starts with the earliest expiry. The fields' expiries are relative to it.
    case hashWithExpiries2 = 24
    case hashListpackWithExpiries2 = 25
    /// Adds the state of idempotent producers.
    case streamListpacks4 = 26
    /// Adds the entries that `XNACK` has released.
    case streamListpacks5 = 27
    case array = 28

    package var kind: RDBValueKind {
        switch self {
        case .string: .string
        case .list, .listZiplist, .listQuicklist, .listQuicklist2: .list
        case .set, .setIntset, .setListpack: .set
        case .sortedSet, .sortedSet2, .sortedSetZiplist, .sortedSetListpack: .sortedSet
        case .hash, .hashZipmap, .hashZiplist, .hashListpack, .hashWithExpiries,
            .hashListpackWithExpiries, .hashWithExpiries2, .hashListpackWithExpiries2:
            .hash
        case .streamListpacks, .streamListpacks2, .streamListpacks3, .streamListpacks4,
            .streamListpacks5:
            .stream
        case .earlyModule, .module, .array: .other
        }
    }
}

/// The type of a module's value: nine characters of six bits, and the version of its encoding in ten.
struct RDBModuleID: Equatable {
    let rawValue: UInt64

    /// `ReJSON-RL` with the encoding of RedisJSON 2.0 to 2.8 and Redis 8.0, which is the document's text.
    static var json: RDBModuleID { RDBModuleID(rawValue: 0x45E2_5238_DF91_2C03) }

    /// `MBbloom--` with the encoding of RedisBloom 2.2 to 8.
    static var bloom: RDBModuleID { RDBModuleID(rawValue: 0x3016_E5A2_89BE_F804) }

    var encoding: Int { Int(rawValue & 1023) }

    var name: String {
        let alphabet: [UInt8] = Array(
            "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_".utf8)
        let name: [UInt8] = (0..<9).map { (place: Int) in
            alphabet[Int(rawValue >> (58 - 6 * place) & 63)]
        }
        return String(decoding: name, as: UTF8.self)
    }
}

/// The data type of a value, whatever its encoding.
package enum RDBValueKind: Sendable {
    case string, list, set, sortedSet, hash, stream
    /// An array, or the type of a module.
    case other
}

/// The byte that starts a record other than a key.
package enum RDBOpcode: UInt8, Sendable {
    /// In Redis, modules' metadata of the next key. In Valkey, a slot migration in progress.
    case keyMetadataOrSlotImport = 0xF3
    case slotInfo = 0xF4
    case library = 0xF5
    /// Written by release candidates of Redis 7.0. No release loads it.
    case earlyLibrary = 0xF6
    case moduleState = 0xF7
    case idleTime = 0xF8
    case frequency = 0xF9
    case auxiliary = 0xFA
    case databaseSize = 0xFB
    case expiryMilliseconds = 0xFC
    case expirySeconds = 0xFD
    case selectDatabase = 0xFE
    case end = 0xFF
}

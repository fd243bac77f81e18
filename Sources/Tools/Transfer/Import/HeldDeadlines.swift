// SPDX-License-Identifier: Apache-2.0

import RESP

/// Keeps keys and hash fields from expiring in kvd while Redis' commands are replayed. Redis sends its own deletions.
///
/// Otherwise a key could be gone before the command arrives that has extended its TTL. Expiry times are moved far into the
/// future, and not kept aside, so that they follow `RENAME`, `COPY`, `SWAPDB` and all other commands.
final class HeldDeadlines {
    /// The latest expiry that a hash field can have, in the year 4199.
    static let latestFieldExpiry: Int64 = 1 << 46 - 1
    /// About 127,000 years in milliseconds. Lua's numbers are still exact at twice as much.
    private static let keyShift: Int64 = 4_000_000_000_000_000
    /// About 1,100 years in milliseconds.
    private static let fieldShift: Int64 = 1 << 45

    private var holdsKeys: Bool
    private var holdsFields: Bool

    /// - Parameter ofEarlierImport: Whether kvd may already have held expiry times.
    init(ofEarlierImport: Bool = false) {
        (holdsKeys, holdsFields) = (ofEarlierImport, ofEarlierImport)
    }

    /// Returns the command with its expiry time moved, and remembers that the time has to be restored.
    func hold(_ command: [[UInt8]]) -> [[UInt8]] {
        guard let moved = Self.moved(command) else { return command }
        if command[0].keyword.hasPrefix("H") { holdsFields = true } else { holdsKeys = true }
        return moved
    }

    /// Returns nil if the command sets no expiry time. The order of times is kept, so `GT` and `LT` decide as in Redis.
    static func moved(_ original: [[UInt8]]) -> [[UInt8]]? {
        var command: [[UInt8]] = original
        let name: String = command[0].keyword
        guard let (index, unit) = Self.expiryArgument(of: command, named: name),
            index < command.count, let time = Int64(command[index].text)
        else { return nil }
        let isField: Bool = name.hasPrefix("H")
        let shift: Int64 = (isField ? Self.fieldShift : Self.keyShift) / unit
        // A time that is too late to be moved must not look like a moved one.
        let beyond: Int64 = isField ? Self.latestFieldExpiry / unit : max(time, 2 * shift)
        command[index] = (time < shift ? max(0, time) + shift : beyond).word
        return command
    }

    /// Returns the index of a command's expiry time, and the milliseconds in its unit.
    private static func expiryArgument(of command: [[UInt8]], named name: String) -> (Int, Int64)? {
        switch name {
        case "EXPIRE", "EXPIREAT", "SETEX": (2, 1000)
        case "PEXPIRE", "PEXPIREAT", "PSETEX", "HPEXPIREAT": (2, 1)
        case "SET": expiryOption(of: command, from: 3)
        case "HSETEX": expiryOption(of: command, from: 2)
        case "MSETEX": expiryOption(of: command, from: 2 + 2 * count(at: 1, of: command))
        default: nil
        }
    }

    private static func expiryOption(of command: [[UInt8]], from start: Int) -> (Int, Int64)? {
        var index: Int = start
        while index < command.count {
            switch command[index].keyword {
            case "EX", "EXAT": return (index + 1, 1000)
            case "PX", "PXAT": return (index + 1, 1)
            case "IFEQ", "IFNE", "IFDEQ", "IFDNE": index += 2
            case "FIELDS": index += 2 + 2 * count(at: index + 1, of: command)
            default: index += 1
            }
        }
        return nil
    }

    private static func count(at index: Int, of command: [[UInt8]]) -> Int {
        index < command.count ? Int(UInt32(command[index].text) ?? 0) : 0
    }

    /// One example of each command that ``release(in:_:)`` needs for keys.
    var releaseCommands: [[String]] {
        guard holdsKeys || holdsFields else { return [] }
        let key: String = ImportLock.key
        return [
            ["EVAL", "", "0"], ["SCAN", "0"], ["PEXPIRETIME", key], ["PEXPIREAT", key, "1"],
        ]
    }

    /// Gives all keys and fields their own expiry times back. Doing so twice does no harm.
    func release(in target: ImportTarget, _ report: any ImportReport) throws {
        guard holdsKeys || holdsFields else { return }
        for database in target.databases {
            var cursor: String = "0"
            repeat {
                report.progress("Restoring TTLs: database \(database)")
                let command: [String] = ["EVAL", Self.keysScript, "0", cursor, "\(holdsFields)"]
                let reply: [Value] =
                    try target.isSharded && database == 0
                    ? releaseOneByOne(from: cursor, in: target)
                    : target.call(command, database: database).elements ?? []
                cursor = reply.first?.text ?? "0"
                for case .bulk(let key) in reply.dropFirst() {
                    try releaseLargeHash(key, database: database, in: target)
                }
            } while cursor != "0"
        }
        (holdsKeys, holdsFields) = (false, false)
    }

    /// Does the work of ``keysScript`` in database 0 of a sharded cluster, where a script is confined to one slot.
    private func releaseOneByOne(from cursor: String, in target: ImportTarget) throws -> [Value] {
        let page: [Value] = try target.call(["SCAN", cursor, "COUNT", "1000"]).elements ?? []
        var keys: [[UInt8]] = []
        for case .bulk(let key) in page.last?.elements ?? [] { keys.append(key) }
        if !holdsFields {
            let times: [Value] = try target.call(
                all: keys.map { ["PEXPIRETIME".word, $0] }, database: 0)
            keys = zip(keys, times).filter { $1.integer ?? 0 >= Self.keyShift }.map(\.0)
        }
        let commands: [[[UInt8]]] = keys.map {
            ["EVAL".word, Self.keyScript.word, "1".word, $0, holdsFields.word]
        }
        return page.prefix(1) + (try target.call(all: commands, database: 0))
    }

    private func releaseLargeHash(_ key: [UInt8], database: Int, in target: ImportTarget) throws {
        var cursor: String = "0"
        repeat {
            let command: [[UInt8]] = [
                "EVAL".word, Self.hashScript.word, "1".word, key, cursor.word,
            ]
            cursor = try target.call(all: [command], database: database)[0].text ?? "0"
        } while cursor != "0"
    }

    /// A Lua function that restores the expiry times of some fields of a hash.
    private static let releaseFields: String = """
        local function releaseFields(key, fields)
            for _, field in ipairs(fields) do
                local time = redis.call('HPEXPIRETIME', key, 'FIELDS', 1, field)[1]
                if time >= \(fieldShift) and time < \(latestFieldExpiry) then
                    local own = string.format('%.0f', time - \(fieldShift))
                    redis.call('HPEXPIREAT', key, own, 'FIELDS', 1, field)
                end
            end
        end
        """

    /// A Lua function that restores the expiry times of a key. It returns the key if that is a hash too large to handle at once.
    private static let releaseKey: String = """
        \(releaseFields)
        local function releaseKey(key, holdsFields)
            local large = false
            -- The call fails for other types, and on a cluster that has no field TTLs yet.
            if holdsFields and not redis.pcall('HPEXPIRETIME', key, 'FIELDS', 1, '').err then
                if redis.call('HLEN', key) > 100 then
                    large = key
                else
                    releaseFields(key, redis.call('HKEYS', key))
                end
            end
            local time = redis.call('PEXPIRETIME', key) - \(keyShift)
            if time >= 0 and time < \(keyShift) then
                redis.call('PEXPIREAT', key, string.format('%.0f', time))
            end
            return large
        end
        """

    /// Handles one key.
    private static let keyScript: String = """
        \(releaseKey)
        return releaseKey(KEYS[1], ARGV[1] == 'true')
        """

    /// Handles one page of keys. It returns the next cursor, and the hashes that are too large to handle at once.
    private static let keysScript: String = """
        \(releaseKey)
        local holdsFields = ARGV[2] == 'true'
        local page = redis.call('SCAN', ARGV[1], 'COUNT', holdsFields and 100 or 1000)
        local reply = {page[1]}
        for _, key in ipairs(page[2]) do
            if releaseKey(key, holdsFields) then reply[#reply + 1] = key end
        end
        return reply
        """

    /// Handles one page of the fields of a large hash, and returns the next cursor.
    private static let hashScript: String = """
        \(releaseFields)
        local page = redis.call('HSCAN', KEYS[1], ARGV[1], 'COUNT', 1000, 'NOVALUES')
        releaseFields(KEYS[1], page[2])
        return page[1]
        """
}

// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Values and collections from tiny to large. Their elements come from small sets, so that commands find them.
enum SampleData {
    static let kinds: [String] = [
        "string", "hyperloglog", "list", "set", "hash", "sorted-set", "geo", "stream", "json", "bf",
    ]
    static let colors: [String] = ["red", "green", "blue"]
    static let paths: [String] =
        "$ . $.n .n $.tag $.text $.on $.list $.list $.list .list $.new $.map $.map.n $.* $..n $..on $.list[0] $.list[-1].list $.list[*].list $.list[1:9:2] $.list[?(@.n>1)]"
        .split(separator: " ").map(String.init)

    enum Size {
        case small
        /// Too long to be copied whole.
        case large
        /// It also has so many elements that commands take several slices.
        case wide
    }

    /// Longer than the values that transactions and moves copy whole.
    private static var largeBytes: Int { 34_000 }

    static func name(_ random: inout SplitMix64) -> String {
        "\(random.number(in: 0...random.one(of: [2, 5, 150])))"
    }

    static func value(_ random: inout SplitMix64) -> String {
        switch random.next(below: 8) {
        case 0: padding(random.one(of: [0, 70, 70, 300, 3000]))
        case 1, 2: random.one(of: colors)
        case _: name(&random)
        }
    }

    static func json(_ random: inout SplitMix64) -> String {
        guard random.isOne(in: 3) else {
            return random.isOne(in: 2) ? name(&random) : "\"\(value(&random))\""
        }
        return random.one(of: [
            "null", "true", "[]", "{}", "[1,2]", #"{"n":null,"map":{"tag":"red"}}"#,
            #"{"n":1,"list":[[]]}"#,
        ])
    }

    /// The commands that fill a missing key.
    static func fill(_ key: String, _ kind: String, _ size: Size, _ random: inout SplitMix64)
        -> [[String]]
    {
        let count: Int = random.one(
            of: size == .wide ? [150, 600, 2000] : [1, 3, 3, 6, 6, 30, 30, 150])
        let bytes: Int = random.one(
            of: size == .small
                ? [0, 0, 0, 0, 300, 3000, 3000]
                : size == .wide ? [0, largeBytes, largeBytes, 3 * largeBytes] : [largeBytes])
        let pad: String = padding(bytes / count)
        let numbers: Range<Int> = 0..<count
        let names: [String] = numbers.map { "\($0)" + ($0 % 2 == 1 ? pad + pad : "") }
        let (number, tag, text): (String, String, String) = (
            name(&random), random.one(of: colors),
            random.one(of: colors) + " " + random.one(of: colors)
        )
        switch kind {
        case "string": return [["SET", key, number + padding(bytes)]]
        case "hyperloglog": return [["PFADD", key] + numbers.map { number + "\($0)" }]
        case "bf":
            let capacity: String = "\(size == .small ? random.one(of: [1, 100]) : bytes + 1)"
            return [["BF.INSERT", key, "CAPACITY", capacity, "ITEMS"] + numbers.map { "\($0)" }]
        case "list":
            return [
                ["RPUSH", key] + numbers.map { $0 % 10 == 8 ? "\($0 % 3)" : names[$0] } + ["0"]
            ]
        case "set": return [["SADD", key] + names]
        case "hash":
            return [
                ["HSET", key, "n", number, "tag", tag, "text", text]
                    + numbers.flatMap { ["\($0)", names[$0]] }
            ]
                + (random.isOne(in: 3)
                    ? [["HEXPIREAT", key, "90000000000", "FIELDS", "2", "tag", "1"]] : [])
        case "sorted-set":
            return [["ZADD", key] + numbers.flatMap { ["\(($0 + count) % 7)", names[$0]] }]
        case "geo":
            return [["GEOADD", key] + numbers.flatMap { ["\($0 % 7)", "\($0 / 7)", names[$0]] }]
        case "stream":
            let entries: Range<Int> = numbers.prefix(size == .wide ? 150 : 12)
            return entries.map { ["XADD", key, "\($0)-1", "n", padding(bytes / entries.count)] }
                + [
                    ["XGROUP", "CREATE", key, "a", "0"],
                    [
                        "XREADGROUP", "GROUP", "a", "a", "COUNT", "\(1 + entries.count * 2 / 3)",
                        "STREAMS", key, ">",
                    ],
                ]
        case "json":
            let items: String = numbers.prefix(600).map {
                #"{"n":\#($0),"list":["\#(names[$0])",null]}"#
            }
            .joined(separator: ",")
            return [
                [
                    "JSON.SET", key, "$",
                    #"{"n":\#(number),"tag":"\#(tag)","text":"\#(text)","on":true,"list":[\#(items)],"map":{"n":1.5}}"#,
                ]
            ]
        case _: return []
        }
    }

    /// Writes or deletes one of some dozen small documents, which are in no ``KeyPool``.
    static func changeDocument(_ random: inout SplitMix64) -> [String] {
        let key: String =
            "\(KeyPool.prefix)document:\(random.number(in: 0...9))\(random.one(of: ShardedWorkloads.tags))"
        let (number, tag, text): (String, String, String) = (
            name(&random), random.one(of: colors),
            random.one(of: colors) + " " + random.one(of: colors)
        )
        let place: String = "\(random.number(in: 0...3)),1"
        return random.one(of: [
            ["DEL", key],
            [
                "HSET", key, "n", number, "tag", tag, "text", text, "place", place, "v",
                random.one(of: ["AAAAAAAA", "AAAAAAAB", "AAABAAAA"]),
            ],
            ["HSET", key, "n", random.one(of: [number, number, tag])],
            ["JSON.SET", key, "$.tag", "\"\(tag)\""],
            [
                "JSON.SET", key, "$",
                #"{"n":\#(number),"tag":"\#(tag)","text":"\#(text)","place":"\#(place)","v":[\#(place)]}"#,
            ],
        ])
    }

    /// The commands that read all of a key.
    /// - Parameter type: The reply to `TYPE`.
    static func inspect(_ key: String, type: String) -> [[String]] {
        let contents: [[String]] =
            switch type {
            case "none": []
            case "string": [["GET", key]]
            case "list": [["LRANGE", key, "0", "-1"], ["LLEN", key]]
            case "set": [["SMEMBERS", key], ["SCARD", key]]
            case "hash":
                [
                    ["HGETALL", key], ["HLEN", key],
                    ["HEXPIRETIME", key, "FIELDS", "6", "n", "tag", "text", "0", "1", "2"],
                ]
            case "zset":
                [
                    ["ZRANGE", key, "0", "-1", "WITHSCORES"],
                    ["ZMSCORE", key] + (0...30).map { "\($0)" },
                ]
            case "stream": [["XINFO", "STREAM", key, "FULL", "COUNT", "0"]]
            case "ReJSON-RL": [["JSON.GET", key]]
            case _: [["DUMP", key]]
            }
        return [["TYPE", key], ["EXPIRETIME", key]] + contents
    }

    /// It has no short period, so that bytes at a wrong offset differ.
    private static func padding(_ count: Int) -> String {
        var random: SplitMix64 = SplitMix64(seed: 1)
        let letters: [UInt8] = (0..<count).map { _ in
            UInt8(ascii: "g") + UInt8(random.next(below: 19))
        }
        return String(decoding: letters, as: UTF8.self)
    }
}

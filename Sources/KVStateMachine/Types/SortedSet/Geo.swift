// SPDX-License-Identifier: Apache-2.0

// Geospatial commands. A geospatial index is a sorted set whose scores encode coordinates.
enum GeoCommands: CommandFamily {
    static let all: [CommandSpec] = [
        .write(
            220, "geoadd", -5, .denyoom, .sortedSet, since: "3.2.0",
            "Add members with coordinates to a geospatial index",
            syntax: "key [NX | XX] [CH] longitude latitude member [longitude latitude member ...]",
            keys: .elements(of: 3),
            complexity: "O(N*log(M)) where N is the number of places, and M that of all.",
            from: .geo,
            check: { call throws(KVError) in
                _ = call.next()
                _ = try AddOptions(ofPlaces: &call)
                if call.isEmpty, call.semantics.has(.release5Commands) { throw .syntax }
                while !call.isEmpty { (_, _) = (try call.geoPoint(), call.next()) }
                return .small
            }
        ) { keyspace, call throws(KVError) in
            let (key, options) = (call.key(), try AddOptions(ofPlaces: &call))
            return try keyspace.change(key, .sortedSet) { tree throws(KVError) in
                var (added, changed): (Int64, Int64) = (0, 0)
                while !call.isEmpty {
                    let (place, member) = (try call.geoPoint(), call.next())
                    switch try tree.add(member, place.score, options) {
                    case .added: added += 1
                    case .changed: changed += 1
                    case .same, .refused: break
                    }
                }
                return .integer(options.count(added: added, changed: changed))
            }
        }.inCategory(.geo).keyFlags("RW update").notifying("zadd").loading(.coordinates),
        places(221, "geopos", "Get the longitudes and latitudes of members", missing: .noArray) {
            .array([.double($0.longitude), .double($0.latitude)])
        }.inCategory(.geo),
        places(222, "geohash", "Get the geohashes of members", missing: .null) { .bytes($0.name) }
            .inCategory(.geo),
        .read(
            223, "geodist", -4, [], .sortedSet, since: "3.2.0",
            "Get the distance between two members of a geospatial index",
            syntax: "key member member [M|KM|FT|MI]", complexity: "O(log(N))",
            from: .geo,
            check: { call throws(KVError) in
                (_, _, _) = (call.next(), call.next(), call.next())
                if !call.isEmpty { _ = try call.geoUnit() }
                guard call.isEmpty else { throw .syntax }
                return .small
            }
        ) { keyspace, call throws(KVError) in
            let members = try keyspace.elements(of: call.key(), .sortedSet)
            let (one, other) = (members.score(of: call.next()), members.score(of: call.next()))
            let unit = call.isEmpty ? 1 : try call.geoUnit()
            guard call.isEmpty else { throw .syntax }
            guard let one, let other else { return .reply(.null) }
            let ruler: GeoRuler = GeoRuler(from: GeoPoint(score: one), roundsAsRedis: false)
            let end: GeoPoint = GeoPoint(score: other)
            return .reply(ruler.reply(for: end, ruler.estimate(to: end), in: unit))
        }.inCategory(.geo),
        search(
            224, "geosearch", -7, "6.2.0", .search,
            syntax: """
                key <<FROMMEMBER member | FROMLONLAT longitude latitude> \
                <BYRADIUS radius M|KM|FT|MI | BYBOX width height M|KM|FT|MI> \
                | BYPOLYGON vertex-count longitude latitude longitude latitude longitude latitude \
                [longitude latitude ...]> [ASC | DESC] \
                [COUNT count [ANY]] [WITHCOORD] [WITHDIST] [WITHHASH]
                """
        ).inCategory(.geo),
        search(
            225, "georadius_ro", -6, "3.2.10", .radius,
            syntax: """
                key longitude latitude radius M|KM|FT|MI [WITHCOORD] [WITHDIST] [WITHHASH] \
                [COUNT count [ANY]] [ASC | DESC]
                """
        ).inCategory(.geo),
        search(
            226, "georadiusbymember_ro", -5, "3.2.10", .radiusByMember,
            syntax: """
                key member radius M|KM|FT|MI [WITHCOORD] [WITHDIST] [WITHHASH] [COUNT count [ANY]] \
                [ASC | DESC]
                """
        ).inCategory(.geo),
        // With STORE or STOREDIST, `RadiusStore` turns these two into GEOSEARCHSTORE.
        search(
            227, "georadius", -6, "3.2.0", .radius,
            syntax: """
                key longitude latitude radius M|KM|FT|MI [WITHCOORD] [WITHDIST] [WITHHASH] \
                [COUNT count [ANY]] [ASC | DESC] [STORE key | STOREDIST key]
                """
        )
        .inCategory(.geo)
        .using(
            .at(1, .read), KeySpec(.after("STORE", from: 6), .overwrite),
            KeySpec(.after("STOREDIST", from: 6), .overwrite)
        )
        .reporting(flags: "write denyoom"),
        search(
            228, "georadiusbymember", -5, "3.2.0", .radiusByMember,
            syntax: """
                key member radius M|KM|FT|MI [WITHCOORD] [WITHDIST] [WITHHASH] [COUNT count [ANY]] \
                [ASC | DESC] [STORE key | STOREDIST key]
                """
        )
        .inCategory(.geo)
        .using(
            .at(1, .read), KeySpec(.after("STORE", from: 5), .overwrite),
            KeySpec(.after("STOREDIST", from: 5), .overwrite)
        )
        .reporting(flags: "write denyoom"),
        .longWrite(
            229, "geosearchstore", -8, [.denyoom, .expands], .sortedSet, since: "6.2.0",
            "Store the members of a sorted set that are in an area",
            syntax: """
                destination source <<FROMMEMBER member | FROMLONLAT longitude latitude> \
                <BYRADIUS radius M|KM|FT|MI | BYBOX width height M|KM|FT|MI> \
                | BYPOLYGON vertex-count longitude latitude longitude latitude longitude latitude \
                [longitude latitude ...]> [ASC | DESC] \
                [COUNT count [ANY]] [STOREDIST]
                """, keys: .two, complexity: cost,
            from: .geo,
            check: { call throws(KVError) in
                (_, _) = (call.next(), call.next())
                _ = try GeoSearch(&call, .store)
                return .small
            }
        ) { keyspace, call throws(KVError) in
            let target = call.next().bytes
            let members = try keyspace.elements(of: call.key(), .sortedSet)
            let search = try GeoSearch(&call, .store)
            return StoredPlaces(
                target,
                try PlacesFound(search, members, for: call, in: keyspace),
                in: keyspace.allocator)
        }
        .inCategory(.geo)
        .using(.at(1, .overwrite), .at(2, .read))
        .overwriting.notifying(onRemoval: .del)
        .loading(.area),
    ]

    private static let cost: StaticString =
        "O(N+M*log(M)) where N is the number of members near the area, and M that of those in it."

    private static func places(
        _ number: UInt16, _ name: StaticString, _ summary: StaticString, missing: KVReply,
        _ reply: @escaping @Sendable (GeoPoint) -> KVReply
    ) -> CommandSpec {
        .read(
            number, name, -2, [], .sortedSet, since: "3.2.0", summary, syntax: "key [member ...]",
            keys: .elements(of: 1), from: .geo, check: answersValues
        ) { keyspace, call throws(KVError) in
            let members = try keyspace.elements(of: call.key(), .sortedSet)
            var answers: [KVAnswer] = []
            answers.reserveCapacity(call.count)
            while !call.isEmpty {
                let score = members.score(of: call.next())
                answers.append(.reply(score.map { reply(GeoPoint(score: $0)) } ?? missing))
            }
            return .array(answers)
        }
    }

    private static func search(
        _ number: UInt16, _ name: StaticString, _ arity: Int, _ since: StaticString,
        _ form: GeoSearch.Form, syntax: StaticString
    ) -> CommandSpec {
        .read(
            number, name, arity, [], .sortedSet, since: since,
            "Get the members of a sorted set that are in an area", syntax: syntax, complexity: cost,
            from: .geo,
            check: { call throws(KVError) in
                _ = call.next()
                return try GeoSearch(&call, form).limit.map { .elements($0) } ?? .values
            }
        ) { keyspace, call throws(KVError) in
            let members = try keyspace.elements(of: call.key(), .sortedSet)
            let search = try GeoSearch(&call, form)
            let semantics = keyspace.semantics(of: call)
            var found = try PlacesFound(search, members, for: call, in: keyspace)
            var replies: [KVReply] = []
            return .inParts(in: keyspace, expectedSteps: found.expectedSteps) { _, steps in
                guard found.proceed(&steps) else { return nil }
                replies.reserveCapacity(min(found.result.count, 1024))
                for place in found.result.dropFirst(replies.count) {
                    if semantics.has(.boundedWork) {
                        guard steps > 0 else { return nil }
                        steps -= 4 + semantics.steps(forBytes: place.name.count)
                    }
                    replies.append(found.reply(for: place))
                    found.arena?.count(replies[replies.count - 1].valueBytes + 2 * KVReply.overhead)
                }
                return .reply(.array(replies))
            } isReady: {
                found.isReady(for: $1, in: $0)
            }
        }
    }
}

extension GeoCommands {
    /// Probes the elements that `GEOSEARCHSTORE` looks up before its first slice.
    static func probeArea(ofSearch call: CommandCall, in keyspace: borrowing Keyspace) {
        var rest: CommandCall = call
        rest.position = 0
        _ = rest.next()
        guard let members = try? keyspace.elements(of: rest.key(), .sortedSet),
            let search = try? GeoSearch(&rest, .store)
        else { return }
        _ = try? PlacesFound(search, members, for: call, in: keyspace)
    }
}

/// `GEOSEARCHSTORE`
private struct StoredPlaces: LongWork {
    private let target: [UInt8]
    private var found: PlacesFound
    private let result: PackedTree

    init(_ target: [UInt8], _ found: PlacesFound, in allocator: SlabAllocator) {
        result = PackedTree(.sortedSet, in: allocator)
        self.target = target
        self.found = found
    }

    func isReady(for steps: Int, in keyspace: borrowing Keyspace) -> Bool {
        guard !result.isEmpty else { return found.isReady(for: steps, in: keyspace) }
        return keyspace.prepareSlice(
            keeping: keyspace.pinned(whileBuilding: result, otherwise: found.pinned)
        ) {
            result.elements.probeChange()
            for place in found.result.dropFirst(result.count).prefix(steps) {
                result.elements.probeMember(place.name) { _ in score(of: place) }
            }
        }
    }

    private func score(of place: PlacesFound.Place) -> Double {
        found.search.storesDistances ? found.distance(to: place) / found.search.unit : place.score
    }

    mutating func proceed(_ steps: inout Int, on keyspace: inout Keyspace) -> KVReply? {
        guard found.proceed(&steps) else { return nil }
        for place in found.result.dropFirst(result.count) {
            guard steps > 0 else { return nil }
            steps -= 1 + keyspace.semantics.steps(forBytes: place.name.count)
            result.setScore(of: place.name, from: nil, to: score(of: place))
        }
        unsafe target.withUnsafeBytes { unsafe keyspace.replace(Key(ByteView($0)), with: result) }
        return .integer(Int64(result.count))
    }
}

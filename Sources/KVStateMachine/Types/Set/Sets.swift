// SPDX-License-Identifier: Apache-2.0

enum SetCommands: CommandFamily {
    static let all: [CommandSpec] = [
        .write(
            80, "sadd", -3, [.denyoom, .fast, .unlimited], .set, since: "1.0.0",
            "Add members to a set",
            syntax: "key member [member ...]",
            keys: .elements(of: 1), from: .collections
        ) { keyspace, call throws(KVError) in
            try keyspace.change(call.key(), .set) { tree throws(KVError) in
                var added: Int64 = 0
                while !call.isEmpty { added += tree.put(call.next()) ? 1 : 0 }
                return .integer(added)
            }
        }.keyFlags("RW insert").loading(.setMembers),
        .write(
            81, "srem", -3, [.fast, .unlimited], .set, since: "1.0.0", "Remove members from a set",
            syntax: "key member [member ...]",
            keys: .elements(of: 1), from: .collections
        ) { keyspace, call throws(KVError) in try keyspace.removeElements(&call, .set) }.keyFlags(
            "RW delete"
        ).loading(.setMembers),
        .read(
            82, "smembers", 2, [], .set, since: "1.0.0", "Get all members of a set", syntax: "key",
            complexity: "O(N) where N is the number of members.", from: .collections,
            check: answersValues
        ) { keyspace, call throws(KVError) in
            .members(of: try keyspace.elements(of: call.key(), .set), keyspace.semantics(of: call))
        }.withTips(.unordered),
        .read(
            83, "sismember", 3, .fast, .set, since: "1.0.0", "Check whether a set has a member",
            syntax: "key member",
            from: .collections
        ) { keyspace, call throws(KVError) in
            let isMember = try keyspace.elements(of: call.key(), .set).find(call.next()) != nil
            return .reply(.integer(isMember ? 1 : 0))
        }.keyFlags(.inspect),
        .read(
            84, "smismember", -3, .fast, .set, since: "6.2.0",
            "Check whether a set has each of several members", syntax: "key member [member ...]",
            keys: .elements(of: 1), from: .collections
        ) { keyspace, call throws(KVError) in
            let elements = try keyspace.elements(of: call.key(), .set)
            var answers: [KVAnswer] = []
            while !call.isEmpty {
                answers.append(.reply(.integer(elements.find(call.next()) == nil ? 0 : 1)))
            }
            return .array(answers)
        },
        .read(
            85, "scard", 2, .fast, .set, since: "1.0.0", "Get the number of members of a set",
            syntax: "key",
            from: .collections
        ) { keyspace, call throws(KVError) in
            .reply(.integer(Int64(try keyspace.elements(of: call.key(), .set).count)))
        }.keyFlags(.inspect),
        .write(
            86, "spop", -2, .fast, .set, since: "1.0.0", "Remove random members and get them",
            syntax: "key [count]",
            complexity: "O(N) where N is the number of members asked for.", from: .collections,
            check: { call throws(KVError) in
                _ = call.next()
                return .elements(try call.popCount() ?? 1)
            }
        ) { keyspace, call throws(KVError) in try popRandom(&call, in: &keyspace) }.keyFlags(.take)
            .loading(.setPop).withTips(.varies),
        .read(
            87, "srandmember", -2, [], .set, since: "1.0.0", "Get random members of a set",
            syntax: "key [count]",
            complexity: "O(N) where N is the number of members asked for.", from: .collections,
            check: RandomOptions.check
        ) { keyspace, call throws(KVError) in try RandomElements.choose(&call, .set, in: keyspace) }
        .withTips(.varies).withCostlyLookups,
        .write(
            88, "smove", 4, .fast, .set, since: "1.0.0", "Move a member to another set",
            syntax: "source destination member",
            keys: .two, complexity: "O(1)", from: .collections
        ) { keyspace, call throws(KVError) in try moveMember(&call, in: &keyspace) }
        .using(.at(1, .take), .at(2, "RW insert"))
        .notifying("srem", laterKeys: "sadd")
        .loading(.setMembers),
        .read(
            89, "sscan", -3, [], .set, since: "2.8.0",
            "Iterate over the members of a set with a cursor",
            syntax: "key cursor [MATCH pattern] [COUNT count]",
            complexity: "O(N) where N is the number of members asked for.", from: .collections,
            check: ScanOptions.checkElements
        ) { keyspace, call throws(KVError) in
            let elements = try keyspace.elements(of: call.key(), .set)
            let options = try ScanOptions(&call, ofKeys: false)
                .charged(by: keyspace.semantics(of: call))
            if call.semantics.has(.sortedIntegerSets) {
                keyspace.lookups.pass(min(elements.count, IntegerSet.mostMembers))
                if let integers = IntegerSet(elements) {
                    return scan(integers, options, in: keyspace)
                }
            }
            return options.scan(elements, in: keyspace)
        }.withTips(.varies),
    ]
}

extension SetCommands {
    /// `SSCAN` of a small set of integers, which returns all members at once.
    fileprivate static func scan(
        _ integers: IntegerSet, _ options: ScanOptions, in keyspace: borrowing Keyspace
    ) -> KVAnswer {
        var work: Int = 0
        let found: [ByteView] = integers.members.filter {
            options.pattern?.matches($0, &work) ?? true
        }
        keyspace.lookups.pass(bytes: work)
        guard work <= GlobPattern.mostWork else { return .reply(.error(.patternTooLong)) }
        return .array([.reply(.bytes(Array("0".utf8))), .array(found.map(KVAnswer.value))])
    }

    /// `SPOP key [count]`
    fileprivate static func popRandom(_ call: inout CommandCall, in keyspace: inout Keyspace)
        throws(KVError) -> KVReply
    {
        let key = call.key()
        let wanted = try call.popCount()
        var random = keyspace.generator(for: call, key)
        guard let wanted else {
            return try keyspace.change(key, .set) { tree throws(KVError) in
                guard !tree.isEmpty else { return .null }
                return .bytes(tree.takeName(at: random.place(below: tree.count)))
            }
        }
        let members = try keyspace.elements(of: key, .set)
        let size = members.count
        guard size > 0, wanted > 0 else { return .grouped([], .set) }
        let places = RandomPlaces(min(wanted, size), below: size, random)
        if PopSweep.suits(call, count: min(wanted, size), of: members) {
            keyspace.unfinished = PopSweep(key.bytes.bytes, places)
        } else {
            keyspace.unfinished = PoppedMembers(key.bytes.bytes, members, places)
        }
        return .null
    }

    /// `SMOVE source destination member`
    fileprivate static func moveMember(_ call: inout CommandCall, in keyspace: inout Keyspace)
        throws(KVError) -> KVReply
    {
        let (source, target, member) = (call.key(), call.key(), call.next())
        guard let position = keyspace.find(source) else { return .integer(0) }
        guard position.entry.type == .set else { throw .wrongType }
        if let other = keyspace.find(target), other.entry.type != .set { throw .wrongType }
        if source.bytes == target.bytes {
            return .integer(try keyspace.elements(of: source, .set).find(member) == nil ? 0 : 1)
        }
        let isMember = try keyspace.change(source, .set) { tree throws(KVError) in
            tree.remove(member)
        }
        guard isMember else { return .integer(0) }
        try keyspace.change(target, .set) { tree throws(KVError) in _ = tree.put(member) }
        return .integer(1)
    }
}

/// `SPOP key count`: first picks the members, and then removes them.
private struct PoppedMembers: LongWork {
    private let key: [UInt8]
    /// The unchanged set; nil once all members have been picked.
    private var elements: Elements?
    private var places: RandomPlaces
    private var members: [[UInt8]] = []
    private var replySize: ReplyBudget = ReplyBudget()
    private var removedCount = 0

    init(_ key: [UInt8], _ elements: Elements, _ places: RandomPlaces) {
        self.key = key
        self.elements = elements
        self.places = places
    }

    func isReady(for steps: Int, in keyspace: borrowing Keyspace) -> Bool {
        if let elements, elements.root == nil { return true }
        return keyspace.prepareSlice(changing: key) { set in
            let next: [Int] = places.upcoming(steps)
            // The search for a member may pass through the one before it.
            for place in next { set.require(max(0, place - 1)..<place) }
            for member in members.dropFirst(removedCount).prefix(steps - next.count) {
                _ = set.find(member)
            }
        }
    }

    mutating func proceed(_ steps: inout Int, on keyspace: inout Keyspace) -> KVReply? {
        let semantics = keyspace.semantics
        while let elements {
            guard steps > 0 else { return nil }
            guard let place = places.next() else {
                // Drop this reference first. Otherwise the nodes are shared, and the removal would copy them.
                self.elements = nil
                break
            }
            let member = elements.element(at: place).name
            steps -= 1 + semantics.steps(forBytes: member.count)
            members.append(member.bytes)
            replySize.add(value: member.count, overhead: KVReply.overhead)
            if replySize.isTooLarge(semantics) { return .error(.replyTooLarge) }
        }
        keyspace.changeAgain(key, .set) { tree in
            while steps > 0, removedCount < members.count {
                let member = members[removedCount]
                unsafe member.withUnsafeBytes { _ = tree.remove(unsafe ByteView($0)) }
                steps -= 1 + semantics.steps(forBytes: member.count)
                removedCount += 1
            }
        }
        guard removedCount == members.count else { return nil }
        return .grouped(members.map { .bytes($0) }, .set)
    }
}

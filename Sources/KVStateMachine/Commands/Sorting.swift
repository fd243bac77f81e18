// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftNumerics

enum SortCommands: CommandFamily {
    static let all: [CommandSpec] = [
        .longWrite(
            182, "sort", -2, [.denyoom, .expands], .generic, since: "1.0.0",
            "Sort the elements of a list, a set or a sorted set, and get or store them",
            syntax: """
                key [BY pattern] [LIMIT offset count] [GET pattern ...] [ASC | DESC] [ALPHA] \
                [STORE destination]
                """,
            complexity: cost, from: .redis7Commands, check: check(storing: true)
        ) { keyspace, call throws(KVError) in
            let key = call.key()
            let options = try SortOptions(&call, storing: true)
            return SortedReply(
                try SortedElements(of: key, options, for: call, in: keyspace), call.command,
                in: keyspace.allocator)
        }.recordingOwnChanges(from: .exactChanges)
            .using(
                .at(1, .read), KeySpec(.unknown(), .read),
                KeySpec(.unknown(after: "STORE"), .overwrite)
            )
            .inCategory([.set, .sortedSet, .list, .dangerous])
            .overwriting.notifying("sortstore", as: .lists)
            .loading(.sort)
            .routed(.sort),
        .read(
            183, "sort_ro", -2, [], .generic, since: "7.0.0",
            "Sort the elements of a list, a set or a sorted set",
            syntax: "key [BY pattern] [LIMIT offset count] [GET pattern ...] [ASC | DESC] [ALPHA]",
            complexity: cost, from: .redis7Commands,
            check: check(storing: false)
        ) { keyspace, call throws(KVError) in
            let key = call.key()
            let options = try SortOptions(&call, storing: false)
            var sorted = try SortedElements(of: key, options, for: call, in: keyspace)
            return .inParts(in: keyspace, expectedSteps: sorted.expectedSteps) { keyspace, steps in
                do throws(KVError) {
                    guard try sorted.proceed(&steps, in: keyspace) else { return nil }
                    return .array(sorted.results)
                } catch {
                    return .reply(.error(error))
                }
            } isReady: {
                sorted.isReady(for: $1, in: $0)
            } takePrefix: {
                .items(sorted.takeResults())
            }
        }
        .using(.at(1, .read), KeySpec(.unknown(), .read))
        .inCategory([.set, .sortedSet, .list, .dangerous])
        .loading(.sort)
        .routed(.sort),
    ]

    private static let cost: StaticString =
        "O(N+M*log(M)) where N is the number of elements, and M that of those sorted."

    private static func check(storing: Bool) -> Check {
        { call throws(KVError) in
            _ = call.next()
            return try SortOptions(&call, storing: storing).target == nil ? .values : .small
        }
    }
}

extension SortCommands {
    /// During a probe, touches the values that the patterns of a `SORT` name. The sorted key must be in memory.
    static func probePatterns(ofSort call: CommandCall, in keyspace: borrowing Keyspace) {
        var rest: CommandCall = call
        rest.position = 0
        let key: Key = rest.key()
        guard let cache = keyspace.allocator.cache,
            let options = try? SortOptions(&rest, storing: true),
            let type = keyspace.peek(key)?.type, type.descriptor.isSortable,
            let elements = try? keyspace.elements(of: key, type), options.namesKeys
        else { return }
        guard !cache.probe.isPartial, !cache.probe.hasLoadedEnough,
            elements.count * options.results.count <= CollectionPlan.maximumLookups,
            // A probe is not sliced.
            elements.byteCount + elements.count * call.arguments.count <= 4 << 20
        else { return cache.probe.isPartial = true }
        elements.visit(0..<elements.count) {
            _ = options.weight?.value(for: $0.name, in: keyspace)
            return true
        }
        // Which results are needed depends on the order.
        guard cache.probe.missCount == 0 else { return }
        var steps: Int = 64 * CollectionPlan.maximumLookups
        var sorted: SortedElements? = try? SortedElements(
            of: key, options, for: call, in: keyspace, isTrial: true)
        _ = try? sorted?.proceed(&steps, in: keyspace)
    }
}

/// The work of `SORT`, which returns the sorted results or stores them.
private struct SortedReply: LongWork {
    private var sorted: SortedElements
    private var reply: ReplyBuilder?
    /// The list that `STORE` is building.
    private let list: PackedTree
    /// The lengths of the results that were added to the list as they came, because their values may be evicted.
    private var storedLengths: [UInt32] = []
    /// The number of results whose storing has been charged.
    private var chargedCount: Int = 0
    private let command: CommandID

    init(_ sorted: SortedElements, _ command: CommandID, in allocator: SlabAllocator) {
        list = PackedTree(.list, in: allocator)
        self.sorted = sorted
        self.command = command
    }

    func isReady(for steps: Int, in keyspace: borrowing Keyspace) -> Bool {
        sorted.isReady(for: steps, in: keyspace, storingIn: list)
    }

    private mutating func storeResults() {
        for result in sorted.takeResults() {
            storedLengths.append(UInt32(result.storedBytes.count))
            list.append(result.storedBytes)
        }
    }

    mutating func proceed(_ steps: inout Int, on keyspace: inout Keyspace) -> KVReply? {
        if let reply { return reply.proceed(&steps) }
        if chargedCount == 0 {
            do throws(KVError) {
                let isDone: Bool = try sorted.proceed(&steps, in: keyspace)
                if keyspace.isTiered, sorted.options.target != nil { storeResults() }
                guard isDone else { return nil }
            } catch {
                if !list.isEmpty { keyspace.shards.removedNodes.add(list.takeAll()) }
                return .error(error)
            }
        }
        let (results, semantics) = (sorted.results, sorted.semantics)
        guard let target = sorted.options.target else {
            if semantics.lacks(.boundedWork) { return KVReply(.array(results)) }
            reply = ReplyBuilder(.answer(.array(results)), semantics)
            return reply?.proceed(&steps)
        }
        var appender: ElementAppender = ElementAppender()
        while chargedCount < sorted.resultCount, steps > 0 {
            let value: ByteView? = results.isEmpty ? nil : results[chargedCount].storedBytes
            steps -= 1 + semantics.steps(forBytes: value?.count ?? Int(storedLengths[chargedCount]))
            if let value {
                ElementKey(score: 0, value).withElement(.list, for: list) {
                    appender.append($0, to: list)
                }
            }
            chargedCount += 1
        }
        appender.flush(to: list)
        guard chargedCount == sorted.resultCount else { return nil }
        unsafe target.withUnsafeBytes {
            let key = unsafe Key(ByteView($0))
            keyspace.recordingChange(of: key, by: Change.Cause(command)) {
                $0.replace(key, with: list)
            }
        }
        return .integer(Int64(sorted.resultCount))
    }
}

extension KVAnswer {
    /// The bytes that `STORE` stores for a result. A null becomes an empty string.
    fileprivate var storedBytes: ByteView {
        if case .value(let bytes) = self { bytes } else { .empty }
    }
}

extension LoadPlan {
    /// `SORT` goes through one key slice by slice, and uses the keys that its patterns name.
    fileprivate static let sort: LoadPlan = .sources { call, keyspace, cache in
        keyspace.visitKeys(of: call, skippingTargets: true) { $0.requireStart() }
        if cache.probe.missCount == 0 { SortCommands.probePatterns(ofSort: call, in: keyspace) }
    }
}

extension SlotUse.Rule {
    /// Each pattern of `SORT` must name no keys, or have a hash tag of the sorted key's slot before its `*`.
    fileprivate static let sort: SlotUse.Rule = .checked { arguments, use in
        guard case .slot(let slot) = use else { return nil }
        let staysInSlot: Bool = zip(arguments, arguments.dropFirst()).dropFirst().allSatisfy {
            option, pattern in
            guard option.matches("BY") || option.matches("GET"),
                let star = pattern.bytes.firstIndex(of: UInt8(ascii: "*"))
            else { return true }
            let prefix: ByteView = pattern[0..<star]
            return unsafe KeySlot.tag(in: prefix.buffer) != nil && prefix.slot == slot
        }
        return staysInSlot ? nil : .sortPattern
    }
}

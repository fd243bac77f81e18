// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine

/// Owns the subscribers of each channel, or of each pattern.
struct SubscriberIndex {
    /// The number of names that refer only to keyspace events.
    private(set) var keyEventNames = 0

    /// Each list is sorted by client id, and is not empty.
    private var subscribers: [[UInt8]: [Client]] = [:]
    /// All names in order; nil if they have changed since they were last listed.
    private var sortedNames: [[UInt8]]?
    /// The names, if they are patterns.
    private var patternIndex: PatternIndex?

    init(of topic: Topic) { patternIndex = topic == .pattern ? PatternIndex() : nil }

    /// The number of names with subscribers.
    var count: Int { subscribers.count }

    subscript(name: [UInt8]) -> [Client] { subscribers[name] ?? [] }

    /// Adds a client that is not subscribed to the name.
    mutating func add(_ client: Client, to name: [UInt8]) {
        guard let known = subscribers.index(forKey: name) else {
            subscribers[name] = [client]
            sortedNames = nil
            if KeyEvents.areMeant(by: name) { keyEventNames += 1 }
            patternIndex?.insert(name)
            return
        }
        let index = subscribers.values[known].partitionPoint { $0.id < client.id }
        subscribers.values[known].insert(client, at: index)
    }

    /// Removes a client if it is subscribed to the name.
    mutating func remove(_ client: Client, from name: [UInt8]) {
        guard let known = subscribers.index(forKey: name) else { return }
        let index = subscribers.values[known].partitionPoint { $0.id < client.id }
        guard subscribers.values[known].dropFirst(index).first === client else { return }
        subscribers.values[known].remove(at: index)
        guard subscribers.values[known].isEmpty else { return }
        subscribers.remove(at: known)
        sortedNames = nil
        if KeyEvents.areMeant(by: name) { keyEventNames -= 1 }
        patternIndex?.remove(name)
    }

    /// The names that match a pattern, sorted.
    mutating func names(matching pattern: [UInt8]) -> [[UInt8]] {
        guard pattern == [UInt8(ascii: "*")] else {
            return subscribers.keys.filter { GlobPattern.matches($0, pattern) }.sorted(
                by: Self.isBefore)
        }
        let all: [[UInt8]] = sortedNames ?? subscribers.keys.sorted(by: Self.isBefore)
        sortedNames = all
        return all
    }

    /// The patterns that match a channel, sorted.
    func patterns(matching channel: [UInt8]) -> [[UInt8]] {
        if subscribers.isEmpty { return [] }
        return patternIndex?.patterns(matching: channel).sorted(by: Self.isBefore) ?? []
    }

    static func isBefore(_ one: [UInt8], _ other: [UInt8]) -> Bool {
        one.lexicographicallyPrecedes(other)
    }
}

/// Owns a set of patterns, indexed by their literal prefixes. There may be very many, of which few match one channel.
struct PatternIndex {
    private var patterns: [ArraySlice<UInt8>: Set<[UInt8]>] = [:]
    /// The number of different prefixes of each length.
    private var lengths: [Int: Int] = [:]

    private static let wildcards = Array("*?[\\".utf8)

    mutating func insert(_ pattern: [UInt8]) {
        let prefix = Self.prefix(of: pattern)
        if patterns[prefix] == nil { lengths[prefix.count, default: 0] += 1 }
        patterns[prefix, default: []].insert(pattern)
    }

    mutating func remove(_ pattern: [UInt8]) {
        let prefix = Self.prefix(of: pattern)
        patterns[prefix]?.remove(pattern)
        guard patterns[prefix]?.isEmpty == true else { return }
        patterns[prefix] = nil
        let left = (lengths[prefix.count] ?? 1) - 1
        lengths[prefix.count] = left == 0 ? nil : left
    }

    /// - Complexity: O(n) for the n patterns whose literal prefix the name starts with.
    func patterns(matching name: [UInt8]) -> [[UInt8]] {
        lengths.keys.filter { $0 <= name.count }.flatMap { length in
            (patterns[name[..<length]] ?? []).filter { GlobPattern.matches(name, $0) }
        }
    }

    private static func prefix(of pattern: [UInt8]) -> ArraySlice<UInt8> {
        pattern.prefix { !wildcards.contains($0) }
    }
}

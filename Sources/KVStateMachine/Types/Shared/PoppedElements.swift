// SPDX-License-Identifier: Apache-2.0

/// Pops many elements from one end of a collection, in slices. It first reads all of them, and then removes them.
struct PoppedElements: LongWork {
    /// Appends the reply items for one element.
    typealias Tell = (Element, inout [KVReply]) -> Void

    private let key: [UInt8]
    private let type: DataType
    private let end: ListEnd
    /// The unchanged collection; nil once all popped elements have been read.
    private var elements: Elements?
    private var unread: Range<Int>
    private var places: Range<Int>
    private var replies: [KVReply] = []
    private let tell: Tell
    private let finish: ([KVReply]?) -> KVReply

    /// - Parameters:
    ///   - count: The maximum number of elements to pop.
    ///   - finish: Builds the reply from the items of all popped elements.
    init(
        _ count: Int, of elements: Elements, at end: ListEnd, of key: Key,
        _ semantics: Semantics, _ tell: @escaping Tell, finish: @escaping ([KVReply]?) -> KVReply
    ) throws(KVError) {
        places = elements.places(count, at: end)
        guard elements.fitsAnswer(places, semantics) else { throw .replyTooLarge }
        unread = places
        self.elements = elements
        type = elements.type
        self.end = end
        self.key = key.bytes.bytes
        self.tell = tell
        self.finish = finish
    }

    func isReady(for steps: Int, in keyspace: borrowing Keyspace) -> Bool {
        if let elements, elements.root == nil { return true }
        return keyspace.prepareSlice(changing: key) { all in
            if !unread.isEmpty { all.requireSlice(of: unread, at: end, steps, keyspace.semantics) }
            if unread.count <= steps { all.probeRemoval(of: places, steps, keyspace.semantics) }
        }
    }

    mutating func proceed(_ steps: inout Int, on keyspace: inout Keyspace) -> KVReply? {
        if let elements {
            let (part, byteSteps) = keyspace.semantics.slice(
                max(0, steps), of: unread, in: elements, at: end, steps: steps)
            elements.visit(part, isReversed: end == .last) {
                tell($0, &replies)
                return true
            }
            steps -= part.count + byteSteps
            unread = unread.removing(part, at: end)
            guard unread.isEmpty else { return nil }
        }
        // Drop this reference first. Otherwise the nodes are shared, and the removal would copy them.
        elements = nil
        guard
            places.isEmpty
                || PoppedElements.removeElements(of: key, type, &places, &steps, in: &keyspace)
        else {
            return nil
        }
        return finish(replies)
    }
}

extension Elements {
    /// Returns true if a sorted set loses so many members, and keeps so few, that rebuilding its index is much cheaper.
    func keepsFew(without places: Range<Int>, _ semantics: Semantics) -> Bool {
        places.count >= 8192 && (1...1024).contains(count - places.count) && type.layout == .scores
            && semantics.has(.scriptSettings) && byteCount - byteCount(of: places) <= 2 << 20
    }

    /// Returns the indexes of up to `wanted` elements at one end.
    fileprivate func places(_ wanted: Int, at end: ListEnd) -> Range<Int> {
        let size = count
        let taken = min(wanted, size)
        return end == .first ? 0..<taken : size - taken..<size
    }
}

extension PoppedElements {
    /// The maximum number of elements that are popped without slicing.
    private static var poppedAtOnce: Int { 256 }
    private static var bytesPoppedAtOnce: Int { 64 << 10 }

    /// Pops elements from one end of a list or a sorted set.
    /// - Parameters:
    ///   - count: The maximum number of elements to pop.
    ///   - tell: Appends the reply items for one element.
    ///   - finish: Builds the reply from the items of all popped elements. It gets nil if the key does not exist.
    static func pop(
        _ count: Int, at end: ListEnd, of key: Key, _ type: DataType, in keyspace: inout Keyspace,
        _ tell: @escaping PoppedElements.Tell = { $1.append(.bytes($0.name.bytes)) },
        finish: @escaping ([KVReply]?) -> KVReply
    ) throws(KVError) -> KVReply {
        if count <= Self.poppedAtOnce,
            let reply = try popAtOnce(count, at: end, of: key, type, tell, finish, in: &keyspace)
        {
            return reply
        }
        let elements = try keyspace.elements(of: key, type)
        if elements.isEmpty { return finish(nil) }
        keyspace.unfinished = try PoppedElements(
            count, of: elements, at: end, of: key, keyspace.semantics, tell, finish: finish)
        return .null
    }

    /// - Returns: nil if the elements are too long to be popped without a pause.
    private static func popAtOnce(
        _ count: Int, at end: ListEnd, of key: Key, _ type: DataType, _ tell: PoppedElements.Tell,
        _ finish: ([KVReply]?) -> KVReply, in keyspace: inout Keyspace
    ) throws(KVError) -> KVReply? {
        let semantics: Semantics = keyspace.semantics
        let limit = semantics.lacks(.boundedWork) ? .max : Self.bytesPoppedAtOnce
        return try keyspace.change(key, type) { tree throws(KVError) -> KVReply? in
            if tree.isEmpty { return finish(nil) }
            var replies: [KVReply] = []
            if count == 1 {
                replies.reserveCapacity(2)
                tree.removeMember(at: tree.place(ofElementAt: end)) { tell($0, &replies) }
                return finish(replies)
            }
            let places = tree.elements.places(count, at: end)
            guard tree.elements.fitsAnswer(places, semantics) else { throw .replyTooLarge }
            guard tree.byteCount <= limit || tree.elements.byteCount(of: places) <= limit else {
                return nil
            }
            replies.reserveCapacity(type.hasPairs ? 2 * places.count : places.count)
            tree.elements.visit(places, isReversed: end == .last) {
                tell($0, &replies)
                return true
            }
            tree.removeMembers(places)
            return finish(replies)
        }
    }

    /// Removes one slice of a range of elements from an existing collection, starting at the end of the range.
    /// - Parameters:
    ///   - places: The indexes to remove. On return, the indexes that remain to be removed.
    ///   - steps: The work budget, which this call reduces.
    /// - Returns: Whether the whole range has been removed.
    static func removeElements(
        of key: [UInt8], _ type: DataType, _ places: inout Range<Int>, _ steps: inout Int,
        in keyspace: inout Keyspace
    ) -> Bool {
        let semantics = keyspace.semantics
        places = keyspace.changeAgain(key, type) { tree in
            if tree.elements.keepsFew(without: places, semantics) {
                tree.removeMostMembers(places)
                steps -= 1 + tree.count + semantics.steps(forBytes: tree.byteCount)
                return 0..<0
            }
            // Removing all elements is cheap. So is removing a range from a list, which has no index by name to update.
            let isQuick = places.count == tree.count || type.layout == .sequence
            let (part, byteSteps) =
                isQuick
                ? (places, 0)
                : semantics.slice(
                    max(1, steps), of: places, in: tree.elements, at: .last, steps: steps)
            tree.removeMembers(part)
            steps -= isQuick ? 1 : part.count + byteSteps
            return places.removing(part, at: .last)
        }
        return places.isEmpty
    }
}

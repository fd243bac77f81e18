// SPDX-License-Identifier: Apache-2.0

/// `SPOP` of many members from a set that may be cold. It reads them, and then removes them, in the order of the set.
///
/// In the order in which they are drawn, almost every member would load a run, and write it again. The reply is the same
/// either way, but the steps are not. So scripts, whose steps all members must count alike, never use it.
struct PopSweep: LongWork {
    private enum Stage { case drawing, sorting, reading, removing }

    private let key: [UInt8]
    private var places: RandomPlaces
    /// The index of each member in the set and in the reply. They are sorted downwards, so that a removal moves no later one.
    private var picks: MergeSort<(place: Int, position: Int)> = MergeSort()
    private var members: [KVReply] = []
    private var replySize: ReplyBudget = ReplyBudget()
    private var stage: Stage = .drawing
    /// The number of picks that the current stage has read or removed.
    private var doneCount: Int = 0

    private static var comparisonsPerStep: Int { 32 }

    /// Whether a sweep is worthwhile for `count` members.
    static func suits(_ call: CommandCall, count: Int, of set: Elements) -> Bool {
        guard let cache = set.root?.allocator.cache, call.turn == 0 else { return false }
        // A sweep would draw all members before it finds that their reply is too large.
        guard count <= KVStore.maximumReplyBytes / KVReply.overhead else { return false }
        return count > CollectionPlan.lookupsPerSlice && set.byteCount > cache.wholeCollectionBytes
    }

    init(_ key: [UInt8], _ places: RandomPlaces) { (self.key, self.places) = (key, places) }

    func isReady(for steps: Int, in keyspace: borrowing Keyspace) -> Bool {
        guard stage == .reading || stage == .removing else { return true }
        return keyspace.prepareSlice(changing: key) { set in
            for pick in picks.items.dropFirst(doneCount).prefix(steps) { set.require(pick.place) }
        }
    }

    mutating func proceed(_ steps: inout Int, on keyspace: inout Keyspace) -> KVReply? {
        // Each stage needs its own probe, unless the caller cannot pause.
        repeat {
            switch stage {
            case .drawing: draw(&steps)
            case .sorting: sort(&steps)
            case .reading:
                guard read(&steps, in: keyspace) else { return .error(.replyTooLarge) }
            case .removing:
                if remove(&steps, in: &keyspace) { return .grouped(members, .set) }
            }
        } while steps > 1 << 32
        return nil
    }

    private mutating func draw(_ steps: inout Int) {
        while steps > 0 {
            guard let place = places.next() else { return stage = .sorting }
            picks.items.append((place, members.count))
            members.append(.null)
            steps -= 1
        }
    }

    private mutating func sort(_ steps: inout Int) {
        let budget: Int = min(steps, 1 << 20) * Self.comparisonsPerStep
        var left: Int = budget
        if picks.proceed(&left, by: { one, other, _ in one.place > other.place }) {
            stage = .reading
        }
        steps -= (budget - left) / Self.comparisonsPerStep
    }

    /// - Returns: False if the reply would be too large.
    private mutating func read(_ steps: inout Int, in keyspace: borrowing Keyspace) -> Bool {
        guard let set = key.withView({ keyspace.peek(Key($0))?.elements }) else {
            preconditionFailure("a set has vanished during a command")
        }
        while steps > 0, doneCount < members.count {
            let (place, position): (Int, Int) = picks.items[doneCount]
            let member: ByteView = set.element(at: place).name
            replySize.add(value: member.count, overhead: KVReply.overhead)
            if replySize.isTooLarge(keyspace.semantics) { return false }
            members[position] = .bytes(member.bytes)
            steps -= 1 + member.count / Semantics.bytesPerStep
            doneCount += 1
        }
        if doneCount == members.count { (stage, doneCount) = (.removing, 0) }
        return true
    }

    /// - Returns: Whether all members are removed.
    private mutating func remove(_ steps: inout Int, in keyspace: inout Keyspace) -> Bool {
        var count: Int = doneCount
        keyspace.changeAgain(key, .set) { [picks] tree in
            while steps > 0, count < picks.items.count {
                tree.remove(at: picks.items[count].place) {
                    steps -= 1 + $0.name.count / Semantics.bytesPerStep
                }
                count += 1
            }
        }
        doneCount = count
        return doneCount == members.count
    }
}

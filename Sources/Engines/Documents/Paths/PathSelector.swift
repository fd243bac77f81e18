// SPDX-License-Identifier: Apache-2.0

/// A value of a document that a ``PathSelector`` has found.
package struct Match {
    /// Its number in the selector.
    let location: Int
    package let index: Int
    package let node: Node
    /// The number of containers around it.
    package let depth: Int
}

/// Finds the values of a document that paths select, and remembers the containers around each.
package final class PathSelector {
    private struct Location {
        let index: Int32
        /// The location of its container; -1 for the root.
        let parent: Int32
        let depth: Int32
    }

    package let document: Document
    /// Those of the latest path.
    private(set) var rules: DocumentRules = .current
    private var locations: [Location] = []
    private var meter: WorkMeter { document.meter }

    package init(_ document: Document) {
        self.document = document
        locations.reserveCapacity(8)
        locations.append(Location(index: 0, parent: -1, depth: 0))
    }

    /// - Returns: The locations of the values, for ``match(at:)``. A value that the path names twice has two.
    package func select(_ path: Path) throws -> Sliced<Range<Int>> {
        rules = path.rules
        return try select(path.segments, from: 0)
    }

    package func match(at location: Int) -> Match {
        let found: Location = locations[location]
        return Match(
            location: location, index: Int(found.index), node: document.node(at: Int(found.index)),
            depth: Int(found.depth))
    }

    package func index(at location: Int) -> Int { Int(locations[location].index) }

    func parent(of location: Int) -> Int? {
        locations[location].parent < 0 ? nil : Int(locations[location].parent)
    }

    /// Adds a child of a location.
    /// - Returns: Its location.
    @discardableResult
    func add(_ index: Int, in parent: Int) throws -> Int {
        guard locations[parent].depth < DocumentLimits.depth else { throw DocumentError.tooDeep }
        return try add(
            Location(
                index: Int32(clamping: index), parent: Int32(parent),
                depth: locations[parent].depth + 1))
    }

    private func add(_ location: Location) throws -> Int {
        guard locations.count < DocumentLimits.locations else {
            throw DocumentError(
                limit: "the path selects more than \(DocumentLimits.locations) values")
        }
        locations.append(location)
        return locations.count - 1
    }

    /// Each segment appends its results, which are the inputs of the next one.
    func select(_ segments: [Segment], from start: Int) throws -> Sliced<Range<Int>> {
        var level: Range<Int> = start..<start + 1
        return try meter.forEach(segments.indices) { [self] number in
            let first: Int = locations.count
            meter.charge(4)
            return try meter.forEach(level) {
                try self.apply(segments[number], to: self.match(at: $0))
            }
            .map { level = first..<self.locations.count }
        }.map { level }
    }

    private func apply(_ segment: Segment, to input: Match) throws -> Sliced<Void> {
        guard input.node.count > 0 else { return .done(()) }
        meter.charge(2)
        let isArray: Bool = input.node.kind == .array
        switch segment {
        case .descendants: return try addContainers(in: input)
        case .children: return try addChildren(of: input, 0..<input.node.count, step: 1)
        case .members(let labels):
            return try meter.forEach(isArray ? 0..<0 : labels.indices) {
                try self.addMember(labels[$0], of: input)
            }
        case .elements(let positions):
            return try meter.forEach(isArray ? positions.indices : 0..<0) {
                var position: Int = positions[$0] + (positions[$0] < 0 ? input.node.count : 0)
                // RedisJSON differs from RFC 9535 here.
                if self.rules != .release3 { position = max(0, position) }
                guard 0..<input.node.count ~= position else { return .done(()) }
                return try self.addChildren(of: input, position..<position + 1, step: 1)
            }
        case .slice(let start, let end, let step) where step < 0:
            guard isArray else { return .done(()) }
            return try addElements(of: input, from: start, downTo: end, step: -step)
        case .slice(let start, let end, let step):
            let count: Int = input.node.count
            func clamped(_ position: Int) -> Int {
                position < 0 ? max(0, position + count) : min(position, count)
            }
            let (first, last): (Int, Int) = (clamped(start ?? 0), clamped(end ?? count))
            guard isArray, first < last, step > 0 else { return .done(()) }
            return try addChildren(of: input, first..<last, step: step)
        case .filter(let condition): return try addChildren(of: input, where: condition)
        case .union(let parts):
            return try meter.forEach(parts.indices) { try self.apply(parts[$0], to: input) }
        }
    }

    /// Elements can be passed only forwards, so it reverses them afterwards.
    private func addElements(of array: Match, from start: Int?, downTo end: Int?, step: Int) throws
        -> Sliced<Void>
    {
        let count: Int = array.node.count
        func clamped(_ position: Int) -> Int {
            position < 0 ? max(-1, position + count) : min(position, count - 1)
        }
        let (highest, bound): (Int, Int) = (clamped(start ?? count), end.map(clamped) ?? -1)
        guard bound < highest else { return .done(()) }
        let lowest: Int = highest - (highest - bound - 1) / step * step
        var low: Int = locations.count
        return try addChildren(of: array, lowest..<highest + 1, step: step).then { [self] in
            var high: Int = locations.count - 1
            return try meter.whileTrue { [self] in
                guard low < high else { return false }
                locations.swapAt(low, high)
                (low, high) = (low + 1, high - 1)
                return true
            }
        }
    }

    private func addMember(_ label: ByteBuffer, of object: Match) throws -> Sliced<Void> {
        var members: Children = Children(of: object.index, object.node)
        return try meter.whileTrue { [self] in
            guard let member = members.next(in: document) else { return false }
            guard document.areEqual(member.node.label, label.bytes) else { return true }
            try add(member.index, in: object.location)
            return false
        }
    }

    private func addChildren(of container: Match, _ positions: Range<Int>, step: Int) throws
        -> Sliced<Void>
    {
        try document.index(ofChild: positions.lowerBound, in: container.index).then {
            [self] first in
            var children: Children = Children(of: container.index, container.node, from: first)
            var passed: Int = 0
            return try meter.whileTrue { [self] in
                guard let child = children.next(in: document) else { return false }
                if passed % step == 0 { try add(child.index, in: container.location) }
                passed += 1
                return passed < positions.count
            }
        }
    }

    private func addChildren(of container: Match, where condition: Condition) throws -> Sliced<Void>
    {
        var children: Children = Children(of: container.index, container.node)
        return try meter.repeating { [self] in
            guard let child = children.next(in: document) else { return .done(false) }
            let location: Int = try add(child.index, in: container.location)
            return try Filter(self, candidate: location).holds(condition).map { [self] holds in
                // What the condition has selected is not needed any more.
                locations.removeSubrange((holds ? location + 1 : location)...)
                return true
            }
        }
    }

    private func addContainers(in root: Match) throws -> Sliced<Void> {
        let end: Int = root.index + root.node.span
        var open: [(location: Int, end: Int)] = [(try add(locations[root.location]), end)]
        var next: Int = root.index + 1
        return try meter.whileTrue { [self] in
            let node: Node = document.node(at: next)
            while open[open.count - 1].end <= next { open.removeLast() }
            if node.count > 0 {
                open.append((try add(next, in: open[open.count - 1].location), next + node.span))
            }
            next += 1
            return next < end
        }
    }
}

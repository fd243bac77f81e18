// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Corruption of data that the disk had reported as durable.
public struct DiskDamage: Hashable, Sendable {
    /// The kinds of corruption.
    public enum Kind: Hashable, Sendable, CaseIterable {
        /// One to three bits are flipped.
        case rot
        /// A write is lost although it was acknowledged and synced.
        case lostWrite
        /// A write lands at the wrong location and is missing from the right one.
        case misdirectedWrite
        /// Reads of the data fail permanently.
        case unreadable
    }

    /// The kinds of data that can be corrupted.
    public enum Place: Hashable, Sendable, CaseIterable {
        /// Log data whose loss recovery must detect, as located by `LogAtlas`.
        ///
        /// Data covered only by the last sync is spared, because its loss looks the same as a write
        /// torn by a power failure.
        case log
        /// One of the two copies of the member's identity.
        case identity
        /// The latest snapshot. The member also has the log after the previous snapshot, unless
        /// both were received from another member.
        ///
        /// If a member has value files, they get part of the damage that a schedule aims at this
        /// place and at ``log``.
        case snapshot
        /// Bytes that hold no live data.
        case unused
    }

    /// The kind of corruption.
    public var kind: Kind
    /// The kind of data to corrupt.
    public var place: Place
    /// A seed that selects among the matching locations when the fault occurs.
    public var choice: UInt64

    /// Creates a description of disk corruption.
    public init(_ kind: Kind, _ place: Place, choice: UInt64) {
        self.kind = kind
        self.place = place
        self.choice = choice
    }

    /// Whether this corruption can cause the permanent loss of the member.
    public var isDestroying: Bool {
        switch place {
        case .log, .identity, .snapshot: true
        case .unused: false
        }
    }
}

extension DiskDamage: CustomStringConvertible {
    /// A short description.
    public var description: String { "\(kind) in \(place) (\(choice))" }
}

extension SimulatedDisk {
    /// Corrupts durable data.
    /// - Returns: The affected files. The list is empty if no matching data exists at the moment.
    public func damage(_ damage: DiskDamage) -> [String] {
        let atlas = LogAtlas(self)
        var random = SplitMix64(seed: damage.choice)
        switch damage.place {
        case .identity: return hit(damage.kind, random.pick(atlas.identity), in: atlas, &random)
        case .snapshot:
            let kind = damage.kind == .misdirectedWrite ? .lostWrite : damage.kind
            return hit(kind, atlas.snapshot, in: atlas, &random)
        case .unused: return hit(.rot, random.pick(atlas.unused), in: atlas, &random)
        case .log:
            let places =
                switch damage.kind {
                case .rot, .unreadable: random.below(2) == 0 ? atlas.vouched : atlas.writes
                case .lostWrite, .misdirectedWrite: atlas.writes
                }
            // Prefer to damage the log's last write: it determines where the log ends, and its damage is most easily
            // mistaken for a torn write. Next, prefer the first write of the last segment, into which recovery copied
            // the data that may not have been synced before the restart.
            let place =
                switch random.below(4) {
                case 0, 1: places.last
                case 2: atlas.beginnings.last ?? places.last
                default: random.pick(places)
                }
            // A flipped bit in the zero padding of a block would have no effect.
            let target = damage.kind == .rot ? place.map(withoutPadding) : place
            return hit(damage.kind, target, in: atlas, &random)
        }
    }

    private func withoutPadding(_ place: LogAtlas.Place) -> LogAtlas.Place {
        let last = durableImage(place.path)?[place.range].lastIndex { $0 != 0 }
        return LogAtlas.Place(
            path: place.path, range: place.range.lowerBound..<(last ?? place.range.lowerBound) + 1)
    }

    func hit(
        _ kind: DiskDamage.Kind, _ place: LogAtlas.Place?, in atlas: LogAtlas,
        _ random: inout SplitMix64
    ) -> [String] {
        guard let place, !place.range.isEmpty else { return [] }
        let path = place.path
        let offset = place.range.lowerBound + random.below(place.range.count)
        switch kind {
        case .rot:
            for _ in 0...random.below(3) {
                // The flipped bits are close together, as with a bad cell or a bad byte.
                let byte = min(offset + random.below(8), place.range.upperBound - 1)
                flipBit(path, at: byte, bit: random.below(8))
            }
        case .lostWrite: loseWrite(path, place.range)
        case .misdirectedWrite:
            // Choose where the misdirected write lands: a large enough range that holds either log data that recovery
            // knows to be durable, or no live data.
            let rooms = (atlas.vouched + atlas.unused).filter {
                $0.range.count >= place.range.count && $0 != place
            }
            guard let room = random.pick(rooms) else { return [] }
            let blocks = (room.range.count - place.range.count) / Self.sectorLength
            var target = room.range.lowerBound + random.below(blocks + 1) * Self.sectorLength
            if (room.path, target) == (path, place.range.lowerBound) {
                target += target > room.range.lowerBound ? -Self.sectorLength : Self.sectorLength
            }
            misdirectWrite(path, place.range, to: (room.path, target))
            return room.path == path ? [path] : [path, room.path]
        case .unreadable:
            let start = offset / Self.sectorLength * Self.sectorLength
            makeUnreadable(path, start..<start + Self.sectorLength)
        }
        return [path]
    }
}

extension SplitMix64 {
    /// A random number below `bound`, which must be positive.
    mutating func below(_ bound: Int) -> Int { Int(next(below: UInt64(bound))) }

    /// A random element; nil if the array is empty.
    mutating func pick<Element>(_ elements: [Element]) -> Element? {
        elements.isEmpty ? nil : elements[below(elements.count)]
    }
}

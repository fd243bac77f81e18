// SPDX-License-Identifier: Apache-2.0

import KVShipping
import KVStateMachine
import SwiftRaftObjectStore

extension History {
    var prefix: String { "\(cluster)/\(epoch)/" }
}

extension ObjectStore {
    /// The names of the directories under a prefix.
    func folders(in prefix: String) throws -> [String] {
        try listAll(prefix: prefix, delimited: true).filter(\.isPrefix).map {
            String($0.key.dropFirst(prefix.count).dropLast())
        }
    }
}

/// Names and reads the objects of one group in one history.
struct GroupFolder {
    let store: any ObjectStore
    let history: History
    let group: GroupNumber
    var prefetcher: SegmentPrefetcher?

    var prefix: String { "\(history.prefix)\(group)/" }

    func key(ofSegment number: Int) -> String {
        "\(prefix)log/\(Self.padded(number / 1_000_000, 6))/\(Self.padded(number / 1000 % 1000, 3))/\(Self.padded(number % 1000, 3))"
    }

    func key(of snapshot: ArchivedSnapshot) -> String {
        snapshotPrefix(snapshot.start.sequence) + String(snapshot.nonce, radix: 16)
    }

    func snapshotPrefix(_ sequence: Int) -> String {
        "\(prefix)snapshots/\(Self.padded(sequence, 12))-"
    }

    /// The numbers of the existing segments after one, in order.
    func sequences(after number: Int, limit: Int) throws -> [Int] {
        try store.list(
            prefix: prefix + "log/", startAfter: key(ofSegment: number), limit: limit,
            delimited: false
        )
        .compactMap { sequence(of: $0.key) }
    }

    /// The newest segment with an intact header, and the highest number in use; nil if there are no segments.
    func newest() throws -> (segment: Segment, highest: Int)? {
        guard let highest = try highestSequence(in: prefix + "log/", depth: 2) else { return nil }
        for number in (max(0, highest - 1000)...highest).reversed() {
            if let segment = try intactHeader(number) { return (segment, highest) }
        }
        throw ArchiveError.damaged(
            key: key(ofSegment: highest), reason: "and those before it are damaged")
    }

    /// - Returns: nil if the segment is missing, or its header is damaged.
    func intactHeader(_ number: Int) throws -> Segment? {
        for count in [16 << 10, Segment.maximumHeaderBytes] {
            var bytes: [UInt8] = []
            do {
                bytes = try get(key(ofSegment: number), 0..<count)
                return try decode(bytes, number).segment
            } catch ArchiveError.damaged {
                if bytes.count < count { break }
            }
        }
        return nil
    }

    /// - Parameter previous: The segment before, if you have read it.
    func read(_ number: Int, after previous: Segment?) throws -> (
        segment: Segment, entries: [TimedEntry]
    ) {
        let key: String = key(ofSegment: number)
        let prefetched: [UInt8]? = previous == nil ? nil : prefetcher?.segment(number, in: self)
        let bytes: [UInt8] = try prefetched ?? get(key, 0..<Segment.maximumBytes)
        let (segment, length): (Segment, Int) = try decode(bytes, number)
        guard previous.map(segment.follows) ?? true else {
            throw ArchiveError.damaged(key: key, reason: "does not continue the object before it")
        }
        return (segment, try segment.entries(in: Array(bytes[length...]), key: key))
    }

    func has(_ snapshot: ArchivedSnapshot) throws -> Bool {
        do { return try !store.get(key(of: snapshot), range: 0..<1).isEmpty } catch ObjectStoreError
            .notFound
        { return false }
    }

    /// Passes on a snapshot in parts. They are verified only when this returns.
    /// - Parameter start: The digest of the bytes that you already have.
    func read(
        _ snapshot: ArchivedSnapshot, after start: SnapshotDigest = SnapshotDigest(),
        into body: ([UInt8]) throws -> Void
    ) throws {
        var digest: SnapshotDigest = start
        while digest.byteCount <= snapshot.bytes {
            let part: [UInt8] = try get(
                key(of: snapshot), digest.byteCount..<digest.byteCount + 4 << 20)
            digest.add(part)
            try body(part)
            if part.count < 4 << 20 { break }
        }
        guard digest.byteCount == snapshot.bytes, digest.isIntact,
            digest.checksum == snapshot.checksum
        else {
            throw ArchiveError.damaged(
                key: key(of: snapshot),
                reason: digest.byteCount < snapshot.bytes ? "is truncated" : "is damaged")
        }
    }

    private func get(_ key: String, _ range: Range<Int>) throws -> [UInt8] {
        do { return try store.get(key, range: range) } catch ObjectStoreError.notFound {
            throw ArchiveError.damaged(key: key, reason: "is missing")
        }
    }

    private func decode(_ bytes: [UInt8], _ number: Int) throws -> (segment: Segment, length: Int) {
        let key: String = key(ofSegment: number)
        guard let (segment, length) = try Segment.decode(bytes, key: key) else {
            throw ArchiveError.damaged(key: key, reason: "has a damaged or truncated header")
        }
        guard (segment.history, segment.group, segment.sequence) == (history, group, number) else {
            throw ArchiveError.damaged(key: key, reason: "is a copy of another object")
        }
        return (segment, length)
    }

    private func highestSequence(in folder: String, depth: Int) throws -> Int? {
        for entry in try store.listAll(prefix: folder, delimited: true).reversed() {
            let found: Int? =
                entry.isPrefix && depth > 0
                ? try highestSequence(in: entry.key, depth: depth - 1) : sequence(of: entry.key)
            if let found { return found }
        }
        return nil
    }

    private func sequence(of name: String) -> Int? {
        Int(name.suffix(14).filter(\.isNumber)).flatMap { key(ofSegment: $0) == name ? $0 : nil }
    }

    private static func padded(_ number: Int, _ width: Int) -> String {
        String(repeating: "0", count: max(0, width - String(number).count)) + String(number)
    }
}

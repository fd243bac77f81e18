// SPDX-License-Identifier: Apache-2.0

public import Raft

/// A capture on its way from one part to the next.
struct CaptureInParts {
    /// What stands before the keys of each database, and last what stands at the end; empty when written.
    var outline: [[UInt8]]
    /// Which of them comes next; the shards know which they belong to (``Shards/place``).
    var database = 0
    private var shard = 0
    private var place = Shard.CapturePlace()
    /// Whether nothing more is to be written; what is older than the capture has to be passed nevertheless.
    var isGivenUp = false

    init(outline: [[UInt8]]) { self.outline = outline }

    var isDone: Bool { database == outline.count - 1 }

    /// Writes what stands before the keys of the database that comes next, or at the end, once.
    mutating func writeOutline(to writer: inout ByteWriter) {
        writer.write(raw: outline[database])
        outline[database] = []
    }

    /// Writes keys of the database that comes next.
    /// - Returns: Whether there were steps enough for all.
    mutating func pass(
        _ shards: inout Shards, _ steps: inout Int, to writer: inout ByteWriter
    ) -> Bool {
        while shard < Shards.count {
            guard shards[shard].passOlder(&place, &steps, to: &writer) else { return false }
            shard += 1
            place = Shard.CapturePlace()
        }
        shards.place = nil
        return true
    }

    mutating func goToNextDatabase() {
        database += 1
        shard = 0
        place = Shard.CapturePlace()
    }
}

extension KVStore {
    /// How much memory may be there for nothing but a capture, however little data there is: 48 MiB.
    package static let assuredCaptureBytes = 48 << 20

    /// Freezes the state to be written in parts, while commands go on changing it.
    ///
    /// To be called while ``canBeginCapture`` is true: what a capture that was given up has left to do is
    /// done here otherwise, in one go.
    /// - Complexity: O(databases).
    public mutating func beginCapture() -> Bool {
        while captureInParts?.isGivenUp ?? false { clearCapture(1 << 20) }
        precondition(captureInParts == nil, "a capture is under way")
        let captured = capturedDatabases
        for (place, number) in captured.enumerated() {
            changeDatabase(number) { store in
                for shard in store.shards.indices { store.shards[shard].beginCapture() }
                store.shards.place = place
            }
        }
        captureInParts = CaptureInParts(outline: captureOutline(of: captured))
        return true
    }

    /// Writes the next part of the state as it was at ``beginCapture()``.
    /// - Parameter steps: About how many keys, fewer if they are long: a long value is written in parts.
    /// - Returns: `overrun` if more than 48 MiB, and more than a quarter of what the data takes, are there for nothing but the
    ///   capture: values that have been replaced since, and databases that were emptied.
    public mutating func writeCapture(_ steps: Int, to writer: inout ByteWriter) -> CaptureProgress
    {
        if isCaptureOverrun(keeping: captureBytes) { return .overrun }
        guard steps > 0 else { return .more }
        return passCapture(steps, to: &writer) ? .done : .more
    }

    /// Whether more than half of what overruns a capture is kept for it.
    public var isCaptureUrgent: Bool { isCaptureOverrun(keeping: 2 * captureBytes) }

    /// The more there is to write, the more changes meanwhile.
    private func isCaptureOverrun(keeping bytes: Int) -> Bool {
        guard let cache = allocator.cache else {
            return bytes > Self.assuredCaptureBytes && bytes > datasetBytes / 4
        }
        return bytes > max(4 << 20, cache.files.budget.bytes / 8)
    }

    /// Ends the capture; what it leaves over, if it was not done, is done by ``proceed(_:)``.
    /// - Complexity: O(databases).
    public mutating func endCapture() {
        guard var capture = captureInParts.take(), !capture.isDone else { return }
        for place in capture.database..<capture.outline.count - 1 {
            changeCaptured(place) { shards in
                for shard in shards.indices { shards[shard].isCaptured = false }
            }
        }
        capture.isGivenUp = true
        captureInParts = capture
    }

    /// Passes what is older than a capture that was given up, so that the next can begin.
    mutating func clearCapture(_ steps: Int) {
        var nothing = ByteWriter()
        if passCapture(steps, to: &nothing) { captureInParts = nil }
    }

    /// - Returns: Whether that was the last part.
    private mutating func passCapture(_ steps: Int, to writer: inout ByteWriter) -> Bool {
        guard var capture = captureInParts.take() else {
            preconditionFailure("no capture was begun")
        }
        var left = steps
        var isPassed = true
        while isPassed, !capture.isDone {
            capture.writeOutline(to: &writer)
            isPassed =
                changeCaptured(capture.database) { capture.pass(&$0, &left, to: &writer) } ?? true
            if isPassed { capture.goToNextDatabase() }
        }
        if isPassed { capture.writeOutline(to: &writer) }
        captureInParts = capture
        return isPassed
    }

    /// Calls `body` with the keys of a captured database, whoever has them now.
    /// - Returns: nil if they are being freed.
    private mutating func changeCaptured<Result>(
        _ place: Int, _ body: (inout Shards) -> Result
    ) -> Result? {
        if shards.place == place { return body(&shards) }
        for other in databases {
            if let other, other.store.shards.place == place { return body(&other.store.shards) }
        }
        for removed in remains where removed.shards.place == place && removed.shards.isCaptured {
            return body(&removed.shards)
        }
        return nil
    }

    /// Bytes that are there for nothing but the capture.
    private var captureBytes: Int {
        var sum = shards.captureBytes(isRemoved: false)
        for other in databases { sum += other?.store.shards.captureBytes(isRemoved: false) ?? 0 }
        for removed in remains { sum += removed.shards.captureBytes(isRemoved: true) }
        return sum
    }
}

// SPDX-License-Identifier: Apache-2.0

/// Knows the free space on the disk of a member's value files, and how much of it compaction may use.
///
/// Freeing space takes space: compaction copies the live values of a file, and only the next snapshot releases that
/// file.
struct ValueSpace {
    /// The disk space that is kept free, because a member must be able to write this much in order to free space.
    struct Reserve {
        /// An upper bound for the size of the next snapshot, with the values that it has to store.
        var snapshotBytes: Int = 0
        /// The disk space kept for the log, so that commands that delete data can still be logged.
        var logBytes: Int = 0
        /// The size of the largest value file, which compaction may have to copy.
        var fileBytes: Int = 0

        var total: Int { snapshotBytes + logBytes + fileBytes }
    }

    var reserve: Reserve = Reserve()
    /// The free space at the last measurement, less the values that were still unwritten; nil if it is unknown.
    private(set) var freeBytes: Int?
    private var isNew: Bool = false
    private var isMeasurementWanted: Bool = false
    /// When to measure the free disk space again, if the disk is nearly full; nil before the first measurement.
    private var nextMeasurement: MonotonicTime?

    private static var measurementInterval: Interval { .milliseconds(200) }

    /// Whether the free disk space is below the reserve, so that commands that add data must be refused.
    var isBelowReserve: Bool { freeBytes.map { $0 < reserve.total } ?? false }

    /// Whether the free disk space is less than the next snapshot may need. Compaction must then stop, because only
    /// that snapshot frees the compacted files.
    var isExhausted: Bool { freeBytes.map { $0 < reserve.snapshotBytes } ?? false }

    /// The bytes that the next compaction pass may copy without using the reserved disk space.
    ///
    /// The members on a disk share half of what is free above the reserve, and leave the other half to writes.
    func spareBytes(sharedBy memberCount: Int, isShort: Bool) -> Int {
        guard let freeBytes else { return isShort ? 0 : .max }
        return max(0, freeBytes - reserve.total) / 2 / max(1, memberCount)
    }

    /// The bytes that a compaction pass may copy if it uses the reserved disk space. Only one of the members that share
    /// a disk may use that space at a time.
    var reservedBytes: Int {
        min(reserve.fileBytes, freeBytes.map { $0 - reserve.snapshotBytes } ?? .max)
    }

    /// Schedules the first measurement of the free disk space, and periodic ones while space is short. Otherwise only
    /// writes measure it.
    mutating func planMeasurement(isShort: Bool, at now: MonotonicTime) {
        if let nextMeasurement, !isShort || now < nextMeasurement { return }
        (isMeasurementWanted, nextMeasurement) = (true, now + Self.measurementInterval)
    }

    mutating func takeMeasurementRequest() -> Bool { exchange(&isMeasurementWanted, with: false) }

    mutating func measured(freeBytes: Int?) { (self.freeBytes, isNew) = (freeBytes, true) }

    /// Returns true once after each measurement of the free disk space.
    mutating func takeNews() -> Bool { exchange(&isNew, with: false) }
}

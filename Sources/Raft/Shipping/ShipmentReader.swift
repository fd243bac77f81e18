// SPDX-License-Identifier: Apache-2.0

/// Keeps a long entry from one shipment to the next, so that it is not read from disk again for each of its parts.
struct ShipmentReader: Sendable {
    /// An applied entry of which a receiver has not asked for the last part yet.
    private var unfinished: LogEntry?

    /// Returns a part of the stream of shipped entries.
    /// - Parameter read: Reads the entries from `first` on.
    mutating func encode(
        _ range: ShipmentRange, from first: LogIndex, read: () throws(RaftError) -> [LogEntry]
    ) throws(RaftError) -> [UInt8] {
        let kept: LogEntry? = unfinished?.index == first ? unfinished.take() : nil
        let entries: [LogEntry] = if let kept { [kept] } else { try read() }
        if let entry = entries.first, entry.bytes.count - range.count > range.offset {
            unfinished = entry
        }
        return range.encode(entries)
    }

    /// Frees the entry, whose receiver may have gone.
    mutating func releaseEntry() { unfinished = nil }
}

// SPDX-License-Identifier: Apache-2.0

/// Caches a large entry between log-shipping requests, so that it is not read from disk again for each of its parts.
struct ShipmentReader: Sendable {
    /// A large entry that is being shipped in parts, and whose last part has not been requested yet.
    private var unfinished: LogEntry?

    /// Returns the requested byte range of the encoded stream of shipped entries, which begins with the entry at
    /// `first`.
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

    /// Frees the cached entry, because the log-shipping receiver that was reading it may never ask for the rest.
    mutating func releaseEntry() { unfinished = nil }
}

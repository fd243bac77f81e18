// SPDX-License-Identifier: Apache-2.0

/// The state of an index at the start of a query. It stays the same while the index changes.
///
/// Before a document changes, the version gets a copy of its record. A query follows the current postings, which are right for all
/// other documents, and then checks the changed documents by their old records.
package final class IndexVersion {
    /// Owns the copy of a record, which several versions may share.
    final class SavedRecord {
        let record: Record

        init(_ original: Record) { record = Record(copying: original) }
        deinit { record.free() }

        var byteCount: Int { 64 + record.byteCount }
    }

    let index: SearchIndex
    let documents: DocumentSet
    let wordCount: Int
    /// The documents of `INKEYS`.
    let namedIDs: [UInt32]
    /// The documents of this version that have changed since, or have been removed.
    private(set) var changed: DocumentSet = DocumentSet()
    /// The memory that it keeps from being freed, alone or with other versions.
    package internal(set) var keptBytes: Int = 0
    /// Its place among the versions of its index.
    private(set) var number: Int = 0

    private let table: DocumentTable
    private var saved: [(id: Int, copy: SavedRecord)] = []
    private var savedIDs: IDTable = IDTable()
    /// The old document counts of terms, by field and term id; nil once the query has its terms. Only looked up.
    private var savedCounts: [Int: UInt32]? = [:]
    /// The term frequencies of the last long text that was read from a saved record. Only looked up.
    private var counted: (id: Int, field: Int, frequencies: [Int: Int])?

    /// The memory for finding one saved record or count.
    static var entryBytes: Int { 32 }
    /// In a longer text, a term's frequency is looked up instead of counted.
    private static var shortText: Int { 256 }

    /// Call ``close(into:)`` when the query has ended.
    package init(of index: SearchIndex, for request: SearchRequest) {
        precondition(!index.isUpdating, "a query began in the middle of a document")
        (self.index, table) = (index, index.documents)
        (documents, wordCount) = (table.visible, table.wordCount)
        namedIDs = request.keys?.compactMap(index.id) ?? []
        number = index.versions.add(self)
    }

    package func close(into garbage: inout Garbage) {
        index.versions.remove(self)
        garbage.take(&saved)
    }

    // MARK: Reading

    /// The record of one of its ``documents``.
    @inline(__always)
    subscript(id: Int) -> Record {
        guard let record = changed.contains(id) ? savedRecord(id) : table.records[id] else {
            preconditionFailure("a document of a version has no record")
        }
        return record
    }

    /// Fetches a record that a scan in the order of the ids is likely to need soon.
    @inline(__always)
    func prefetch(after id: Int) {
        if id &+ 8 < table.records.count { table.records[id &+ 8]?.prefetch() }
    }

    func documentCount(of term: Int, in field: Int) -> Int {
        Int(savedCounts?[field << 32 | term] ?? index.fields[field].terms[term].documentCount)
    }

    /// Call it after the last use of ``documentCount(of:in:)``.
    func releaseDocumentCounts() { savedCounts = nil }

    /// How often a term occurs in a field of a document.
    @inline(__always)
    func frequency(of term: Int, in text: TermSequence, field: Int, id: Int, _ meter: SearchMeter)
        -> Int
    {
        meter.pass(uncharged: min(text.count, Self.shortText) / 16)
        guard text.count > Self.shortText else { return text.frequency(of: term) }
        guard changed.contains(id) else {
            return index.fields[field].terms[term].postings.frequency(in: id)
        }
        if counted?.id != id || counted?.field != field {
            guard meter.affords(text.count) else { return 0 }
            counted = (id, field, text.reduce(into: [:]) { $0[$1, default: 0] += 1 })
        }
        return counted?.frequencies[term] ?? 0
    }

    private func savedRecord(_ id: Int) -> Record? {
        savedIDs.find(UInt64(id)) { saved[$0].id == id }.map { saved[$0].copy.record }
    }

    // MARK: Changes of the index

    func save(_ copy: SavedRecord, of id: Int) {
        _ = savedIDs.add(UInt64(id))
        saved.append((id, copy))
        changed.insert(id)
        keptBytes += Self.entryBytes + copy.byteCount
    }

    /// - Returns: False if it does not need the count.
    func saveDocumentCount(of term: Int, in field: Int) -> Bool {
        guard savedCounts != nil, savedCounts?[field << 32 | term] == nil else { return false }
        savedCounts?[field << 32 | term] = index.fields[field].terms[term].documentCount
        keptBytes += Self.entryBytes
        return true
    }
}

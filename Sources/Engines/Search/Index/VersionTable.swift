// SPDX-License-Identifier: Apache-2.0

/// Tells the open versions of an index about its changes, and keeps the terms that their records may still name.
final class VersionTable {
    /// The oldest comes first.
    private var open: [IndexVersion] = []
    /// The memory of all that has been kept for any version so far. What versions share counts once.
    private(set) var keptBytes: Int = 0
    private var nextNumber: Int = 0
    /// The terms that have lost their last posting, with the number of the first version that does not need them.
    private var unusedTerms: [(field: UInt32, id: UInt32, version: Int)] = []
    private var removedCount: Int = 0

    /// - Returns: The version's number.
    func add(_ version: IndexVersion) -> Int {
        open.append(version)
        return exchange(&nextNumber, with: nextNumber + 1)
    }

    func remove(_ version: IndexVersion) { open.removeAll { $0 === version } }

    func willChange(_ record: Record, of id: Int) {
        var shared: IndexVersion.SavedRecord?
        for version in open where version.documents.contains(id) && !version.changed.contains(id) {
            let copy: IndexVersion.SavedRecord = shared ?? IndexVersion.SavedRecord(record)
            version.save(copy, of: id)
            keptBytes += IndexVersion.entryBytes
            shared = copy
        }
        keptBytes += shared?.byteCount ?? 0
    }

    @inline(__always)
    func willChangeDocumentCount(of term: Int, in field: Int) {
        guard !open.isEmpty else { return }
        for version in open where version.saveDocumentCount(of: term, in: field) {
            keptBytes += IndexVersion.entryBytes
        }
    }

    func noteUnused(_ term: Int, in field: Int, _ index: FieldIndex) {
        index.terms[term].queuedCount += 1
        unusedTerms.append((UInt32(field), UInt32(term), nextNumber))
        let bytes: Int = 160 + index.vocabulary.terms[term].count
        keptBytes += bytes
        for version in open { version.keptBytes += bytes }
    }

    var hasUnusedTerms: Bool {
        removedCount < unusedTerms.count
            && unusedTerms[removedCount].version <= open.first?.number ?? .max
    }

    /// Call it only between documents, because a new term has no posting at first.
    func removeUnusedTerms(from fields: [FieldIndex], _ budget: inout IndexingBudget) {
        while hasUnusedTerms, budget.spend(IndexingBudget.term) {
            let (field, id): (FieldIndex, Int) = (
                fields[Int(unusedTerms[removedCount].field)], Int(unusedTerms[removedCount].id)
            )
            removedCount += 1
            field.terms[id].queuedCount -= 1
            if field.terms[id].queuedCount == 0, field.terms[id].postings.isEmpty {
                field.remove(id)
            }
        }
        guard removedCount > 64 + unusedTerms.count / 2 else { return }
        (unusedTerms, removedCount) = (Array(unusedTerms[removedCount...]), 0)
    }
}

// SPDX-License-Identifier: Apache-2.0

/// The contents of one index.
///
/// Everything that it tells depends only on its definition and its documents, and never on the order in which they came.
package final class SearchIndex {
    package let definition: IndexDefinition
    package let rules: SearchRules
    let hash: KeyedHash
    let fields: [FieldIndex]
    let documents: DocumentTable
    let versions: VersionTable = VersionTable()
    private(set) var failures: FailedDocuments
    private let indexer: DocumentIndexer

    /// - Parameters:
    ///   - secret: A number that clients do not know.
    ///   - place: Hashes a key in the same way on all members. Clients must not be able to choose collisions.
    package init(
        _ definition: IndexDefinition, _ rules: SearchRules, secret: UInt64,
        place: @escaping ([UInt8]) -> UInt64
    ) {
        let hash: KeyedHash = KeyedHash(secret: secret)
        (self.definition, self.rules, self.hash) = (definition, rules, hash)
        fields = definition.fields.map { FieldIndex($0, hash) }
        documents = DocumentTable(definition, rules, hash)
        failures = FailedDocuments(hash: place)
        indexer = DocumentIndexer(definition, rules, fields, documents, versions)
    }

    package var documentCount: Int { documents.visible.count }

    var recordBytes: Int { documents.byteCount + failures.byteCount }
    var postingBytes: Int { fields.reduce(0) { $0 + $1.byteCount(by: rules) } }

    var keyTableBytes: Int {
        (rules == .current ? IDTable.bytesPerItem : SortedPairs.bytesPerPair) * documentCount
            + SortedPairs.bytesPerPair * failures.count
    }

    /// An estimate of the memory.
    package var byteCount: Int { recordBytes + keyTableBytes + postingBytes }

    /// It grows by the memory of each old record or term that is kept for a query.
    package var keptBytes: Int { versions.keptBytes }

    /// True in the middle of a document. No query and no other update may begin then.
    package var isUpdating: Bool { indexer.isBusy }

    func id(of key: [UInt8]) -> UInt32? { key.withRaw(documents.id).map(UInt32.init) }

    /// The key of the next hidden document.
    package func hiddenKey(at cursor: inout Int) -> [UInt8]? {
        guard let id = documents.hidden.first(from: cursor) else { return nil }
        cursor = id + 1
        return documents.records[id]?.key.array
    }

    /// Reaches for the values that an update reads, and changes nothing.
    package func probe(_ content: Content, of key: [UInt8]) {
        var reader: FieldReader = FieldReader(content, for: self)
        _ = try? reader.readAll(
            changing: key.withRaw(documents.id).flatMap { documents.records[$0] })
    }

    /// Begins to add, change or remove a document. ``continueUpdate(_:)`` does the rest, and no longer needs the content.
    /// - Parameters:
    ///   - content: nil if the key does not exist, or has another type.
    ///   - isVisible: False to hide the document from queries. Showing it later takes little time.
    ///   - steps: Reduced by about the microseconds that this takes.
    package func beginUpdate(
        of key: [UInt8], to content: Content?, revision: UInt32, isVisible: Bool, _ steps: inout Int
    ) {
        failures.remove(key)
        let id: Int? = key.withRaw(documents.id)
        var values: [FieldValue]?
        steps -= 1 + key.count / 256
        if let content {
            var reader: FieldReader = FieldReader(content, for: self)
            do {
                values = try reader.readAll(changing: id.flatMap { documents.records[$0] })
            } catch {
                if isVisible { failures.add(key, (error as? SearchError)?.message ?? "") }
            }
            steps -= reader.steps
        }
        guard let id = id ?? (values == nil ? nil : key.withRaw(documents.addID)) else { return }
        indexer.begin(id, key: key, values, revision: revision, isVisible: isVisible)
    }

    /// - Returns: Whether the update is complete.
    package func continueUpdate(_ steps: inout Int) -> Bool {
        var budget: IndexingBudget = IndexingBudget(steps: steps)
        defer { steps -= budget.usedSteps }
        guard indexer.proceed(&budget) else { return false }
        versions.removeUnusedTerms(from: fields, &budget)
        return true
    }

    /// True if ``continueUpdate(_:)`` would free terms that no query needs any more.
    package var hasUnusedTerms: Bool { versions.hasUnusedTerms }

    /// Frees some of the memory of an index that is no longer used.
    /// - Returns: Whether little is left.
    package func dismantle(_ steps: inout Int) -> Bool {
        documents.dismantle(&steps) && failures.dismantle(&steps)
            && fields.allSatisfy { $0.dismantle(&steps) }
    }
}

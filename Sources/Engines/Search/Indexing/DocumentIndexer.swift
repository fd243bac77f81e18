// SPDX-License-Identifier: Apache-2.0

/// Changes the postings and the record of one document at a time, in slices. It leaves unchanged fields alone.
final class DocumentIndexer {
    /// The document that is being changed.
    struct Change {
        var id: Int = 0
        var revision: UInt32 = 0
        var (wasVisible, isVisible): (Bool, Bool) = (false, false)
    }

    private(set) var isBusy: Bool = false
    private let definition: IndexDefinition
    private let fields: [FieldIndex]
    private let documents: DocumentTable
    private let versions: VersionTable
    private let terms: TermIndexer

    private var change: Change = Change()
    /// nil if the document is removed.
    private var values: [FieldValue]?
    /// The parts of the new record so far, and where each of them ends.
    private var (parts, ends): ([UInt8], [Int]) = ([], [])
    /// How many bytes of the current field's old and new numbers are done.
    private var numberOffsets: (old: Int, new: Int)?

    init(
        _ definition: IndexDefinition, _ rules: SearchRules, _ fields: [FieldIndex],
        _ documents: DocumentTable, _ versions: VersionTable
    ) {
        (self.definition, self.fields) = (definition, fields)
        (self.documents, self.versions) = (documents, versions)
        terms = TermIndexer(definition, rules, versions)
    }

    func begin(_ id: Int, key: [UInt8], _ values: [FieldValue]?, revision: UInt32, isVisible: Bool)
    {
        precondition(!isBusy, "an update began in the middle of a document")
        if let old = documents.records[id] { versions.willChange(old, of: id) }
        (change.id, change.revision) = (id, revision)
        (change.wasVisible, change.isVisible) = (documents.visible.contains(id), isVisible)
        if change.wasVisible == isVisible, values?.allSatisfy(\.isUnchanged) == true {
            return documents.setRevision(revision, of: id)
        }
        (self.values, isBusy) = (values, true)
        parts += key
        ends.append(parts.count)
    }

    /// - Returns: Whether the document is complete.
    func proceed(_ budget: inout IndexingBudget) -> Bool {
        guard isBusy else { return true }
        while ends.count <= fields.count {
            guard index(field: ends.count - 1, &budget) else { return false }
            ends.append(parts.count)
        }
        budget.charge(2 * fields.count + parts.count / 128)
        let record: Record? = values.take() == nil ? nil : parts.withRaw(makeRecord)
        documents.replace(change.id, by: record, isVisible: change.isVisible)
        parts.removeAll(keepingCapacity: parts.count <= 16 << 10)
        ends.removeAll(keepingCapacity: true)
        isBusy = false
        return true
    }

    private func makeRecord(_ bytes: RawBytes) -> Record {
        let length: Int = definition.textFields.reduce(0) {
            $0 + Section(bytes[ends[$1]..<ends[$1 + 1]]).terms.count
        }
        return Record(parts: bytes, ends: ends, revision: change.revision, length: length)
    }

    /// Changes the postings of a field, and then appends its section.
    private func index(field: Int, _ budget: inout IndexingBudget) -> Bool {
        let old: Section = documents.records[change.id]?[field] ?? Section(.empty)
        let new: FieldValue = values?[field] ?? FieldValue()
        switch definition.fields[field].kind {
        case .text, .tag:
            guard !new.isUnchanged || change.wasVisible != change.isVisible else { break }
            guard terms.replace(old.terms, by: new, field: field, fields[field], change, &budget)
            else { return false }
            var header: Section.Header? = new.header
            if header?.mayCutSortText == true, let text = header?.sortText {
                header?.sortText = fields[field].prefixes.distinctStart(of: text)
            }
            header?.write(to: &parts)
            terms.finish(appendingTo: &parts)
        case .numeric, .geo:
            guard !new.isUnchanged else { break }
            guard new.numbers.withRaw({ replace(old.body, by: $0, field: field, &budget) }) else {
                return false
            }
            new.header?.write(to: &parts)
            parts += new.numbers
        case .vector:
            guard !new.isUnchanged, let vectors = fields[field].vectors else { break }
            if let row = old.vectorRow { vectors.remove(row: row) }
            new.header?.write(to: &parts)
            guard !new.numbers.isEmpty else { break }
            budget.charge(new.numbers.count / 32)
            parts.append(bitsOf: new.numbers.withRaw { vectors.add($0, of: change.id) })
            parts += new.numbers
        }
        if new.isUnchanged { parts.append(raw: old.bytes) }
        return true
    }

    private func replace(
        _ old: RawBytes, by new: RawBytes, field: Int, _ budget: inout IndexingBudget
    )
        -> Bool
    {
        let (size, id): (Int, UInt32) = (
            definition.fields[field].isNumeric ? 8 : 16, UInt32(change.id)
        )
        var done: (old: Int, new: Int) =
            numberOffsets.take() ?? (new.starts(with: old) ? (old.count, old.count) : (0, 0))
        while done.old < old.count || done.new < new.count {
            guard budget.spend(IndexingBudget.posting) else {
                numberOffsets = done
                return false
            }
            if done.old < old.count {
                fields[field].numbers.remove(old.load(Double.self, at: done.old).orderKey, id)
                done.old += size
            } else {
                fields[field].numbers.insert(new.load(Double.self, at: done.new).orderKey, id)
                done.new += size
            }
        }
        return true
    }
}

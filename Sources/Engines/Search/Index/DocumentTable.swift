// SPDX-License-Identifier: Apache-2.0

/// Owns the records of an index. Ids are reused, so they differ between members.
final class DocumentTable {
    /// By id.
    private(set) var records: [Record?] = []
    /// The documents that queries see. The others are hidden: their slot has yet to be handed over to this group.
    private(set) var visible: DocumentSet = DocumentSet()
    private(set) var hidden: DocumentSet = DocumentSet()
    /// The words in the texts of the visible documents.
    private(set) var wordCount: Int = 0
    /// An estimate for their records, which depends only on the documents.
    private(set) var byteCount: Int = 0

    private var keys: IDTable = IDTable()
    private let hash: KeyedHash
    private let kinds: [Field.Kind]
    private let rules: SearchRules

    init(_ definition: IndexDefinition, _ rules: SearchRules, _ hash: KeyedHash) {
        (kinds, self.rules, self.hash) = (definition.fields.map(\.kind), rules, hash)
    }

    deinit { for record in records { record?.free() } }

    func id(of key: RawBytes) -> Int? {
        keys.find(hash(key)) { records[$0]?.key.equals(key) == true }
    }

    /// Reserves an id, which has to get a record.
    func addID(for key: RawBytes) -> Int {
        let id: Int = keys.add(hash(key))
        if id == records.count { records.append(nil) }
        return id
    }

    func setRevision(_ revision: UInt32, of id: Int) { records[id]?.revision = revision }

    /// - Parameter new: nil removes the document.
    func replace(_ id: Int, by new: Record?, isVisible: Bool) {
        if let old = exchange(&records[id], with: new) {
            if visible.contains(id) { count(old, -1) }
            old.free()
        }
        if new == nil || !isVisible { visible.remove(id) }
        hidden.remove(id)
        guard let new else { return keys.remove(id) }
        guard isVisible else { return hidden.insert(id) }
        if !visible.contains(id) { visible.insert(id) }
        count(new, 1)
    }

    func dismantle(_ steps: inout Int) -> Bool {
        while steps > 0, let record = records.popLast() {
            record?.free()
            if records.count.isMultiple(of: 8) { steps -= 1 }
        }
        return records.isEmpty
    }

    private func count(_ record: Record, _ sign: Int) {
        wordCount += sign * Int(record.length)
        byteCount += sign * (rules == .current ? estimate(record) : release3Estimate(record))
    }

    private func estimate(_ record: Record) -> Int {
        kinds.indices.reduce(35 + record.key.count + kinds.count) { sum, field in
            let section: Section = record[field]
            let bytes: Int = sum + section.leastByteCount
            guard !section.body.isEmpty else { return bytes }
            return switch kinds[field] {
            case .text, .tag: bytes - section.body.count + 3 + 2 * section.terms.count
            case .numeric, .geo: bytes
            case .vector(let format): bytes + CompactVectors.headerBytes + format.dimensions
            }
        }
    }

    /// Scripts see this figure in `FT.INFO`, and it decides when they get `OOM`.
    private func release3Estimate(_ record: Record) -> Int {
        func packed(_ bytes: RawBytes?) -> Int { bytes.map { ($0.count + 7) / 4 * 4 } ?? 0 }
        return kinds.indices.reduce(64 + packed(record.key) + 4 * kinds.count) { sum, field in
            let section: Section = record[field]
            guard !section.body.isEmpty else { return sum }
            return switch kinds[field] {
            case .text: sum + 4 + 8 * section.terms.count + packed(section.sortText)
            case .tag: sum + 8 + 4 * section.terms.count + packed(section.sortText)
            case .numeric, .geo: sum + section.body.count
            case .vector: sum + section.vectors.count
            }
        }
    }
}

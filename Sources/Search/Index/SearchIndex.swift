// SPDX-License-Identifier: Apache-2.0

/// The contents of one index.
///
/// Everything that it tells depends only on its definition and its documents, and never on the order in which they came.
package final class SearchIndex {
    package let definition: IndexDefinition
    package let rules: SearchRules = .current
    let fields: [FieldIndex]
    /// By document id. Ids are reused, so they differ between members.
    private(set) var records: [Record] = []
    /// The words in the texts of all documents.
    private(set) var wordCount: Int = 0

    /// The document ids by the hashes of their keys.
    private var keys: SortedPairs = SortedPairs()
    private var freeIDs: [UInt32] = []
    private var recordWords: Int = 0
    /// The documents that could not be indexed. A key is the hash of a document's key, and an id an index of `failures`.
    private var failedKeys: SortedPairs = SortedPairs()
    private var failures: [(key: [UInt8], reason: String)] = []
    private var freeFailures: [UInt32] = []
    private var failureBytes: Int = 0
    private let hash: ([UInt8]) -> UInt64

    /// - Parameter hash: Hashes a key in the same way on all members. Clients must not be able to choose collisions.
    package init(_ definition: IndexDefinition, hash: @escaping ([UInt8]) -> UInt64) {
        (self.definition, self.hash) = (definition, hash)
        fields = definition.fields.map(FieldIndex.init)
    }

    package var documentCount: Int { keys.count }
    var failureCount: Int { failedKeys.count }

    /// One of the documents that could not be indexed.
    var firstFailure: (key: [UInt8], reason: String)? {
        var position: SortedPairs.Position = SortedPairs.Position()
        var (key, found): (UInt64?, [(key: [UInt8], reason: String)]) = (nil, [])
        while let pair = failedKeys.next(&position), pair.key == key ?? pair.key {
            key = pair.key
            found.append(failures[Int(pair.id)])
        }
        return found.min { $0.key.lexicographicallyPrecedes($1.key) }
    }

    var recordBytes: Int { 4 * recordWords + 56 * keys.count + failureBytes }
    var keyTableBytes: Int { SortedPairs.bytesPerPair * (keys.count + failedKeys.count) }

    /// An estimate of the memory.
    package var byteCount: Int { fields.reduce(recordBytes + keyTableBytes) { $0 + $1.byteCount } }

    func id(of key: [UInt8]) -> UInt32? { id(of: key, hash(key)) }

    private func id(of key: [UInt8], _ hash: UInt64) -> UInt32? {
        keys.firstID(of: hash) { records[Int($0)].key(fieldCount: fields.count) == key }
    }

    /// Reaches for the values that ``update(_:to:revision:)`` reads, and changes nothing.
    package func probe(_ content: Content) {
        var reader: FieldReader = FieldReader(content, for: definition)
        _ = try? reader.readAll()
    }

    /// Adds, changes or removes a document.
    /// - Parameter content: nil if the key does not exist, or has another type.
    /// - Returns: About how many microseconds that took.
    package func update(_ key: [UInt8], to content: Content?, revision: UInt32) -> Int {
        let hash: UInt64 = hash(key)
        forgetFailure(of: key, hash)
        var (values, steps): ([FieldValue]?, Int) = (nil, 1 + key.count / 256)
        if let content {
            var reader: FieldReader = FieldReader(content, for: definition)
            do {
                values = try reader.readAll()
            } catch {
                noteFailure(of: key, hash, (error as? SearchError)?.message ?? "")
            }
            steps += reader.steps
        }
        guard let id = id(of: key, hash) ?? (values == nil ? nil : addID(for: hash)) else {
            return steps
        }
        steps += records[Int(id)].words.count / 16
        replaceRecord(id, by: values.map { record(key, revision, $0) } ?? Record())
        if values == nil {
            keys.remove(hash, id)
            freeIDs.append(id)
        }
        return steps
    }

    /// Frees some of the memory of an index that is no longer used.
    /// - Returns: Whether little is left.
    package func dismantle(_ steps: inout Int) -> Bool {
        records.dismantle(&steps) && failures.dismantle(&steps) && keys.dismantle(&steps)
            && fields.allSatisfy { $0.dismantle(&steps) }
    }

    /// The number of words in a document's texts.
    func length(of record: Record) -> Int {
        record.isUnused ? 0 : definition.textFields.reduce(0) { $0 + record.terms(of: $1).count }
    }

    private func addID(for hash: UInt64) -> UInt32 {
        let id: UInt32 = freeIDs.popLast() ?? UInt32(records.count)
        if id == records.count { records.append(Record()) }
        keys.insert(hash, id)
        return id
    }

    private func record(_ key: [UInt8], _ revision: UInt32, _ values: [FieldValue]) -> Record {
        var words: [UInt32] = []
        words.reserveCapacity(64)
        words += repeatElement(revision, count: values.count + 2)
        words.append(packed: key)
        for (number, value) in values.enumerated() {
            words[number + 1] = UInt32(words.count)
            switch value {
            case .missing: break
            case .words(let its): words += its
            case .terms(let terms, let sortText):
                let ids: [UInt32] = terms.map { $0.map(fields[number].intern) ?? Record.gap }
                words.append(UInt32(ids.count))
                words += ids.count > 1 ? ids.sorted() : ids
                if definition.fields[number].isText {
                    words += ids
                } else {
                    words.append(ids.first ?? Record.gap)
                }
                if definition.fields[number].sortBytes > 0 { words.append(packed: sortText) }
            }
        }
        words[values.count + 1] = UInt32(words.count)
        // A copy has no spare capacity.
        return Record(words: words.map(\.self))
    }

    private func replaceRecord(_ id: UInt32, by new: Record) {
        let old: Record = records[Int(id)]
        for (number, field) in definition.fields.enumerated() {
            if !old.isUnused, !new.isUnused,
                old.words[old.range(of: number)] == new.words[new.range(of: number)]
            {
                continue
            }
            fields[number].replace(
                old.postingKeys(of: number, field), by: new.postingKeys(of: number, field), of: id)
        }
        wordCount += length(of: new) - length(of: old)
        recordWords += new.words.count - old.words.count
        records[Int(id)] = new
    }

    private func noteFailure(of key: [UInt8], _ hash: UInt64, _ reason: String) {
        let id: UInt32 = freeFailures.popLast() ?? UInt32(failures.count)
        if id == failures.count { failures.append((key, reason)) }
        failures[Int(id)] = (key, reason)
        failedKeys.insert(hash, id)
        failureBytes += 120 + key.count + reason.utf8.count
    }

    private func forgetFailure(of key: [UInt8], _ hash: UInt64) {
        guard let id = failedKeys.firstID(of: hash, where: { failures[Int($0)].key == key }) else {
            return
        }
        failureBytes -= 120 + key.count + failures[Int(id)].reason.utf8.count
        failedKeys.remove(hash, id)
        failures[Int(id)] = ([], "")
        freeFailures.append(id)
    }
}

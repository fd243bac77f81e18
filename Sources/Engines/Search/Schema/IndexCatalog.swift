// SPDX-License-Identifier: Apache-2.0

/// The definitions and the aliases of all indexes. A change that throws leaves it as it was.
package struct IndexCatalog {
    /// In the order of their creation.
    package private(set) var definitions: [IndexDefinition] = []
    package private(set) var aliases: [(alias: [UInt8], index: [UInt8])] = []

    /// The size of the words of all definitions and aliases.
    package private(set) var byteCount: Int = 0

    private var prefixes: PrefixTree = PrefixTree()
    /// The definitions by their names and aliases. Only looked up.
    private var byName: [[UInt8]: IndexDefinition] = [:]

    package init() {}

    package var isEmpty: Bool { definitions.isEmpty }

    /// The index with a name or an alias.
    package func definition(named name: [UInt8]) throws -> IndexDefinition {
        guard let found = byName[name] else {
            // Clients look for one or the other phrase.
            throw SearchError("Unknown index name \(name.quoted): no such index")
        }
        return found
    }

    package func isAlias(_ name: [UInt8]) -> Bool { byName[name].map { $0.name != name } ?? false }

    /// Calls `body` once for each definition that has a prefix of the key.
    package func forEachDefinition(
        covering key: UnsafeRawBufferPointer, _ body: (IndexDefinition) -> Void
    ) {
        unsafe prefixes.forEachDefinition(covering: key, body)
    }

    package mutating func add(_ definition: IndexDefinition) throws {
        guard byName[definition.name] == nil else {
            throw SearchError("Index already exists")
        }
        guard definitions.count < SearchLimits.indexes else {
            throw SearchError(limit: "there can be at most \(SearchLimits.indexes) indexes")
        }
        try reserve(definition.words)
        append(definition)
        guard prefixes.overlap(of: definition) <= SearchLimits.overlap else {
            remove(definition)
            throw SearchError(
                limit: "at most \(SearchLimits.overlap) indexes can cover the same key")
        }
    }

    /// - Parameter fields: As they follow `SCHEMA`.
    package mutating func addFields(
        _ fields: [[UInt8]], to old: IndexDefinition, _ rules: SearchRules
    ) throws {
        let new: IndexDefinition = try old.adding(fields, rules)
        try reserve(fields)
        if let position = definitions.lastIndex(where: { $0 === old }) {
            definitions[position] = new
        }
        for (alias, index) in aliases where index == old.name { byName[alias] = new }
        byName[old.name] = new
        prefixes.remove(old)
        prefixes.insert(new)
        byteCount += IndexDefinition.byteCount(of: fields)
    }

    package mutating func remove(_ definition: IndexDefinition) {
        guard let position = definitions.lastIndex(where: { $0 === definition }) else { return }
        definitions.remove(at: position)
        for position in aliases.indices.reversed() where aliases[position].index == definition.name
        {
            removeAlias(at: position)
        }
        byName[definition.name] = nil
        prefixes.remove(definition)
        byteCount -= IndexDefinition.byteCount(of: definition.words)
    }

    package mutating func addAlias(_ alias: [UInt8], for index: IndexDefinition, mayReplace: Bool)
        throws
    {
        guard byName[alias]?.name != alias else {
            throw SearchError("Alias conflicts with an existing index name")
        }
        let exists: Bool = isAlias(alias)
        guard mayReplace || !exists else { throw SearchError("Alias already exists") }
        guard aliases.count - (exists ? 1 : 0) < 4 * SearchLimits.indexes else {
            throw SearchError(limit: "there can be at most \(4 * SearchLimits.indexes) aliases")
        }
        try reserve([alias, index.name])
        if exists { try removeAlias(alias) }
        append(alias: alias, for: index)
    }

    package mutating func removeAlias(_ alias: [UInt8]) throws {
        guard let position = aliases.lastIndex(where: { $0.alias == alias }) else {
            throw SearchError("Alias does not exist")
        }
        removeAlias(at: position)
    }

    /// The stored form: the words of each definition, and then each alias with its index. A definition has more than two words.
    package var records: [[[UInt8]]] {
        definitions.map(\.words) + aliases.map { [$0.alias, $0.index] }
    }

    /// - Parameter known: Its definitions are used where they are the same.
    package init(records: [[[UInt8]]], reusing known: IndexCatalog) throws {
        for words in records {
            if words.count == 2 {
                append(alias: words[0], for: try definition(named: words[1]))
            } else {
                let same: IndexDefinition? = words.first.flatMap { known.byName[$0] }
                append(try same.flatMap { $0.words == words ? $0 : nil } ?? IndexDefinition(words))
            }
        }
    }

    private mutating func append(_ definition: IndexDefinition) {
        definitions.append(definition)
        byName[definition.name] = definition
        prefixes.insert(definition)
        byteCount += IndexDefinition.byteCount(of: definition.words)
    }

    private mutating func append(alias: [UInt8], for index: IndexDefinition) {
        aliases.append((alias, index.name))
        byName[alias] = index
        byteCount += IndexDefinition.byteCount(of: [alias, index.name])
    }

    private mutating func removeAlias(at position: Int) {
        let (alias, index): ([UInt8], [UInt8]) = aliases.remove(at: position)
        byName[alias] = nil
        byteCount -= IndexDefinition.byteCount(of: [alias, index])
    }

    private func reserve(_ words: [[UInt8]]) throws {
        let bytes: Int = byteCount + IndexDefinition.byteCount(of: words)
        guard bytes <= SearchLimits.catalogBytes else {
            throw SearchError(
                limit: "all definitions and aliases have at most \(SearchLimits.catalogBytes) bytes"
            )
        }
    }
}

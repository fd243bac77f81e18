// SPDX-License-Identifier: Apache-2.0

/// The definitions and the aliases of all indexes. A change that throws leaves it as it was.
package struct IndexCatalog {
    /// In the order of their creation.
    package private(set) var definitions: [IndexDefinition] = []
    package private(set) var aliases: [(alias: [UInt8], index: [UInt8])] = []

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

    package mutating func add(_ definition: IndexDefinition) throws {
        guard (try? self.definition(named: definition.name)) == nil else {
            throw SearchError("Index already exists")
        }
        guard definitions.count < SearchLimits.indexes else {
            throw SearchError(limit: "there can be at most \(SearchLimits.indexes) indexes")
        }
        try reserve(definition.words)
        try checkOverlap(with: definition)
        definitions.append(definition)
        byName[definition.name] = definition
    }

    /// - Parameter fields: As they follow `SCHEMA`.
    package mutating func addFields(
        _ fields: [[UInt8]], to old: IndexDefinition, _ rules: SearchRules
    ) throws {
        let new: IndexDefinition = try old.adding(fields, rules)
        try reserve(fields)
        definitions = definitions.map { $0 === old ? new : $0 }
        byName = byName.mapValues { $0 === old ? new : $0 }
    }

    package mutating func remove(_ definition: IndexDefinition) {
        definitions.removeAll { $0 === definition }
        for (alias, index) in aliases where index == definition.name { byName[alias] = nil }
        byName[definition.name] = nil
        aliases.removeAll { $0.index == definition.name }
    }

    package mutating func addAlias(_ alias: [UInt8], for index: IndexDefinition, mayReplace: Bool)
        throws
    {
        guard !definitions.contains(where: { $0.name == alias }) else {
            throw SearchError("Alias conflicts with an existing index name")
        }
        let others: [(alias: [UInt8], index: [UInt8])] = aliases.filter { $0.alias != alias }
        guard mayReplace || others.count == aliases.count else {
            throw SearchError("Alias already exists")
        }
        guard others.count < 4 * SearchLimits.indexes else {
            throw SearchError(limit: "there can be at most \(4 * SearchLimits.indexes) aliases")
        }
        try reserve([alias, index.name])
        aliases = others + [(alias, index.name)]
        byName[alias] = byName[index.name]
    }

    package mutating func removeAlias(_ alias: [UInt8]) throws {
        guard let position = aliases.firstIndex(where: { $0.alias == alias }) else {
            throw SearchError("Alias does not exist")
        }
        aliases.remove(at: position)
        byName[alias] = nil
    }

    /// The stored form: the words of each definition, and then each alias with its index. A definition has more than two words.
    package var records: [[[UInt8]]] {
        definitions.map(\.words) + aliases.map { [$0.alias, $0.index] }
    }

    /// - Parameter known: Its definitions are used where they are the same.
    package init(records: [[[UInt8]]], reusing known: IndexCatalog) throws {
        for words in records {
            if words.count == 2 {
                let index: IndexDefinition = try self.definition(named: words[1])
                aliases.append((words[0], index.name))
                byName[words[0]] = index
            } else {
                let same: IndexDefinition? = known.definitions.first { $0.words == words }
                let definition: IndexDefinition = try same ?? IndexDefinition(words)
                definitions.append(definition)
                byName[definition.name] = definition
            }
        }
    }

    private func checkOverlap(with new: IndexDefinition) throws {
        let prefixes: [[UInt8]] = (definitions + [new]).flatMap(\.prefixes)
        var nested: [[UInt8]] = []
        for prefix in prefixes.sorted(by: { $0.lexicographicallyPrecedes($1) }) {
            while let last = nested.last, !prefix.starts(with: last) { nested.removeLast() }
            nested.append(prefix)
            guard nested.count <= SearchLimits.overlap else {
                throw SearchError(
                    limit: "at most \(SearchLimits.overlap) indexes can cover the same key")
            }
        }
    }

    private func reserve(_ words: [[UInt8]]) throws {
        let bytes: Int = (records + [words]).reduce(0) { $0 + IndexDefinition.byteCount(of: $1) }
        guard bytes <= SearchLimits.catalogBytes else {
            throw SearchError(
                limit: "all definitions and aliases have at most \(SearchLimits.catalogBytes) bytes"
            )
        }
    }
}

// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftSearch

/// The arguments of an `FT.*` command, and the user that has sent it.
///
/// Which keys an index covers depends on the replicated state, so a gateway cannot check the key permissions. It
/// appends the user's name to the command instead, as it does for a script.
struct SearchCall {
    var words: [[UInt8]] = []
    /// The rules for validating the command before it runs. The command itself runs by the store's rules.
    let checkedRules: SearchRules
    let command: CommandID
    /// nil if the user may do everything.
    private let caller: [UInt8]?

    init(_ call: CommandCall) throws {
        var (rest, bytes): (CommandCall, Int) = (call, 0)
        while !rest.isEmpty {
            let word: ByteView = rest.next()
            bytes += 32 + word.count
            guard bytes <= SearchLimits.requestBytes else {
                throw KVError("TOOLARGE the arguments exceed \(SearchLimits.requestBytes) bytes")
            }
            words.append(word.bytes)
        }
        (command, checkedRules) = (call.command, SearchRules(call.semantics))
        caller = command.hasCaller ? words.popLast() : nil
        guard words.count + 1 >= -command.spec.arity else { throw KVError.wrongArity(command) }
        guard command.database == 0 else { throw KVError("ERR only database 0 has indexes") }
    }

    /// Checks the exact number of arguments. The command specs allow extra ones, because the user's name may follow.
    func expect(count: Int) throws(KVError) {
        guard words.count == count else { throw .wrongArity(command) }
    }

    func request(_ rules: SearchRules) throws -> SearchRequest {
        guard command.name != "ft.hybrid" else { return try SearchRequest(hybrid: words) }
        return try SearchRequest(words, isAggregation: command.name == "ft.aggregate", rules: rules)
    }

    /// Finds an index that the caller may use.
    func definition(named name: [UInt8], in store: borrowing KVStore, for access: KeyAccess = .read)
        throws -> IndexDefinition
    {
        let definition: IndexDefinition = try store.search.catalog.definition(named: name)
        try authorize(definition, in: store, for: access)
        return definition
    }

    /// The caller needs a permission for every key that the index could ever cover.
    func authorize(
        _ definition: IndexDefinition, in store: borrowing KVStore, for access: KeyAccess = .read
    )
        throws(KVError)
    {
        guard let caller else { return }
        let unit: Int = CommandUnits.place(of: command, [])
        let semantics: Semantics = store.semantics
        let isAllowed: Bool? = store.users.user(named: caller)?.rules.selectors.contains {
            selector in
            words[0].withView {
                selector.commands.applying(to: command, semantics).allow(unit, [$0])
            }
                && definition.prefixes.allSatisfy { selector.allows(allWith: $0, access) }
        }
        guard isAllowed == true else {
            throw KVError(
                "NOPERM this user may not \(access == .read ? "read" : "delete") all keys with the prefixes of the index \(definition.name.quoted)"
            )
        }
    }
}

extension SearchRules {
    init(_ semantics: Semantics) { self = semantics.has(.release4Search) ? .current : .release3 }
}

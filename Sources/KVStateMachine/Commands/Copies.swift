// SPDX-License-Identifier: Apache-2.0

internal import Raft

extension CommandSpec {
    static let copies: [CommandSpec] = [
        .write(
            170, "rename", 3, [], .generic, since: "1.0.0", "Rename a key", syntax: "key new-key",
            keys: .two,
            complexity: "O(1)", from: 3
        ) { store, call throws(KVError) in
            let (source, target) = (call.key(), call.key())
            guard store.find(source) != nil else { throw .noKey }
            if source.bytes == target.bytes { return .ok }
            store.copy(source, from: 0, to: target, 0)
            store.remove(source)
            return .ok
        },
        .write(
            171, "renamenx", 3, .fast, .generic, since: "1.0.0",
            "Rename a key if the new name is not in use", syntax: "key new-key", keys: .two,
            complexity: "O(1)", from: 3
        ) { store, call throws(KVError) in
            let (source, target) = (call.key(), call.key())
            guard store.find(source) != nil else { throw .noKey }
            guard store.find(target) == nil else { return .integer(0) }
            store.copy(source, from: 0, to: target, 0)
            store.remove(source)
            return .integer(1)
        },
        .write(
            172, "copy", -3, [.denyoom, .expands], .generic, since: "6.2.0", "Copy a key",
            syntax: "source destination [DB database] [REPLACE]",
            keys: .two,
            complexity: "O(1), O(N) for a string with N bytes.", from: 3,
            check: { call throws(KVError) in
                let (source, target) = (call.next(), call.next())
                let options = try CopyOptions(&call)
                guard !(source == target) || options.database != call.command.database else {
                    throw .sameDatabase
                }
                return .small
            }
        ) { store, call throws(KVError) in
            let (source, target) = (call.key(), call.key())
            let database = call.command.database
            let options = try CopyOptions(&call)
            let isThere = store.changeDatabase(database) { $0.find(source) != nil }
            let isTaken = store.changeDatabase(options.database) { $0.find(target) != nil }
            guard isThere, !isTaken || options.replaces else { return .integer(0) }
            let before = store.mark(of: target, in: options.database)
            store.chargeForCopy(of: source, in: database)
            store.copy(source, from: database, to: target, options.database)
            if !store.semantics.isLegacy {
                let cause = Change.Cause(call.command, isFirst: false)
                store.note(target, in: options.database, since: before, by: cause)
            }
            return .integer(1)
        }.spanning.notingOwnChanges,
    ]
}

/// `COPY source destination [DB database] [REPLACE]`
private struct CopyOptions {
    private(set) var database: UInt8
    private(set) var replaces = false

    init(_ call: inout CommandCall) throws(KVError) {
        database = call.command.database
        while !call.isEmpty {
            if call.take("REPLACE") {
                replaces = true
            } else if call.take("DB"), !call.isEmpty {
                database = try call.target()
            } else {
                throw .syntax
            }
        }
    }
}

extension KVStore {
    fileprivate mutating func remove(_ key: Key) {
        guard let position = find(key) else { return }
        remove(key, at: position)
    }

    /// A copy shares the nodes of a collection. Later commands copy what they change, and that is charged here.
    fileprivate func chargeForCopy(of key: Key, in database: UInt8) {
        let tree = withDatabase(database) { $0.peek(key, at: now)?.tree }
        charge(bytes: (tree?.byteCount ?? 0) / 8)
    }

    /// Gives a key what another one has, and its deadline; what it had itself is gone.
    /// - Complexity: O(1), or O(n) for a string with n bytes.
    fileprivate mutating func copy(
        _ source: Key, from database: UInt8, to target: Key, _ other: UInt8
    ) {
        let copied: (entry: Entry, deadline: Int64?)? = changeDatabase(database) { store in
            guard let entry = store.find(source)?.entry else { return nil }
            if entry.isString { store.lookups.pass(bytes: entry.valueLength) }
            let copy = Entry(
                entry, key: target.bytes, revision: store.revision, canExpire: entry.hasDeadline,
                in: store.allocator)
            return (copy, entry.hasDeadline ? entry.deadline : nil)
        }
        guard let copied else { return }
        changeDatabase(other) { store in
            store.remove(target)
            store.adopt(copied.entry, as: target, deadline: copied.deadline)
        }
    }
}

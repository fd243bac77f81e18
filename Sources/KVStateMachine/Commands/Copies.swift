// SPDX-License-Identifier: Apache-2.0

enum CopyCommands: CommandFamily {
    static let all: [CommandSpec] = [
        .write(
            170, "rename", 3, [], .generic, since: "1.0.0", "Rename a key", syntax: "key new-key",
            keys: .two,
            complexity: "O(1)", from: .collections
        ) { keyspace, call throws(KVError) in
            let (source, target) = (call.key(), call.key())
            guard keyspace.find(source) != nil else { throw .noKey }
            if source.bytes == target.bytes { return .ok }
            rename(source, to: target, in: &keyspace)
            return .ok
        }
        .using(.at(1, .take), .at(2, .overwrite))
        .recreating.notifying("rename_from", laterKeys: "rename_to", onRemoval: .event)
        .loading(.metadata),
        .write(
            171, "renamenx", 3, .fast, .generic, since: "1.0.0",
            "Rename a key if the new name is not in use", syntax: "key new-key", keys: .two,
            complexity: "O(1)", from: .collections
        ) { keyspace, call throws(KVError) in
            let (source, target) = (call.key(), call.key())
            guard keyspace.find(source) != nil else { throw .noKey }
            guard keyspace.find(target) == nil else { return .integer(0) }
            rename(source, to: target, in: &keyspace)
            return .integer(1)
        }
        .using(.at(1, .take), .at(2, "OW insert"))
        .recreating.notifying("rename_from", laterKeys: "rename_to", onRemoval: .event)
        .loading(.metadata),
        .storeWrite(
            172, "copy", -3, [.denyoom, .expands], .generic, since: "6.2.0", "Copy a key",
            syntax: "source destination [DB database] [REPLACE]",
            keys: .two,
            complexity: "O(1), O(N) for a string with N bytes.", from: .collections,
            check: { call throws(KVError) in
                let (source, target) = (call.next(), call.next())
                let options = try CopyOptions(&call)
                guard !(source == target) || options.database != call.command.database else {
                    throw .sameDatabase
                }
                return .small
            }
        ) { store, call throws(KVError) in
            try copy(&call, in: &store.databases)
        }.recordingOwnChanges(from: .exactChanges)
            .using(.at(1, .read), .at(2, .overwrite))
            .recreating.notifying("copy_to")
            .loading(.metadata)
            .routed(.copy),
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

extension CopyCommands {
    private static func rename(_ source: Key, to target: Key, in keyspace: inout Keyspace) {
        copy(of: source, as: target, in: &keyspace)?.replace(target, in: &keyspace)
        keyspace.remove(source)
    }

    /// Copies the value and the deadline of a key.
    /// - Complexity: O(1), or O(n) for a string with n bytes.
    private static func copy(of source: Key, as target: Key, in keyspace: inout Keyspace)
        -> KeyCopy?
    {
        guard let entry = keyspace.find(source)?.entry else { return nil }
        if entry.isString { keyspace.lookups.pass(bytes: entry.valueLength) }
        return KeyCopy(
            entry: Entry(
                entry, key: target.bytes, revision: keyspace.revision, canExpire: entry.hasDeadline,
                in: keyspace.allocator), deadline: entry.hasDeadline ? entry.deadline : nil)
    }

    /// `COPY source destination [DB database] [REPLACE]`
    private static func copy(_ call: inout CommandCall, in databases: inout Databases)
        throws(KVError) -> KVReply
    {
        let (source, target): (Key, Key) = (call.key(), call.key())
        let (command, options): (CommandID, CopyOptions) = (call.command, try CopyOptions(&call))
        let exists: Bool = databases.change(command.database) { $0.find(source) != nil }
        let isTaken: Bool = databases.change(options.database) { $0.find(target) != nil }
        guard exists, !isTaken || options.replaces else { return .integer(0) }
        let copy: KeyCopy? = databases.change(command.database) { keyspace in
            // A copy shares the nodes of a collection. Later commands copy what they change, and that is charged here.
            keyspace.charge(bytes: (keyspace.peek(source)?.tree?.byteCount ?? 0) / 8)
            return Self.copy(of: source, as: target, in: &keyspace)
        }
        databases.change(options.database) { keyspace in
            guard keyspace.semantics.has(.exactChanges) else {
                return copy?.replace(target, in: &keyspace) ?? ()
            }
            keyspace.recordingChange(of: target, by: Change.Cause(command, isFirst: false)) {
                copy?.replace(target, in: &$0) ?? ()
            }
        }
        return .integer(1)
    }
}

/// An entry that belongs to no keyspace yet.
private struct KeyCopy {
    let entry: Entry
    let deadline: Int64?

    func replace(_ key: Key, in keyspace: inout Keyspace) {
        keyspace.remove(key)
        keyspace.adopt(entry, as: key, deadline: deadline)
    }
}

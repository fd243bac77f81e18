// SPDX-License-Identifier: Apache-2.0

/// Executes a write with a `FIELDS` clause in slices.
///
/// A command that can be refused because of its fields first checks all of them, so that it changes all or none.
struct FieldUpdate: LongWork {
    private let key: [UInt8]
    private let request: FieldRequest
    private let now: Int64
    private var arguments: KeptArguments
    /// How many fields the current pass has left.
    private var left: Int
    private var isChecking: Bool
    /// True if the checking pass needs no lookups, because the values are too short to exceed the limit of a reply.
    private let isCertainToPass: Bool
    private var hasWritten: Bool = false
    /// The size of the values that the checking pass has found.
    private var replySize: ReplyBudget = ReplyBudget()
    private var replies: [KVReply] = []
    private var hints: HashEditor.Hints = HashEditor.Hints()
    /// Set if the fields are taken in the order of their hashes.
    private var order: ElementOrder?
    private var isSorting: Bool = false

    /// A field with a TTL is two elements, and a change removes and adds both.
    private static let stepsPerChange: Int = 4

    /// Parses a command and looks at its key.
    static func begin(
        _ operation: FieldRequest.Operation, _ call: inout CommandCall, on keyspace: inout Keyspace
    ) throws(KVError) -> any LongWork {
        let key: Key = call.key()
        let request: FieldRequest = try FieldRequest(operation, &call)
        let entry: Entry? = keyspace.find(key)?.entry
        guard entry?.type ?? .hash == .hash else { throw .wrongType }
        if operation == .set, request.conditions.contains(entry == nil ? .xx : .nx) {
            return FinishedWork(reply: .integer(0))
        }
        let bound: Int = operation.returnsValues ? entry?.fieldSizeBound ?? 0 : 0
        var update: FieldUpdate = FieldUpdate(
            request, call, key, valueBound: bound, at: keyspace.now)
        if keyspace.isTiered {
            update.order = ElementOrder(request, call, changing: entry, in: keyspace)
            update.isSorting = update.order != nil
        }
        return update
    }

    private init(
        _ request: FieldRequest, _ call: CommandCall, _ key: Key, valueBound: Int, at now: Int64
    ) {
        self.key = key.bytes.bytes
        self.request = request
        self.now = now
        arguments = KeptArguments(call)
        left = request.fieldCount
        isChecking =
            request.operation.returnsValues || !request.conditions.isDisjoint(with: [.fnx, .fxx])
        isCertainToPass =
            request.operation.returnsValues && valueBound <= KVStore.maximumReplyBytes / left
        if request.operation != .set { replies.reserveCapacity(min(left, 1024)) }
    }

    func isReady(for steps: Int, in keyspace: borrowing Keyspace) -> Bool {
        guard !isSorting else { return true }
        var deadline: Int64?
        if case .at(let time) = request.expiry { deadline = time }
        return keyspace.prepareSlice(changing: key) { hash in
            var rest: KeptArguments = arguments
            func probe(_ count: Int) {
                rest.take { call in
                    for _ in 0..<count {
                        hash.probeField(call.next(), expiringAt: deadline)
                        if request.operation == .set { _ = call.next() }
                    }
                }
            }
            hash.probeHash(at: now)
            let changes: Int = steps / Self.stepsPerChange + 1
            probe(min(left, isChecking ? steps : changes))
            guard isChecking, left < steps else { return }
            rest.rewind()
            probe(min(request.fieldCount, changes))
        }
    }

    mutating func proceed(_ steps: inout Int, on keyspace: inout Keyspace) -> KVReply? {
        guard steps > 0 else { return nil }
        while isSorting {
            sortFields(steps)
            // The first change needs a probe, unless the caller cannot pause.
            guard steps > 1 << 32 else { return nil }
        }
        let (name, semantics): ([UInt8], Semantics) = (key, keyspace.semantics)
        return unsafe name.withUnsafeBytes { bytes in
            let key: Key = unsafe Key(ByteView(bytes))
            var rest: KeptArguments = arguments
            let refusal: KVReply? = keyspace.changeKnownHash(key) { editor in
                rest.take { proceed(&steps, &$0, editor, semantics) }
            }
            arguments = rest
            keyspace.news.hint = EventHint(variant: eventVariant, isUnconditional: hasWritten)
            guard refusal == nil, left == 0 else { return refusal }
            guard request.operation != .set else { return .integer(1) }
            return .array(order?.inOriginalOrder(replies) ?? replies)
        }
    }

    private mutating func sortFields(_ steps: Int) {
        var rest: KeptArguments = arguments
        rest.take { call in
            guard order?.proceed(with: call, steps: steps) == true else { return }
            isSorting = false
            guard let sorted = order?.takeArguments() else { return order = nil }
            arguments = sorted.withView { call.with($0) { KeptArguments($0) } }
        }
    }

    /// - Returns: The reply, if the command is refused.
    private mutating func proceed(
        _ steps: inout Int, _ call: inout CommandCall, _ editor: HashEditor, _ semantics: Semantics
    ) -> KVReply? {
        while steps > 0, left > 0 {
            let name: ByteView = call.next()
            let value: ByteView? = request.operation == .set ? call.next() : nil
            var bytes: Int = name.count
            left -= 1
            if isChecking {
                steps -= 1
                if !isCertainToPass, let refusal = check(editor.find(name), semantics) {
                    return refusal
                }
                if left == 0 { (isChecking, left, call.position) = (false, request.fieldCount, 0) }
            } else {
                steps -= Self.stepsPerChange
                if value != nil { hasWritten = true }
                bytes = 4 * bytes + (value.map { set(name, $0, editor) } ?? update(name, editor))
            }
            steps -= bytes / Semantics.bytesPerStep
        }
        return nil
    }

    private mutating func check(_ field: HashField?, _ semantics: Semantics) -> KVReply? {
        guard request.operation.returnsValues else {
            return request.conditions.contains(field == nil ? .fxx : .fnx) ? .integer(0) : nil
        }
        replySize.add(value: field?.value.count ?? 0)
        return replySize.isTooLarge(semantics) ? .error(.replyTooLarge) : nil
    }

    /// - Returns: How many bytes of values were copied.
    private func set(_ name: ByteView, _ value: ByteView, _ editor: HashEditor) -> Int {
        switch request.expiry ?? .remove {
        case .keep: editor.set(name, value, deadline: editor.find(name)?.deadline)
        case .remove: editor.set(name, value)
        case .at(let deadline) where deadline <= now: editor.remove(name)
        case .at(let deadline): editor.set(name, value, deadline: deadline)
        }
        return value.count
    }

    /// Changes the TTL of a field or deletes the field, and adds its reply.
    /// - Returns: How many bytes of values were copied.
    private mutating func update(_ name: ByteView, _ editor: HashEditor) -> Int {
        let returnsValue: Bool = request.operation.returnsValues
        let slot: HashEditor.Slot = editor.locate(name, &hints)
        guard let field = editor.field(in: slot) else {
            replies.append(returnsValue ? .null : .integer(-2))
            return 0
        }
        let (code, deadline): (Int64, Int64?) = outcome(for: field.deadline)
        replies.append(returnsValue ? .bytes(field.value.bytes) : .integer(code))
        if code == 2 {
            editor.remove(slot)
        } else if code == 1 {
            hasWritten = true
            editor.replace(slot, with: field.value, deadline: deadline)
        }
        return returnsValue || code == 1 ? 2 * field.value.count : 0
    }

    /// What happens to a field that exists.
    /// - Returns: Its new deadline, and the reply of `HEXPIRE` or `HPERSIST`: 2 to delete the field, 1 to change it, less to keep it.
    private func outcome(for old: Int64?) -> (code: Int64, deadline: Int64?) {
        if request.operation == .getAndDelete { return (2, nil) }
        switch request.expiry ?? .keep {
        case .keep: return (0, old)
        case .remove: return (old == nil ? -1 : 1, nil)
        case .at(let new):
            guard request.conditions.allow(replacing: old, with: new) else { return (0, old) }
            return (new <= now ? 2 : 1, new)
        }
    }

    private var eventVariant: EventVariant {
        if request.operation == .getAndDelete { return .deletedFields }
        return switch request.expiry ?? .keep {
        case .keep: .standard
        case .remove: .removedTTL
        case .at(let deadline): deadline <= now ? .deletedFields : .setTTL
        }
    }
}

extension FieldRequest.Operation {
    /// Whether the reply contains the value of each field.
    var returnsValues: Bool { self == .getAndExpire || self == .getAndDelete }
}

extension Entry {
    /// No field of the hash is larger than this. It takes O(1) time, and never needs the disk.
    fileprivate var fieldSizeBound: Int {
        guard let tree else { return valueLength }
        func bound(_ root: TreeNode) -> Int {
            root.branches.lazy.map(\.extent.bytes).max() ?? root.extent.bytes
        }
        return max(bound(tree.root), tree.secondary.map { bound($0.root) } ?? 0)
    }
}

// SPDX-License-Identifier: Apache-2.0

/// What the home knows about a key whose value has stayed in its group, and the calls that it has made on it.
///
/// The ``Workspace`` has a small value of the same type in its place, the *stand-in*.
final class RemoteKey {
    let key: DatabaseKey
    let kind: KeyOutline.Kind
    /// True while the stand-in exists if and only if the key does, with the same type, TTL and last id.
    private(set) var isMirrored: Bool
    /// True while the key and the stand-in are each of ``kind`` or missing.
    private(set) var hasKind: Bool = true
    /// The number of elements, if it is known.
    private(set) var count: Int64?
    /// What the key's group has to run at the `commit`.
    private(set) var writes: [KVCommand] = []
    /// True once the key has been deleted or overwritten. The stand-in is then its value.
    var isReplaced: Bool = false
    var needsValue: Bool = false
    private var calls: [KVCommand] = []
    /// The unused answers from the participant's trial. They are valid only while the calls match those of the trial.
    private var answers: ArraySlice<KeyOutline.Answer>
    private var askedCount: Int = 0
    /// The size of the calls that follow the last call whose reply is needed.
    private(set) var unaskedBytes: Int = 0

    init(_ key: DatabaseKey, _ outline: KeyOutline) {
        (self.key, kind, count, answers) = (key, outline.kind, outline.count, outline.answers[...])
        isMirrored = outline.count != nil
    }

    var question: CallRound.Question? {
        guard needsValue || askedCount > 0 else { return nil }
        return CallRound.Question(
            key: key, calls: KVCommand(atomically: needsValue ? [] : Array(calls[..<askedCount])))
    }

    /// Adds a call.
    ///
    /// - Returns: Its result, if the key's group has tried the same calls.
    @discardableResult
    func add(_ call: KVCommand) -> KeyOutline.Answer? {
        if let next = answers.first, next.call != call.encoded { answers = [] }
        let answer: KeyOutline.Answer? = answers.popFirst()
        calls.append(call)
        unaskedBytes += call.byteCount + 16
        guard !call.isRead else { return answer }
        if answer?.reply?.isError != true { writes.append(call) }
        follow(call)
        return answer
    }

    /// Adds all calls so far to the ``question``, so that the key's group answers them in the next round.
    func ask() { (askedCount, unaskedBytes) = (calls.count, 0) }

    /// Call it when the stand-in has been removed, or created again.
    func noteStandIn(of other: KeyOutline.Kind?) {
        (isMirrored, count) = (false, nil)
        if other ?? kind != kind { hasKind = false }
    }

    private func follow(_ write: KVCommand) {
        let effect: CallEffect = CallEffect(write)
        if case .pushes(let added) = effect, kind == .list {
            return count = count.map { $0 &+ Int64(added) }
        }
        guard effect != .changesTTL else { return }
        count = nil
        if effect != .adds(kind), effect != .appends { isMirrored = false }
        if write.id.spec.group != group { hasKind = false }
    }

    private var group: CommandSpec.Group? {
        switch kind {
        case .other: nil
        case .list: .list
        case .set: .set
        case .sortedSet: .sortedSet
        case .hash: .hash
        case .stream: .stream
        }
    }
}

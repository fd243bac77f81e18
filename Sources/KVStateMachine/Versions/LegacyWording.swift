// SPDX-License-Identifier: Apache-2.0

extension KVError {
    /// The errors that machine version 9 rewords, each with its text under earlier versions.
    ///
    /// Scripts can store an error text and sessions keep replies, so the old texts must never change.
    static let legacyWordings: [(current: KVError, legacy: String)] = [
        (commandTooLarge, "TOOLARGE a command may have 66060288 bytes"),
        (replyTooLarge, "TOOLARGE an answer may have 67108864 bytes"),
        (tooLarge(limit: KVStore.maximumKeyBytes), "TOOLARGE a key may have 65535 bytes"),
        (tooLarge(limit: KVStore.maximumValueBytes), "TOOLARGE a value may have 33554432 bytes"),
        (replyGone, "REPLYGONE carried out; all answers of a transaction may have 67108864 bytes"),
        (
            patternTooLong,
            "ERR the pattern takes too long to compare with one of the names; use a shorter one"
        ),
        (tooManyMembers, "ERR at most 16777216 members at once"),
        (tooManyBits, "ERR at most 1073741824 bytes at once"),
        (tooManyBitFields, "ERR at most 4096 operations at once"),
        (tooManyStreams, "ERR at most 1024 streams can be read at once"),
        (tooManyMessages, "ERR a script may publish 67108864 bytes"),
        (tooManyRules, "TOOLARGE the rules of a user may have 16384 bytes"),
        (tooManyRulesInTotal, "TOOLARGE the rules of all users may have 1048576 bytes"),
        (
            lastAdministrator,
            "ERR nobody would be left who is on, has a password and may change users (+acl); nothing was changed"
        ),
    ]
}

extension Semantics {
    /// Rewords an error reply of the store as the active machine version requires.
    ///
    /// Do not use it for a script's result, whose text belongs to the user.
    func worded(_ reply: KVReply) -> KVReply {
        guard lacks(.plainErrorTexts), case .error(let error) = reply,
            let wording = KVError.legacyWordings.first(where: { $0.current == error })
        else { return reply }
        return .error(KVError(wording.legacy))
    }
}

// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftLua

extension LuaReply {
    /// The answer to `redis.acl_check_cmd`.
    /// - Parameter caller: nil if the user is unrestricted.
    static func permission(of caller: User?, for words: LuaWords, in store: borrowing KVStore)
        -> LuaReply
    {
        let invalid: String = "Invalid command passed to"
        func refusal(_ text: String) -> LuaReply {
            .error(Array("ERR \(text) redis.acl_check_cmd()".utf8))
        }
        guard let command = CommandID(named: words[0]), store.scripting.knows(command) else {
            return refusal(invalid)
        }
        guard store.scripting.accepts(command, wordCount: words.count) else {
            return refusal(
                store.semantics.has(.redis8Scripting) ? "Wrong number of args for" : invalid)
        }
        return .boolean(caller?.refusal(of: command, Array(words), store.semantics) == nil)
    }
}

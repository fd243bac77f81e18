// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine

extension KVReply {
    static func text(_ text: String) -> KVReply { .bytes(Array(text.utf8)) }

    static func number(_ number: some BinaryInteger) -> KVReply {
        .integer(Int64(clamping: number))
    }

    static func map(_ fields: KeyValuePairs<String, KVReply>) -> KVReply {
        .grouped(fields.flatMap { [.text($0), $1] }, .map)
    }
}

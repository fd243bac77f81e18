// SPDX-License-Identifier: Apache-2.0

package import KVStateMachine

extension KVReply {
    package static func text(_ text: String) -> KVReply { .bytes(Array(text.utf8)) }

    package static func number(_ number: some BinaryInteger) -> KVReply {
        .integer(Int64(clamping: number))
    }

    package static func map(_ fields: KeyValuePairs<String, KVReply>) -> KVReply {
        .grouped(fields.flatMap { [.text($0), $1] }, .map)
    }
}

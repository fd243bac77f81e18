// SPDX-License-Identifier: Apache-2.0

import KVStateMachine
import RESP

/// Answers a read command in a database, from a state that the simulator inspects directly.
typealias StoreQuery = (_ database: UInt8, _ command: [String]) -> Value

extension KVStore {
    /// The reply that a RESP2 client would get to a read command.
    borrowing func query(_ database: UInt8, _ command: [String]) -> Value {
        do throws(KVError) {
            return Value(answer(try KVCommand(command.map { Array($0.utf8) }, database: database)))
        } catch {
            preconditionFailure("invalid command \(command): \(error)")
        }
    }
}

extension Value {
    fileprivate init(_ reply: KVReply) {
        self =
            switch reply {
            case .integer(let number): .integer(number)
            case .bytes(let bytes), .marked(let bytes, _): .bulk(bytes)
            case .array(let items), .grouped(let items, _): .array(items.map { Value($0) })
            case .error(let error): .error(String(decoding: error.text, as: UTF8.self))
            case .null, .noArray, .unmet: .null
            case .ok, .type, .double, .published, .boolean: .simpleString("\(reply)")
            }
    }
}

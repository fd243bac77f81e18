// SPDX-License-Identifier: Apache-2.0

import KVStateMachine
import RESP
import Raft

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

    /// The reply to `FT.SEARCH`, as if this were the only group.
    borrowing func search(_ arguments: [String]) -> Value {
        let reply: Value = query(0, ["FT.SEARCH"] + arguments)
        guard case .bulk(let part) = reply, let id = CommandID(named: Array("ft.search".utf8))
        else { return reply }
        var writer: ByteWriter = ByteWriter()
        for argument in arguments { writer.write(counted: Array(argument.utf8)) }
        return Value(SearchMerge.reply(to: id, writer.bytes, from: [part[...]]))
    }
}

extension Value {
    init(_ reply: KVReply) {
        self =
            switch reply {
            case .integer(let number): .integer(number)
            case .bytes(let bytes), .marked(let bytes, _): .bulk(bytes)
            case .array(let items): .array(items.map { Value($0) })
            case .grouped(let items, let grouping):
                Value(KVReply.variant(of: items, grouping, isRESP3: false) ?? .array(items))
            case .error(let error): .error(String(decoding: error.text, as: UTF8.self))
            case .null, .noArray, .unmet: .null
            case .type(let type): .simpleString(type.name)
            case .ok, .double, .published, .boolean: .simpleString("\(reply)")
            }
    }
}

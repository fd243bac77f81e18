// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVStateMachine
internal import RESP
internal import Raft

/// Owns the replies of several groups to `DBSIZE`, `KEYS`, `RANDOMKEY`, `WAIT`, a search or a flush, and combines them.
final class FanOut {
    let request: RoutedRequest
    private var missingCount: Int
    /// The encoded replies to a read.
    private var parts: [[UInt8]] = []
    /// The smallest numbers in the replies to `WAIT` or `WAITAOF`.
    private var durable: KVReply?
    private let owners: SlotOwners
    private var failure: Reply?
    private(set) var isRedirected: Bool = false

    init(_ request: RoutedRequest, partCount: Int, _ owners: SlotOwners) {
        self.owners = owners
        self.request = request
        missingCount = partCount
    }

    func makePart() -> RoutedRequest {
        // A flush with an identity gets here only before machine version 16, and has no slot for its retry record.
        let part: RoutedRequest = RoutedRequest(
            reply: request.reply, version: request.version, body: request.body,
            details: request.target == .writtenGroups ? request.details : nil,
            bytes: request.bytes, target: request.target, isForwarded: true)
        part.fanOut = self
        return part
    }

    /// Makes a part that is a write of its own.
    func makePart(_ command: KVCommand) -> RoutedRequest {
        let logged: LogCommand = LogCommand(
            id: command.id, makesDataGrow: false, expands: false, hasScripts: false)
        let part: RoutedRequest = RoutedRequest(
            reply: request.reply, version: request.version, body: .log(logged), details: nil,
            bytes: command.encoded, target: request.target, isForwarded: true)
        part.fanOut = self
        return part
    }

    /// - Returns: True if that was the last reply.
    func add(_ reply: Reply, _ payload: UnsafeRawBufferPointer, to part: RoutedRequest) -> Bool {
        switch reply {
        case .short(.encoded(let range)): parts.append(unsafe Array(payload[range]))
        case .buffer(let bytes): parts.append(bytes)
        case .spooled(let spooled): return unsafe add(spooled.loaded, payload, to: part)
        case .short:
            if request.flush != nil { cover(.flushPartDone) }
            if let database = part.body.commandID?.database, database != 0 {
                request.flush?.finish(database: database)
            } else {
                request.flush?.finish(part.link?.group ?? .directory, owners)
            }
        case .output(let output) where request.target == .writtenGroups:
            durable = Self.smaller(durable ?? output, output)
        case .redirected: isRedirected = true
        case .lent, .output, .failed, .refused, .revisions:
            if request.flush != nil, case .failed(.outcomeUnknown) = reply {
                cover(.flushPartInDoubt)
            }
            if case .failed(.outcomeUnknown) = failure { break }
            failure = reply
        }
        missingCount -= 1
        return missingCount == 0
    }

    /// The combined reply; nil if the request has to be sent again, or to further groups.
    /// - Parameter number: Any number, which chooses among the replies to `RANDOMKEY`.
    func reply(choosingBy number: UInt64) -> Reply? {
        guard case .read(let command, _) = request.body else {
            guard let flush = request.flush else {
                return failure ?? (isRedirected ? nil : durable.map(Reply.output))
            }
            guard failure != nil else { return flush.isComplete ? .short(.ok) : nil }
            if flush.hasBegun { cover(.flushHalfDone) }
            return flush.hasBegun ? .failed(.outcomeUnknown) : failure
        }
        if failure != nil || isRedirected { return failure }
        return .buffer(
            Self.combine(parts, of: command, version: request.version, choosingBy: number))
    }

    /// Takes the results of a search that has succeeded in all groups. Each is a bulk string.
    func takeMerge() -> SearchMerge? {
        guard case .read(let command, _) = request.body, command.spec.usesIndexes, failure == nil,
            !isRedirected
        else { return nil }
        let contents: [ArraySlice<UInt8>] = exchange(&parts, with: []).map {
            $0.drop { $0 != UInt8(ascii: "\n") }.dropFirst().dropLast(2)
        }
        return SearchMerge(command, request.bytes, parts: contents)
    }

    /// Gives a read up.
    /// - Parameter error: nil if it will be sent again.
    func cancel(with error: KVError?) {
        isRedirected = true
        failure = failure ?? error.map { .refused($0.text) }
    }

    private static func smaller(_ a: KVReply, _ b: KVReply) -> KVReply {
        if case (.integer(let a), .integer(let b)) = (a, b) { return .integer(min(a, b)) }
        if case (.array(let a), .array(let b)) = (a, b) { return .array(zip(a, b).map(smaller)) }
        return b
    }

    static func combine(
        _ parts: [[UInt8]], of command: CommandID, version: ProtocolVersion,
        choosingBy number: UInt64
    ) -> [UInt8] {
        let writer: ReplyWriter = ReplyWriter(version: version)
        var out: [UInt8] = []
        // Each reply starts with a type, a number and a line break.
        let heads: [ArraySlice<UInt8>] = parts.map { $0.prefix { $0 != UInt8(ascii: "\r") } }
        let counts: [Int] = heads.map { Int(String(decoding: $0.dropFirst(), as: UTF8.self)) ?? -1 }
        switch command.name {
        case "dbsize": writer.integer(Int64(counts.reduce(0, +)), to: &out)
        case "keys":
            writer.beginArray(counts.reduce(0, +), to: &out)
            for (part, head) in zip(parts, heads) { out += part.dropFirst(head.count + 2) }
        case _:
            let keys: [[UInt8]] = zip(parts, counts).filter { $0.1 >= 0 }.map(\.0)
            if keys.isEmpty {
                writer.null(to: &out)
            } else {
                out = keys[Int(number % UInt64(keys.count))]
            }
        }
        return out
    }
}

// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import RESP
import Testing

@testable import KVGateway
@testable import KVStateMachine

@Suite struct `Long answers` {
    @Test(.slow, arguments: [ProtocolVersion.resp2, .resp3])
    func `written in parts they are what they are written at once`(version: ProtocolVersion) throws
    {
        let kv = StoreBench()
        for number in 0..<3000 { try kv.run("ZADD z \(number) member\(number)") }
        let words = (0..<30_000).map { KVReply.bytes("\($0)".bytes) }
        let members = kv.store.answer(
            try KVCommand("ZRANGE", "z", "0", "-1", "WITHSCORES"))
        let answer = KVAnswer.array([
            .reply(.grouped(words, .pairs)), .reply(members), .reply(.integer(3)),
            .reply(.array([.array([.null, .grouped(words, .map)]), .ok])), .array([]),
            .reply(.byProtocol(resp2: .array(words), resp3: .array([.array(words)]))),
        ])
        let writer = ReplyWriter(version: version)
        var whole: [UInt8] = []
        writer.append(answer, to: &whole)
        let writing = AnswerWriting(answer, writer)
        var parts = 1
        while !writing.proceed() { parts += 1 }
        #expect(writing.bytes == whole)
        #expect(parts > 3)
    }
}

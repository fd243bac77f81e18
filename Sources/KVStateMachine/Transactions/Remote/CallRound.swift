// SPDX-License-Identifier: Apache-2.0

package import Raft

/// One run of the home's commands. The home needs another if it had to guess the reply to a call on a ``RemoteKey``.
///
/// Each round is a transaction with its own id, and takes over the locks of the previous one.
package struct CallRound: Sendable {
    /// What the home needs to know about a key.
    struct Question {
        let key: DatabaseKey
        /// The calls whose replies it needs, as a `MULTI` block. Without any, it needs the value.
        let calls: KVCommand

        var needsValue: Bool { calls.byteCount == KVCommand.numberBytes }
    }

    package var number: UInt8 = 0
    /// The time of round 0 on the directory's clock, at which the later rounds run too.
    var time: Int64 = 0
    var questions: [Question] = []
    /// The replies to `TIME` in the earlier rounds. Only the home gets them.
    var readings: RoundReadings = RoundReadings()

    /// From this round on, each key with a question is shipped. After twice as many rounds, all keys are.
    static var limit: UInt8 { 16 }
    /// The round at which a batch gives up. The samples have stopped growing, so each further round may settle only one
    /// call.
    static var batchLimit: UInt8 { 8 }

    /// True if a value is too large to ship unless the home asks for it.
    func keeps(_ entry: Entry) -> Bool {
        let isCollection: Bool = KeyOutline.Kind(entry) != .other
        return entry.contentBytes
            > (isCollection && number < 4
                ? TransactionLimits.smallCollectionBytes : TransactionLimits.standInBytes)
    }

    /// How many elements from each end of a collection the home gets, so that it guesses better.
    var sampleCount: Int { number < 2 ? 0 : 1 << (2 * min(Int(number), 7)) }
}

extension TransactionID {
    /// The id of the next ``CallRound``.
    package var next: TransactionID { TransactionID(time: time &+ 1, nonce: nonce) }
}

extension TransactionStep.Prepare {
    /// The round that the home has refused, and whose lock this step takes over.
    package var predecessor: TransactionID? {
        round?.number ?? 0 > 0 ? TransactionID(time: id.time &- 1, nonce: id.nonce) : nil
    }
}

extension CallRound: WireCodable {
    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        let head: UInt8 = try reader.read()
        try self.init(
            number: head & ~Self.hasReadings, time: reader.time(), questions: reader.field())
        if head & Self.hasReadings != 0 { readings = try reader.field() }
    }

    /// This bit of the number says that the readings follow the questions.
    private static var hasReadings: UInt8 { 0x80 }

    package func write(to writer: inout ByteWriter) {
        writer.write(fields: number | (readings.isEmpty ? 0 : Self.hasReadings), time, questions)
        if !readings.isEmpty { readings.write(to: &writer) }
    }
}

extension CallRound.Question: WireCodable {
    init(from reader: inout ByteReader) throws(DecodingFailure) {
        try self.init(key: reader.key(), calls: reader.transaction())
    }

    func write(to writer: inout ByteWriter) {
        key.write(to: &writer)
        writer.write(command: calls)
    }
}

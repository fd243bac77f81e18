// SPDX-License-Identifier: Apache-2.0

/// The header of an encoded ``SessionTable``. It is rewritten when another group takes the table over, such as one that
/// is restored from a backup.
///
/// Format 3 adds the skipped commands to format 2. In format 4, the header is also followed by a
/// 4-byte length and a ``StandbyState``. Formats 5 to 7 are formats 2 to 4 for a table that ends with
/// ``UnfinishedCommands``.
struct SessionHeader {
    var skipped: [CommandPosition]
    var nextSession: UInt64
    let graceEnd: ClusterTime
    let lastSweep: ClusterTime
    let time: ClusterTime
    var streams: MemberStreams
    var hasStandbyState: Bool
    let hasUnfinishedCommands: Bool

    func write(to writer: inout ByteWriter) {
        let format: UInt8 = hasStandbyState ? 4 : skipped.isEmpty ? 2 : 3
        writer.write(hasUnfinishedCommands ? format + 3 : format)
        if format > 2 { writer.write(UInt32(skipped.count)) }
        for command in skipped { writer.write(position: command) }
        writer.write(nextSession)
        for moment in [graceEnd, lastSweep, time] { writer.write(moment.milliseconds) }
        streams.write(to: &writer)
    }
}

extension SessionHeader {
    init(from reader: inout ByteReader) throws(DecodingFailure) {
        let number: UInt8 = try reader.read()
        guard 2...7 ~= number else {
            throw DecodingFailure(
                "sessions in format 2 to 7, not \(number)", at: reader.position - 1)
        }
        let format: UInt8 = number > 4 ? number - 3 : number
        var skipped: [CommandPosition] = []
        for _ in 0..<(format > 2 ? try reader.read(UInt32.self) : 0) {
            skipped.append(try reader.readPosition())
        }
        self.init(
            skipped: skipped, nextSession: try reader.read(),
            graceEnd: ClusterTime(milliseconds: try reader.read()),
            lastSweep: ClusterTime(milliseconds: try reader.read()),
            time: ClusterTime(milliseconds: try reader.read()),
            streams: try MemberStreams(from: &reader), hasStandbyState: format == 4,
            hasUnfinishedCommands: number > 4)
    }
}

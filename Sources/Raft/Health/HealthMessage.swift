// SPDX-License-Identifier: Apache-2.0

/// What the members tell each other about their progress and their links. The first byte is 1 for a report and 2 for a
/// probe.
package enum HealthMessage: Sendable, Equatable {
    case report(HealthReport)
    /// Padding on the bulk channel, which tests whether long messages arrive in time.
    case probe(number: UInt32, byteCount: Int)

    init(from reader: inout ByteReader) throws(DecodingFailure) {
        switch try reader.read(UInt8.self) {
        case 1: self = .report(try HealthReport(from: &reader))
        case 2:
            self = .probe(
                number: try reader.read(), byteCount: try reader.skip(reader.remaining).count)
        case _: throw DecodingFailure("a health report or a probe", at: reader.position - 1)
        }
    }

    func write(to writer: inout ByteWriter) {
        switch self {
        case .report(let report):
            writer.write(UInt8(1))
            report.write(to: &writer)
        case .probe(let number, let byteCount):
            writer.write(UInt8(2))
            writer.write(number)
            writer.bytes += [UInt8](repeating: 0, count: byteCount)
        }
    }
}

/// The state of a link, as its receiver sees it.
enum LinkState: UInt8, Sendable {
    /// The link cannot be judged, because its sender runs an older release, is starting, or has just stopped.
    case unknown
    /// Health reports arrive over the link, but no recent probe has shown that long messages arrive quickly.
    case open
    /// A recent probe has shown that long messages arrive quickly over the link.
    case verified
    /// Health reports arrive over the link, but late or without the long probe messages that they announce.
    case blocked
    /// No message arrives over the link.
    case silent

    var isWorking: Bool { self == .open || self == .verified }
}

/// One member's periodic health report to another. The fields are encoded in this order.
package struct HealthReport: Sendable, Equatable {
    struct Link: Sendable, Equatable {
        let sender: MemberID
        let state: LinkState
    }

    var progress: ApplyProgress
    var cause: DegradedMember.Cause?
    /// True if all members should test their links with long probe messages.
    var wantsProbes: Bool
    /// The state of each link from a peer to the reporting member.
    var links: [Link]
    /// The number of the last link probe sent to the receiver of this report; 0 if there is none.
    var probe: UInt32 = 0
    /// The extra time that the announced link probe may take, because a large entry is ahead of it.
    var probeGrace: Interval = .seconds(0)
    /// True while the reporting member still waits for a link probe that the receiver of this report has announced.
    var awaitsProbe: Bool = false
    var sentAt: MonotonicTime = .zero
    /// The ``sentAt`` of the last health report that came from this report's receiver, plus the time since that report
    /// arrived; zero if none has. The receiver subtracts it from its own clock to get the round-trip time.
    var echo: MonotonicTime = .zero

    func state(from sender: MemberID) -> LinkState {
        links.first { $0.sender == sender }?.state ?? .unknown
    }
}

extension HealthReport {
    init(from reader: inout ByteReader) throws(DecodingFailure) {
        progress = ApplyProgress(
            index: try LogIndex(from: &reader), nanoseconds: try reader.read(),
            origin: try LogIndex(from: &reader))
        let number: UInt8 = try reader.read()
        cause = number == 0 ? nil : DegradedMember.Cause(number: number)
        wantsProbes = try Bool(from: &reader)
        links = []
        for _ in 0..<(try reader.read(UInt8.self)) {
            guard let sender = MemberID(UInt64(try reader.read(UInt16.self))),
                let state = LinkState(rawValue: try reader.read())
            else {
                throw DecodingFailure("the state of a link", at: reader.position)
            }
            links.append(Link(sender: sender, state: state))
        }
        probe = try reader.read()
        probeGrace = Interval(nanoseconds: try reader.read())
        awaitsProbe = try Bool(from: &reader)
        sentAt = MonotonicTime(nanoseconds: try reader.read())
        echo = MonotonicTime(nanoseconds: try reader.read())
    }

    func write(to writer: inout ByteWriter) {
        writer.write(progress.index.rawValue)
        writer.write(progress.nanoseconds)
        writer.write(progress.origin.rawValue)
        writer.write(cause?.number ?? 0)
        wantsProbes.write(to: &writer)
        writer.write(UInt8(clamping: links.count))
        for link in links.prefix(255) {
            writer.write(link.sender.rawValue)
            writer.write(link.state.rawValue)
        }
        writer.write(probe)
        writer.write(probeGrace.nanoseconds)
        awaitsProbe.write(to: &writer)
        writer.write(sentAt.nanoseconds)
        writer.write(echo.nanoseconds)
    }
}

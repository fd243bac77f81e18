// SPDX-License-Identifier: Apache-2.0

/// The status that a leader and a follower exchange while one of them is halted at a command that keeps crashing it.
package struct HaltReport: Sendable, Equatable {
    /// What a halted member knows about the command that keeps crashing it.
    struct Evidence: Sendable, Equatable {
        var position: CommandPosition
        var isSkippable: Bool
        var wasKilled: Bool
        var neverCompleted: Bool
        /// True if the member is about to retry the crashing command or to install a snapshot. Its crashes then do not
        /// count toward skipping the command.
        var isMovingOn: Bool
        /// True while an operator on the member asks to skip the crashing command.
        var wantsSkip: Bool
    }

    package var term: Term
    /// The sender's incarnation.
    var stream: StreamID
    package var applied: LogIndex
    var commit: LogIndex
    var lastIndex: LogIndex
    /// What the sender knows about the command that keeps crashing it; nil if the sender is not halted.
    var evidence: Evidence?
    /// The newest incarnation of this report's receiver from which the sender has a halt report. This tells a restarted
    /// receiver that the sender now ignores the reports of its earlier incarnations.
    var acknowledged: StreamID = StreamID(rawValue: 0)
    /// How the sender expects to get past the crashing command, if it is halted at one.
    var resolution: Halt.Resolution = .noLeader
}

extension HaltReport: WireCodable {
    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        term = try Term(from: &reader)
        stream = StreamID(rawValue: try reader.read())
        applied = try LogIndex(from: &reader)
        commit = try LogIndex(from: &reader)
        lastIndex = try LogIndex(from: &reader)
        acknowledged = StreamID(rawValue: try reader.read())
        guard try Bool(from: &reader) else { return }
        evidence = Evidence(
            position: try reader.readPosition(), isSkippable: try Bool(from: &reader),
            wasKilled: try Bool(from: &reader), neverCompleted: try Bool(from: &reader),
            isMovingOn: try Bool(from: &reader), wantsSkip: try Bool(from: &reader))
        resolution = try Halt.Resolution(from: &reader)
    }

    package func write(to writer: inout ByteWriter) {
        writer.write(term.rawValue)
        writer.write(stream.rawValue)
        for index in [applied, commit, lastIndex] { writer.write(index.rawValue) }
        writer.write(acknowledged.rawValue)
        (evidence != nil).write(to: &writer)
        guard let evidence else { return }
        writer.write(position: evidence.position)
        let flags: [Bool] = [
            evidence.isSkippable, evidence.wasKilled, evidence.neverCompleted, evidence.isMovingOn,
            evidence.wantsSkip,
        ]
        for flag in flags { flag.write(to: &writer) }
        resolution.write(to: &writer)
    }
}

extension Halt.Resolution {
    fileprivate init(from reader: inout ByteReader) throws(DecodingFailure) {
        func member() throws(DecodingFailure) -> MemberID {
            guard let id = MemberID(UInt64(try reader.read(UInt16.self))) else {
                throw DecodingFailure("a member id", at: reader.position - 2)
            }
            return id
        }
        func members() throws(DecodingFailure) -> [MemberID] {
            var members: [MemberID] = []
            for _ in 0..<(try reader.read(UInt16.self)) { members.append(try member()) }
            return members
        }
        switch try reader.read(UInt8.self) {
        case 0: self = .noLeader
        case 1: self = .waiting(for: try members())
        case 2: self = .retrying
        case 3: self = .installingSnapshot(from: try member())
        case 4: self = .skipping
        case 5:
            self = .needsOperator(
                Halt.Risks(
                    unreachable: try members(), unproven: try members(), killed: try members(),
                    hasRemovedMember: try Bool(from: &reader)))
        case 6: self = .cannotSkip
        case let tag: throw DecodingFailure("a resolution, not \(tag)", at: reader.position - 1)
        }
    }

    fileprivate func write(to writer: inout ByteWriter) {
        func write(_ tag: UInt8, _ lists: [MemberID]...) {
            writer.write(tag)
            for members in lists {
                writer.write(UInt16(members.count))
                for member in members { writer.write(member.rawValue) }
            }
        }
        switch self {
        case .noLeader: write(0)
        case .waiting(let members): write(1, members)
        case .retrying: write(2)
        case .installingSnapshot(let member):
            write(3)
            writer.write(member.rawValue)
        case .skipping: write(4)
        case .needsOperator(let risks):
            write(5, risks.unreachable, risks.unproven, risks.killed)
            risks.hasRemovedMember.write(to: &writer)
        case .cannotSkip: write(6)
        }
    }
}

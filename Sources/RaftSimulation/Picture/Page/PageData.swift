// SPDX-License-Identifier: Apache-2.0

internal import Raft
internal import SwiftRaftJSON

/// Encodes a recording for the timeline page's script, as flat lists of numbers with several fields per item.
///
/// Times are in nanoseconds, and each is a delta from the previous item's time. The end of a span is given as its
/// length, or -1 if it has not ended. A member is its index in the member list, or -1 for none. Texts and names are
/// indexes into tables.
struct PageData {
    private let recording: SimulationRecording
    private var texts = TextTable()

    /// The recording as JSON.
    /// - Complexity: O(*n*) in the recording.
    static func json(of recording: SimulationRecording) -> String {
        var data = PageData(recording: recording)
        return data.json().text(.script)
    }

    private init(recording: SimulationRecording) { self.recording = recording }

    private mutating func json() -> JSON {
        // Encoding these lists fills the table of texts, so do it before that table is written.
        let lists: [(name: String, numbers: [Int64])] = [
            ("states", states()), ("progress", progress()), ("messages", messages()),
            ("disk", disk()), ("calls", calls()), ("faults", faults()), ("notes", notes()),
        ]
        let head: [(name: String, value: JSON)] = [
            ("members", .array(recording.members.map { .integer($0.rawValue) })),
            ("begin", .integer(recording.begin.nanoseconds)),
            ("end", .integer(recording.end.nanoseconds)),
            ("failure", recording.failure.map(Self.json) ?? .null),
            ("omissions", .array(recording.omissions.map(Self.json))),
            ("stateNames", Self.names(SimulationRecording.State.allCases)),
            ("topics", Self.names(SimulationRecording.Topic.allCases)),
            ("noteKinds", Self.names(SimulationRecording.Note.Kind.allCases)),
            ("texts", .array(texts.texts.map { .string($0) })),
        ]
        return .object(head + lists.map { ($0.name, Self.array($0.numbers)) })
    }

    /// Formats numbers directly as the text of a JSON array. Millions of them take much less memory
    /// as text than as JSON values.
    private static func array(_ numbers: [Int64]) -> JSON {
        .verbatim("[\(numbers.lazy.map { String($0) }.joined(separator: ","))]")
    }

    private static func names(_ cases: [some RawRepresentable<String>]) -> JSON {
        .array(cases.map { .string($0.rawValue) })
    }

    private static func json(_ omission: SimulationRecording.Omission) -> JSON {
        [
            "what": .string(omission.what), "count": .integer(omission.count),
            "before": .integer(omission.before.nanoseconds),
        ]
    }

    private static func json(_ end: SimulationRecording.Failure) -> JSON {
        [
            "time": .integer(end.time.nanoseconds), "property": .string(end.failure.property),
            "found": .string(end.failure.found), "expected": .string(end.failure.expected),
        ]
    }

    // MARK: Numbers

    private func position(_ id: MemberID?) -> Int64 {
        Int64(id.flatMap { recording.members.firstIndex(of: $0) } ?? -1)
    }

    private func term(_ term: Term?) -> Int64 { term.map { Int64($0.rawValue) } ?? -1 }

    private mutating func text(_ text: String) -> Int64 { Int64(texts.number(of: text)) }

    /// Encodes each time in a list as its difference from the previous one.
    private struct Clock {
        var last: Int64 = 0

        mutating func step(to time: Interval) -> Int64 {
            let now = Int64(time.nanoseconds)
            defer { last = now }
            return now - last
        }
    }

    private static func length(from begin: Interval, to end: Interval?) -> Int64 {
        end.map { Int64($0.nanoseconds) - Int64(begin.nanoseconds) } ?? -1
    }

    private static func place<Case: CaseIterable & Equatable>(_ value: Case) -> Int64 {
        Int64(Case.allCases.prefix { $0 != value }.count)
    }

    // MARK: Lists

    /// Encodes each period that a member spent in one role or state as: member, state, term, leader, begin, length.
    private func states() -> [Int64] {
        var clock = Clock()
        return recording.states.flatMap { span in
            [
                position(span.member), Self.place(span.state), term(span.term),
                position(span.leader), clock.step(to: span.begin),
                Self.length(from: span.begin, to: span.end),
            ]
        }
    }

    /// Encodes each sample of log positions as: member, time, last index, durable index, commit index, applied index.
    private func progress() -> [Int64] {
        var clock = Clock()
        return recording.progress.flatMap { sample in
            [
                position(sample.member), clock.step(to: sample.time),
                Int64(sample.last.rawValue), Int64(sample.durable.rawValue),
                Int64(sample.commit.rawValue), Int64(sample.applied.rawValue),
            ]
        }
    }

    /// Encodes each message as nine numbers.
    ///
    /// They are: sender, recipient, send time, latency (-1 if lost, -2 if in flight), 1 if a duplicate, topic, text,
    /// term, size in bytes.
    private mutating func messages() -> [Int64] {
        var clock = Clock()
        var numbers: [Int64] = []
        for message in recording.messages {
            let flight: Int64 =
                switch message.fate {
                case .arrived(let time): Self.length(from: message.sent, to: time)
                case .lost: -1
                case .underWay: -2
                }
            numbers += [
                position(message.from), position(message.to), clock.step(to: message.sent), flight,
                message.isCopy ? 1 : 0, Self.place(message.topic), text(message.text),
                term(message.term), Int64(message.byteCount),
            ]
        }
        return numbers
    }

    /// Encodes each disk job as: member, 1 if a read, text, begin, length, outcome, error text or -1.
    private mutating func disk() -> [Int64] {
        var clock = Clock()
        var numbers: [Int64] = []
        for job in recording.diskJobs {
            let (outcome, error): (Int64, Int64) =
                switch job.outcome {
                case .waiting: (0, -1)
                case .done: (1, -1)
                case .failed(let error): (2, text(error))
                case .cutOff: (3, -1)
                }
            numbers += [
                position(job.member), job.isRead ? 1 : 0, text(job.text),
                clock.step(to: job.begin), Self.length(from: job.begin, to: job.end), outcome,
                error,
            ]
        }
        return numbers
    }

    /// Encodes each client call as eleven numbers.
    ///
    /// They are: call id, kind of caller, caller's number, member, 1 if a read, text, begin, length, outcome, log
    /// index, answer text or -1.
    private mutating func calls() -> [Int64] {
        var clock = Clock()
        var numbers: [Int64] = []
        for call in recording.calls {
            let (outcome, index): (Int64, UInt64) =
                switch call.outcome {
                case .waiting: (0, 0)
                case .applied(let index): (1, index.rawValue)
                case .answered(let index): (2, index.rawValue)
                case .rejected: (3, 0)
                case .unknown: (4, 0)
                case .unavailable: (5, 0)
                }
            let (caller, number): (Int64, Int64) =
                switch call.caller {
                case .hand: (0, -1)
                case .client(let number): (1, Int64(number))
                case .server(let round): (2, Int64(round))
                }
            numbers += [
                Int64(call.id.rawValue), caller, number, position(call.member),
                call.isRead ? 1 : 0, text(call.text), clock.step(to: call.begin),
                Self.length(from: call.begin, to: call.end), outcome, Int64(index),
                call.answer.map { text($0) } ?? -1,
            ]
        }
        return numbers
    }

    /// Encodes each fault as: text, begin, length, member count, the members, link count, each link's two ends.
    private mutating func faults() -> [Int64] {
        var clock = Clock()
        var numbers: [Int64] = []
        for fault in recording.faults {
            numbers += [
                text(fault.text), clock.step(to: fault.begin),
                Self.length(from: fault.begin, to: fault.end), Int64(fault.members.count),
            ]
            numbers += fault.members.map { position($0) }
            numbers.append(Int64(fault.links.count))
            numbers += fault.links.flatMap { [position($0.from), position($0.to)] }
        }
        return numbers
    }

    /// Encodes each notable event, such as a crash or an election, as: time, member or -1, kind, text.
    private mutating func notes() -> [Int64] {
        var clock = Clock()
        var numbers: [Int64] = []
        for note in recording.notes {
            numbers += [
                clock.step(to: note.time), position(note.member), Self.place(note.kind),
                text(note.text),
            ]
        }
        return numbers
    }
}

/// Assigns an index to each distinct text, so that the timeline page stores the text only once.
private struct TextTable {
    private(set) var texts: [String] = []
    /// The index of each text. The dictionary is never iterated, so its order cannot affect the page.
    private var numbers: [String: Int] = [:]

    mutating func number(of text: String) -> Int {
        if let number = numbers[text] { return number }
        numbers[text] = texts.count
        texts.append(text)
        return texts.count - 1
    }
}

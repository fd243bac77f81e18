// SPDX-License-Identifier: Apache-2.0

internal import Raft

// Recording the messages between members. Frames have no ids, so an arrival is matched to its send by its bytes.
extension SimulationRecorder {
    /// The key that matches a received frame to a sent one: its sender, recipient, checksum and length.
    struct FlightKey: Hashable {
        let from: MemberID
        let to: MemberID
        let checksum: UInt32
        let length: Int

        init(_ from: MemberID, _ to: MemberID, _ bytes: [UInt8]) {
            self.from = from
            self.to = to
            checksum = CRC32C.checksum(bytes, in: 0..<bytes.count)
            length = bytes.count
        }
    }

    struct Flight {
        let key: FlightKey
        var message: Recording.Message
    }

    /// Records a frame that a member has sent. It counts as lost until it arrives.
    func sent(_ frame: Frame, from: MemberID, at now: MonotonicTime) {
        let words = FrameWords(frame.bytes)
        add(
            Flight(
                key: FlightKey(from, frame.peer, frame.bytes),
                message: Recording.Message(
                    from: from, to: frame.peer, sent: since(now), fate: .lost, isCopy: false,
                    topic: words.topic, text: words.text, term: words.term,
                    byteCount: frame.bytes.count)))
    }

    private func add(_ flight: Flight) {
        flightNumbers[flight.key, default: []].append(flights.next)
        let given = flights.append(flight)
        for old in given {
            flightNumbers[old.key]?.removeAll { $0 < flights.first }
            if flightNumbers[old.key]?.isEmpty == true { flightNumbers[old.key] = nil }
        }
    }

    /// Records the arrival of a frame. If all matching sends have arrived already, it is recorded as a duplicate.
    func arrived(_ frame: Frame, at member: MemberID, _ now: MonotonicTime) {
        let key = FlightKey(frame.peer, member, frame.bytes)
        guard let numbers = flightNumbers[key] else { return }
        let time = since(now)
        if let number = numbers.first(where: { flights[$0]?.message.fate == .lost }) {
            return flights.update(number) { $0.message.fate = .arrived(time) }
        }
        guard let original = numbers.last.flatMap({ flights[$0]?.message }) else { return }
        let copy = Recording.Message(
            from: original.from, to: original.to, sent: original.sent, fate: .arrived(time),
            isCopy: true, topic: original.topic, text: original.text, term: original.term,
            byteCount: original.byteCount)
        add(Flight(key: key, message: copy))
    }

    /// Returns the recorded messages by send time, and marks those in `underWay` as in flight instead of lost.
    func messages(underWay: [FlightKey]) -> [Recording.Message] {
        // Among identical frames that have not arrived, assume that the newest are the ones still in flight.
        var counts: [FlightKey: Int] = [:]
        for key in underWay { counts[key, default: 0] += 1 }
        var messages: [Recording.Message] = []
        for flight in flights.all.reversed() {
            var message = flight.message
            if message.fate == .lost, let count = counts[flight.key], count > 0 {
                counts[flight.key] = count - 1
                message.fate = .underWay
            }
            messages.append(message)
        }
        // Sort by send time, because a duplicate was appended when it arrived, not when its original was sent.
        return messages.reversed().enumerated()
            .sorted { ($0.element.sent, $0.offset) < ($1.element.sent, $1.offset) }
            .map(\.element)
    }
}

// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import RESP
public import Raft

// One budget for everything that is held for clients: ``GatewayOptions/clientMemory``.
extension Gateway {
    /// When to take a turn though nothing has happened, on the clock of ``beginTurn(now:clusterTime:)``; nil if
    /// that is not needed.
    public var nextDeadline: MonotonicTime? {
        let look = memory.waiting.isEmpty ? .max : memory.lastLook + ClientMemory.lookInterval
        let next = min(look, waits.idle.places.first?.order ?? .max)
        // Nobody lives to see what is later.
        guard next < .max / 1_000_000 else { return groupCommit.deadline }
        let time = MonotonicTime(nanoseconds: next * 1_000_000)
        return min(time, groupCommit.deadline ?? time)
    }

    /// Lets a connection have so many bytes more held for it, or has it wait until there is room.
    ///
    /// Whoever is let must hold them before somebody else asks, see ``weigh(_:)``.
    mutating func takeRoom(for bytes: Int, _ place: Int) -> Bool {
        guard connections[place].wantedBytes == 0 else { return false }
        let granted = connections[place].grantedBytes
        if granted > 0 {
            connections[place].grantedBytes = 0
            weigh(place)
        }
        if bytes <= granted || hasRoom(for: bytes, place) { return true }
        waitForRoom(for: bytes, place)
        return false
    }

    /// Has a connection wait until others hold less; it is looked after when it is its turn.
    mutating func waitForRoom(for bytes: Int, _ place: Int) {
        assert(connections[place].wantedBytes == 0, "a connection waits for two things")
        connections[place].wantedBytes = max(1, bytes)
        memory.waiting.append(waiter(place))
        markDirty(place)
    }

    /// Whether a connection may have so many bytes more held for it.
    func hasRoom(for bytes: Int, _ place: Int) -> Bool {
        memory.heldBytes + bytes <= memory.limit
            || connections[place].answerBytes + bytes <= options.assuredBytes
            || memory.favoured.map { self.place(of: $0) == place } ?? false
    }

    /// Whether a connection may have an answer that has been found already: one too large for all is held alone.
    func mayHold(_ bytes: Int, _ place: Int) -> Bool {
        let others = memory.heldBytes - connections[place].heldBytes
        return hasRoom(for: bytes, place) || others <= options.assuredBytes
    }

    /// Whether a connection holds no more than any may.
    private func isSettled(_ place: Int) -> Bool {
        connections[place].answerBytes <= options.assuredBytes
            && connections[place].requestBytes <= options.assuredBytes + options.maximumUnreadBytes
    }

    /// Whether a long command has to wait until another one is done: while room is short, they go one by one.
    func isCrowdedOut(_ place: Int, _ bytes: Int) -> Bool {
        bytes > options.assuredBytes
            && !hasRoom(for: ClientMemory.copiesUnderWay * bytes, place)
    }

    /// Brings up to date what is known to be held for a connection.
    @inline(__always)
    mutating func weigh(_ place: Int) {
        let bytes = connections[place].memoryBytes
        guard bytes != connections[place].heldBytes else { return }
        memory.heldBytes += bytes - connections[place].heldBytes
        connections[place].heldBytes = bytes
        assert(memory.heldBytes >= 0, "\(memory.heldBytes) bytes are held")
    }

    /// How many bytes a command in the log will answer with, if it answers with values: those that stand under its
    /// keys now, or will when the writes before it are done.
    /// - Parameter elements: How many elements of a collection at most.
    func expectedAnswer(
        _ place: Int, _ command: CommandID, _ arguments: RequestArguments, elements: Int
    ) -> Int {
        let keys = command.spec.keys.located(in: arguments)
        let longestWrite = connections[place].longestWrite
        let bytes = glance? { store in
            (1..<arguments.count).reduce(0) { bytes, index in
                guard keys.contains(index) else { return bytes }
                return unsafe bytes
                    + max(
                        store.valueLength(
                            of: arguments[index], in: command.database, elements: elements),
                        longestWrite)
            }
        }
        return max(1, bytes ?? longestWrite)
    }

    /// Whether a command with an answer of so many bytes has to wait for the answers before it: who may go beyond the budget
    /// does so with one long answer, not with a pipeline of them.
    func awaitsAnswers(_ place: Int, before bytes: Int) -> Bool {
        connections[place].unfinishedLogReads > 0 && memory.heldBytes + bytes > memory.limit
            && connections[place].expectedBytes + bytes > options.maximumOutputBytes
    }

    /// Whether a write that answers with a string has to wait until it is known how long the commands before it make that.
    func awaitsValues(_ place: Int, before command: CommandID) -> Bool {
        connections[place].isExpanding
            && connections[place].unfinishedLogReads >= ClientMemory.unmeasuredAnswers
            && command.spec.group == .string
    }

    /// Has the log make no more bytes of answers than are expected and free: values may grow until it is applied.
    func boundAnswers() {
        let bytes = max(0, memory.limit - memory.heldBytes) + memory.answerBytes
        _ = glance? {
            $0.answerRoom.bytes = bytes
            return 0
        }
    }

    /// Has the rest of a long command wait in the socket until there is room for it.
    mutating func makeRoomForRequest(_ place: Int) {
        guard let parser = connections[place].parser, !connections[place].isStalled else { return }
        let count = max(parser.announcedBytes, connections[place].unread.count)
        guard count > options.assuredBytes else { return }
        // What is read next may end in another command.
        let needed = count + options.maximumUnreadBytes
        let held = connections[place].unread.heldBytes
        guard needed > held else { return }
        // Twice as much, as commands of many words don't say how long they will be.
        let wanted = max(needed, min(2 * held, options.maximumRequestBytes))
        guard takeRoom(for: wanted - held, place) else { return }
        connections[place].unread.reserve(wanted)
        weigh(place)
    }

    /// Lets those go on for whom there is room now.
    /// - Parameter grantedBytes: What was granted for answers in this turn.
    mutating func grantRoom(_ grantedBytes: inout Int) {
        if let favoured = memory.favoured {
            let place = place(of: favoured)
            if place.map({ isSettled($0) }) ?? true { memory.favoured = nil }
        }
        while let first = memory.waiting.first {
            if let place = place(of: first) {
                let bytes = connections[place].wantedBytes
                guard hasRoom(for: bytes, place) else { break }
                if connections[place].unfinishedReads > 0 {
                    // They are asked in the next turn, which is not to last long.
                    guard grantedBytes + bytes <= ClientMemory.bytesPerTurn || grantedBytes == 0
                    else {
                        return
                    }
                    grantedBytes += bytes
                }
                grant(bytes, place)
            }
            memory.waiting.removeFirst()
        }
        guard memory.favoured == nil, !memory.waiting.isEmpty else { return }
        // Rather somebody who holds much meanwhile, or who has shown to take what it asks for.
        let index =
            memory.waiting.firstIndex { place(of: $0).map { !isSettled($0) } ?? false }
            ?? memory.waiting.firstIndex {
                place(of: $0).map { connections[$0].hasTakenMuch } ?? false
            } ?? 0
        let favoured = memory.waiting.remove(at: index)
        guard let place = place(of: favoured) else { return }
        memory.favoured = favoured
        grant(connections[place].wantedBytes, place)
    }

    private mutating func grant(_ bytes: Int, _ place: Int) {
        connections[place].wantedBytes = 0
        connections[place].grantedBytes = bytes
        weigh(place)
        markDirty(place)
    }

    /// Looks for clients that hold others up, now and then while others wait, or values may be kept for clients alone.
    mutating func look(_ sink: some ConnectionSink) {
        let gap = now - memory.lastLook
        guard gap >= ClientMemory.lookInterval else { return }
        memory.lastLook = now
        for place in connections.indices where connections[place].isOpen {
            // After a pause nothing is known of what has happened meanwhile.
            if gap > 10 * ClientMemory.lookInterval || getsOn(place) {
                connections[place].progress = (connections[place].movedBytes, now)
            } else if !memory.waiting.isEmpty, !isSettled(place),
                now - connections[place].progress.at >= options.maximumIdleMilliseconds
            {
                evict(place, sink)
            }
        }
        boundGivenUp(sink)
    }

    /// Whether a client takes and sends what there is, so that it would be through in a quarter of an hour.
    private func getsOn(_ place: Int) -> Bool {
        let moved = connections[place].movedBytes - connections[place].progress.bytes
        let left = connections[place].replies.pendingBytes + connections[place].requestBytes
        return !connections[place].isUpToClient || moved >= left / 32
    }

    /// Counts the values that are kept for clients alone, and if they are half of all that may be held, closes the
    /// connections that have taken least of late: who reads what others change could have any number kept.
    private mutating func boundGivenUp(_ sink: some ConnectionSink) {
        while true {
            let bytes = glance?({ $0.loans.givenUpBytes }) ?? 0
            memory.heldBytes += bytes - memory.givenUpBytes
            memory.givenUpBytes = bytes
            guard bytes > memory.limit else { break }
            let holders = connections.indices.filter {
                connections[$0].isOpen && connections[$0].replies.output.holdsGivenUp
            }
            let slowest = holders.min {
                connections[$0].progress.at < connections[$1].progress.at
            }
            guard let slowest else { break }
            evict(slowest, sink)
        }
        memory.lends = glance?({ $0.loans.isEmpty ? 0 : 1 }) ?? 0 > 0
    }

    mutating func evict(_ place: Int, _ sink: some ConnectionSink) {
        let connection = connection(at: place)
        statistics.connectionsEvicted += 1
        end(place)
        sink.close(connection)
    }
}

extension KeyPositions {
    /// The same for one command, if it depends on the arguments where its keys are.
    func located(in arguments: RequestArguments) -> KeyPositions {
        guard areInStreams,
            let word = (1..<arguments.count).first(where: { arguments.matches($0, "STREAMS") })
        else { return self }
        return .from(word + 1, through: word + (arguments.count - 1 - word) / 2)
    }
}

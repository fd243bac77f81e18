// SPDX-License-Identifier: Apache-2.0

import KVClient
import RESP
import Raft
import RaftSimulation

/// A user that moves amounts between accounts: whatever happens, their sum is 0 at every moment.
///
/// It counts its transfers in a key of its own, by the same transactions, and so notices one that is lost or carried
/// out twice. There are accounts of the same names in two databases.
final class KVTeller: SimulatedUser {
    /// What it does with the accounts.
    private enum Deal {
        /// Moves an amount, whatever there is.
        case transfer
        /// Looks at two accounts, and sets both unless somebody was faster.
        case exchange
        /// Looks at all, by a command or a transaction.
        case audit(String)
    }

    /// What a reply that is still to come is about.
    private enum Expected {
        case nothing, watched, balances, outcome
        /// The accounts, in a command's answer or in a transaction's.
        case audit
    }

    private let number: Int
    private let front: KVFront
    private var random: SplitMix64
    private var member: Int
    private var connection: Connection?
    private var expected: [Expected] = []
    private var deal: Deal?
    private var accounts: ArraySlice<String> = []
    private var amount: Int64 = 0
    /// Under which a transfer is sent again until it is answered.
    private var token: String?
    private var began = MonotonicTime.zero
    private var isInDoubt = false
    private var isPausing = false

    init(number: Int, front: KVFront, random: SplitMix64) {
        self.number = number
        self.front = front
        self.random = random
        member = number
        front.transfers[number] = KVTransfers()
    }

    func take(_ event: UserEvent, _ turn: inout UserTurn) {
        switch event {
        case .started: turn.rest()
        case .woken:
            if deal == nil {
                draw(&turn)
            } else if isPausing {
                begin(&turn)
            } else {
                fail(&turn)
            }
        case .connected:
            connection = Connection()
            let database = KVFront.database(of: number)
            if database > 0 { say(["SELECT", "\(database)"], .nothing) }
            begin(&turn)
        case .refused, .disconnected: fail(&turn)
        case .received(let bytes): receive(bytes, &turn)
        }
    }

    private func draw(_ turn: inout UserTurn) {
        guard let ticket = turn.nextCall() else { return }
        var random = ticket.random
        let all = KVFront.accounts.shuffled(using: &random)
        accounts = all[..<2]
        amount = Int64(random.next(below: 100))
        token = nil
        began = turn.now
        isInDoubt = false
        switch random.next(below: 6) {
        case 0: deal = .audit("MGET")
        case 1: deal = .audit("EXEC")
        case 2, 3: deal = .exchange
        default:
            deal = .transfer
            if random.next(below: 2) == 0 { token = "teller\(number).\(ticket.number)" }
        }
        begin(&turn)
    }

    private func begin(_ turn: inout UserTurn) {
        isPausing = false
        turn.wake(after: .seconds(4))
        guard connection != nil else { return turn.connect(to: member % turn.members) }
        switch deal {
        case .transfer:
            exec([["DECRBY", accounts[0], "\(amount)"], ["INCRBY", accounts[1], "\(amount)"]])
        case .exchange:
            say(["WATCH"] + accounts, .watched)
            say(["MGET"] + accounts, .balances)
        case .audit("EXEC"):
            say(["MULTI"], .nothing)
            say(["MGET"] + KVFront.accounts, .nothing)
            say(["EXEC"], .audit)
        case .audit: say(["MGET"] + KVFront.accounts, .audit)
        case nil: return
        }
        flush(&turn)
    }

    /// Sends a transaction that also counts itself.
    private func exec(_ commands: [[String]]) {
        say(["MULTI"], .nothing)
        for command in commands { say(command, .nothing) }
        say(["MGET"] + KVFront.accounts, .nothing)
        say(["INCR", KVTransfers.key(of: number)], .nothing)
        say((token.map { ["KV.IDEM", $0, "PX", "3600000"] } ?? []) + ["EXEC"], .outcome)
    }

    private func say(_ words: [String], _ reply: Expected) {
        if connection?.send(words.map { Array($0.utf8) }) == true { expected.append(reply) }
    }

    private func flush(_ turn: inout UserTurn) {
        guard let count = connection?.outputCount, count > 0 else { return }
        let bytes = connection?.withOutput { output in output.withUnsafeBytes { Array($0) } } ?? []
        connection?.consumeOutput(count)
        turn.send(bytes)
    }

    private func receive(_ bytes: [UInt8], _ turn: inout UserTurn) {
        connection?.receive(bytes)
        while case .reply(let value)? = try? connection?.nextEvent(), !expected.isEmpty {
            take(value, expected.removeFirst(), &turn)
        }
    }

    private func take(_ value: Value, _ what: Expected, _ turn: inout UserTurn) {
        switch what {
        case .nothing: break
        case .watched: if value != .simpleString("OK") { refused(value, &turn) }
        case .balances:
            guard case .array(let balances) = value, balances.count == 2 else {
                return refused(value, &turn)
            }
            let (one, other) = (Self.integer(balances[0]), Self.integer(balances[1]))
            exec([
                ["SET", accounts[0], "\(one - amount)"], ["SET", accounts[1], "\(other + amount)"],
            ])
            flush(&turn)
        case .audit:
            guard case .array(let found) = value else { return refused(value, &turn) }
            check(found.count == 1 ? found[0] : value)
            end(isAcknowledged: true, &turn)
        case .outcome:
            guard case .array(let replies) = value, replies.count == 4 else {
                return refused(value, &turn)
            }
            check(replies[2])
            front.transfers[number]?.known += 1
            front.check(transfers: Self.integer(replies[3]), of: number)
            end(isAcknowledged: true, &turn)
        }
    }

    private func check(_ balances: Value) {
        guard case .array(let balances) = balances else { return front.blame("\(balances)") }
        front.check(balances: balances.map(Self.integer))
    }

    /// A reply that is not the one hoped for.
    private func refused(_ value: Value, _ turn: inout UserTurn) {
        guard case .error(let text) = value else {
            // Somebody was faster, if it is nothing.
            if value != .null { front.blame("\(value) to transaction client \(number)") }
            return end(isAcknowledged: value == .null, &turn)
        }
        switch text.refusalCode {
        case "INDOUBT": isInDoubt = true
        case "BUSY", "CLUSTERDOWN", "EXECABORT", "LOADING", "NOSPACE", "OOM": break
        default: front.blame("\(text) to transaction client \(number)")
        }
        tryAgain(&turn)
    }

    private func fail(_ turn: inout UserTurn) {
        guard deal != nil else {
            connection = nil
            return
        }
        if expected.contains(.outcome) { isInDoubt = true }
        tryAgain(&turn)
    }

    /// Turns to another member, with the same transfer if its outcome can still be known.
    private func tryAgain(_ turn: inout UserTurn) {
        turn.disconnect()
        connection = nil
        expected.removeAll()
        member += 1
        // Later, members may have forgotten the token.
        if isInDoubt, token != nil, turn.now - began < .seconds(5) {
            isPausing = true
            return turn.wake(after: .milliseconds(100))
        }
        if isInDoubt { front.transfers[number]?.unknown += 1 }
        end(isAcknowledged: false, &turn)
    }

    private func end(isAcknowledged: Bool, _ turn: inout UserTurn) {
        deal = nil
        turn.ended(isAcknowledged: isAcknowledged)
        turn.rest()
    }

    private static func integer(_ value: Value) -> Int64 { value.text.flatMap { Int64($0) } ?? 0 }
}

/// The transfers that a teller has made, as far as it knows.
struct KVTransfers {
    var known: Int64 = 0
    /// How many more there may be.
    var unknown: Int64 = 0

    /// The key that counts them.
    static func key(of teller: Int) -> String { "transfers\(teller)" }
}

extension KVFront {
    /// The keys that tellers deal with.
    static var accounts: [String] { ["account0", "account1", "account2", "account3"] }

    /// In which database a teller deals.
    static func database(of teller: Int) -> UInt8 { teller % 4 == 0 ? 0 : 9 }

    /// Checks what was seen at one moment.
    func check(balances: [Int64]) {
        let sum = balances.reduce(0, &+)
        if sum != 0 { blame("balances \(balances)", instead: "balances that sum to 0") }
    }

    /// Checks how many transfers of a teller there are.
    func check(transfers: Int64, of teller: Int) {
        guard let made = self.transfers[teller] else { return }
        if transfers < made.known || transfers > made.known + made.unknown {
            blame(
                "\(transfers) transfers by transaction client \(teller)",
                instead: "\(made.known), and \(made.unknown) of unknown outcome")
        }
    }

    func blame(_ found: String, instead expected: String = "a valid reply to a transaction") {
        wrongAnswer =
            wrongAnswer
            ?? SimulationFailure(
                property: "transactions take effect as a whole, once or not at all", found: found,
                expected: expected)
    }
}

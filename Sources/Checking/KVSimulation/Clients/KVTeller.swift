// SPDX-License-Identifier: Apache-2.0

import RESP
import Raft
import RaftSimulation

/// A user that moves amounts between accounts: whatever happens, their sum is 0 at every moment.
///
/// It counts its transfers in a key of its own, by the same transactions, and so notices one that is lost or carried
/// out twice. There are accounts of the same names in two databases.
final class KVTeller: RetryingUser<KVTeller.Expected> {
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
    enum Expected {
        case nothing, watched, balances, outcome
        /// The accounts, in a command's answer or in a transaction's.
        case audit
    }

    /// A transaction is aborted if one of its commands was refused.
    private static let errors: AcceptedErrors = .common.adding(refused: ["EXECABORT"])

    private let front: KVFront
    private var deal: Deal = .transfer
    private var accounts: ArraySlice<String> = []
    private var amount: Int64 = 0

    init(number: Int, front: KVFront, random: SplitMix64) {
        self.front = front
        front.transfers[number] = KVTransfers()
        super.init(number: number, random: random)
    }

    override var isWriting: Bool { awaited.contains(.outcome) }

    override func connected(_ turn: inout UserTurn) {
        let database = KVFront.database(of: number)
        if database > 0 { queue([["SELECT", "\(database)"]], for: .nothing) }
        attemptCall(&turn)
    }

    override func beginCall(_ turn: inout UserTurn) {
        guard let ticket = turn.nextCall() else { return }
        var random = ticket.random
        let all = KVFront.accounts.shuffled(using: &random)
        accounts = all[..<2]
        amount = Int64(random.next(below: 100))
        var token: String?
        switch random.next(below: 6) {
        case 0: deal = .audit("MGET")
        case 1: deal = .audit("EXEC")
        case 2, 3: deal = .exchange
        default:
            deal = .transfer
            if random.next(below: 2) == 0 { token = "teller\(number).\(ticket.number)" }
        }
        startCall(token: token, &turn)
    }

    override func sendCall(_ turn: inout UserTurn) {
        switch deal {
        case .transfer:
            exec([["DECRBY", accounts[0], "\(amount)"], ["INCRBY", accounts[1], "\(amount)"]])
        case .exchange:
            queue([["WATCH"] + accounts], for: .watched)
            queue([["MGET"] + accounts], for: .balances)
        case .audit("EXEC"):
            queue([["MULTI"], ["MGET"] + KVFront.accounts], for: .nothing)
            queue([["EXEC"]], for: .audit)
        case .audit: queue([["MGET"] + KVFront.accounts], for: .audit)
        }
        flush(&turn)
    }

    /// Queues a transaction that also counts itself.
    private func exec(_ commands: [[String]]) {
        queue([["MULTI"]] + commands, for: .nothing)
        queue([["MGET"] + KVFront.accounts, ["INCR", KVTransfers.key(of: number)]], for: .nothing)
        queue([tokenPrefix + ["EXEC"]], for: .outcome)
    }

    override func receive(_ value: Value, _ turn: inout UserTurn) {
        switch takePurpose() {
        case .nothing, nil: break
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
            endCall(isAcknowledged: true, &turn)
        case .outcome:
            guard case .array(let replies) = value, replies.count == 4 else {
                return refused(value, &turn)
            }
            check(replies[2])
            front.transfers[number]?.known += 1
            front.check(transfers: Self.integer(replies[3]), of: number)
            endCall(isAcknowledged: true, &turn)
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
            if value != .null { report("\(value)") }
            return endCall(isAcknowledged: value == .null, &turn)
        }
        if Self.errors.rejects(value) { report(text) }
        retry(mayHaveTakenEffect: Self.errors.outcome(of: value) == .unknown, &turn)
    }

    override func recordUnknownOutcome() { front.transfers[number]?.unknown += 1 }

    override func report(_ found: String) {
        front.blame("\(found) to transaction client \(number)")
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
        wrongAnswers.report(
            "transactions take effect as a whole, once or not at all", found: found,
            expected: expected)
    }
}

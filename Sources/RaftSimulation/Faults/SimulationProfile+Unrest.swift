// SPDX-License-Identifier: Apache-2.0

internal import Raft

extension SimulationProfile {
    /// Changes the profile so that leaders change constantly, and any message may arrive again in a later term.
    ///
    /// Mistakes in the term rules show only when several rare events coincide. For example, a vote from two elections
    /// ago arrives, or an acknowledgment outlives the log that it refers to. Independent faults seldom coincide like
    /// that. This profile makes those events frequent, and has little else, so that a run is short.
    mutating func becomeRestless(_ random: inout SplitMix64) {
        members = [3, 4, 5, 5, 5, 5, 5, 5][Int(random.next(below: 8))]
        network.isOrdered = false
        network.outlivesConnections = true
        network.lossPerMillion = 1000 << random.next(below: 6)
        network.duplicationPerMillion = 10_000 << random.next(below: 5)
        network.straysPerMillion = 4000 << random.next(below: 5)
        clients.count = Int(1 + random.next(below: 3))
        clients.pipeline = 1 + random.next(below: 4)
        clients.callLimit = .max
        faults = FaultProfile()
        faults.budget = .none
        switch random.next(below: 8) {
        case 0: becomeForgetful(&random)
        case 1: becomeUnlucky(&random)
        case 2: becomeSkittish(&random)
        default: becomeRebellious(&random)
        }
    }

    /// Enables faults that depose one leader after another.
    private mutating func becomeRebellious(_ random: inout SplitMix64) {
        faults.rates = [.init(.leaderChurn, perTenSeconds: 2 + random.next(below: 4))]
        if random.next(below: 2) == 0 { options.logJobsUnderWay = Int(1 + random.next(below: 3)) }
        for kind in [FaultProfile.Kind.crashWriting, .reset, .diskStall, .clog]
        where random.next(below: 2) == 0 {
            faults.rates.append(.init(kind, perTenSeconds: 1 + random.next(below: 4)))
        }
    }

    /// Resets connections constantly, and duplicates many frames.
    ///
    /// A leader then keeps probing logs that already match, and the duplicate of a probe arrives
    /// after the log has grown.
    private mutating func becomeSkittish(_ random: inout SplitMix64) {
        members = 3
        faults.rates = [.init(.reset, perTenSeconds: 40 + random.next(below: 40))]
        network.delay = .microseconds(20, UInt64(5000) << random.next(below: 4))
        network.duplicationPerMillion = 300_000
        network.straysPerMillion = 0
        network.lossPerMillion = 0
        clients.pause = .microseconds(100, 50_000)
    }

    /// Restarts followers while their requests are in flight, so that replies reach the next incarnation.
    private mutating func becomeForgetful(_ random: inout SplitMix64) {
        faults.rates = [.init(.lapse, perTenSeconds: 4 + random.next(below: 8))]
        members = random.next(below: 2) == 0 ? 3 : 5
    }

    /// Changes the profile so that leaders are deposed while they read entries from disk for a follower. Members keep
    /// few entries in memory, and their log reads may be slow.
    private mutating func becomeUnlucky(_ random: inout SplitMix64) {
        faults.rates = [.init(.setback, perTenSeconds: 2 + random.next(below: 2))]
        members = 5
        clients.count = Int(4 + random.next(below: 5))
        options.windowBytes = Int(1 + random.next(below: 100))
        if random.next(below: 2) == 0 {
            member.read = .microseconds(
                50, 20_000, oddOneIn: 2 + random.next(below: 3),
                stretch: 100 << random.next(below: 3))
        }
    }
    /// Changes the profile so that logs grow fast, and a new leader must find where they diverge.
    ///
    /// Members then lack many entries, or have many that no other member has.
    mutating func becomeUneven(_ random: inout SplitMix64) {
        members = [3, 3, 3, 4, 5, 5][Int(random.next(below: 6))]
        clients.pause = .microseconds(100, 5000)
        clients.callLimit = 8000 / clients.count
        // An entry holds only one or two commands. Some seeds also allow only a few entries per message or in memory.
        options.entryBytes = Int(1 + random.next(below: 100))
        if random.next(below: 2) == 0 {
            options.core.appendBytes = Int(1 + random.next(below: 2000))
        }
        if random.next(below: 2) == 0 { options.windowBytes = Int(1 + random.next(below: 4000)) }
        faults = FaultProfile()
        faults.budget = .none
        faults.rates = [.init(.gap, perTenSeconds: 2 + random.next(below: 3))]
        for kind in [FaultProfile.Kind.reset, .kill, .clog, .leaderChurn]
        where random.next(below: 3) == 0 {
            faults.rates.append(.init(kind, perTenSeconds: 1 + random.next(below: 2)))
        }
    }
}

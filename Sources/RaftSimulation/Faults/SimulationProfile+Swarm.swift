// SPDX-License-Identifier: Apache-2.0

internal import Raft

extension SimulationProfile {
    /// Generates a profile from a seed, for swarm testing (ISSTA '12).
    ///
    /// The seed determines which kinds of fault are enabled, their intensity, the number of
    /// members, and how tight the limits are.
    public static func swarm(seed: UInt64) -> SimulationProfile {
        var random = SplitMix64(seed: seed).split("swarm")
        var profile = SimulationProfile()
        profile.members = [1, 2, 3, 3, 3, 3, 3, 4, 5, 5, 6, 7][Int(random.next(below: 12))]
        profile.network = .swarm(random.split("network"))
        profile.drawMember(&random)
        profile.drawLimits(&random)
        profile.drawFaults(&random)
        profile.drawSessions(random.split("sessions"))
        profile.drawVersions(random.split("versions"))
        profile.drawPatience(random.split("patience"))
        profile.probes = true
        profile.drills = true
        var upkeep: SplitMix64 = random.split("upkeep")
        if upkeep.below(3) == 0 { profile.receivers = 1 + upkeep.below(4) }
        if upkeep.below(3) == 0 { profile.repairRounds = 2 }
        var checks = random.split("state checks")
        if checks.next(below: 3) > 0 {
            profile.options.stateCheckInterval = .milliseconds(500 << checks.next(below: 2))
        }
        profile.clients.count = Int(1 + random.next(below: 8))
        profile.clients.pipeline = 1 + random.next(below: 16)
        if random.next(below: 4) == 0 {
            // Make the clients fast. Limit their calls to about as many as clients of normal speed make in a whole run.
            profile.clients.pause = .microseconds(100, 5000)
            profile.clients.callLimit = 8000 / profile.clients.count
        }
        let isRestless = random.next(below: 3) == 0
        if isRestless { profile.becomeRestless(&random) }
        profile.drawUsers(random.split("users"))
        var transactions = random.split("transactions")
        profile.clients.transact = transactions.next(below: 3) == 0
        var messages = random.split("messages")
        profile.clients.publish = messages.next(below: 3) == 0
        var collections = random.split("collections")
        profile.clients.collect = collections.next(below: 3) == 0
        var operators = random.split("operators")
        profile.clients.operate = operators.next(below: 3) == 0
        profile.drawAddresses(random.split("addresses"))
        var steps = random.split("steps")
        if steps.next(below: 2) == 0 { profile.member.applySteps = Int(1 + steps.next(below: 4)) }
        var lies = random.split("lies")
        if lies.next(below: 4) == 0 {
            profile.faults.rates.append(.init(.lie, perTenSeconds: 8 << lies.next(below: 6)))
        }
        var transfers = random.split("transfers")
        if transfers.next(below: 2) == 0 {
            profile.faults.rates.append(
                .init(.transfer, perTenSeconds: 1 << transfers.next(below: 6)))
        }
        var leases = random.split("leases")
        profile.options.core.usesLeases = leases.next(below: 2) == 0
        profile.member.switchesLeases = leases.next(below: 3) == 0
        // Leases must tolerate the largest drift that faults give to a clock, in parts per million.
        profile.options.core.clockDrift = 50_000
        profile.drawMemberships(random.split("members"))
        var gaps = random.split("gaps")
        if !isRestless, profile.spares == 0, gaps.next(below: 5) == 0 {
            profile.becomeUneven(&gaps)
        }
        return profile
    }

    private mutating func drawUsers(_ random: SplitMix64) {
        var random = random
        if random.next(below: 3) == 0 { clients.pieces = 1 + random.next(below: 8) }
        if random.next(below: 3) == 0 { clients.restartOneIn = 4 << random.next(below: 5) }
        clients.readStale = random.next(below: 3) == 0
        clients.setLimits = random.next(below: 3) == 0
        if clients.setLimits, random.next(below: 2) == 0 { becomeQuiet(&random) }
    }

    /// Makes writes rare. Otherwise every entry advances cluster time, which hides timers that fail to fire.
    private mutating func becomeQuiet(_ random: inout SplitMix64) {
        clients.count = Int(1 + random.next(below: 2))
        clients.pipeline = 1 + random.next(below: 2)
        clients.pause = Delay(.milliseconds(10), .milliseconds(300))
        clients.callLimit = .max
        sessions.count = 0
        // Clock drift lets TTLs expire early or late, so keep it small.
        member.clockDrift = min(member.clockDrift, 100)
    }

    private mutating func drawMember(_ random: inout SplitMix64) {
        if random.next(below: 3) == 0 {
            member.sync = .microseconds(50, UInt64(1000) << random.next(below: 7))
        }
        if random.next(below: 3) == 0 {
            member.apply = .microseconds(1, UInt64(1000) << random.next(below: 6))
        }
        if random.next(below: 3) == 0 {
            member.turn = .microseconds(1, UInt64(500) << random.next(below: 6))
        }
        if random.next(below: 3) == 0 {
            member.read = .microseconds(1, UInt64(1000) << random.next(below: 8))
        }
        member.clockOffsetMilliseconds = [0, 10, 1000, 100_000][Int(random.next(below: 4))]
    }

    /// For every second seed, compacts the log so often that a member which falls behind needs a snapshot.
    private mutating func drawSnapshots(_ stream: SplitMix64) {
        var random = stream
        guard random.next(below: 2) == 0 else { return }
        options.snapshotLogBytes = 500 << random.next(below: 7)
        options.snapshotPartBytes = 100 << random.next(below: 8)
        member.segmentBytes = min(member.segmentBytes, 2048 << random.next(below: 3))
    }

    private mutating func drawLimits(_ random: inout SplitMix64) {
        func isOn(_ random: inout SplitMix64) -> Bool { random.next(below: 3) == 0 }
        if isOn(&random) { member.segmentBytes = 2048 << random.next(below: 5) }
        if isOn(&random) { member.placementInterval = 512 << random.next(below: 4) }
        if isOn(&random) { member.applySliceBytes = 1 }
        if isOn(&random) { options.windowBytes = Int(1 + random.next(below: 2000)) }
        if isOn(&random) { options.entryBytes = Int(1 + random.next(below: 400)) }
        if isOn(&random) { options.unappliedBytes = Int(1 + random.next(below: 4000)) }
        if isOn(&random) { options.forwardBytes = Int(1 + random.next(below: 400)) }
        if isOn(&random) { options.outboxBytes = Int(1 + random.next(below: 2000)) }
        if isOn(&random) { options.core.appendBytes = Int(1 + random.next(below: 1000)) }
        if isOn(&random) { options.core.inflightMessages = Int(1 + random.next(below: 4)) }
        if isOn(&random) { options.core.inflightBytes = Int(1 + random.next(below: 2000)) }
        if isOn(&random) { options.core.waitingReads = Int(1 + random.next(below: 4)) }
        if isOn(&random) { options.logJobsUnderWay = Int(1 + random.next(below: 3)) }
        if isOn(&random) { options.proposalTimeout = .milliseconds(200) }
        if isOn(&random) { options.leaderWait = .milliseconds(100) }
        drawSnapshots(random.split("snapshots"))
    }

    private mutating func drawSessions(_ random: SplitMix64) {
        var random = random
        sessions.count = Int(random.next(below: 4))
        sessions.window = 1 + random.next(below: 16)
        sessions.pause = .microseconds(1000, 50_000 << random.next(below: 4))
        sessions.lifetime = .milliseconds(1000 << random.next(below: 5))
        let isCrowded = random.next(below: 3) == 0
        if isCrowded { sessions.limit = Int(1 + random.next(below: 10)) }
        // A nonzero `oddOneIn` makes clients ask for different session lifetimes. Always set it if the session table is
        // small, because lifetimes affect which session is evicted only if they differ.
        if isCrowded || random.next(below: 3) == 0 {
            sessions.oddOneIn = 4 << random.next(below: 4)
        }
        if random.next(below: 3) == 0 { sessions.endedLimit = Int(1 + random.next(below: 8)) }
        if random.next(below: 3) == 0 { sessions.totalBytes = 200 << random.next(below: 4) }
        if random.next(below: 4) == 0 { sessions.tokenLimit = Int(1 + random.next(below: 20)) }
        // The idempotency token table needs space for one token with the largest reply, or it accepts no token at all.
        if random.next(below: 4) == 0 { sessions.tokenBytes = 4320 + 500 << random.next(below: 4) }
    }

    private mutating func drawVersions(_ random: SplitMix64) {
        var random = random
        guard random.next(below: 3) == 0 else { return }
        versions.count = 2 + random.next(below: 3)
        versions.isMixed = random.next(below: 2) == 0
        faults.rates.append(
            FaultProfile.Rate(.upgrade, perTenSeconds: 1 << random.next(below: 3)))
    }

    private mutating func drawAddresses(_ random: SplitMix64) {
        var random = random
        guard network.isOrdered, random.next(below: 3) == 0 else { return }
        for kind in [FaultProfile.Kind.wrongAddress, .foreignCluster] {
            faults.rates.append(.init(kind, perTenSeconds: 1 << random.next(below: 3)))
        }
    }

    /// For every fourth seed, enables membership changes.
    private mutating func drawMemberships(_ random: SplitMix64) {
        var random = random
        guard random.next(below: 4) == 0 else { return }
        spares = Int(2 + random.next(below: 4))
        members = min(members, 5)
        // Disable address faults. A member exits if most of its peers' addresses reach another cluster, and with
        // changing peers the simulator cannot tell when that is justified.
        faults.rates.removeAll { [.wrongAddress, .foreignCluster].contains($0.kind) }
        faults.rates.append(.init(.membership, perTenSeconds: 1 << random.next(below: 4)))
    }

    private mutating func drawPatience(_ random: SplitMix64) {
        var random = random
        guard random.next(below: 3) == 0 else { return }
        clients.impatientOneIn = 1 + random.next(below: 8)
        clients.patience = .milliseconds(1 << random.next(below: 12))
    }

    private mutating func drawFaults(_ random: inout SplitMix64) {
        // Only some seeds destroy data, because later faults have no effect on a member that is permanently lost.
        let destroys = random.next(below: 3) == 0
        // Vary the overall rate. There are many kinds, and if all enabled ones are frequent, the
        // cluster makes no progress.
        let density = random.next(below: 4)
        for kind in FaultProfile.Kind.allCases
        where !kind.isDrawnApart && random.next(below: 2) == 0 {
            guard destroys || !kind.isDestroying || kind == .rot else { continue }
            let rate = UInt64(1) << random.next(below: 2 + density)
            faults.rates.append(
                FaultProfile.Rate(
                    kind, perTenSeconds: kind.isDrastic ? max(1, rate / 4) : rate))
        }
        let budgets = [FaultBudget.minority, .minority, .minority, .unlimited]
        faults.budget = destroys ? budgets[Int(random.next(below: 4))] : .none
        faults.leaderOneIn = random.next(below: 4)
        if random.next(below: 3) == 0 {
            faults.lasting = Delay(.milliseconds(1), .milliseconds(200))
        }
        member.clockDrift = [0, 100, 500, 50_000][Int(random.next(below: 4))]
    }
}

extension FaultProfile.Kind {
    /// Whether swarm testing enables this kind of fault in a separate step, and not in the random draw that sets the
    /// rates of most kinds.
    ///
    /// Some kinds need a special profile, with different releases, ordered connections or fast-growing logs. The others
    /// were added later.
    fileprivate var isDrawnApart: Bool {
        [.upgrade, .wrongAddress, .foreignCluster, .gap, .lie, .transfer, .membership].contains(
            self)
    }

    /// Whether a few faults of this kind disrupt a run so much that little else gets tested.
    fileprivate var isDrastic: Bool {
        [
            .crashAll, .leaderChurn, .lapse, .setback, .restartStorm, .diskFull, .crashWriting,
            .readError,
        ].contains(self) || isDestroying
    }
}

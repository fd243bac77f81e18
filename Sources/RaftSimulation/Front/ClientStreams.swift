// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// The simulated TCP connections between client programs (users) and the members' servers.
///
/// Each delivers bytes in order, possibly in fragments, until one of its ends closes.
struct ClientStreams {
    /// One connection between a client and a member's server.
    struct Stream {
        /// The number of the simulated client, or nil if a script owns the connection as a ``SimulatedSocket``.
        let user: Int?
        let member: Int
        /// The incarnation of the member that the connection leads to.
        let life: Int
        var isOpenAtUser = true
        var isOpenAtServer = false
        var lastUp = MonotonicTime.zero
        var lastDown = MonotonicTime.zero
    }

    /// A packet in flight on a connection.
    enum Parcel {
        case connect
        case accepted
        case refused
        case toServer([UInt8])
        case toUser([UInt8])
        /// Tells the server that the client has closed its end of the connection.
        case endToServer
        /// Tells the client that the server has closed its end of the connection.
        case endToUser
    }

    private(set) var streams: [Stream] = []
    private var parcels: [(stream: Int, parcel: Parcel)?] = []
    private var freeSlots: [Int] = []
    private let group: Int
    private let scheduler: Scheduler
    private let delay: Delay
    private var random: SplitMix64
    /// A client's write is split into at most this many fragments plus one. See ``ClientProfile/pieces``.
    private let pieces: UInt64
    private var scattering: SplitMix64
    /// True if client connections behave well: writes are not fragmented, and delays have no outliers.
    var isCalm = false

    init(_ profile: ClientProfile, group: Int, random: SplitMix64, scheduler: Scheduler) {
        self.group = group
        self.scheduler = scheduler
        delay = profile.delay
        pieces = profile.pieces
        scattering = random.split("pieces")
        self.random = random
    }

    /// Creates a connection and returns its stream number.
    mutating func open(_ user: Int?, to member: Int, life: Int) -> Int {
        streams.append(Stream(user: user, member: member, life: life))
        return streams.count - 1
    }

    mutating func acceptAtServer(_ stream: Int) { streams[stream].isOpenAtServer = true }
    mutating func closeAtUser(_ stream: Int) { streams[stream].isOpenAtUser = false }
    mutating func closeAtServer(_ stream: Int) { streams[stream].isOpenAtServer = false }

    /// Sends a packet on a client connection. A packet of bytes may be split into two or more fragments.
    mutating func send(_ parcel: Parcel, on stream: Int) {
        let now: MonotonicTime = scheduler.now
        switch parcel {
        case .toServer(let bytes) where pieces > 0 && !isCalm:
            scatter(bytes, on: stream)
        case .toServer(let bytes) where bytes.count > 1 && cuts():
            let cut = 1 + Int(random.next(below: UInt64(bytes.count - 1)))
            post(.toServer(Array(bytes[..<cut])), stream, now)
            post(.toServer(Array(bytes[cut...])), stream, now)
        case .toUser(let bytes) where bytes.count > 1 && cuts():
            let cut = 1 + Int(random.next(below: UInt64(bytes.count - 1)))
            post(.toUser(Array(bytes[..<cut])), stream, now)
            post(.toUser(Array(bytes[cut...])), stream, now)
        case .connect, .accepted, .refused, .toServer, .toUser, .endToServer, .endToUser:
            post(parcel, stream, now)
        }
    }

    /// Splits bytes at random positions, and sends the fragments up to several event-loop iterations apart.
    ///
    /// So some commands of a pipeline arrive while earlier ones are still in progress, or have already been answered.
    private mutating func scatter(_ bytes: [UInt8], on stream: Int) {
        var time = scheduler.now
        var start = 0
        for _ in 0..<1 + scattering.next(below: pieces) where start + 1 < bytes.count {
            let end = start + 1 + Int(scattering.next(below: UInt64(bytes.count - start - 1)))
            post(.toServer(Array(bytes[start..<end])), stream, time)
            time = time + Interval(nanoseconds: 1000 << scattering.next(below: 14))
            start = end
        }
        post(.toServer(Array(bytes[start...])), stream, time)
    }

    private mutating func cuts() -> Bool { !isCalm && random.next(below: 8) == 0 }

    private mutating func post(_ parcel: Parcel, _ stream: Int, _ now: MonotonicTime) {
        var time = now + delay.draw(&random, isCalm: isCalm)
        switch parcel {
        case .connect, .toServer, .endToServer:
            time = max(time, streams[stream].lastUp)
            streams[stream].lastUp = time
        case .accepted, .refused, .toUser, .endToUser:
            time = max(time, streams[stream].lastDown)
            streams[stream].lastDown = time
        }
        let slot: Int
        if let free = freeSlots.popLast() {
            slot = free
            parcels[slot] = (stream, parcel)
        } else {
            slot = parcels.count
            parcels.append((stream, parcel))
        }
        scheduler.heap.push(.group(group, .parcel(slot: slot)), at: time)
    }

    /// Removes the packet in a slot from the packets in flight, and returns it with the number of its connection.
    mutating func arrive(_ slot: Int) -> (stream: Int, parcel: Parcel)? {
        defer {
            parcels[slot] = nil
            freeSlots.append(slot)
        }
        return parcels[slot]
    }

    /// The numbers of the client connections that lead to a member and are not closed at both ends.
    func open(at member: Int) -> [Int] {
        streams.indices.filter {
            streams[$0].member == member
                && (streams[$0].isOpenAtUser || streams[$0].isOpenAtServer)
        }
    }

    /// Decides at random whether the bytes in flight are lost when a server's process ends, or still arrive.
    mutating func losesTail() -> Bool { random.next(below: 2) == 0 }
}

// SPDX-License-Identifier: Apache-2.0

import KVStateMachine
import Raft

/// The store, and beside it something of which no two machine versions do the same: a version that one member
/// goes by and another does not shows in every later state.
struct VersionedStore: TieredStateMachine, ~Copyable {
    static let machineVersions: ClosedRange<MachineVersion> = 1...4

    struct Capture: Sendable {
        let store: KVStore.Capture
        let trail: UInt64
    }

    var store: KVStore
    /// A hash of the versions that commands were carried out in.
    private var trail: UInt64 = 0
    /// What it was when a capture in parts was begun, until that is written.
    private var capturedTrail: UInt64?
    /// Whether nothing ever expired before the deadline that the store had named.
    private(set) var keepsDeadlines = true

    init(_: Void) { store = KVStore() }

    init(restoring reader: inout ByteReader, _: Void) throws(DecodingFailure) {
        trail = try reader.read()
        store = try KVStore(restoring: &reader, ())
    }

    init(files: ValueFiles, _: Void) { store = KVStore(files: files, ()) }

    init(restoring reader: inout ByteReader, isManifest: Bool, files: ValueFiles, _: Void)
        throws(DecodingFailure)
    {
        trail = try reader.read()
        store = try KVStore(restoring: &reader, isManifest: isManifest, files: files, ())
    }

    func preload(_ commands: UpcomingCommands, at now: ClusterTime) {
        store.preload(commands, at: now)
    }

    mutating func maintain(_ steps: Int) -> Bool { store.maintain(steps) }

    static let valueRepairVersion: MachineVersion? = .first

    func locate(_ search: ValueSearch, steps: Int) -> Bool { store.locate(search, steps: steps) }

    func copies(of locator: [UInt8]) -> [ValueCopy] { store.copies(of: locator) }

    mutating func abandonCommand() -> Bool { store.abandonCommand() }

    mutating func adopt(_ version: MachineVersion) {
        trail = (trail ^ UInt64(version.rawValue)) &* 0x9E37_79B9_7F4A_7C15
    }

    mutating func take(secret: UInt64, in version: MachineVersion) {
        // Every other cluster is as if it had been founded before there were secrets.
        if secret & 1 == 1 { store.take(secret: secret, in: StoreFeature.secretPlacement.version) }
    }

    static func mayBeRepeated(_ command: borrowing KVCommand) -> Bool {
        KVStore.mayBeRepeated(command)
    }

    static func label(of command: borrowing KVCommand) -> CommandLabel {
        KVStore.label(of: command)
    }

    mutating func skip(_ command: consuming KVCommand, _ context: ApplyContext) -> KVReply? {
        store.skip(command, noteVersion(context))
    }

    mutating func apply(_ command: consuming KVCommand, _ context: ApplyContext) -> KVReply {
        store.apply(command, noteVersion(context))
    }

    mutating func begin(_ command: consuming KVCommand, _ context: ApplyContext) -> KVReply? {
        store.begin(command, noteVersion(context))
    }

    mutating func proceed(_ steps: Int) -> KVReply? { store.proceed(steps) }

    func prefetch(for commands: UpcomingCommands) { store.prefetch(for: commands) }

    var hasLeftovers: Bool { store.hasLeftovers }
    var canBeginCapture: Bool { store.canBeginCapture }

    /// - Returns: What the store is told: it does all that it can do in whatever version is simulated.
    private mutating func noteVersion(_ context: ApplyContext) -> ApplyContext {
        // The oldest leaves no trail, as worlds without versions have it all the time.
        if context.version > .first {
            trail = trail &* 31 &+ UInt64(context.version.rawValue)
        }
        return ApplyContext(
            index: context.index, term: context.term, now: context.now, version: Self.newest,
            steps: context.steps)
    }

    private static let newest = KVStore.machineVersions.upperBound

    mutating func advance(to now: ClusterTime) {
        let deadline = store.nextDeadline
        let expired = expiredCount
        store.advance(to: now)
        if deadline.map({ now < $0 }) ?? true, expiredCount != expired {
            keepsDeadlines = false
        }
        // Counting anew takes as long as there are keys: now and then is enough.
        if now.milliseconds % 64 == 0, !store.hasFailed { store._checkInvariants() }
    }

    private var expiredCount: Int { store.expiredCount + store.expiredFieldCount }

    var nextDeadline: ClusterTime? { store.nextDeadline }

    mutating func capture() -> Capture { Capture(store: store.capture(), trail: trail) }

    static func write(_ capture: Capture, to writer: inout ByteWriter) {
        writer.write(capture.trail)
        KVStore.write(capture.store, to: &writer)
    }

    mutating func beginCapture() -> Bool {
        capturedTrail = trail
        return store.beginCapture()
    }

    mutating func writeCapture(_ steps: Int, to writer: inout ByteWriter) -> CaptureProgress {
        if let trail = capturedTrail.take() { writer.write(trail) }
        return store.writeCapture(steps, to: &writer)
    }

    mutating func endCapture() { store.endCapture() }

    var stateHash: UInt64? { store.stateHash.map { $0 ^ trail } }
}

// SPDX-License-Identifier: Apache-2.0

/// A group's replicated record of how far it follows another cluster. See <doc:LogShipping>.
public struct StandbyState: Sendable {
    /// The number of standby steps, which are the log entries that change this record, that have been applied.
    public internal(set) var stepCount: UInt64 = 0
    /// Your own data, such as the source cluster's address. It is kept through snapshot copies and promotions.
    public internal(set) var note: [UInt8] = []
    /// Whether the group is a standby, which follows another cluster and rejects commands.
    public internal(set) var isStandby: Bool = false
    /// The position in the source cluster's stream of entries from which the standby needs the next bytes; `nil` until
    /// a copy of the source's snapshot is complete.
    public private(set) var position: ShipmentDecoder?
    /// Whether the standby has received the entry with which the source cluster itself became a standby, so that there
    /// is nothing more to follow. See ``ShippedEntry/endsHistory``.
    public private(set) var hasEnded: Bool = false
    /// Why the standby cannot follow any further without a new copy of the source cluster's snapshot, if so.
    public internal(set) var failure: String?
    /// The size of ``pending`` in bytes.
    public private(set) var pendingBytes: Int = 0

    /// How far the source cluster's log is applied; nil until a copy of its snapshot has been installed.
    var source: SourceCursor?
    /// The source cluster's snapshot that is being received. It is not saved, because members take no
    /// snapshots meanwhile.
    private(set) var copy: IncomingCopy?
    /// The state machine's data that belongs to the standby and not to its source (``StandbyStateMachine/localState``).
    /// It is set only in a snapshot.
    var localState: [UInt8] = []
    private var queue: Queue<ShippedEntry> = Queue()

    /// Creates the state of a group that has never been a standby.
    public init() {}

    /// The source cluster's entries that have arrived and are not applied yet. They are held in memory.
    public var pending: ArraySlice<ShippedEntry> { queue.elements }
    /// The source cluster's last entry that is applied; `nil` until a copy of its snapshot has been installed.
    public var appliedIndex: LogIndex? { source?.index }
    /// How much of the source's snapshot has arrived; `nil` if no copy is in progress.
    public var copiedBytes: Int? { copy?.byteCount }

    /// The machine version of a durable state: the source cluster's once a copy is installed, or else the group's own.
    func stateVersion(own: Versions) -> MachineVersion { (source?.versions ?? own).machine }

    mutating func discard() {
        (position, hasEnded, failure, copy) = (nil, false, nil, nil)
        (queue, pendingBytes) = (Queue(), 0)
    }

    mutating func addToCopy(_ step: StandbyStep, at index: LogIndex, supporting versions: Versions)
    {
        if copy == nil {
            discard()
            copy = IncomingCopy(first: index)
        }
        guard position == nil, failure == nil else { return }
        copy?.add(step.bytes, at: index)
        guard step.number == 1 else { return }
        do throws(DecodingFailure) {
            guard let start = try copy?.verified().source, supports(start.versions, versions) else {
                return
            }
            position = ShipmentDecoder(after: start.index)
        } catch {
            failure = "the source's snapshot cannot be used: expected \(error.expected)"
        }
    }

    /// Decodes the next part of the source cluster's log, and queues its entries for applying.
    /// - Parameter versions: The standby's own versions, which the source's must not exceed; nil to accept any.
    mutating func receive(_ bytes: [UInt8], supporting versions: Versions?) {
        guard !bytes.isEmpty, !hasEnded, failure == nil else { return }
        do throws(DecodingFailure) {
            for shipped in try position?.decode(bytes) ?? [] where !hasEnded {
                if shipped.entry.kind == .versions, let versions,
                    !supports(try shipped.entry.versions(), versions)
                {
                    return
                }
                queue.append(shipped)
                pendingBytes += shipped.entry.bytes.count
                hasEnded = shipped.endsHistory
            }
        } catch {
            failure = "the source's log is damaged: expected \(error.expected)"
        }
    }

    /// Removes and returns the source cluster's next entry to apply; nil if there is none through `index`, or while a
    /// snapshot is being copied.
    mutating func next(through index: LogIndex) -> ShippedEntry? {
        guard copy == nil, let first = queue.first, first.entry.index <= index else {
            queue.releaseRemoved()
            return nil
        }
        pendingBytes -= first.entry.bytes.count
        return queue.popFirst()
    }

    mutating func install(at start: SourceCursor) { (source, copy) = (start, nil) }

    private mutating func supports(_ wanted: Versions, _ own: Versions) -> Bool {
        if wanted.machine > own.machine || wanted.framework > own.framework {
            failure =
                "the source runs \(wanted), but this cluster runs \(own); upgrade this cluster"
        }
        return failure == nil
    }
}

/// How far a standby has applied the source cluster's log, with the rest of the source's replicated state at that index
/// except for the sessions and the state machine.
struct SourceCursor: Sendable {
    var index: LogIndex
    var time: ClusterTime
    var versions: Versions
    var streams: MemberStreams
    var skipped: [CommandPosition]
}

extension SourceCursor: WireCodable {
    init(from reader: inout ByteReader) throws(DecodingFailure) {
        self.init(
            index: LogIndex(try reader.read()), time: ClusterTime(milliseconds: try reader.read()),
            versions: try Versions(from: &reader), streams: try MemberStreams(from: &reader),
            skipped: [])
        for _ in 0..<(try reader.read(UInt32.self)) { skipped.append(try reader.readPosition()) }
    }

    func write(to writer: inout ByteWriter) {
        writer.write(index.rawValue)
        writer.write(time.milliseconds)
        versions.write(to: &writer)
        streams.write(to: &writer)
        writer.write(UInt32(skipped.count))
        for command in skipped { writer.write(position: command) }
    }
}

extension StandbyState {
    var encoded: [UInt8] {
        var writer: ByteWriter = ByteWriter(capacity: pendingBytes + 1024)
        writer.write(stepCount)
        writer.write(counted: note)
        writer.write(counted: localState)
        isStandby.write(to: &writer)
        source.write(to: &writer)
        guard let position, copy == nil else { return writer.bytes }
        hasEnded.write(to: &writer)
        failure.write(to: &writer)
        for shipped in pending { shipped.write(to: &writer) }
        if !hasEnded, failure == nil { writer.write(raw: position.partial) }
        return writer.bytes
    }

    init(_ bytes: [UInt8]) throws(DecodingFailure) {
        var reader: ByteReader = ByteReader(bytes)
        stepCount = try reader.read()
        (note, localState) = (try reader.readCounted(), try reader.readCounted())
        isStandby = try Bool(from: &reader)
        source = try SourceCursor?(from: &reader)
        guard let source, reader.remaining > 0 else { return }
        let saved: (Bool, String?) = (try Bool(from: &reader), try String?(from: &reader))
        position = ShipmentDecoder(after: source.index)
        receive(try reader.read(count: reader.remaining), supporting: nil)
        guard failure == nil else { throw DecodingFailure("intact pending entries", at: 0) }
        (hasEnded, failure) = saved
    }
}

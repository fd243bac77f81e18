// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// How far the store has applied the log. All its databases share one.
final class LogClock {
    /// The store's time at the newest entry.
    @safe @exclusivity(unchecked) var time: ClusterTime = .zero
    @safe @exclusivity(unchecked) var setting: ClockSetting = ClockSetting()
    /// The newest entry with a command, plus one for each later entry that has purged fields.
    ///
    /// It includes ``KVStore/revisionOffset``.
    @safe @exclusivity(unchecked) var index: LogIndex = .zero
    /// The machine version that was active at the newest entry with a command.
    @safe @exclusivity(unchecked) var version: MachineVersion = .first
    /// The active machine version according to the member. It is not part of the state, so logged commands must not use it.
    var reportedVersion: MachineVersion = .first
    /// Set while commands of a ``CallRound`` run.
    @safe @exclusivity(unchecked) var repeatable: RepeatableRun?
    /// The times that scripts read.
    @safe @exclusivity(unchecked) var readings: MicrosecondClock = MicrosecondClock()
    @safe @exclusivity(unchecked) var place: CommandPlace = CommandPlace()
    /// Varies the random choices of reads outside the log. It is not part of the state.
    @safe @exclusivity(unchecked) var readSalt: UInt64 = 0

    @inline(__always) var lead: Int64 { setting.lead }

    /// Converts a timestamp of the log to the store's time.
    @inline(__always)
    func storeTime(at logTime: ClusterTime) -> ClusterTime {
        ClusterTime(milliseconds: logTime.milliseconds &- setting.skipped)
    }

    func logTime(at storeTime: ClusterTime) -> ClusterTime {
        ClusterTime(milliseconds: storeTime.milliseconds.shifted(by: setting.skipped))
    }

    func copy() -> LogClock {
        let copy: LogClock = LogClock()
        (copy.time, copy.setting, copy.index) = (time, setting, index)
        (copy.version, copy.reportedVersion) = (version, reportedVersion)
        return copy
    }
}

extension LogClock {
    /// Writes the time in 8 bytes, followed by the clock setting and the latest reading unless both are the default.
    ///
    /// If a setting follows, the bits of the time are inverted. The setting is either a positive
    /// ``ClockSetting/lead`` in 8 bytes, or a 0 and then `lead`, `skipped` and `offset`, in 8 bytes each. A -1 in place
    /// of the 0 means that the latest of the ``readings`` comes last.
    func write(to writer: inout ByteWriter) {
        let hasReading: Bool = readings != MicrosecondClock()
        guard hasReading || setting != ClockSetting() else {
            return writer.write(time.milliseconds)
        }
        writer.write(~time.milliseconds)
        guard hasReading || !setting.hasOnlyLead else { return writer.write(lead) }
        for number in [hasReading ? -1 : 0, lead, setting.skipped, setting.offset] {
            writer.write(number)
        }
        if hasReading { readings.write(to: &writer) }
    }

    static func read(from reader: inout ByteReader) throws(DecodingFailure) -> (
        time: Int64, setting: ClockSetting, readings: MicrosecondClock
    ) {
        let (start, time): (Int, Int64) = (reader.position, try reader.read())
        guard time < 0 else { return (time, ClockSetting(), MicrosecondClock()) }
        var setting: ClockSetting = ClockSetting(lead: try reader.read())
        let (isShort, hasReading): (Bool, Bool) = (!(-1...0 ~= setting.lead), setting.lead == -1)
        if !isShort {
            setting = try ClockSetting(
                lead: reader.read(), skipped: reader.read(), offset: reader.read())
        }
        guard setting.isSound, hasReading || setting.hasOnlyLead == isShort, setting.lead <= ~time
        else {
            throw DecodingFailure("a cluster time, not \(time)", at: start)
        }
        return (~time, setting, hasReading ? try reader.field() : MicrosecondClock())
    }
}

// SPDX-License-Identifier: Apache-2.0

/// How a store's clock relates to the other clocks, in milliseconds.
///
/// Expiry times are stored in the store's time, which clock corrections never move. So a correction does not change a
/// remaining TTL. The store converts each time that it exchanges with a client, the log or another group.
package struct ClockSetting: Equatable, Sendable {
    /// How far the store's time is ahead of the time that clients see. Before machine version 17 it is never negative.
    package var lead: Int64 = 0
    /// How far the log's timestamps are ahead of the store's time. It never decreases.
    package var skipped: Int64 = 0
    /// How far the store's time is ahead of the directory's. It is 0 unless the store is a data group.
    package var offset: Int64 = 0

    package init(lead: Int64 = 0, skipped: Int64 = 0, offset: Int64 = 0) {
        (self.lead, self.skipped, self.offset) = (lead, skipped, offset)
    }

    /// How far the log's timestamps are ahead of the time that clients see.
    package var logLead: Int64 { lead + skipped }

    /// The valid range of each field. Within it, sums and differences of the fields and a cluster time cannot overflow.
    static var range: Range<Int64> { -(1 << 52)..<1 << 52 }

    var isSound: Bool { skipped >= 0 && [lead, skipped, offset].allSatisfy(Self.range.contains) }

    /// True if machine version 16 can represent it.
    var hasOnlyLead: Bool { lead >= 0 && skipped == 0 && offset == 0 }

    var digest: UInt64 {
        UInt64(bitPattern: lead) &* 0xBF58_476D_1CE4_E5B9
            &+ UInt64(bitPattern: skipped) &* 0x94D0_49BB_1331_11EB
            &+ UInt64(bitPattern: offset) &* 0xD6E8_FEB8_6659_FD93
    }

    /// The command that gives a store this setting. Unless it ``hasOnlyLead``, all nodes must support machine version 17.
    package var command: KVCommand {
        let words: [[UInt8]] = [lead, skipped, offset].map { Array(String($0).utf8) }
        return hasOnlyLead
            ? KVCommand(own: "kv.clocklead", words[0])
            : KVCommand(own: "kv.clocklead", words[0], words[1], words[2])
    }
}

enum ClockCommands: CommandFamily {
    static let all: [CommandSpec] = [
        .storeWrite(
            661, "kv.clocklead", -2, [.admin, .noscript], .server, since: "1.0.0",
            "Record how the store's clock relates to the others: lead [skipped offset]", syntax: "",
            keys: .none, from: .release4Commands
        ) { store, call throws(KVError) in
            var new: ClockSetting = ClockSetting(lead: try call.integer())
            if !call.isEmpty {
                guard call.count == 2 else { throw .syntax }
                (new.skipped, new.offset) = (try call.integer(), try call.integer())
            } else if new.lead < 0 {
                throw .syntax
            }
            guard new.isSound, new.lead <= store.now else { throw .syntax }
            // The store's time now stands still until the leader has moved the log's time forward.
            new.skipped = max(new.skipped, store.clock.setting.skipped)
            store.clock.setting = new
            store.clock.readings.followCorrection(to: store.clientTime)
            return .ok
        }.ofMembers
    ]
}

extension KVStore {
    package var clockSetting: ClockSetting { clock.setting }

    /// The store's own time at the newest entry, in milliseconds. See ``ClockSetting``.
    package var storeTime: Int64 { now }
}

extension CommandCall {
    /// The time of the command as clients see it.
    var clientTime: Int64 { now &- lead }
}

extension Int64 {
    /// Converts a time to a clock that is `milliseconds` ahead. It saturates below `Int64.max`, which means "never".
    package func shifted(by milliseconds: Int64) -> Int64 {
        guard milliseconds != 0 else { return self }
        return milliseconds > 0
            ? Swift.min(self, .max - 1 - milliseconds) + milliseconds
            : Swift.max(self, .min - milliseconds) + milliseconds
    }
}

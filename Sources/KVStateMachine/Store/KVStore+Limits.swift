// SPDX-License-Identifier: Apache-2.0

public import Raft

/// Size limits for one command. They are the same on all members, and must never change within a machine version.
extension KVStore {
    /// The maximum length of a key in bytes: one less than 64 KiB.
    public static let maximumKeyBytes = Int(UInt16.max)
    /// The maximum length of a value up to machine version 16: 32 MiB. See ``maximumValueBytes(in:)``.
    public static let maximumValueBytes = 32 << 20
    /// The maximum size of a command up to machine version 16: 63 MiB. See ``maximumCommandBytes(in:)``.
    public static let maximumCommandBytes = 63 << 20
    /// The maximum size of a reply without its values above 32 MiB: 64 MiB. See ``maximumReplyBytes(in:)``.
    public static let maximumReplyBytes = 64 << 20

    /// Returns the maximum length of a value or any other argument in bytes: 512 MiB from machine version 17.
    /// - Parameter version: The active machine version.
    public static func maximumValueBytes(in version: MachineVersion) -> Int {
        Semantics(version).maximumValueBytes
    }

    /// Returns the maximum size of an encoded command or transaction in bytes: 513 MiB from machine version 17.
    /// - Parameter version: The active machine version.
    public static func maximumCommandBytes(in version: MachineVersion) -> Int {
        Semantics(version).maximumCommandBytes
    }

    /// Returns the maximum total size of the values in one reply in bytes: 576 MiB from machine version 17.
    ///
    /// Only values above 32 MiB can take a reply beyond ``maximumReplyBytes``.
    /// - Parameter version: The active machine version.
    public static func maximumReplyBytes(in version: MachineVersion) -> Int {
        Semantics(version).maximumReplyBytes
    }

    /// The maximum length of a value in any machine version.
    package static let largestValueBytes = 512 << 20

    /// The maximum number of arguments of a command that examines all of them before it can pause, such as `SUNION`.
    ///
    /// A script cannot pass that many. So the limit is checked before a command is proposed, and never when it is
    /// applied.
    static let maximumUnslicedArguments = 1 << 18
    /// The most bytes of members and weights that a set operation or `SORT` may process: 2 GiB.
    static let maximumProcessedBytes = 2 << 30
    /// The most bytes of all sources of one `BITOP`: 1 GiB.
    static let maximumBitOperationBytes = 1 << 30
    /// The most operations of one `BITFIELD`, which runs without a pause.
    static let maximumBitFields = 4096
}

extension Semantics {
    var maximumValueBytes: Int {
        has(.largeValues) ? KVStore.largestValueBytes : KVStore.maximumValueBytes
    }

    /// Leaves 1 MiB for the key and the options of the largest value.
    var maximumCommandBytes: Int {
        has(.largeValues) ? KVStore.largestValueBytes + (1 << 20) : KVStore.maximumCommandBytes
    }

    /// The fields and values of a stream entry together.
    var maximumEntryBytes: Int { has(.largeValues) ? maximumCommandBytes : maximumValueBytes }

    /// Includes long values. Only ``ReplyBudget`` decides whether a reply is too large.
    var maximumReplyBytes: Int {
        KVStore.maximumReplyBytes + (has(.largeValues) ? KVStore.largestValueBytes : 0)
    }

    var commandTooLarge: KVError { .commandExceeds(maximumCommandBytes) }
}

extension KVReply {
    /// True if this is the error for a reply that exceeds the limit.
    package var isTooLarge: Bool {
        if case .error(let error) = self { error == .replyTooLarge } else { false }
    }
}

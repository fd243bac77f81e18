// SPDX-License-Identifier: Apache-2.0

/// Size limits for one command. They are the same on all members, and must never change.
extension KVStore {
    /// The maximum length of a key in bytes: one less than 64 KiB.
    public static let maximumKeyBytes = Int(UInt16.max)
    /// The maximum length of a value or any other argument in bytes: 32 MiB.
    ///
    /// So a `SET` easily fits into a log entry, which holds 64 MiB.
    public static let maximumValueBytes = 32 << 20
    /// The maximum size of an encoded command in bytes: 63 MiB, which leaves 1 MiB for the overhead of a log entry.
    public static let maximumCommandBytes = 63 << 20
    /// The maximum total size of the values in one reply in bytes: 64 MiB.
    public static let maximumReplyBytes = 64 << 20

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

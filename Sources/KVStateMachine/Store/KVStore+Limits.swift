// SPDX-License-Identifier: Apache-2.0

/// How much one command may ask the store to hold: the same on all members, for ever.
extension KVStore {
    /// The most bytes of a key: one less than 64 KiB.
    public static let maximumKeyBytes = Int(UInt16.max)
    /// The most bytes of a value, and of any argument: 32 MiB, so that a SET fits an entry of the log (64 MiB)
    /// with room to spare.
    public static let maximumValueBytes = 32 << 20
    /// The most bytes of an encoded command: 63 MiB, which leaves an entry of the log 1 MiB for its own.
    public static let maximumCommandBytes = 63 << 20
    /// The most bytes of values that one answer may hold: 64 MiB.
    public static let maximumReplyBytes = 64 << 20

    /// The most arguments of a command that looks at all of them before it can pause, such as `SUNION`.
    ///
    /// A script cannot pass as many, so the limit applies before a command is proposed and never while it is applied.
    static let maximumUnslicedArguments = 1 << 18
    /// The most bytes of members and weights that a set operation or `SORT` may process: 2 GiB.
    static let maximumProcessedBytes = 2 << 30
    /// The most bytes of all sources of one `BITOP`: 1 GiB.
    static let maximumBitOperationBytes = 1 << 30
    /// The most operations of one `BITFIELD`, which runs without a pause.
    static let maximumBitFields = 4096

}

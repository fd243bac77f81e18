// SPDX-License-Identifier: Apache-2.0

/// What a command does and where it may be used, in the words of `COMMAND INFO`.
package struct CommandFlags: OptionSet, Sendable {
    package let rawValue: UInt32

    package init(rawValue: UInt32) { self.rawValue = rawValue }

    package static let write = CommandFlags(rawValue: 1 << 0)
    package static let readonly = CommandFlags(rawValue: 1 << 1)
    static let denyoom = CommandFlags(rawValue: 1 << 2)
    static let noscript = CommandFlags(rawValue: 1 << 3)
    package static let loading = CommandFlags(rawValue: 1 << 4)
    static let stale = CommandFlags(rawValue: 1 << 5)
    package static let fast = CommandFlags(rawValue: 1 << 6)
    package static let noAuth = CommandFlags(rawValue: 1 << 7)
    static let allowBusy = CommandFlags(rawValue: 1 << 8)
    static let pubsub = CommandFlags(rawValue: 1 << 10)
    /// The command is administrative.
    static let admin = CommandFlags(rawValue: 1 << 13)
    /// The positions of the command's keys depend on its arguments.
    static let movablekeys = CommandFlags(rawValue: 1 << 12)
    /// The command may block its client.
    package static let blocking = CommandFlags(rawValue: 1 << 11)
    /// A category of access control rather than a flag.
    package static let dangerous = CommandFlags(rawValue: 1 << 9)
    /// The command may add far more data than its own length. Redis has no such flag.
    static let expands = CommandFlags(rawValue: 1 << 14)
    /// It counts as ``denyoom`` in scripts without ``StoreFeature/release4JSON``.
    static let denyoomInRelease3: CommandFlags = CommandFlags(rawValue: 1 << 15)
    /// The command's own code never returns the error of a limit. Debug builds assert this. The data limit still applies
    /// if the command ``expands``.
    ///
    /// It is only an optimization for transactions, but they must replay, so do not change it for a released command.
    static let unlimited: CommandFlags = CommandFlags(rawValue: 1 << 16)

    /// Flags with their names, in the order Redis lists them.
    private static let names: [(CommandFlags, StaticString)] = [
        (.write, "write"), (.readonly, "readonly"), (.denyoom, "denyoom"), (.admin, "admin"),
        (.pubsub, "pubsub"),
        (.noscript, "noscript"), (.blocking, "blocking"), (.movablekeys, "movablekeys"),
        (.loading, "loading"), (.stale, "stale"), (.fast, "fast"), (.noAuth, "no_auth"),
        (.allowBusy, "allow_busy"),
    ]

    /// The names of the flags that are set.
    package var words: [StaticString] { Self.names.filter { contains($0.0) }.map(\.1) }
}

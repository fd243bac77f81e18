// SPDX-License-Identifier: Apache-2.0

// `XGROUP` is the only `denyoom` command with subcommands. Three of them add no data, so they work at the memory limit.

extension CommandID {
    static var xgroupNumber: UInt16 { 409 }

    /// Like ``makesDataGrow``, but for one call.
    /// - Parameter first: The call's first argument.
    @inline(__always)
    package func makesDataGrow(with first: @autoclosure () -> [UInt8]?) -> Bool {
        makesDataGrow && (spec.number != Self.xgroupNumber || Self.createsGroupOrConsumer(first()))
    }

    @inline(never)
    private static func createsGroupOrConsumer(_ subcommand: [UInt8]?) -> Bool {
        subcommand?.withView { $0.matches("CREATE") || $0.matches("CREATECONSUMER") } ?? true
    }
}

extension KVCommand {
    /// See ``CommandID/makesDataGrow(with:)``.
    var makesDataGrow: Bool { id.makesDataGrow(with: arguments.first) }
}

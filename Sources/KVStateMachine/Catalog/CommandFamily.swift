// SPDX-License-Identifier: Apache-2.0

/// Related commands: their entries, and the functions that these call.
protocol CommandFamily {
    static var all: [CommandSpec] { get }
}

extension CommandFamily {
    typealias Check = CommandSpec.Check
    typealias Read = CommandSpec.Read
    typealias Write = CommandSpec.Write
    typealias Begin = CommandSpec.Begin

    /// For a command whose reply holds values, and whose arguments need no check.
    static var answersValues: Check { { _ in .values } }

    /// For a command whose reply holds one element, and whose arguments need no check.
    static var answersElement: Check { { _ in .elements(1) } }

    /// Checks the arguments after the key by parsing them.
    static func afterKey(_ parse: @escaping @Sendable (inout CommandCall) throws(KVError) -> Void)
        -> Check
    {
        { call throws(KVError) in
            _ = call.next()
            try parse(&call)
            return .small
        }
    }
}

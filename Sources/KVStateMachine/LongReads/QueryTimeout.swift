// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftSearch

extension CommandID {
    /// True for a command that reads a search index, or a transaction that contains such a command.
    /// - Parameter arguments: In their log format.
    package func isQuery(with arguments: [UInt8]) -> Bool {
        guard kind == .transaction else { return spec.usesIndexes }
        return arguments.withView { view in
            var items: CommandCall = CommandCall(self, view, now: 0)
            while !items.isEmpty {
                if case .command(let item) = items.item(), item.command.spec.usesIndexes {
                    return true
                }
            }
            return false
        }
    }

    /// The `TIMEOUT` in milliseconds of a query that is sent to all groups; nil if it has none, or is invalid.
    /// - Parameter arguments: In their log format.
    package func queryTimeout(in arguments: [UInt8]) -> Int? {
        arguments.withView { view in
            let call: CommandCall = CommandCall(self, view, now: 0)
            guard spec.usesIndexes, arguments.count <= SearchLimits.requestBytes,
                call.allArguments.dropFirst(2).contains(where: { $0.matches("TIMEOUT") })
            else { return nil }
            return try? SearchCall(call).routedRequest().timeoutMilliseconds
        }
    }
}

extension KVError {
    package static let queryTimeout: KVError = KVError(
        "TOOLARGE Timeout limit was reached: make the query narrower, or raise its TIMEOUT")

    package static let queryOutdated: KVError = KVError(
        "TRYAGAIN too much of the index changed while the query ran: retry, or make the query narrower; not executed"
    )

    package static let queryAbandoned: KVError = KVError(
        "TOOLARGE Timeout limit was reached after the client closed its side of the connection: keep it open until the reply arrives"
    )
}

// SPDX-License-Identifier: Apache-2.0

import KVSimulation
import SwiftRaftPlatform

/// `raftsim sharded scale`: grows a cluster to 48 nodes and 128 groups, and prints a row for each size.
enum ScaleTable {
    /// - Returns: The exit code, which is 1 if a rebalance fails or writes cost more messages in a larger cluster.
    static func run() -> Int32 {
        let run: ScaleRun = ScaleRun()
        var first: ScaleRun.Row?
        write(
            "| Nodes | Groups | Rebalance, ms | Idle messages per node and second | Messages per write | Through the proxy port | Speed-up | Through the proxy port |"
        )
        write("|" + String(repeating: " ---: |", count: 8))
        for nodeCount in [3, 6, 12, 24, 48] {
            guard let row = run.grow(to: nodeCount) else {
                write("FAILED with \(nodeCount) nodes: \(run.failureText)")
                return 1
            }
            let base: ScaleRun.Row = first ?? row
            first = base
            let loads: [ScaleRun.Load] = [row.direct, row.proxied]
            let cells: [String] =
                [row.nodeCount, row.groupCount, row.rebalanceMilliseconds, row.idleMessages].map {
                    "\($0)"
                }
                + loads.map { decimal(hundredths: $0.messages) }
                + loads.map {
                    decimal(
                        hundredths: 100 * base.direct.busiestNodeMessages / $0.busiestNodeMessages)
                }
            write("| " + cells.joined(separator: " | ") + " |")
            guard row.direct.messages * 100 <= base.direct.messages * 110 else {
                write(
                    "FAILED with \(nodeCount) nodes: a write takes over 10 % more messages than with 3"
                )
                return 1
            }
        }
        guard let milliseconds = run.loseZone() else {
            write("FAILED after the loss of a zone: \(run.failureText)")
            return 1
        }
        write("\nThe loss of a zone is healed after \(milliseconds) ms, with --replace-after 5s.")
        return 0
    }

    private static func decimal(hundredths: Int) -> String {
        "\(hundredths / 100).\(hundredths / 10 % 10)\(hundredths % 10)"
    }

    private static func write(_ line: String) { Console.write(line + "\n", to: .standardOutput) }
}

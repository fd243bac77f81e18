// SPDX-License-Identifier: Apache-2.0

import KVSimulation
import SwiftRaftPlatform

let arguments: [String] = Array(CommandLine.arguments.dropFirst())
if arguments.first == "coverage" {
    LastWords.enable()
    let table: CachingCoverageTable = CachingCoverageTable()
    let code: Int32 = RaftSim.run(arguments) { table.add($0) }
    Console.write(table.text, to: .standardOutput)
    let isComplete: Bool = table.missing.isEmpty || arguments.contains("--allow-missing")
    Process.exit(isComplete ? code : max(code, 1))
}
if arguments.first == "sharded" {
    LastWords.enable()
    Process.exit(
        arguments == ["sharded", "scale"]
            ? ScaleTable.run() : ShardedRun.main(Array(arguments.dropFirst())))
}
if ["--help", "-h", "help"].contains(arguments.first) {
    let code: Int32 = RaftSim.run(arguments) { _ in }
    Console.write(
        "\nraftsim sharded COMMAND|scale\n    Simulate whole nodes with several groups. See raftsim sharded --help.\n",
        to: .standardOutput)
    Process.exit(code)
}
RaftSim.main()

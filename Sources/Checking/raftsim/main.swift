// SPDX-License-Identifier: Apache-2.0

import KVSimulation
import SwiftRaftPlatform

let arguments: [String] = Array(CommandLine.arguments.dropFirst())
let helpWords: [String?] = ["--help", "-h", "help"]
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
    if arguments == ["sharded", "scale"] { Process.exit(ScaleTable.run()) }
    let code: Int32 = ShardedRun.main(Array(arguments.dropFirst()))
    if helpWords.contains(arguments.dropFirst().first) {
        Console.write(
            "\nraftsim sharded scale\n    Grow one cluster to 48 nodes, and print its costs at each size.\n",
            to: .standardOutput)
    }
    Process.exit(code)
}
if helpWords.contains(arguments.first) {
    let code: Int32 = RaftSim.run(arguments) { _ in }
    Console.write(
        "\nraftsim sharded COMMAND|scale\n    Simulate whole nodes with several groups. See raftsim sharded --help.\n",
        to: .standardOutput)
    Process.exit(code)
}
RaftSim.main()

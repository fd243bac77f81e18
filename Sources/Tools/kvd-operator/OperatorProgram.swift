// SPDX-License-Identifier: Apache-2.0

import KVOperator
import Raft
import SwiftRaftPlatform

@main
struct OperatorProgram {
    static func main() {
        let arguments: [String] = Array(CommandLine.arguments.dropFirst())
        do {
            if arguments.contains("--help") || arguments.contains("-h") {
                Console.write(OperatorOptions.help, to: .standardOutput)
            } else if arguments.contains("--version") {
                Console.write("kvd-operator \(SwiftRaft.version)\n", to: .standardOutput)
            } else {
                let options: OperatorOptions = try OperatorOptions(
                    arguments: arguments, environment: Process.environment)
                if let name = options.statefulSet {
                    try MaintenanceController.run(name, options)
                } else if let name = options.preparedSet {
                    try MaintenanceController.prepare(name, options)
                } else {
                    try Controller.run(options)
                }
            }
            Process.exit(0)
        } catch {
            Console.write("kvd-operator: \(LogRecord.printable("\(error)"))\n", to: .standardError)
            Process.exit(error is OperatorOptions.Invalid ? 2 : 1)
        }
    }
}

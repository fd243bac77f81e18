// SPDX-License-Identifier: Apache-2.0

import Raft
import SwiftRaftPlatform

/// The program: finds out what is asked of it, and does that until its process ends.
@main
struct KVD {
    /// The version of the program.
    static let version = SwiftRaft.version

    static func main() {
        #if DEBUG
            DeliberateCrash.install()
        #endif
        do throws(OptionsError) {
            switch try Invocation.ofProcess() {
            case .help(let text): Console.write(text, to: .standardOutput)
            case .version: Console.write("kvd \(version)\n", to: .standardOutput)
            case .serve(let options):
                Log.shared.change(to: options.logLevel, options.logFormat)
                warn(options.warnings)
                Server.run(options)
            case .localCluster(var options):
                options.followStoredCluster()
                warn(options.warnings)
                LocalCluster.run(options)
            case .recover(let options):
                warn(options.warnings)
                Recovery.run(options)
            }
        } catch {
            // A supervisor restarts after a failure, but not after a bad configuration.
            fail(error.isTemporary ? .failure : .badConfiguration, error.message)
        }
    }

    private static func warn(_ records: [LogRecord]) {
        for record in records { Log.shared.write(.warning, record) }
    }

    /// How the process can end.
    enum ExitCode: Int32 {
        case success = 0
        case failure = 1
        case badConfiguration = 2
        case unusableDirectory = 3

        /// What keeps a member from starting or going on.
        init(_ error: RaftError) {
            self =
                switch error.code {
                case .invalidConfiguration: .badConfiguration
                case .directoryLocked, .directoryUnusable, .noSpace, .foreignCluster, .logDamaged:
                    .unusableDirectory
                case .inputOutput, .transport, .undecodableEntry, .unsupportedMachineVersion:
                    .failure
                // As it was meant: nobody is to start it again.
                case .removed: .success
                }
        }
    }

    /// Ends the process with one line that says why.
    static func fail(_ code: ExitCode, _ message: String) -> Never {
        Log.shared.writeExit(code.rawValue, message)
        Process.exit(code.rawValue)
    }
}

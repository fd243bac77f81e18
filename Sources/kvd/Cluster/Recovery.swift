// SPDX-License-Identifier: Apache-2.0

import KVGateway
import KVStateMachine
import Raft
import SwiftRaftPlatform

/// `kvd recover`: turns one member's data into a backup for a new cluster, after the majority is lost for good.
enum Recovery {
    /// Asks for confirmation, recovers, and ends the process.
    static func run(_ options: RecoveryOptions) -> Never {
        let files = POSIXFileSystem(directory: options.dataDirectory)
        let watch: MemoryWatch?
        do throws(SystemError) { watch = try options.residentMemory.map(MemoryWatch.init) } catch {
            KVD.fail(.failure, "\(error)")
        }
        let budget: MemoryBudget? = watch?.memory.budget
        do throws(RaftError) {
            let groups = try ShardedRecovery(in: options.dataDirectory, budget: budget)
            let archive: String
            if let finished = try DisasterRecovery<KVStore>.resume(in: files) {
                say("An earlier run has already recovered this data directory.\n")
                archive = finished
            } else {
                var recovery = try DisasterRecovery<KVStore>(
                    in: files, environment: (), memoryBudget: budget)
                say(summary(recovery, options.dataDirectory) + (try groups.summary()))
                say(describe(lostKeys: recovery.lostValues))
                say(describe(skipped: recovery.skippedCommands))
                say(damage(recovery.loss, after: recovery.index) + (groups.warning ?? warning))
                guard options.isConfirmed || isConfirmed() else {
                    KVD.fail(.failure, "recovery was not confirmed; nothing was changed")
                }
                // First, because the directory's lock keeps the node from starting.
                try groups.commit()
                archive = try recovery.commit()
            }
            say(try groups.writeBackup() ?? advice(options.dataDirectory, archive))
        } catch {
            KVD.fail(KVD.ExitCode(error), error.message)
        }
        withExtendedLifetime(watch) {}
        Process.exit(KVD.ExitCode.success.rawValue)
    }

    private static func summary(
        _ recovery: borrowing DisasterRecovery<KVStore>, _ directory: String
    ) -> String {
        let owner = recovery.owner
        let others = recovery.members.filter { $0.id != owner.member }
            .map { "\($0.id)=\($0.address)" }.joined(separator: ", ")
        return """
            Data directory  \(directory)
            Belongs to      \(owner)
            Other members   \(others.isEmpty ? "none" : others)
            Last entry      term \(recovery.term), index \(recovery.index), \
            written at \(Timestamp(milliseconds: recovery.time.milliseconds))


            """
    }

    private static func damage(_ loss: DisasterRecovery<KVStore>.Loss?, after last: LogIndex)
        -> String
    {
        switch loss {
        case .through(let end):
            "THE DATA IS DAMAGED: entries \(last.next) to \(end) cannot be recovered.\n\n"
        case .unknown:
            "THE END OF THE LOG IS DAMAGED: entries after \(last), if any, are lost.\n\n"
        case nil: ""
        }
    }

    /// - Returns: An empty text if no key is lost.
    static func describe(lostKeys: [String]) -> String {
        guard !lostKeys.isEmpty else { return "" }
        return lostKeys.map { "Lost: \($0)\n" }.joined() + """
            THE VALUES OF THESE KEYS ARE DAMAGED (\(lostKeys.count) in all). They are left out, and
            the last writes are applied as if these keys had not existed.


            """
    }

    private static let warning = """
        Continue only if a majority of the members is lost for good, or if this is a copy
        of a data directory. A new cluster will start from this member's data:
        - Writes that only other members had are lost, even acknowledged ones. If
          several members are left, recover the one with the highest term, and among
          those the one with the highest index.
        - Writes whose outcome no client was told may have taken effect.
        - The old members cannot join the new cluster. Keep them stopped: a majority of
          them would serve clients as a second cluster. If this is a clone, the original
          cluster can keep running.

        """

    private static func advice(_ directory: String, _ archive: String) -> String {
        """

        Recovered data  \(directory)/backup
        Original files  \(directory)/\(archive)

        To start a cluster of this member alone:
          kvd --data-dir \(directory) --id 1 --initial-cluster 1=HOST:PORT
        For a larger cluster, first restore the data on each of the other members:
          kvcli snapshot restore \(directory)/backup --data-dir DIR
        Then start all members with the same --initial-cluster.

        """
    }

    private static func say(_ text: String) { Console.write(text, to: .standardOutput) }

    /// Whether somebody says yes.
    private static func isConfirmed() -> Bool {
        say("\nType yes to continue: ")
        var answer: [UInt8] = []
        while !answer.contains(UInt8(ascii: "\n")), answer.count < 80 {
            guard case .bytes? = try? FileDescriptor.standardInput.read(appendingTo: &answer) else {
                break
            }
        }
        return String(decoding: answer, as: UTF8.self).split(whereSeparator: \.isWhitespace) == [
            "yes"
        ]
    }
}

extension Recovery {
    /// A paragraph about the commands at which the member was halted; empty if there are none.
    static func describe(skipped commands: [CommandPosition]) -> String {
        commands.map {
            """
            SKIPPED: the command at log position \($0), where this member kept crashing.
            To try it again instead, delete the replica's file "crashes" first.


            """
        }.joined()
    }
}

// SPDX-License-Identifier: Apache-2.0

import KVStateMachine
import Platform
import Raft

/// `kvd recover`: when a majority of a cluster is lost for good, makes what one member has the beginning of another.
enum Recovery {
    /// Asks, does it and ends the process.
    static func run(_ options: RecoveryOptions) -> Never {
        let files = POSIXFileSystem(directory: options.dataDirectory)
        do throws(RaftError) {
            let aside: String
            if let finished = try Backup.finishRecovery(in: files) {
                aside = finished
            } else {
                var remains = try Remains<KVStore>(in: files, (), salt: SystemRandom.uint64())
                say(warning(remains.identity, remains.origin, options.dataDirectory))
                let first = remains.origin.last.index.next
                switch remains.loss {
                case .through(let last):
                    say("IT IS DAMAGED: entries \(first) to \(last) are lost with it.\n\n")
                case .unknown:
                    say("IT IS DAMAGED: whatever entries it had from \(first) on are lost.\n\n")
                case nil: break
                }
                guard options.isConfirmed || isConfirmed() else {
                    KVD.fail(.failure, "nothing was changed")
                }
                aside = try remains.becomeBackup()
            }
            // Who goes back to what was there needs it; a new cluster can count on from any.
            for start in Start.all(in: files) {
                try? files.rename(start.name, to: "\(aside)/\(start.name)")
            }
            say(advice(options.dataDirectory, aside))
        } catch {
            KVD.fail(KVD.ExitCode(error), error.message)
        }
        Process.exit(KVD.ExitCode.success.rawValue)
    }

    private static func warning(
        _ identity: Identity, _ origin: Origin, _ directory: String
    ) -> String {
        let others = origin.members.filter { $0.id != identity.member }
            .map { "\($0.id)=\($0.address)" }.joined(separator: ", ")
        return """
            \(directory) is of \(identity); the others: \(others.isEmpty ? "none" : others).
            It has all up to entry \(origin.last.index) of term \(origin.last.term), \
            written at \(Timestamp(milliseconds: origin.time.milliseconds)).

            Only for when a majority of the members is lost for good. A new cluster will begin with this:
            - what only others had is lost, be it acknowledged; if several are left, take the one with the
              highest term, and of those the highest entry
            - writes whose outcome nobody was told may have taken effect
            - the others can't take part in it; if most of them came back, they would serve clients beside it

            """
    }

    private static func advice(_ directory: String, _ aside: String) -> String {
        """

        \(directory)/backup holds the data now, and \(directory)/\(aside) what was there before.
        A cluster of this member alone:
          kvd --data-dir \(directory) --id 1 --initial-cluster 1=HOST:PORT …
        A cluster of several: first, for each of the others,
          kvcli snapshot restore \(directory)/backup --data-dir …
        and then start all of them as for the first time.

        """
    }

    private static func say(_ text: String) { Console.write(text, to: .standardOutput) }

    /// Whether somebody says yes.
    private static func isConfirmed() -> Bool {
        say("Go on? Type yes: ")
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

// SPDX-License-Identifier: Apache-2.0

import Foundation
import Raft
import RaftTransport

let options = Options()
do {
    switch options.arguments.dropFirst().first ?? "" {
    case let command where command == "start" || command == "join":
        let shutdown = signals(SIGTERM, SIGINT)
        let member = Task { try await runMember(options, joining: command == "join") }
        Task { for await _ in shutdown { member.cancel() } }
        do { try await member.value } catch is CancellationError {}
    case "restore":
        let files = POSIXFileSystem(directory: try options["data"])
        let backup = try Backup.restore(file: options["backup"], into: files)
        log("restored a backup index=\(backup.index)")
    case "submit": try await submit(to: connect(options))
    case "status": output(try JSONEncoder().encode(await connect(options).query(Scheduler.status)))
    default: throw Failure("usage: scheduler start|join|restore|submit|status --NAME=VALUE ...")
    }
} catch {
    log("error: \(error)")
    exit(1)
}

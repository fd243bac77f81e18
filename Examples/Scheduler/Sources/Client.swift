// SPDX-License-Identifier: Apache-2.0

import Foundation
import Raft
import RaftTransport

/// A client needs only the CA's certificate and the client secret.
func connect(_ options: Options) throws -> RaftClient<Scheduler> {
    let credentials = try options["credentials"]
    return try RaftClient(
        options.list("servers"), secret: ClientSecret(file: "\(credentials)/client.secret"),
        tls: TLSOptions(authorityFile: "\(credentials)/ca.crt"))
}

/// Schedules a job for each input line, and prints the job's number. The client retries through
/// a failover without scheduling a job twice.
func submit(to client: RaftClient<Scheduler>) async throws {
    while let line = readLine() {
        let words = line.split(separator: " ", maxSplits: 1).map(String.init)
        guard words.count == 2, let seconds = UInt32(words[0]) else {
            throw Failure("invalid job '\(line)': expected SECONDS TEXT")
        }
        let job = Scheduler.Command.schedule(key: "\(UUID())", text: words[1], seconds: seconds)
        switch try await client.propose(job).output {
        case .scheduled(let number): output(Data("\(number)".utf8))
        case .refused(let reason): throw Failure("the job was refused: \(reason)")
        case .done: throw Failure("unexpected reply to the job '\(line)'")
        }
    }
}

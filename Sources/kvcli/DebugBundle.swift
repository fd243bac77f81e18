// SPDX-License-Identifier: Apache-2.0

import KVClient
import SwiftRaftPlatform

/// `kvcli debug bundle`: one text with all that helps somebody else to understand a cluster, and no data of its users.
struct DebugBundle: Equatable {
    static let options = ["--http"]
    static let usage = "usage: debug bundle FILE [--http HOST:PORT]"

    let path: String
    /// Where one member tells its metrics.
    let web: String

    /// None of them tells of keys, values or passwords.
    private static let questions = [
        ["INFO", "everything"], ["KV.MEMBER", "LIST"], ["KV.HASH"], ["KV.AGE"], ["CLIENT", "LIST"],
        ["CONFIG", "GET", "*"], ["KV.GROUP", "STATUS"], ["KV.GROUP", "LIST"],
    ]

    func write(_ members: [String], _ arguments: Arguments) async throws(Complaint) {
        var text = Help.version + "at \(Timestamp(milliseconds: SystemClock.wallMilliseconds()))\n"
        for member in members {
            text += await Self.ask(member, arguments)
        }
        do throws(Complaint) {
            let cluster = try await MemberWeb.get(
                "/v1/cluster", at: web, arguments)
            text += Self.section("\(web)/v1/cluster", cluster)
            for (_, address) in MemberWeb.members(in: cluster) {
                for path in ["/readyz?verbose", "/v1/groups", "/metrics"] {
                    let answer: String
                    do throws(Complaint) {
                        answer = try await MemberWeb.get(
                            path, at: address, arguments, accepting: ["200", "503"])
                    } catch {
                        answer = error.message
                    }
                    text += Self.section(address + path, answer)
                }
            }
        } catch {
            text += Self.section(
                "metrics", "\(error.message); name a member's HTTP address with --http")
        }
        do throws(SystemError) {
            let file = try Files.open(path, [.write, .create, .exclusive, .secret])
            defer { file.close() }
            try Files.pwrite(file, text.escapingControls.word, at: 0)
        } catch {
            throw Complaint("cannot write the bundle: \(error)", .inputOutput)
        }
        let lines = text.count { $0 == "\n" }
        Console.show(
            """
            Wrote \(lines.grouped) lines to \(path)
            Members: \(members.joined(separator: ", "))
            The file contains no keys, values or passwords. It does contain the addresses
            and names of clients, so review it before you share it.

            """)
    }

    private static func ask(_ member: String, _ arguments: Arguments) async -> String {
        var options = arguments.clientOptions(.none)
        options.consistency = .stale
        let client: KVClient
        do throws(ClientError) {
            client = try KVClient(endpoints: [member], options: options)
        } catch {
            return section(member, "\(error)")
        }
        // One by one: a member without a leader refuses some of them, and answers the others.
        var answers: [CommandResult] = []
        for question in questions {
            if case .failure(.timeout)? = answers.last { break }
            answers += await client.call(all: [question.map(\.word)])
        }
        await client.close()
        return zip(questions, answers).map { question, answer in
            let text =
                switch answer {
                case .success(let value): ReplyFormatter.format(value, .text).text
                case .failure(let error): "\(error)\n"
                }
            return section("\(member) \(question.joined(separator: " "))", text)
        }.joined()
    }

    private static func section(_ title: String, _ text: String) -> String {
        "\n==== \(title)\n\(text)" + (text.hasSuffix("\n") ? "" : "\n")
    }
}

// SPDX-License-Identifier: Apache-2.0

import RESP
import SwiftRaftAdmin
import SwiftRaftPlatform

/// Asks a member as a client. Blocks, for a few seconds at most.
enum MemberQuery {
    /// A field of `INFO raft` or `INFO search`; nil if the member does not answer.
    static func info(_ field: String, at address: String, tls: TLSContext?) -> String? {
        try? ask(["INFO", "raft", "search"], at: address, tls: tls).infoFields[field]
    }

    /// Why there is no answer.
    struct Failure: Error, CustomStringConvertible {
        let description: String
    }

    /// The reply to a command.
    /// - Parameters:
    ///   - tls: nil where nothing is encrypted.
    ///   - login: Who asks, said first if he has a password.
    ///   - milliseconds: How long an answer may take.
    /// - Throws: `Failure`, and what the system or the protocol has against it.
    static func ask(
        _ command: [String], at text: String, tls: TLSContext?,
        login: (user: String, password: [UInt8])? = nil,
        timeoutMilliseconds milliseconds: Int = 1000
    ) throws -> Value {
        let socket = try Socket.connected(
            to: try SocketAddress(parsing: text), at: text, tls, timeoutMilliseconds: milliseconds)
        defer { socket.close() }
        var request: [UInt8] = []
        if let login {
            RequestWriter.append(
                [Array("AUTH".utf8), Array(login.user.utf8), login.password], to: &request)
        }
        RequestWriter.append(command, to: &request)
        // Far less than an empty socket takes.
        _ = try socket.write(request)
        var parser = ReplyParser()
        var expected = login == nil ? 1 : 2
        while true {
            var bytes: [UInt8] = []
            guard try socket.descriptor.wait(for: .read, timeoutMilliseconds: milliseconds) != []
            else { throw Failure(description: "timed out waiting for a reply from \(text)") }
            switch try socket.read(appendingTo: &bytes) {
            case .bytes: parser.append(bytes)
            // A part of something encrypted.
            case .wouldBlock: continue
            case .endOfFile, .bufferFull:
                throw Failure(description: "\(text) closed the connection")
            }
            while let reply = try parser.next() {
                expected -= 1
                if case .error(let message) = reply { throw Failure(description: message) }
                if expected == 0 { return reply }
            }
        }
    }
}

// SPDX-License-Identifier: Apache-2.0

import SwiftRaftPlatform
import SwiftRaftSupport

/// What a member tells at its HTTP port.
enum MemberWeb {
    /// Where members listen unless they are told otherwise.
    static let defaultAddress = "127.0.0.1:8080"

    /// The address in `--http`, which may be copied from a browser.
    static func address(in values: [String: String]) -> String {
        guard let text = values["--http"]?.filter({ !$0.isWhitespace }) else {
            return defaultAddress
        }
        let rest = text.firstRange(of: "://").map { text[$0.upperBound...] } ?? text[...]
        return String(rest.prefix { $0 != "/" })
    }

    /// The text at a path; on a thread of its own, as it blocks.
    static func get(
        _ path: String, at endpoint: String, _ arguments: Arguments,
        accepting statuses: [Substring] = ["200"]
    ) async throws(Complaint) -> String {
        let tls = try arguments.tlsContext()
        let result = await withCheckedContinuation { continuation in
            Thread.spawn(name: "http") {
                continuation.resume(
                    returning: Result { try read(path, at: endpoint, tls, arguments) })
            }
        }
        let answer = try result.mapError { Complaint("\(endpoint): \($0)", .cannotConnect) }.get()
        guard let head = answer.firstRange(of: "\r\n\r\n"), answer.hasPrefix("HTTP/1.1 ") else {
            throw Complaint("\(endpoint) did not send an HTTP response", .failure)
        }
        let status = answer.dropFirst(9).prefix(3)
        guard statuses.contains(status) else {
            throw Complaint("\(endpoint)\(path) answered with status \(status)", .failure)
        }
        return String(answer[head.upperBound...])
    }

    private static func read(
        _ path: String, at endpoint: String, _ tls: TLSContext?, _ arguments: Arguments
    ) throws -> String {
        let address = try SocketAddress(parsing: endpoint)
        let socket = try Socket.connected(
            to: address, at: endpoint, tls, timeoutMilliseconds: 5000)
        defer { socket.close() }
        let secret = arguments.password.map { password in
            let pair = Array("\(arguments.user):".utf8) + password
            return "Authorization: Basic \(Base64.encode(pair))\r\n"
        }
        let request =
            "GET \(path) HTTP/1.1\r\nHost: \(address)\r\nConnection: close\r\n\(secret ?? "")\r\n"
        _ = try socket.write(Array(request.utf8))
        var answer: [UInt8] = []
        while answer.count < 16 << 20 {
            let result = try socket.read(appendingTo: &answer)
            if result == .endOfFile { break }
            guard result == .wouldBlock else { continue }
            if try socket.descriptor.wait(for: .read, timeoutMilliseconds: 5000).isEmpty { break }
        }
        return answer.text
    }

    /// All members with their HTTP addresses, by what one of them tells of the cluster.
    static func members(in cluster: String) -> [(id: String, address: String)] {
        cluster.split(separator: "{\"id\":").compactMap { part in
            guard let start = part.firstRange(of: "\"http\":\"") else { return nil }
            return (
                String(part.prefix { $0.isNumber }),
                String(part[start.upperBound...].prefix { $0 != "\"" })
            )
        }
    }
}

/// The figures of a member at a time, or what was added to them between two.
struct MemberMetrics {
    private var values: [String: Double] = [:]

    /// - Parameter text: In the text format of Prometheus.
    init(_ text: String) {
        for line in text.split(whereSeparator: \.isNewline) where !line.hasPrefix("#") {
            guard let space = line.lastIndex(of: " ") else { continue }
            values[String(line[..<space])] = Double(line[line.index(after: space)...])
        }
    }

    subscript(name: String) -> Double { values[name] ?? 0 }

    /// What has been added since an earlier time.
    func since(_ earlier: MemberMetrics) -> MemberMetrics {
        var difference = self
        difference.values = Dictionary(
            uniqueKeysWithValues: values.map { ($0, $1 - earlier[$0]) })
        return difference
    }

    /// The bound, in seconds, that this part of a histogram did not exceed; nil if it has none.
    func quantile(_ part: Double, of name: String) -> Double? {
        let start = "\(name)_bucket{le=\""
        let total = self["\(name)_count"]
        guard total > 0 else { return nil }
        return values.filter { $0.key.hasPrefix(start) && $0.value >= total * part }
            .compactMap { Double($0.key.dropFirst(start.count).dropLast(2)) }.min()
    }
}

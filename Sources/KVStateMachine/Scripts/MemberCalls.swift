// SPDX-License-Identifier: Apache-2.0

/// Answers a script's calls of commands that otherwise depend on the member. All members must give the same reply.
enum MemberCalls {
    /// True for the commands that only kvd refuses in a script, because their replies differ between members.
    static func isAllowedByRedis(_ command: CommandID) -> Bool {
        ["lastsave", "slowlog", "commandlog"].contains(command.name)
    }

    /// `INFO [section …]`, with only the fields that identify the kind of server.
    static func info(_ words: [[UInt8]], isSharded: Bool) -> KVReply {
        func wants(_ section: StaticString) -> Bool {
            words.count == 1
                || words.dropFirst().contains { word in
                    word.withView {
                        $0.matches(section) || $0.matches("DEFAULT") || $0.matches("ALL")
                            || $0.matches("EVERYTHING")
                    }
                }
        }
        var sections: [String] = []
        if wants("SERVER") {
            let mode: String = isSharded ? "cluster" : "standalone"
            sections.append("# Server\r\nredis_version:8.8.0\r\nredis_mode:\(mode)\r\n")
        }
        if wants("REPLICATION") { sections.append("# Replication\r\nrole:master\r\n") }
        if wants("CLUSTER") {
            sections.append("# Cluster\r\ncluster_enabled:\(isSharded ? 1 : 0)\r\n")
        }
        return .bytes(Array(sections.joined(separator: "\r\n").utf8))
    }

    /// `WAIT` and `WAITAOF`. A script cannot wait, and the log does not say which members have an entry, so none is counted.
    static func wait(_ words: [[UInt8]]) throws(KVError) -> KVReply {
        let numbers: [Int64] = words.dropFirst().compactMap {
            $0.withView { IntegerText.parse($0) }
        }
        guard numbers.count == words.count - 1, let timeout = numbers.last else {
            throw .notAnInteger
        }
        guard timeout >= 0 else { throw KVError("ERR timeout is negative") }
        return numbers.count == 2 ? .integer(0) : .array([.integer(0), .integer(0)])
    }
}

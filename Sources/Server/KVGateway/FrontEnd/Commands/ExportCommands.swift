// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import RESP

/// Validates `REPLCONF`, `SYNC` and `PSYNC`, with which clients download an RDB file. It owns nothing.
enum ExportCommands {
    private static let noReplicas: String =
        "ERR kvd cannot have Redis replicas; to copy its data, use kvcli export or redis-cli --rdb"

    /// `REPLCONF [option value …]`
    static func configure(_ arguments: RequestArguments, on connection: Connection) -> Step {
        guard arguments.count % 2 == 1 else { return connection.refuse(.syntax) }
        var options: ExportOptions = connection.exportOptions
        for index in stride(from: 1, to: arguments.count, by: 2) {
            let (name, value): (String, String) = (
                text(arguments, at: index), text(arguments, at: index + 1)
            )
            switch name.lowercased() {
            case "capa", "listening-port", "ip-address", "version": break
            case "rdb-only":
                guard value == "0" || value == "1" else {
                    return connection.refuse(
                        "ERR value is out of range, value must between 0 and 1")
                }
                options.wantsOnlyFile = value == "1"
            case "rdb-filter-only":
                guard value.lowercased() == "functions" else {
                    return connection.refuse("ERR Unsupported rdb-filter-only option: \(value)")
                }
                options.wantsOnlyFunctions = true
            case "rdb-format":
                guard let format = RDBExport.Format(rawValue: value.lowercased()) else {
                    return connection.refuse(
                        "ERR invalid rdb-format '\(value)': expected redis, valkey or portable")
                }
                options.format = format
            case _: return connection.refuse("ERR Unrecognized REPLCONF option: \(name)")
            }
        }
        connection.exportOptions = options
        return connection.answerOK()
    }

    /// `SYNC`
    static func sync(on connection: Connection) -> Step {
        // The HTTP API expects one RESP reply for each command.
        guard connection.exportOptions.wantsOnlyFile, !connection.login.endsWithPassword else {
            return refuseReplica(connection)
        }
        guard !connection.subscriptions.isActive else {
            return connection.refuse("ERR SYNC is not allowed while the connection is subscribed")
        }
        guard !connection.calls.isMonitor, connection.modes.tracking == nil else {
            return connection.refuse(
                "ERR SYNC is not allowed with MONITOR or CLIENT TRACKING; use another connection")
        }
        // The file is sent outside the order of replies, so no reply may be owed.
        guard connection.replies.isSettled else { return .wait }
        connection.exportOptions.coversAllGroups =
            connection.routing.map { $0.selectedGroup == nil } ?? false
        return connection.send(
            .export(connection.exportOptions, connection.consistency), .admin, then: .export)
    }

    /// `PSYNC`, and `SYNC` without `REPLCONF rdb-only 1`.
    static func refuseReplica(_ connection: Connection) -> Step {
        connection.refuse(noReplicas)
    }

    /// The start of an argument, in printable characters.
    private static func text(_ arguments: RequestArguments, at index: Int) -> String {
        let start: [UInt8] = unsafe Array(arguments[index].prefix(64))
        return String(decoding: start.map { 32..<127 ~= $0 ? $0 : 63 }, as: UTF8.self)
    }
}

// SPDX-License-Identifier: Apache-2.0

import KVArchive
import KVClient
import KVStateMachine
import RESP
import Raft
import SwiftRaftPlatform

/// `kvcli group repair`: says what may be lost, asks for confirmation, and starts the repair.
struct GroupRepairCommand {
    /// A snapshot of a backup, and the slots of the lost group that it has.
    private struct Part {
        let snapshot: GroupSnapshot
        let slots: [SlotRange]

        /// The same for every attempt, so that a repeated upload replaces the earlier one.
        let token: UInt64
    }

    let group: Int
    let data: GroupCommand.RepairData
    let flags: GroupCommand.Flags
    let arguments: Arguments

    /// - Returns: The groups that replace the lost one.
    func run() throws(Complaint) -> [Int] {
        do {
            // The node that has the uploads has to get the request too.
            return try run(on: try connect(to: arguments.endpoints), maySwitch: true)
        } catch let error as ServerLink.Broken {
            throw Complaint(
                "lost the connection (\(error.reason)). See: kvcli group status", .cannotConnect)
        } catch {
            throw Complaint.known(error)
                ?? Complaint("cannot repair group \(group): \(error)", .failure)
        }
    }

    /// - Parameter maySwitch: True to go to another node if this one has no room for the backup.
    private func run(on link: ServerLink, maySwitch: Bool) throws -> [Int] {
        var request: [String] = ["REPAIR", "\(group)"] + (flags.isForced ? ["FORCE"] : [])
        var (parts, notes): ([Part], [String]) = ([], [])
        switch data {
        case .survivor: break
        case .nothing: request.append("EMPTY")
        case .backup(let path):
            parts = try self.parts(
                in: BackupFolder.backup(at: path),
                for: try call(request + ["EMPTY", "DRYRUN"], on: link))
            notes = parts.prefix(1).map {
                "the data comes from the backup of \($0.snapshot.entry.time.milliseconds.timeText)"
            }
            for part in parts {
                request += [
                    "FROM", "\(part.token)",
                    part.slots.map {
                        $0.database == 0 ? "\($0.lowerBound)-\($0.upperBound)" : "db\($0.database)"
                    }.joined(separator: ","),
                ]
            }
        }
        let plan: ReplyFields = try call(request + ["DRYRUN"], on: link)
        let roomier: String = plan.text("roomier_node")
        if maySwitch, !roomier.isEmpty, let other = try? connect(to: [roomier]) {
            Console.complain("the backup goes to \(roomier), which has the memory for it")
            return try run(on: other, maySwitch: false)
        }
        notes += plan.list("notes").compactMap(\.text)
        Console.show(
            "Warning: the repair of group \(group) cannot be undone:\n"
                + PlanStatus.text(of: notes.map { "- " + $0 }) + "\n", to: .standardError)
        guard !flags.isDryRun else { return plan.numbers("groups") }
        if !flags.isConfirmed {
            try StandardInput.confirm(
                "Are the lost replicas stopped, and should the group be repaired?",
                orAddYes: "once the lost replicas are stopped")
        }
        for part in parts { try upload(part, on: link) }
        return try call(request + ["CONFIRM"], on: link).numbers("groups")
    }

    private func connect(to endpoints: [String]) throws -> ServerLink {
        var reason: String = ""
        for endpoint in endpoints {
            let server: ServerLink.Server = arguments.server(
                at: endpoint, tls: try arguments.tlsContext())
            do {
                _ = try ServerLink(server, timeout: arguments.timeout).call(["PING".word]).checked()
                return try ServerLink(server, timeout: max(arguments.timeout, .seconds(600)))
            } catch let error as ServerLink.Broken {
                reason = "\(endpoint): \(error.reason)"
            }
        }
        throw Complaint("cannot connect to \(reason)", .cannotConnect)
    }

    /// The slots and databases may have belonged to other groups at the time of the backup.
    private func parts(in path: String, for plan: ReplyFields) throws -> [Part] {
        guard let backup = try ShardedBackup(file: path),
            "\(backup.cluster)" == plan.text("cluster")
        else {
            throw Complaint(
                "\(path) is not a backup of this sharded cluster; nothing was changed", .failure)
        }
        var owned: [SlotRange] = plan.list("slots").compactMap { pair in
            let bounds: [UInt16] = (pair.elements ?? []).compactMap {
                $0.integer.flatMap { UInt16(exactly: $0) }
            }
            return bounds.count == 2 && bounds[0] <= bounds[1] ? bounds[0]...bounds[1] : nil
        }
        // An empty database needs no snapshot, and so no group of its own.
        for number in plan.numbers("databases").compactMap(UInt8.init(exactly:))
        where !backup.isEmpty(database: number) {
            owned.append(DatabaseSlot.of(number)...DatabaseSlot.of(number))
        }
        var missing: Set<UInt16> = Set(owned.joined())
        let parts: [Part] = backup.snapshots.dropFirst().compactMap { snapshot in
            let slots: [SlotRange] = snapshot.outline.slots.owners.holdings(of: snapshot.group)
                .flatMap { range in
                    owned.filter { $0.overlaps(range) }.map { $0.clamped(to: range) }
                }
            missing.subtract(slots.joined())
            let token: UInt64 =
                UInt64(backup.checksum >> 1) << 32 | UInt64(group) << 16 | UInt64(snapshot.group)
            return slots.isEmpty ? nil : Part(snapshot: snapshot, slots: slots, token: token)
        }
        guard !owned.isEmpty else {
            throw Complaint(
                "group \(group) has no slots, and the backup has no keys in its databases: use --empty; nothing was changed",
                .failure)
        }
        guard missing.isEmpty else {
            throw Complaint(
                "no data group in \(path) has \(missing.count) of the group's slots and databases: use another backup; nothing was changed",
                .failure)
        }
        return parts
    }

    private func upload(_ part: Part, on link: ServerLink) throws {
        var offset: Int = 0
        while true {
            let bytes: [UInt8] = try part.snapshot.read(offset..<offset + (512 << 10))
            _ = try call(["UPLOAD", "\(part.token)", "\(offset)"], [bytes], on: link)
            guard !bytes.isEmpty else { return }
            offset += bytes.count
        }
    }

    private func call(_ words: [String], _ more: [[UInt8]] = [], on link: ServerLink) throws
        -> ReplyFields
    {
        let reply: Value = try link.call((["KV.GROUP"] + words).map(\.word) + more)
        guard let text = reply.errorText else { return ReplyFields(reply) }
        throw Complaint(
            .server(message: text.replacing("KV.GROUP LIST", with: "kvcli group list")),
            endpointCount: 1)
    }
}

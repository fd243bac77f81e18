// SPDX-License-Identifier: Apache-2.0

import KVArchive
import KVControl
import KVGateway
import KVShipping
import KVStateMachine
import KVWeb
import Raft
import SwiftRaftObjectStore
import SwiftRaftPlatform

/// Gives the archive's threads access to the gateway, which is confined to the directory's event loop.
struct ArchivingNode: ArchiveHost, @unchecked Sendable {
    let node: MemberID
    let options: ArchiveOptions
    let hasPrimary: Bool
    let gateway: Gateway
    let loop: EventLoop

    func ledGroups() -> [GroupNumber] { reports().filter { $0.leader == node }.map(\.group) }

    func directoryLeader() -> MemberID? { reports().first { $0.group == .directory }?.leader }

    func mayBecomeStandby() -> Bool {
        hasPrimary && reports().allSatisfy { $0.statistics.keys == 0 }
    }

    func ship(_ request: ShipRequest) -> KVReply {
        wait { gateway.ship(request, now: MonotonicTime(nanoseconds: loop.now), $0) }
            ?? .error(KVError("ERR the node has not answered"))
    }

    func openStore() throws -> any ObjectStore { try options.openStore() }

    func log(
        _ message: String, isWarning: Bool, group: GroupNumber,
        detail: (name: String, value: String)
    ) {
        Log.shared.write(
            isWarning ? .warning : .info, message, ["group": group, detail.name: detail.value])
    }

    private func reports() -> [GroupReport] { wait { $0(gateway.groupReports) } ?? [] }

    /// - Returns: nil if the callback is dropped without a call.
    private func wait<Value: Sendable>(
        _ body: @escaping @Sendable (@escaping (Value) -> Void) -> Void
    ) -> Value? {
        let (result, gate): (Locked<Value?>, Gate) = (Locked(nil), Gate())
        loop.perform {
            let opener: GateOpener = GateOpener(gate)
            body { value in
                result.withLock { $0 = value }
                opener.gate.open()
            }
        }
        gate.wait()
        return result.withLock { $0 }
    }
}

private final class GateOpener {
    let gate: Gate

    init(_ gate: Gate) { self.gate = gate }
    deinit { gate.open() }
}

extension Archiver {
    /// Ends the process if the URL or the files that the options name are invalid.
    static func check(_ options: ServerOptions) {
        do { _ = try options.archive?.openStore() } catch {
            KVD.fail(.badConfiguration, "--archive: \(error)")
        }
    }

    /// - Returns: nil without `--archive`.
    static func start(_ options: ServerOptions, node: MemberID, gateway: Gateway, loop: EventLoop)
        -> Archiver?
    {
        guard let archive = options.archive else { return nil }
        let host: ArchivingNode = ArchivingNode(
            node: node, options: archive, hasPrimary: !options.standby.primary.isEmpty,
            gateway: gateway, loop: loop)
        let archiver: Archiver = Archiver(host, archive.schedule)
        archiver.start()
        return archiver
    }

    var report: ArchiveReport {
        let figures: Figures = figures
        var report: ArchiveReport = ArchiveReport()
        (report.lag, report.snapshotAge) = (
            UInt64(clamping: figures.lag), UInt64(clamping: figures.snapshotAge)
        )
        (report.errors, report.gaps, report.damagedObjects) = (
            figures.errors, figures.gaps, figures.damagedObjects
        )
        report.problem = figures.problem
        report.restorableTime = figures.restorableTime.map { UInt64(clamping: $0) }
        report.uploadInterval = UInt64(clamping: figures.uploadInterval)
        return report
    }
}

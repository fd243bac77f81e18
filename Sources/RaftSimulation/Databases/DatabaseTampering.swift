// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// A change to the data directory of a stopped member that has a complete database.
enum DatabaseTampering {
    /// Where the files in a member's directory have come from.
    enum Origin {
        case own, otherMember, otherCluster
    }

    case loseFiles
    case loseMarker
    /// Only the database and its marker are left, as when the log's volume is not mounted.
    case loseLog
    /// The database's file is replaced by this one.
    case replaceFile([UInt8], Origin)

    static let marker: String = "machine.complete"

    /// A site's file, if the library has marked it as complete.
    static func completeFile(at site: DatabaseSite) -> [UInt8]? {
        site.disk.visibleImage(marker) == nil || site.unmounted != nil ? nil : site.file
    }

    func perform(at site: DatabaseSite) {
        guard let file = Self.completeFile(at: site) else { return }
        switch self {
        case .loseFiles:
            site.databases.reach(.filesLost)
            site.disk.replaceByHand(DatabaseFile.path, with: nil)
            site.forgetFiles()
        case .loseMarker:
            for name in [Self.marker, "machine.replaceable"] {
                site.disk.replaceByHand(name, with: nil)
            }
            site.lacksMarker = true
        case .loseLog:
            let rest: SimulatedDisk = SimulatedDisk()
            try? rest.createDirectory(DatabaseFile.directory)
            rest.replaceByHand(DatabaseFile.path, with: file)
            rest.replaceByHand(Self.marker, with: [])
            site.disk.kill()
            site.unmounted = site.disk.mount(rest.state)
        case .replaceFile(let other, let origin):
            if origin == .own { site.databases.reach(.staleFiles) }
            if origin == .otherMember { site.databases.reach(.peerFiles) }
            site.disk.replaceByHand(DatabaseFile.path, with: other)
            site.forgetFiles()
            site.origin = origin
        }
    }
}

extension SimulatedDisk {
    /// Durably replaces, creates or removes a file. The disk's faults do not apply.
    func replaceByHand(_ path: String, with bytes: [UInt8]?) {
        let (directory, name): (String, String) = SimulatedDiskState.split(path)
        var target: SimulatedDirectory.Target?
        if let bytes {
            var file: SimulatedFile = SimulatedFile()
            (file.visible, file.durable) = (bytes, bytes)
            target = .file(state.files.count)
            state.files.append(file)
        }
        state.directories[directory]?.change([(name, target)])
        state.directories[directory]?.sync()
    }

    /// Shows other contents in place of the disk's, and returns the previous ones. A full disk stays full.
    func mount(_ contents: SimulatedDiskState) -> SimulatedDiskState {
        let previous: SimulatedDiskState = exchange(&state, with: contents)
        fill(previous.fullness)
        return previous
    }
}

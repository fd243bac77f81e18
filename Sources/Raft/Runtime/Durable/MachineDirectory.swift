// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftPlatform

/// The directory of a ``DurableStateMachine``.
///
/// It is either in a member's data directory, or a temporary directory that is deleted with this
/// object.
final class MachineDirectory {
    let path: String
    private let dataDirectory: String?

    init(in dataDirectory: String?) throws(SystemError) {
        if let dataDirectory {
            path = "\(dataDirectory)/\(DurableLocation.name)"
        } else {
            path = try FileTree.makeTemporary()
        }
        self.dataDirectory = dataDirectory
    }

    deinit { if dataDirectory == nil { FileTree.discard(path) } }

    private var marker: String? { dataDirectory.map { "\($0)/\(DurableLocation.marker)" } }

    var isComplete: Bool { marker.map(Files.exists) == true && Files.isDirectory(path) }

    func markComplete() throws(SystemError) {
        guard let marker else { return }
        try Files.syncDirectory(path)
        try Files.open(marker, [.write, .create]).close()
    }

    func markIncomplete() throws(SystemError) {
        guard let marker, let dataDirectory else { return }
        if Files.exists(marker) { try Files.unlink(marker) }
        try Files.syncDirectory(dataDirectory)
    }

    func empty() throws(SystemError) {
        guard dataDirectory != nil else { return }
        try markIncomplete()
        try Files.makeDurableDirectory(path)
        try FileTree.empty(path)
    }

    func sync() throws(SystemError) { if dataDirectory != nil { try FileTree.sync(path) } }
}

// SPDX-License-Identifier: Apache-2.0

import Linearizability
import SwiftRaftPlatform

/// A new file for a history. It never replaces an existing file.
struct HistoryFile {
    private let path: String
    private let isEDN: Bool

    /// Creates the file empty, so that a bad path fails before a check runs.
    init(creating path: String, isEDN: Bool) throws(Complaint) {
        self.path = path
        self.isEDN = isEDN
        do throws(SystemError) {
            try Files.open(path, [.write, .create, .exclusive]).close()
        } catch {
            throw Complaint("cannot create the history file: \(error)", .inputOutput)
        }
    }

    func write(_ history: TransactionHistory) throws(Complaint) {
        do throws(SystemError) {
            let file: FileDescriptor = try Files.open(path, [.write])
            defer { file.close() }
            try Files.pwrite(file, (isEDN ? history.edn : history.json).word, at: 0)
        } catch {
            remove()
            throw Complaint("cannot write the history file: \(error)", .inputOutput)
        }
    }

    func remove() { try? Files.unlink(path) }
}

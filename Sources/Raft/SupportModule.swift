// SPDX-License-Identifier: Apache-2.0

// Makes the shared containers and text helpers visible in every file of this module and of the
// modules that import it. They all have `package` access, so users see none of them.
@_exported public import SwiftRaftSupport

extension LogIndex: LoggedAsNumber {}
extension MachineVersion: LoggedAsNumber {}
extension MemberID: LoggedAsNumber {}
extension Term: LoggedAsNumber {}

// SPDX-License-Identifier: Apache-2.0

// Makes the shared errors, connections and text helpers visible in every file of this module.
@_exported public import SwiftRaftAdmin

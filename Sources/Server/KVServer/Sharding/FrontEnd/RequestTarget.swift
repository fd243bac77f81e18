// SPDX-License-Identifier: Apache-2.0

import KVStateMachine

extension ConnectionRouter {
    /// Where a request goes.
    enum Target: Equatable {
        /// To this node's back end of the directory, as in an unsharded cluster.
        case directory
        /// The same, for a change of users, functions or scripts. Its reply waits until the change has spread.
        case definitions(DefinitionScope)
        /// To the directory, but in order with the requests for keys: a `PUBLISH` within a pipeline.
        case message
        case slot(UInt16)
        /// To the groups of its keys, which are in several slots.
        case keys
        /// To all groups, or for a cluster client to those that this node leads.
        case allGroups
        /// To the groups that the connection has written to.
        case writtenGroups
        /// To this node's replica of a group.
        case replica(GroupNumber)
    }

}

// SPDX-License-Identifier: Apache-2.0

extension SimulatedCluster where Machine: ~Copyable {
    /// Checks that the history that the servers' clients observed is valid. Call it after all calls have ended.
    public func audit() {
        for group in world.groups where failure == nil {
            if let verdict = group.machines.verdict(within: group.checks.timeBounds) {
                group.docket.note(verdict)
            }
        }
    }
}

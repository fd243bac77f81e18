// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftLua

/// What a script may do.
struct ScriptRights {
    let mayWrite: Bool
    let mayAddData: Bool

    /// - Parameters:
    ///   - flags: The flags that the script declares.
    ///   - lacksRoom: True if memory or disks are full.
    init(_ flags: LuaScript.Flags?, mayWrite: Bool, lacksRoom: Bool) throws(KVError) {
        let allowsFull = flags?.contains(.allowOOM) ?? false
        let promisesNoWrites = flags?.contains(.noWrites) ?? false
        if flags != nil, !promisesNoWrites {
            guard mayWrite else {
                throw KVError(
                    "ERR Can not execute a script with write flag using *_ro command.")
            }
            guard !lacksRoom || allowsFull else {
                throw KVError(
                    "OOM allow-oom flag is not set on the script, can not run it when used memory > 'maxmemory'"
                )
            }
        }
        self.mayWrite = mayWrite && !promisesNoWrites
        mayAddData = !lacksRoom || allowsFull
    }
}

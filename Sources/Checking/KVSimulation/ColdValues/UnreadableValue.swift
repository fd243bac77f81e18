// SPDX-License-Identifier: Apache-2.0

import KVStateMachine

extension String {
    /// Whether this is the error of a skipped command.
    var isSkip: Bool { utf8.elementsEqual(KVError.skipped.text) }

    /// The code of an error reply. A member that cannot read a value refuses as one that is loading its state.
    ///
    /// Any other `TRYAGAIN` is wrong in a cluster that is not sharded. A skipped command counts as refused.
    var refusalCode: Substring {
        if isSkip { return "BUSY" }
        // ``LostValueChecker`` decides whether a member had a reason to call a value lost.
        let isUnreadable: Bool = [KVError.valueUnreadable, .valueLost].contains {
            utf8.elementsEqual($0.text)
        }
        return isUnreadable ? "LOADING" : prefix { $0 != " " }
    }
}

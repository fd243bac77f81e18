// SPDX-License-Identifier: Apache-2.0

package import KVStateMachine

extension ErrorText {
    package static func locked(home: GroupNumber?) -> String {
        let holder: String =
            home.map { "a transaction that group \($0) has yet to finish" } ?? "other transactions"
        return
            "TRYAGAIN a key is locked by \(holder): retry, and check kvcli group status; not executed"
    }
}

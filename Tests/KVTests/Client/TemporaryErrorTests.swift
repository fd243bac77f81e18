// SPDX-License-Identifier: Apache-2.0

import RESP
import SwiftRaftAdmin
import Testing

@testable import KVClient

struct TemporaryErrorTests {
    @Test(arguments: [
        ("MASTERDOWN no leader", true), ("NOMASTERLINK no leader", true),
        ("BUSY a script runs", true),
        ("ERR max number of clients reached", true), ("BUSYKEY it exists", false),
        ("INDOUBT the session has ended", false), ("NOPERM no", false),
    ])
    func `the Swift client and the blocking clients retry the same refusals`(
        text: String, isRetried: Bool
    ) {
        #expect(ErrorReply(text).isTemporaryRefusal == isRetried)
        #expect(Value.error(text).isPassingError == isRetried)
    }

    @Test
    func `a cluster link tries every address, and reports a refusal before a node that is down`() {
        var tried: [String] = []
        let link = ClusterLink(["a", "b", "c"]) { address in
            tried.append(address)
            if address == "b" { _ = try Value.error("LOADING wait").unlessTemporaryError() }
            throw ServerLink.Broken(reason: "down")
        }
        let failure = #expect(throws: ClusterLink.Failure.self) {
            try link.call([], retryingFor: .zero)
        }
        #expect(tried == ["a", "b", "c"])
        #expect(failure?.address == "b")
    }
}

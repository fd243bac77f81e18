// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import Raft
import SwiftRaftLua
import Testing

@testable import KVStateMachine

struct SearchChargeTests {
    /// The checksums were recorded with the index structures of that release.
    @Test(.slow, arguments: [(false, 137_460_986 as UInt32), (true, 507_955_153)])
    func `scripts get the replies and the charges of release 3 under its machine version`(
        isJSON: Bool, checksum: UInt32
    ) throws {
        let kv = StoreBench()
        kv.version = StoreFeature.search.version
        var (corpus, writer) = (SearchCorpus(seed: 3, isJSON: isJSON), ByteWriter())
        for line in corpus.furnishing() { try kv.run(line) }
        for query in repeatElement(SearchCorpus.queries + ["FT.INFO i".words], count: 3).joined() {
            try kv.run(corpus.write())
            kv.pass(1)
            kv.apply(try SearchCorpus.script(query)).write(to: &writer)
            writer.write(Int64(kv.store.scripting.preparedMachine().lua.stepsLeft))
        }
        let bytes = writer.bytes
        let found = CRC32C.checksum(bytes.span.bytes)
        #expect(found == checksum)
    }
}

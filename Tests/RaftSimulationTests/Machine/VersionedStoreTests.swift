// SPDX-License-Identifier: Apache-2.0

import KVStateMachine
import Raft
import Testing

@testable import KVSimulation

@Suite struct `The store of the simulated world` {
    private func increment(_ store: inout VersionedStore, _ index: UInt64) throws {
        let context = ApplyContext(
            index: LogIndex(index), term: Term(1), now: .zero, version: MachineVersion(2))
        _ = store.apply(try KVCommand("INCR", "key\(index % 40)"), context)
    }

    @Test func `is captured in parts as it is in one go, its trail included`() throws {
        var store = VersionedStore(())
        for index in 1...100 { try increment(&store, UInt64(index)) }
        var whole = ByteWriter()
        VersionedStore.write(store.capture(), to: &whole)
        let isBegun = store.beginCapture()
        var parts = ByteWriter()
        var index: UInt64 = 100
        while store.writeCapture(3, to: &parts) == .more {
            index += 1
            try increment(&store, index)
        }
        store.endCapture()
        #expect(isBegun && index > 105)
        #expect(parts.bytes == whole.bytes)
    }
}

// SPDX-License-Identifier: Apache-2.0

import KVClient
import KVStateMachine
import Raft
import Testing

@Suite struct `What follows from the commands' entries` {
    @Test func `numbers in the log are never used again`() {
        var numbers: [UInt16: String] = [:]
        for command in CommandID.all where command.spec.kind != .gateway {
            #expect(command.spec.number > 0)
            let other = numbers.updateValue(command.name, forKey: command.spec.number)
            #expect(other == nil, "\(command.name) has the number of \(other ?? "")")
        }
    }

    @Test
    func `the store runs every version that a command asks for, and that which knows secrets`() {
        let versions = CommandID.all.map(\.spec.version) + [StoreFeature.secretPlacement.version]
        #expect(versions.allSatisfy(KVStore.machineVersions.contains))
    }

    @Test func `the client repeats what reads, and nothing else`() {
        for command in CommandID.all where command.spec.kind != .gateway {
            let isRead = CommandEffect(of: [Array(command.name.uppercased().utf8)]) == .read
            // A client cannot send an internal command.
            #expect(isRead == (command.spec.kind == .read && !command.spec.isInternal))
        }
    }
}

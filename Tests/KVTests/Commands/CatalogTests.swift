// SPDX-License-Identifier: Apache-2.0

import Raft
import Testing

@testable import KVStateMachine
@testable import KVWeb

@Suite struct `The catalog of commands and data types` {
    @Test func `gives machine version 1 only to the commands that it has always had`() {
        let numbers = CommandSpec.all.filter { $0.number > 0 && $0.version == .first }.map(\.number)
        #expect(numbers.sorted() == Array(1...28))
    }

    @Test func `finds every data type by its number`() {
        for descriptor in DataType.descriptors {
            #expect(DataType.numbered(descriptor.type.number) == descriptor.type)
        }
        for number: UInt8 in [0, 9, 255] { #expect(DataType.numbered(number) == nil) }
    }

    @Test func `has no data type that the HTTP API would take for a missing key`() {
        for descriptor in DataType.descriptors {
            #expect(KVWeb.KeyType(rawValue: descriptor.name) != nil, "\(descriptor.name)")
        }
    }
}

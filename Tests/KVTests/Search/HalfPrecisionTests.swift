// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import SwiftRaftSearch

#if !(os(macOS) && arch(x86_64))
    @Test func `every FLOAT16 element of a vector has the value that Float16 gives`() {
        let wrong = (0...UInt16.max).filter { bits in
            let ours = VectorFormat.Element.float16.value(UInt64(bits))
            let expected = Float(Float16(bitPattern: bits))
            return expected.isNaN ? !ours.isNaN : ours.bitPattern != expected.bitPattern
        }
        #expect(wrong == [])
    }
#endif

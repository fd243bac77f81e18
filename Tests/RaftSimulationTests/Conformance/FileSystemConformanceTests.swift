// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import Raft
import RaftSimulation
import Testing

@Suite struct `Conformance of file systems` {
    @Test(.slow) func `the simulated disk conforms, also when the power is cut`() {
        #expect(Conformance.failure(ofFileSystemOn: { $0 }) == nil)
    }

    @Test(.slow, arguments: quickSample(FlawedFiles.Mistake.allCases))
    func `a mistake is found`(_ mistake: FlawedFiles.Mistake) {
        let failure = Conformance.failure(ofFileSystemOn: { FlawedFiles($0, mistake) })
        let property =
            switch mistake {
            case .syncDoesNothing, .directorySyncDoesNothing, .renameRemovesFirst, .renameCopies,
                .writesAreShifted:
                "what was synced is there after a power cut"
            case .writesWait: "a file is as long as what was written"
            case .readsAreShort:
                "a read gives all that was asked for, but at the end of the file"
            case .readsReplace:
                "a read appends what it has read to the buffer, and says how much"
            case .createTruncates: "creating a file that exists is refused"
            case .gapsAreClosed: "a gap before what is written reads as zeros"
            case .extensionKeepsBytes: "a file that is extended has zeros there"
            case .listIsUnordered: "names are listed in order"
            case .lockIsForAll: "a lock that is held is refused"
            case .missingIsOther: "reading a file that is missing is refused, with the right reason"
            }
        #expect(failure?.property == property, "\(mistake.rawValue)")
    }
}

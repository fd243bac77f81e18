// SPDX-License-Identifier: Apache-2.0

import KVClient
import RESP
import SwiftRaftAdmin
import Testing

@testable import kvcli

/// kvcli's client options against members that answer in virtual time.
@Suite struct `kvcli with several endpoints` {
    private func scene(timeout: Int) throws -> ClientScene {
        let arguments = try Arguments(
            parsing: ["--endpoints", "m0:1,m1:1,m2:1", "--timeout", "\(timeout)", "get", "a"].map {
                Array($0.utf8)
            }, environment: [:])
        var scene = ClientScene(endpoints: 3) { $0 = arguments.clientOptions(.token) }
        scene.submit("GET", "a")
        return scene
    }

    /// Runs the read to its end. A member refuses it after the delay given for it, or never.
    private func exitCode(timeout: Int, refusingAfter delays: [UInt64?]) throws -> ExitCode? {
        var scene = try scene(timeout: timeout)
        for delay in delays where scene.results.isEmpty {
            #expect(scene.sentNext() == ["GET a"])
            let (start, events) = (scene.now, scene.log.count)
            while scene.results.isEmpty, scene.log.count == events {
                scene.advance(milliseconds: 50)
                if (scene.now - start) / 1_000_000 == delay {
                    scene.reply("-CLUSTERDOWN no majority; not executed")
                    break
                }
            }
        }
        guard case .failure(let error)? = scene.results[1] else { return nil }
        return ExitCode(error)
    }

    @Test(arguments: [4, 5, 6, 10, 60])
    func `a read without a majority exits with no leader`(timeout: Int) throws {
        #expect(try exitCode(timeout: timeout, refusingAfter: [3000, 3000, 3000]) == .noLeader)
    }

    @Test(arguments: [8, 60])
    func `silent members do not hide an earlier refusal`(timeout: Int) throws {
        #expect(try exitCode(timeout: timeout, refusingAfter: [3000, nil, nil]) == .noLeader)
    }

    @Test func `a read that no member answers is an I/O error`() throws {
        #expect(try exitCode(timeout: 5, refusingAfter: [nil, nil, nil]) == .inputOutput)
    }

    @Test(arguments: [1, 4, 5]) func `a silent member leaves time for the next`(timeout: Int) throws
    {
        var scene = try scene(timeout: timeout)
        #expect(scene.sentNext() == ["GET a"])
        #expect(scene.sentNext() == ["GET a"])
        scene.reply(":1")
        #expect(scene.results[1] == .success(.integer(1)))
    }
}

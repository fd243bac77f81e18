// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import KVGateway
@testable import Raft

/// Member 1 of three, whose leader and whose view of the others' health a test controls.
private final class Scene {
    let harness = GatewayHarness()
    private var down: [Int] = []
    private var size = 3

    init(leader: Int) {
        harness.backEnd.locate = { [unowned self] in
            (1...size).map { number in
                var place = MemberPlace(id: Self.id(number), host: "h\(number)", port: 6379)
                place.sentinelAddress = HostAndPort(host: "h\(number)", port: 26379)
                place.isDown = down.contains(number)
                return place
            }
        }
        change(leader: leader)
    }

    static func id(_ number: Int) -> MemberID { MemberID(UInt64(number)) ?? .highest }

    func change(leader: Int?, down: [Int] = [], size: Int = 3) {
        (self.down, self.size) = (down, size)
        harness.changeStatus {
            $0.leader = leader.map(Self.id)
            $0.role = leader == 1 ? .leader : .follower
        }
    }

    func connectToSentinelPort() -> GatewayHarness.Client {
        harness.connect(kind: .sentinel)
    }

    /// Sends a request that waits for a confirmed leader.
    func ask(_ line: String, _ client: GatewayHarness.Client) -> String {
        _ = client.call(line)
        harness.findLeader(harness.status.leader)
        return client.call()
    }

    /// The messages that a pattern subscriber has received, each as `channel message`.
    func events(of client: GatewayHarness.Client) -> [String] {
        let lines = client.call().split(separator: "|")
        return stride(from: 0, to: lines.count, by: 9).map { "\(lines[$0 + 6]) \(lines[$0 + 8])" }
    }
}

@Suite struct `Sentinel events` {
    private let scene = Scene(leader: 2)

    private func listen() -> GatewayHarness.Client {
        let client = scene.connectToSentinelPort()
        _ = client.call("PSUBSCRIBE *")
        return client
    }

    private func sentinel(_ number: Int, master: Int) -> String {
        let name = String(repeating: "0", count: 39) + "\(number)"
        return "sentinel \(name) h\(number) 26379 @ kvd h\(master) 6379"
    }

    @Test func `a failover is reported step by step, and so is the old leader's return`() {
        let client = listen()
        scene.change(leader: 2, down: [2])
        #expect(
            scene.events(of: client)
                == ["+sdown master kvd h2 6379", "+sdown \(sentinel(2, master: 2))"])
        scene.change(leader: nil, down: [2])
        #expect(scene.events(of: client) == ["+odown master kvd h2 6379 #quorum 2/2"])
        scene.change(leader: 3, down: [2])
        let replica = "slave h2:26379 h2 26379 @ kvd h3 6379"
        #expect(
            scene.events(of: client)
                == ["+switch-master kvd h2 6379 h3 6379", "+slave \(replica)", "+sdown \(replica)"])
        scene.change(leader: 3, down: [2])
        #expect(scene.events(of: client) == [])
        scene.change(leader: 3)
        #expect(
            scene.events(of: client) == ["-sdown \(replica)", "-sdown \(sentinel(2, master: 3))"])
    }

    @Test func `a leader that returns is no switch`() {
        let client = listen()
        scene.change(leader: nil, down: [2])
        _ = scene.events(of: client)
        scene.change(leader: 2)
        #expect(scene.events(of: client).map { $0.prefix(6) } == ["-sdown", "-sdown", "-odown"])
    }

    @Test func `a new member is announced as a replica and as a Sentinel`() {
        let client = listen()
        scene.change(leader: 2, size: 4)
        #expect(
            scene.events(of: client) == [
                "+slave slave h4:26379 h4 26379 @ kvd h2 6379",
                "+sentinel \(sentinel(4, master: 2))",
            ])
    }

    @Test func `on the client port they reach only subscribers that ask for them`() {
        let clients = ["SUBSCRIBE +switch-master", "PSUBSCRIBE +sw*", "PSUBSCRIBE *"].map { line in
            let client = scene.harness.connect()
            _ = client.call(line)
            return client
        }
        scene.change(leader: 1)
        let heard = clients.map { $0.call().contains("|+switch-master|$19|kvd h2 6379 h1 6379") }
        #expect(heard == [true, true, false])
    }
}

@Suite struct `Replication roles` {
    @Test func `a follower is a master on its client port and a replica on its Sentinel port`() {
        let scene = Scene(leader: 2)
        let plain = scene.harness.connect()
        #expect(plain.call("ROLE") == "*3|$6|master|:0|*0")
        #expect(plain.call("INFO replication").contains("|role:master|connected_slaves:0|"))
        let aware = scene.connectToSentinelPort()
        #expect(aware.call("ROLE") == "*5|$5|slave|$2|h2|:6379|$9|connected|:0")
        #expect(
            aware.call("INFO replication")
                .contains("|role:slave|master_host:h2|master_port:6379|master_link_status:up|"))
        #expect(aware.call("HELLO").contains("|role|$7|replica|"))
        #expect(aware.call("SET a 1") == "+OK")
        scene.change(leader: nil, down: [2])
        #expect(aware.call("INFO replication").contains("|master_link_status:down|"))
    }

    @Test func `the leader is a master on both ports, and lists the replicas that it reaches`() {
        let scene = Scene(leader: 1)
        scene.change(leader: 1, down: [3])
        for client in [scene.harness.connect(), scene.connectToSentinelPort()] {
            #expect(client.call("ROLE") == "*3|$6|master|:0|*1|*3|$2|h2|$5|26379|$1|0")
            #expect(
                client.call("INFO replication")
                    .contains("|role:master|connected_slaves:1|slave0:ip=h2,port=26379,"))
        }
    }

    @Test func `a dead member is marked in every list of members`() {
        let scene = Scene(leader: 2)
        scene.change(leader: 2, down: [3])
        let client = scene.harness.connect()
        let replicas = scene.ask("SENTINEL REPLICAS kvd", client)
        #expect(replicas.contains("1|$5|flags|$5|slave|"))
        #expect(replicas.contains("3|$5|flags|$25|s_down,slave,disconnected|"))
        #expect(scene.ask("SENTINEL SENTINELS kvd", client).contains("|s_down,sentinel,"))
        #expect(scene.ask("CLUSTER NODES", client).contains("h3:6379@0 slave,fail "))
        #expect(scene.ask("CLUSTER SHARDS", client).hasSuffix("|health|$4|fail"))
        let slots = scene.ask("CLUSTER SLOTS", client)
        #expect(slots.hasPrefix("*1|*4|") && !slots.contains("h3"))
    }

    @Test func `replicas are named by the Sentinel port, Cluster nodes by the port asked`() {
        let scene = Scene(leader: 2)
        let (plain, aware) = (scene.harness.connect(), scene.connectToSentinelPort())
        #expect(scene.ask("SENTINEL REPLICAS kvd", plain).contains("|h1|$4|port|$5|26379|"))
        #expect(scene.ask("CLUSTER NODES", plain).contains("h1:6379@0 myself,slave "))
        #expect(scene.ask("CLUSTER NODES", aware).contains("h1:26379@0 myself,slave "))
    }

    @Test(arguments: [
        ([], "sentinel"), (["CLIENT SETNAME app"], "standalone"),
        (["CONFIG GET databases"], "standalone"),
    ])
    func `the handshakes of StackExchange.Redis find the mode that each expects`(
        before: [String], mode: String
    ) {
        let scene = Scene(leader: 2)
        let client = scene.harness.connect()
        #expect(client.call("INFO server").contains("|redis_mode:standalone|"))
        for line in before { _ = client.call(line) }
        _ = scene.ask("SENTINEL MASTERS", client)
        #expect(client.call("INFO server").contains("|redis_mode:\(mode)|"))
    }

    @Test(arguments: ["CLIENT SETINFO lib-name SE.Redis", "CLIENT SETNAME web(SE.Redis-v2.6.66)"])
    func `StackExchange.Redis is not led into cluster mode`(introduction: String) {
        let scene = Scene(leader: 2)
        #expect(
            scene.harness.connect().call(introduction, "CLUSTER NODES")
                == "+OK|-ERR This instance has cluster support disabled")
    }
}

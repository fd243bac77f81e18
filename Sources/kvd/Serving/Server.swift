// SPDX-License-Identifier: Apache-2.0

import KVArchive
import KVControl
import KVGateway
import KVStateMachine
import KVWeb
import Raft
import RaftTransport
import SwiftRaftPlatform

/// One member as a process: its event loops and everything on them, from start to exit.
final class Server: @unchecked Sendable {
    private var options: ServerOptions
    private var gatewayOptions = GatewayOptions()
    private let encryption: Encryption?
    /// Which member this is.
    private let id: MemberID
    private let log: Log
    private let loop: EventLoop
    /// nil without `--resident-memory`.
    private let memoryWatch: MemoryWatch?
    private let threads: ClientThreads
    private let transport: TCPTransport
    private let ports: ClientPorts
    /// Where others find this member.
    private let addresses: MemberAddresses
    private let signals: FileDescriptor
    private var node: RaftNode<KVStore>?
    private var clients: ClientServer?
    private var replicas: ReplicaHost?
    private var reporter: MemberReporter?
    private var wiring: ReplicaWiring?
    private var admission: ClientAdmission?
    private var hasStarted = false
    private var isStopping = false
    private var wasAskedToStop = false
    /// How often settings were to be read since somebody began to.
    private var settingsCalls = 0

    /// Runs a member until its process ends.
    static func run(_ options: ServerOptions) -> Never {
        if options.residentMemory != nil { ProcessMemory.disableHugePages() }
        ProcessMemory.joinFreePieces()
        ProcessMemory.giveBackLargePieces()
        let descriptors = Descriptors.raiseLimit()
        guard descriptors > DescriptorBudget.fixed else {
            KVD.fail(
                .failure,
                "the open file limit is \(descriptors), but kvd needs more than"
                    + " \(DescriptorBudget.fixed); raise it with ulimit -n")
        }
        Archiver.check(options)
        let server: Server
        do throws(SystemError) {
            // Before any thread is started: a thread that does not block the signals would get
            // them.
            let signals = try Signals.signalFD(
                for: [.interrupt, .terminate, .hangup])
            Signals.ignoreBrokenPipe()
            let memoryWatch = try options.residentMemory.map(MemoryWatch.init)
            try watchParent()
            let credentials = TLSSettings.credentials(options.tls)
            server = try Server(
                options, identify(options, credentials, signals), credentials, signals, memoryWatch)
        } catch {
            KVD.fail(.failure, "\(error)")
        }
        server.run()
    }

    /// A child of `local-cluster` ends with its parent, however that ends.
    private static func watchParent() throws(SystemError) {
        guard let text = Process.environment[Settings.lifelineVariable],
            let number = Int32(text), number > 2
        else { return }
        try Lifeline.watch(FileDescriptor(rawValue: number)) {
            try? Process.kill(Process.processID, .terminate)
        }
    }

    /// Finds out which member this is: as it was told, or as its directory says, or as the cluster does that it joins.
    private static func identify(
        _ options: ServerOptions, _ credentials: TLSCredentials?, _ signals: FileDescriptor
    ) -> MemberID {
        switch options.role {
        case .founder(let id, _): return id
        case .newcomer(let contacts):
            do throws(RaftError) {
                return try Joining.member(
                    options, credentials?.context, through: contacts, unless: signals)
            } catch {
                KVD.fail(KVD.ExitCode(error), error.message)
            }
        }
    }

    private init(
        _ options: ServerOptions, _ id: MemberID, _ credentials: TLSCredentials?,
        _ signals: FileDescriptor, _ memoryWatch: MemoryWatch?
    ) throws(SystemError) {
        self.memoryWatch = memoryWatch
        self.options = options
        self.id = id
        self.signals = signals
        log = .shared
        loop = try EventLoop(name: "kvd-apply")
        threads = try ClientThreads(
            count: options.ioThreads
                ?? ClientThreads.automaticCount(cores: UsableCores.ofProcess()),
            applyLoop: loop)
        encryption =
            if let credentials, let tls = options.tls {
                Encryption(credentials, tls, loop: loop)
            } else { nil }
        ports = try ClientPorts(options, loop: threads.acceptLoop)
        addresses = MemberAddresses(
            id, peer: options.advertisedPeerAddress,
            client: options.advertisedClientAddress ?? options.advertised(ports.client.address),
            http: options.advertisedHTTPAddress ?? options.advertised(ports.http.address))
        for case let address? in [addresses.client, addresses.http] {
            credentials?.requireName(of: address)
        }
        MigrationNotice.log(for: id, in: options.dataDirectory)
        let contact = addresses.contact + (ports.sentinel?.contact ?? "")
        transport = TCPTransport(
            loop: threads.peerLoop, listen: options.peerAddress, at: options.advertisedPeerAddress,
            secret: options.clusterSecret, tls: credentials, contact: contact)
        transport.allowStartInContact()
    }

    private func run() -> Never {
        let node: RaftNode<KVStore>
        let replicas: ReplicaHost
        let files = POSIXFileSystem(directory: options.dataDirectory)
        do throws(RaftError) {
            let budget = memoryWatch?.memory.budget
            var configuration = options.nodeConfiguration(member: id, budget: budget)
            configuration.initialMembers = options.initialMembers
            configuration.inquiryAddresses = options.inquiryAddresses
            replicas = try ReplicaHost(
                options, budget: budget, transport: transport, loop: loop)
            configuration.scrubRate = replicas.scrubRate
            configuration.logRetentionBudget = replicas.retention
            configuration.clientTraffic = replicas.clientTraffic
            configuration.options.correctsClock = replicas.replicaCount == 0
            budget?.openFileLimit = DescriptorBudget(options, replicaCount: 0).valueFiles
            node = try RaftNode(
                configuration, environment: (), transport: replicas.host.primaryTransport,
                fileSystem: files, loop: loop,
                observe: { [self] event in observe(event) })
        } catch {
            end(error)
        }
        self.node = node
        self.replicas = replicas
        gatewayOptions = makeGatewayOptions()
        let clients = ClientServer(gatewayOptions, node: node, loop: loop, queues: threads.queues)
        self.clients = clients
        replicas.attach(clients.gateway, node: id, threads: threads)
        let reporter = MemberReporter(
            node, clients, transport, loop: loop, own: addresses, directory: options.dataDirectory)
        reporter.encryption = encryption
        reporter.archiver = Archiver.start(options, node: id, gateway: clients.gateway, loop: loop)
        self.reporter = reporter
        let locator = MemberLocator(
            node, transport, reporter, own: (id, ports.sentinel?.contact ?? ""))
        clients.backEnd.locate = { locator.locate() }
        clients.backEnd.audit = { [log] in log.write(audit: $0) }
        let process: ReplicaWiring.Process = ReplicaWiring.Process(
            write: { [self] in write($0, $1) },
            hasConnection: { [transport] in transport.hasConnection(from: $0) })
        wiring = ReplicaWiring(node, clients.backEnd, files, group: .directory, in: process)
        replicas.onCountChanged = { [self] in loop.perform { [self] in fitClientsToDescriptors() } }
        clients.start()
        reporter.answerOtherMembers()
        threads.attach(clients.gateway, reporter: reporter, httpNames: options.httpNames)
        do throws(SystemError) {
            try ports.startHTTP(encryption, servedBy: threads)
            admission = ClientAdmission(
                on: loop, waits: !replicas.storedReplicas.isEmpty, until: clients.backEnd
            ) { [self] in
                if !isStopping { ports.startClients(encryption, servedBy: threads) }
            }
            _ = try loop.register(
                signals, interest: .read, handler: EventHandler { [self] in readSignals() })
        } catch {
            KVD.fail(.failure, "\(error)")
        }
        Task.detached { [self] in
            do throws(RaftError) {
                try await node.run()
            } catch {
                end(error)
            }
            log.write(.info, "stopped")
            // The peer thread may not have written the last frames yet.
            threads.peerLoop.perform { Process.exit(KVD.ExitCode.success.rawValue) }
        }
        threads.start()
        // The main thread keeps the name of the process.
        loop.start()
        loop.join()
        // Whoever stops the loop ends the process first.
        Process.exit(KVD.ExitCode.failure.rawValue)
    }

    private func makeGatewayOptions() -> GatewayOptions {
        var gateway: GatewayOptions = options.gatewayOptions(
            ports, ioThreads: threads.count, memory: memoryWatch?.memory,
            replicaCount: replicas?.replicaCount ?? 0)
        gateway.clientTraffic = replicas?.clientTraffic
        gateway.process.services.peerTraffic = { [transport] in PeerTraffic(transport.metrics) }
        return gateway
    }

    /// Writes a line about the member, after one that says what has started.
    private func write(_ level: Log.Level, _ record: LogRecord) {
        // Not earlier: a start that fails at once prints only its reason.
        if !hasStarted {
            hasStarted = true
            log.write(
                .info, "starting kvd",
                [
                    "version": KVD.version, "member": id, "data_dir": options.dataDirectory,
                    "io_threads": threads.count, "multiplexing_api": HostSystem.multiplexingAPI,
                ])
            warnOfLimits()
        }
        log.write(level, record)
    }

    /// Takes what the member says; on the loop.
    private func observe(_ event: NodeEvent) {
        wiring?.observe(event)
        reporter?.leaderChanges = wiring?.leaderChanges ?? 0
        if case .removed = event { leave() }
        guard case .ready = event else { return }
        let peer = transport.boundAddress ?? options.peerAddress
        let line =
            "kvd ready id=\(id) client=\(ports.client.address) peer=\(peer)"
            + " http=\(ports.http.address)" + (ports.proxy.map { " proxy=\($0.address)" } ?? "")
            + (ports.unix.map { " unix=\($0.address.path)" } ?? "")
            + "\n"
        clients?.whenServing { Console.write(line, to: .standardOutput) }
    }

    private func fitClientsToDescriptors() {
        let old: GatewayOptions = gatewayOptions
        let budget: DescriptorBudget = DescriptorBudget(
            options, replicaCount: replicas?.replicaCount ?? 0)
        guard budget.clients != old.maximumClients else { return }
        budget.warnIfShort()
        gatewayOptions.maximumClients = budget.clients
        clients?.change(from: old, to: gatewayOptions)
    }

    private func warnOfLimits() {
        for warning in LimitWarning.all(for: options, under: .ofProcess()) {
            log.write(
                .warning,
                LogRecord(warning.message, pairs: warning.fields.map { ($0.name, $0.value) }))
        }
    }

    private func readSignals() {
        while let signal = (try? Signals.read(signals)) ?? nil {
            if signal == .hangup { readSettings() } else { stop(signal) }
        }
    }

    /// Reads everything anew that the program was told: on a thread, as disks may hang.
    private func readSettings() {
        encryption?.look(isAsked: true)
        settingsCalls += 1
        guard settingsCalls == 1 else { return }
        Thread.spawn(name: "settings") { [self] in
            let result = Result { () throws(OptionsError) in try Invocation.ofProcess() }
            loop.perform { [self] in
                take(result)
                // Whoever has asked since may have changed something since.
                let isAskedAgain = settingsCalls > 1
                settingsCalls = 0
                if isAskedAgain { readSettings() }
            }
        }
    }

    /// Goes by what was read, as far as it can.
    private func take(_ result: Result<Invocation, OptionsError>) {
        do throws(OptionsError) {
            guard case .serve(let new) = try result.get() else { return }
            let change = SettingsChange(from: options, to: new)
            options = change.options
            log.change(to: options.logLevel, options.logFormat)
            node?.setUsesLeases(options.usesLeases)
            replicas?.setUsesLeases(options.usesLeases)
            let old = gatewayOptions
            gatewayOptions = makeGatewayOptions()
            clients?.change(from: old, to: gatewayOptions)
            for record in new.warnings { log.write(.warning, record) }
            log.write(.info, change.record)
            warnOfLimits()
        } catch {
            log.write(
                .warning, "cannot reload settings; keeping the current ones",
                ["error": error.message])
        }
    }

    /// Finishes what is under way, then ends; asked twice, ends at once.
    private func stop(_ signal: Signal) {
        guard !wasAskedToStop else {
            KVD.fail(.failure, "received a second signal; exiting without a clean shutdown")
        }
        wasAskedToStop = true
        log.write(.info, "shutting down", ["signal": signal.rawValue])
        leave()
    }

    /// Has another member lead, so that clients who look for the leader find one; lets them finish what they have begun;
    /// and ends the member.
    private func leave() {
        guard !isStopping, let node else { return }
        isStopping = true
        clients?.stop { [self] in
            threads.acceptLoop.execute(ports.stop)
        } _: { [self] in
            replicas?.stop(then: node.stop)
        }
        clients?.gateway.retireGroups()
        node.status { [self] status in
            guard status.role == .leader, status.voters.count > 1 else {
                clients?.handedOver()
                return
            }
            node.transferLeadership { [self] _ in clients?.handedOver() }
        }
    }

    /// Ends the process because the member can't start or go on.
    private func end(_ error: RaftError) -> Never {
        KVD.fail(KVD.ExitCode(error), error.message)
    }
}

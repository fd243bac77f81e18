// SPDX-License-Identifier: Apache-2.0

import SwiftRaftPlatform

/// A member's side of TLS: certificates that follow their files, and what is told of those who are refused.
///
/// Confined to the loop; files are read on a thread, as disks may hang.
final class Encryption: TurnTaker, @unchecked Sendable {
    let credentials: TLSCredentials
    private let demand: CertificateDemand
    private let loop: EventLoop
    private var isReading = false
    private var nextLook: UInt64
    /// Why the files on disk are not in use; nil if they are.
    private(set) var problem: TLSError?
    /// Why clients were refused since ``toldSince``.
    private var toldReasons: [String] = []
    private var toldSince: UInt64 = 0

    private static let lookNanoseconds: UInt64 = 10_000_000_000
    private static let minuteNanoseconds: UInt64 = 60_000_000_000
    /// Anybody can cause them.
    private static let reasonsPerMinute = 16

    init(_ credentials: TLSCredentials, _ options: TLSSettings, loop: EventLoop) {
        self.credentials = credentials
        demand = options.clients.demand
        self.loop = loop
        nextLook = loop.now + Self.lookNanoseconds
        loop.add(self, phase: .collect)
        if let error = credentials.dateProblem {
            Log.shared.write(
                .warning, "TLS connections will fail until the files are valid", ["error": error])
        }
    }

    /// Where clients stay until they have agreed on TLS.
    /// - Parameters:
    ///   - acceptLoop: The loop that does the handshakes.
    ///   - hint: The reply to a client that does not use TLS.
    func reception(
        on acceptLoop: EventLoop, hint: String, admit: @escaping (Socket, SocketAddress) -> Void
    ) -> TLSReception {
        TLSReception(credentials, demand: demand, loop: acceptLoop, hint: hint, admit: admit) {
            [self] address, reason in loop.execute { self.refused(address, reason) }
        }
    }

    func turn(now: UInt64) -> Turn {
        if now >= nextLook { look(isAsked: false) }
        return Turn(deadline: nextLook)
    }

    /// Takes the files as they are now, if they have changed.
    /// - Parameter isAsked: Whether somebody waits to hear what has come of it.
    func look(isAsked: Bool) {
        nextLook = loop.now + Self.lookNanoseconds
        guard !isReading else { return }
        isReading = true
        Thread.spawn(name: "certificates") { [self] in
            let previous: TLSContext = credentials.context
            let result = Result { () throws(TLSError) in try credentials.reload() }
            let rejection: String? =
                result == .success(true) ? credentials.rejection(by: previous) : nil
            loop.perform { [self] in
                isReading = false
                tell(result, isAsked: isAsked)
                guard let rejection else { return }
                Log.shared.write(
                    .warning,
                    "members and clients with the previous CA file will reject the new TLS certificate",
                    ["error": rejection])
            }
        }
    }

    private func tell(_ result: Result<Bool, TLSError>, isAsked: Bool) {
        switch result {
        case .success(let hasChanged):
            problem = nil
            if hasChanged {
                Log.shared.write(.info, "reloaded TLS certificates")
            } else if isAsked {
                Log.shared.write(.info, "TLS certificates are unchanged")
            }
        case .failure(let error):
            // It is looked at again and again.
            if error != problem || isAsked {
                Log.shared.write(
                    .warning, "cannot reload TLS certificates; keeping the current ones",
                    ["error": error])
            }
            problem = error
        }
    }

    /// Tells of each reason once a minute.
    private func refused(_ address: SocketAddress, _ reason: TLSError) {
        if loop.now - toldSince >= Self.minuteNanoseconds {
            toldSince = loop.now
            toldReasons = []
        }
        let reason = reason.description
        guard toldReasons.count < Self.reasonsPerMinute, !toldReasons.contains(reason) else {
            return
        }
        toldReasons.append(reason)
        Log.shared.write(
            .warning, "TLS handshake with a client failed", ["client": address, "error": reason])
    }
}

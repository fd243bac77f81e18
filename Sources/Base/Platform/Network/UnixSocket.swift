// SPDX-License-Identifier: Apache-2.0

internal import CSwiftRaftPOSIX

/// The file of a listening Unix socket.
package struct UnixSocket: Sendable {
    package let descriptor: FileDescriptor
    private let path: String
    private let inode: UInt64

    /// Listens at a path. A socket on which nobody listens is replaced.
    /// - Throws: `EADDRINUSE` if a process listens there, and `ENOTSOCK` for a file of another kind.
    package init(listeningAt address: SocketAddress, mode: UInt32) throws(SystemError) {
        let path: String = address.path
        // Another process that starts at the same moment must not take the new socket for a stale one.
        let folder: Int32 = cposix_open(Files.parent(of: path) ?? ".", O_RDONLY | O_DIRECTORY, 0)
        defer { if folder >= 0 { CSwiftRaftPOSIX.close(folder) } }
        for _ in 0..<100 where folder >= 0 && flock(folder, LOCK_EX | LOCK_NB) != 0 { usleep(1000) }
        try Self.removeIfStale(address)
        let descriptor: FileDescriptor = try TCP.socket(for: address)
        do throws(SystemError) {
            try systemCall("bind", path) {
                address.withSocketAddress { CSwiftRaftPOSIX.bind(descriptor.rawValue, $0, $1) }
            }
            // Nobody can connect before `listen`.
            try systemCall("chmod", path) { chmod(path, mode_t(mode)) }
            try systemCall("listen", path) { CSwiftRaftPOSIX.listen(descriptor.rawValue, 511) }
        } catch {
            descriptor.close()
            throw error
        }
        (self.descriptor, self.path) = (descriptor, path)
        inode = UInt64(Self.status(path)?.st_ino ?? 0)
    }

    /// Removes the file, unless another has taken its place. Call it before the descriptor is closed.
    package func removeFile() {
        if Self.status(path).map({ UInt64($0.st_ino) }) == inode { try? Files.unlink(path) }
    }

    private static func removeIfStale(_ address: SocketAddress) throws(SystemError) {
        guard let file = status(address.path) else { return }
        guard file.fileType == cposix_socket_type else {
            throw SystemError(call: "bind", errno: ENOTSOCK, subject: address.path)
        }
        do throws(SystemError) {
            try TCP.connect(to: address).close()
        } catch {
            if error.errno == ECONNREFUSED { return try Files.unlink(address.path) }
            // A listener whose queue is full, or one of another socket type, is alive too.
            guard error.errno == EAGAIN || error.errno == EPROTOTYPE else { throw error }
        }
        throw SystemError(call: "bind", errno: EADDRINUSE, subject: address.path)
    }

    private static func status(_ path: String) -> stat? {
        var status: stat = stat()
        return lstat(path, &status) == 0 ? status : nil
    }

    /// What an operator can do about an error of ``init(listeningAt:mode:)``.
    package static func advice(for error: SystemError) -> String {
        switch error.errno {
        case ENOTSOCK:
            "\(error.subject ?? "") exists and is not a socket; remove it, or choose another path"
        case EADDRINUSE:
            "another process listens at \(error.subject ?? ""); stop it, or choose another path"
        case _: error.description
        }
    }
}

extension SocketAddress {
    /// The most bytes of a Unix socket's path: 107 on Linux, and 103 on macOS.
    package static var maximumPathBytes: Int {
        MemoryLayout.size(ofValue: sockaddr_un().sun_path) - 1
    }

    /// nil if the path is empty or too long.
    package init?(path: String) {
        guard 1...Self.maximumPathBytes ~= path.utf8.count, !path.utf8.contains(0) else {
            return nil
        }
        self.init(family: .unix, address: .zero, scope: 0, port: 0, path: path)
    }

    /// The path in a client's endpoint `unix:PATH`; nil for `HOST:PORT`, even if the host is named `unix`.
    package static func path(ofEndpoint text: some StringProtocol) -> String? {
        guard text.hasPrefix("unix:"), UInt16(text.dropFirst(5)) == nil else { return nil }
        return String(text.dropFirst(text.hasPrefix("unix://") ? 7 : 5))
    }

    /// The same as ``all(parsing:)`` for a client's endpoint, which may be `unix:PATH`.
    package static func all(ofEndpoint text: String) throws(AddressError) -> [SocketAddress] {
        guard let path = path(ofEndpoint: text) else { return try all(parsing: text) }
        guard let address = SocketAddress(path: path) else {
            throw .unresolvableHost(
                text, host: path, reason: "expected a path of 1 to \(maximumPathBytes) bytes")
        }
        return [address]
    }
}

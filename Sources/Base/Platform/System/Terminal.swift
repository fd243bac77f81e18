// SPDX-License-Identifier: Apache-2.0
internal import CSwiftRaftPOSIX

/// A terminal that hands over each key as it is pressed, Ctrl-C too, and shows none by itself.
public struct KeyMode: Sendable {
    private let terminal: FileDescriptor
    private let previous: termios

    /// Begins; nil if the descriptor is no terminal.
    public init?(_ terminal: FileDescriptor) {
        var settings = termios()
        guard tcgetattr(terminal.rawValue, &settings) == 0 else { return nil }
        self.terminal = terminal
        previous = settings
        cfmakeraw(&settings)
        // What is printed still begins new lines at their start.
        settings.c_oflag = previous.c_oflag
        guard tcsetattr(terminal.rawValue, TCSADRAIN, &settings) == 0 else { return nil }
    }

    /// Makes the terminal what it was before.
    public func end() {
        var settings = previous
        tcsetattr(terminal.rawValue, TCSADRAIN, &settings)
    }
}

extension FileDescriptor {
    /// How many columns and rows the terminal has; 80 and 24 if it does not know.
    public var terminalSize: (columns: Int, rows: Int) {
        var (columns, rows): (Int32, Int32) = (0, 0)
        cposix_terminal_size(rawValue, &columns, &rows)
        return (columns > 0 ? Int(columns) : 80, rows > 0 ? Int(rows) : 24)
    }

    /// Blocks until one of the descriptors can be read, or is at its end.
    /// - Returns: The place of the first such descriptor.
    public static func waitForInput(of descriptors: [FileDescriptor]) throws(SystemError) -> Int {
        precondition(!descriptors.isEmpty, "nothing could end the wait")
        var entries = descriptors.map { pollfd(fd: $0.rawValue, events: Int16(POLLIN), revents: 0) }
        while true {
            let count = poll(&entries, nfds_t(entries.count), -1)
            if let place = entries.firstIndex(where: { $0.revents != 0 }), count > 0 {
                return place
            }
            guard count >= 0 || lastErrno == EINTR else {
                throw SystemError(call: "poll", errno: lastErrno)
            }
        }
    }
}

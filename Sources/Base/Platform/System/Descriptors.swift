// SPDX-License-Identifier: Apache-2.0
internal import CSwiftRaftPOSIX

/// Descriptors of the process as a whole.
public enum Descriptors {
    /// Raises the soft limit of open descriptors to the hard limit; returns the limit that holds now.
    ///
    /// On macOS the result is at most 10,240.
    @discardableResult
    public static func raiseLimit() -> Int { Int(clamping: cposix_raise_descriptor_limit()) }

    /// Creates a pipe, closed on exec.
    public static func pipe(
        nonblocking: Bool
    ) throws(SystemError) -> (readEnd: FileDescriptor, writeEnd: FileDescriptor) {
        try pair("pipe") { BackEnd.pipe($0, nonblocking: nonblocking) }
    }

    /// Makes a system call that creates two descriptors.
    static func pair(
        _ name: StaticString, _ create: (UnsafeMutablePointer<Int32>) -> Int32
    ) throws(SystemError) -> (FileDescriptor, FileDescriptor) {
        var numbers: [Int32] = [-1, -1]
        try systemCall(name) { create(&numbers) }
        return (FileDescriptor(rawValue: numbers[0]), FileDescriptor(rawValue: numbers[1]))
    }
}

// SPDX-License-Identifier: Apache-2.0

/// Keeps the arrays that long strings of a script share with the host, because a copy would block the host for too long.
///
/// A shared string is charged like any other, so sharing never changes a result.
final class SharedStrings {
    /// A longer array is shared.
    @inline(__always)
    static var threshold: Int { 32 << 20 }

    private var arrays: [[UInt8]] = []

    /// Keeps an array, and returns its bytes. They must not be changed.
    func keep(_ array: [UInt8]) -> UnsafeMutableRawPointer {
        arrays.append(array)
        return unsafe UnsafeMutableRawPointer(mutating: ByteView(keeping: array).base)
    }

    /// The array that the bytes of a string belong to, if there is one.
    @inline(__always)
    func array(of string: ByteView) -> [UInt8]? {
        string.count > Self.threshold ? index(of: string).map { arrays[$0] } : nil
    }

    /// - Returns: False if the string has memory of its own.
    func release(_ string: ByteView) -> Bool {
        guard let index = index(of: string) else { return false }
        arrays.remove(at: index)
        return true
    }

    @inline(never)
    private func index(of string: ByteView) -> Int? {
        arrays.firstIndex { unsafe ByteView(keeping: $0).base == string.base }
    }
}

extension ByteView {
    /// The bytes of an array, which the caller keeps alive and unchanged.
    init(keeping array: [UInt8]) { self = unsafe array.withUnsafeBytes { unsafe ByteView($0) } }
}

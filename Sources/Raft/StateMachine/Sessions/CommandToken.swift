// SPDX-License-Identifier: Apache-2.0

/// An idempotency token, which identifies a command across retries on any member without a session.
///
/// The first attempt executes the command and caches its output. A retry within the window returns
/// that output and has no effect. Use 128 random bits per command to avoid collisions with other
/// clients.
public struct CommandToken: Hashable, Sendable {
    /// The idempotency token's value, 1 to 64 bytes long.
    public let bytes: [UInt8]
    /// How long retries are recognized after the first execution, in milliseconds of cluster time.
    ///
    /// The range is one millisecond to one hour. The window of a retry is ignored.
    public let windowMilliseconds: UInt32

    /// The valid lengths of an idempotency token, in bytes.
    public static let lengths = 1...64
    /// The valid lengths of the window in which retries are recognized, in milliseconds.
    public static let validWindowMilliseconds: ClosedRange<UInt32> = 1...3_600_000
    /// The default window in which retries are recognized: two minutes, in milliseconds.
    public static let defaultWindowMilliseconds: UInt32 = 120_000
    /// The maximum number of idempotency tokens that a group remembers, for all clients together.
    ///
    /// Limit each client to a share of this number per ``minimumRetentionMilliseconds``, so that it cannot
    /// cause the other clients' tokens to be rejected.
    public static var capacity: Int { SessionLimits().tokens }
    /// How long an idempotency token is safe from eviction by newer tokens, in milliseconds of cluster time.
    public static var minimumRetentionMilliseconds: UInt32 { UInt32(SessionLimits().tokenAge) }

    /// Creates an idempotency token, whose retries are recognized for two minutes.
    ///
    /// If the length is not in ``lengths``, a proposal with this token is rejected as ``ProposalError/Rejection/malformed``.
    public init(_ bytes: [UInt8]) {
        self.init(bytes, windowMilliseconds: Self.defaultWindowMilliseconds)
    }

    /// Creates an idempotency token, whose retries are recognized for the given time.
    ///
    /// If an argument is out of range, a proposal with this token is rejected as ``ProposalError/Rejection/malformed``.
    /// To find out earlier, use `init(validating:window:)`.
    /// - Parameters:
    ///   - bytes: The token's value, whose length must be in ``lengths``.
    ///   - window: A positive time of at most one hour. It is rounded up to whole milliseconds.
    public init(_ bytes: [UInt8], window: Duration) {
        let (whole, rest) = Interval(window).nanoseconds.quotientAndRemainder(dividingBy: 1_000_000)
        self.init(bytes, windowMilliseconds: UInt32(clamping: rest == 0 ? whole : whole + 1))
    }

    /// Creates an idempotency token from a window in milliseconds, such as the ``windowMilliseconds`` of another token.
    /// - Parameters:
    ///   - bytes: The token's value, whose length must be in ``lengths``.
    ///   - windowMilliseconds: For how long retries are recognized. It must be in ``validWindowMilliseconds``.
    public init(_ bytes: [UInt8], windowMilliseconds: UInt32) {
        self.bytes = bytes
        self.windowMilliseconds = windowMilliseconds
    }

    /// Creates an idempotency token, or returns `nil` if an argument is out of range.
    /// - Parameters:
    ///   - bytes: The token's value, whose length must be in ``lengths``.
    ///   - window: For how long retries are recognized: a positive time of at most one hour.
    public init?(
        validating bytes: [UInt8], window: Duration = .milliseconds(defaultWindowMilliseconds)
    ) {
        self.init(bytes, window: window)
        guard isValid else { return nil }
    }

    var isValid: Bool {
        Self.lengths.contains(bytes.count)
            && Self.validWindowMilliseconds.contains(windowMilliseconds)
    }
}

extension CommandToken: WireCodable {
    /// Reads an idempotency token: a 4-byte retry window, a 1-byte length and the token's bytes.
    public init(from reader: inout ByteReader) throws(DecodingFailure) {
        let offset = reader.position
        let window = try reader.read(UInt32.self)
        let length = Int(try reader.read(UInt8.self))
        guard Self.validWindowMilliseconds.contains(window), Self.lengths.contains(length) else {
            throw DecodingFailure(
                "a valid idempotency token, not \(length) bytes for \(window) ms", at: offset)
        }
        self.init(try reader.read(count: length), windowMilliseconds: window)
    }

    /// Writes the idempotency token: a 4-byte retry window, a 1-byte length and the token's bytes.
    public func write(to writer: inout ByteWriter) {
        writer.write(windowMilliseconds)
        writer.write(UInt8(clamping: bytes.count))
        writer.write(raw: bytes)
    }
}

// SPDX-License-Identifier: Apache-2.0

/// How much a client may ask an ``HTTPRequestParser`` to take.
public struct HTTPLimits: Sendable, Equatable {
    /// The most bytes the first line may have.
    public var maximumLineBytes: Int
    /// The most bytes everything before the body may have: the bound of the receive buffer.
    public var maximumHeadBytes: Int
    /// The most bytes a body may have.
    public var maximumBodyBytes: Int

    /// The most header fields.
    static let maximumFields = 100
    /// The most empty lines before a request.
    static let maximumEmptyLines: Int = 8
    /// The most bytes of the line before a chunk.
    static let maximumChunkLineBytes = 256

    /// Creates limits, all 1 or more.
    public init(
        maximumLineBytes: Int = 8 << 10, maximumHeadBytes: Int = 16 << 10,
        maximumBodyBytes: Int = 32 << 20
    ) {
        precondition(
            maximumLineBytes > 0 && maximumHeadBytes >= maximumLineBytes && maximumBodyBytes > 0,
            "HTTP limits \(maximumLineBytes), \(maximumHeadBytes), \(maximumBodyBytes)")
        self.maximumLineBytes = maximumLineBytes
        self.maximumHeadBytes = maximumHeadBytes
        self.maximumBodyBytes = maximumBodyBytes
    }
}

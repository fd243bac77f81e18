// SPDX-License-Identifier: Apache-2.0

// Initializers whose window is a number without a unit. They are disfavored, so a call without a window selects their
// replacements.
extension CommandToken {
    /// Creates an idempotency token.
    /// - Parameters:
    ///   - bytes: The token's value.
    ///   - window: For how many milliseconds retries are recognized.
    @_documentation(visibility: internal)
    @available(
        *, deprecated,
        message: "this window is in milliseconds; pass a Duration, such as .seconds(600)"
    )
    @_disfavoredOverload
    public init(_ bytes: [UInt8], window: UInt32 = defaultWindow) {
        self.init(bytes, windowMilliseconds: window)
    }

    /// Creates an idempotency token, or returns `nil` if an argument is out of range.
    /// - Parameters:
    ///   - bytes: The token's value.
    ///   - window: For how many milliseconds retries are recognized.
    @_documentation(visibility: internal)
    @available(
        *, deprecated,
        message: "this window is in milliseconds; pass a Duration, such as .seconds(600)"
    )
    @_disfavoredOverload
    public init?(validating bytes: [UInt8], window: UInt32 = defaultWindow) {
        self.init(bytes, windowMilliseconds: window)
        guard isValid else { return nil }
    }
}

// SPDX-License-Identifier: Apache-2.0

// Times that are numbers, and whose names have no unit.

extension CommandToken {
    /// The former name of `windowMilliseconds`.
    @_documentation(visibility: internal)
    @available(*, deprecated, message: "use windowDuration or windowMilliseconds")
    public var window: UInt32 { windowMilliseconds }

    /// The former name of `validWindowMilliseconds`.
    @_documentation(visibility: internal)
    @available(*, deprecated, message: "use validWindowMilliseconds")
    public static var windows: ClosedRange<UInt32> { validWindowMilliseconds }

    /// The former name of `defaultWindowMilliseconds`.
    @_documentation(visibility: internal)
    @available(*, deprecated, message: "use defaultWindowMilliseconds")
    public static var defaultWindow: UInt32 { defaultWindowMilliseconds }

    /// The former name of `minimumRetentionMilliseconds`.
    @_documentation(visibility: internal)
    @available(
        *, deprecated, message: "use minimumRetentionDuration or minimumRetentionMilliseconds"
    )
    public static var minimumRetention: UInt32 { minimumRetentionMilliseconds }
}

extension NodeStatus {
    /// The former name of `wallClockOffsetMilliseconds`.
    @_documentation(visibility: internal)
    @available(*, deprecated, message: "use wallClockOffsetDuration or wallClockOffsetMilliseconds")
    public var wallClockOffset: Int64? {
        get { wallClockOffsetMilliseconds }
        set { wallClockOffsetMilliseconds = newValue }
    }

    /// The former name of `agreedClockOffsetMilliseconds`.
    @_documentation(visibility: internal)
    @available(
        *, deprecated, message: "use agreedClockOffsetDuration or agreedClockOffsetMilliseconds"
    )
    public var agreedClockOffset: Int64? {
        get { agreedClockOffsetMilliseconds }
        set { agreedClockOffsetMilliseconds = newValue }
    }
}

extension DurationHistogram {
    /// The former name of `boundNanoseconds`.
    @_documentation(visibility: internal)
    @available(*, deprecated, message: "use boundDurations or boundNanoseconds")
    public static var bounds: [UInt64] { boundNanoseconds }
}

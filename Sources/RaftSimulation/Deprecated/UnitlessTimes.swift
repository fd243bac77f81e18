// SPDX-License-Identifier: Apache-2.0

// Times that are numbers, and whose names have no unit.

extension MemberProfile {
    /// The former name of `clockOffsetMilliseconds`.
    @available(*, deprecated, message: "use clockOffsetDuration or clockOffsetMilliseconds")
    public var clockOffset: UInt64 {
        get { clockOffsetMilliseconds }
        set { clockOffsetMilliseconds = newValue }
    }
}

// SPDX-License-Identifier: Apache-2.0

/// An `Optional` of any type, which may be an optional itself.
protocol OptionalValue {
    /// The type inside all optionals.
    static var innermost: Any.Type { get }
    /// The number of optionals around that type.
    static var levels: Int { get }
    static func make(_ content: OptionalContent) -> Self
    var content: OptionalContent { get }
}

/// What is inside all levels of an optional.
enum OptionalContent {
    case value(Any)
    /// nil, inside `depth` optionals that are not nil.
    case missing(depth: Int)

    fileprivate func deeper(by levels: Int) -> OptionalContent {
        if case .missing(let depth) = self { .missing(depth: depth + levels) } else { self }
    }
}

extension Optional: OptionalValue {
    private static var inner: (any OptionalValue.Type)? { Wrapped.self as? any OptionalValue.Type }

    static var innermost: Any.Type { inner?.innermost ?? Wrapped.self }
    static var levels: Int { 1 + (inner?.levels ?? 0) }

    static func make(_ content: OptionalContent) -> Self {
        if case .missing(depth: 0) = content { return .none }
        if let inner { return inner.make(content.deeper(by: -1)) as? Wrapped }
        guard case .value(let value) = content else { return .none }
        return value as? Wrapped
    }

    var content: OptionalContent {
        guard case .some(let wrapped) = self else { return .missing(depth: 0) }
        guard let inner = wrapped as? any OptionalValue else { return .value(wrapped) }
        return inner.content.deeper(by: 1)
    }
}

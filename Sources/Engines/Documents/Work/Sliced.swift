// SPDX-License-Identifier: Apache-2.0

/// The result of work that may have paused because its slice is over.
///
/// It lets recursive algorithms pause anywhere. Only the loops of ``WorkMeter`` pause; the others continue with `then`.
package enum Sliced<Value> {
    case done(Value)
    /// The closure continues the work, and returns nil if it has paused again.
    case paused(() throws -> Value?)

    /// Continues with other work when this is done.
    package func then<Next>(_ next: @escaping (Value) throws -> Sliced<Next>) throws -> Sliced<Next>
    {
        switch self {
        case .done(let value): return try next(value)
        case .paused(let resume):
            var rest: Sliced<Next>?
            return .paused {
                if let rest { return try rest.resume() }
                guard let value = try resume() else { return nil }
                let started: Sliced<Next> = try next(value)
                rest = started
                return started.value
            }
        }
    }

    package func map<Next>(_ transform: @escaping (Value) throws -> Next) throws -> Sliced<Next> {
        switch self {
        case .done(let value): .done(try transform(value))
        case .paused(let resume): .paused { try resume().map(transform) }
        }
    }

    /// The result, if the work has never paused.
    package var value: Value? { if case .done(let value) = self { value } else { nil } }

    /// Runs the next slice. Do not call it again after it has returned the result.
    package func resume() throws -> Value? {
        switch self {
        case .done(let value): value
        case .paused(let resume): try resume()
        }
    }
}

// SPDX-License-Identifier: Apache-2.0

// Creates decoding errors. In lenient mode they are the `DecodingError`s that a JSON decoder would throw, because a
// type may catch those to migrate from its old format.
extension CBORSource {
    func error(
        _ failure: DecodingFailure, as standard: (DecodingError.Context) -> DecodingError
    ) -> any Error {
        guard isLenient else { return failure }
        return standard(
            DecodingError.Context(
                codingPath: [], debugDescription: failure.description, underlyingError: failure))
    }

    func missing(_ key: some CodingKey, in map: CBORContainer) -> any Error {
        error(DecodingFailure("something called \(key.stringValue)", at: map.start)) {
            .keyNotFound(key, $0)
        }
    }

    func mismatch(_ failure: DecodingFailure, _ type: Any.Type, at offset: Int) -> any Error {
        error(failure) { isNull(at: offset) ? .valueNotFound(type, $0) : .typeMismatch(type, $0) }
    }

    func failure(_ error: any Error, decoding type: Any.Type) -> DecodingFailure {
        let context: DecodingError.Context? =
            switch error as? DecodingError {
            case .typeMismatch(_, let context), .valueNotFound(_, let context),
                .keyNotFound(_, let context), .dataCorrupted(let context):
                context
            case nil: nil
            @unknown default: nil
            }
        if let failure = (context?.underlyingError ?? error) as? DecodingFailure { return failure }
        let reason: String = context?.debugDescription ?? "\(error)"
        return DecodingFailure("a \(type): \(reason)", at: reader.position)
    }
}

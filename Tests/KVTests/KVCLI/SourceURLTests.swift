// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import kvcli

@Suite struct `The URL of an import's source` {
    @Test(arguments: [
        ("redis://old", "plain old:6379 default -"),
        ("rediss://old:7000/", "tls old:7000 default -"),
        ("redis://old:", "plain old:6379 default -"),
        ("redis://%6Fld", "plain old:6379 default -"),
        ("redis://[::1]", "plain [::1]:6379 default -"),
        ("redis://ann@[::1]:7", "plain [::1]:7 ann -"),
        ("redis://:secret@old", "plain old:6379 default secret"),
        ("redis://a%20n:p%40s:s@old", "plain old:6379 a n p@s:s"),
        ("redis://ann:50%@old", "plain old:6379 ann 50%"),
    ])
    func `names the address and the login`(text: String, expected: String) throws {
        let url = try #require(SourceURL(text))
        let password = url.password.map { String(decoding: $0, as: UTF8.self) } ?? "-"
        #expect(
            "\(url.usesTLS ? "tls" : "plain") \(url.address) \(url.user) \(password)" == expected)
    }

    @Test(arguments: [
        "http://old", "redis:old", "redis://", "redis://ann@", "redis://:7000", "redis://old:x",
        "redis://old/0", "redis://old?db=1", "redis://::1",
    ])
    func `is refused without a valid address, or with a database or options`(text: String) {
        #expect(SourceURL(text) == nil)
    }
}

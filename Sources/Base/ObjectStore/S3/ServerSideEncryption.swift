// SPDX-License-Identifier: Apache-2.0

/// The headers that ask S3 to encrypt a new object. Reading it needs none.
struct ServerSideEncryption {
    private(set) var headers: [String: String] = [:]

    /// Leaves encryption to the bucket's default.
    init() {}

    init(_ settings: ObjectStoreSettings) throws(ObjectStoreError) {
        guard let name = settings.encryption ?? settings.kmsKeyID.map({ _ in "aws:kms" }) else {
            return
        }
        let algorithms: [String: String] = [
            "aes256": "AES256", "s3": "AES256", "sse-s3": "AES256",
            "aws:kms": "aws:kms", "kms": "aws:kms", "sse-kms": "aws:kms",
            "aws:kms:dsse": "aws:kms:dsse",
        ]
        guard let algorithm = algorithms[name.lowercased()] else {
            throw .configuration(
                "invalid server-side encryption '\(name.sanitized)': expected AES256, aws:kms or aws:kms:dsse"
            )
        }
        headers["x-amz-server-side-encryption"] = algorithm
        guard let key = settings.kmsKeyID else { return }
        guard algorithm != "AES256" else {
            throw .configuration(
                "a KMS key requires the server-side encryption aws:kms, not AES256")
        }
        guard 1...2048 ~= key.utf8.count, key.utf8.allSatisfy({ 0x21..<0x7f ~= $0 }) else {
            throw .configuration(
                "invalid KMS key '\(key.sanitized)': expected a key ID, an alias or an ARN")
        }
        headers["x-amz-server-side-encryption-aws-kms-key-id"] = key
    }
}

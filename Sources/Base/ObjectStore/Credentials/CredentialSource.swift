// SPDX-License-Identifier: Apache-2.0

/// Where the credentials come from. No source runs a program or asks an instance metadata service.
enum CredentialSource: CustomStringConvertible {
    case environment(S3Credentials)
    case file(path: String, profile: String)
    case service(TemporaryCredentials)

    /// Chooses the first of: the given file, the keys in the environment, `AWS_SHARED_CREDENTIALS_FILE`,
    /// a web identity in the environment, the profile in `~/.aws`, and a container's endpoint.
    init(_ settings: ObjectStoreSettings) throws(ObjectStoreError) {
        let profile: AWSProfile = AWSProfile(settings)
        if let path = settings.credentialsFile {
            self = .file(path: path, profile: profile.name)
            return
        }
        let keyID: String? = settings.variable("AWS_ACCESS_KEY_ID")
        let secret: String? = settings.variable("AWS_SECRET_ACCESS_KEY")
        if keyID != nil || secret != nil {
            guard let keyID, let secret else {
                throw .configuration(
                    "only one of AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY is set; set both")
            }
            self = .environment(
                S3Credentials(
                    keyID: keyID, secret: secret,
                    sessionToken: settings.variable("AWS_SESSION_TOKEN")))
            return
        }
        let shared: String? = settings.variable("AWS_SHARED_CREDENTIALS_FILE")
        if let shared, profile.file(with: "aws_access_key_id") == shared {
            self = .file(path: shared, profile: profile.name)
        } else if let request = try CredentialRequest.webIdentity(settings, profile) {
            self = .service(.shared(request))
        } else if let source = try Self.source(in: profile, settings) {
            self = source
        } else if let request = try CredentialRequest.container(settings) {
            self = .service(.shared(request))
        } else if let shared {
            self = .file(path: shared, profile: profile.name)
        } else {
            throw .configuration(
                "no S3 credentials; give a credentials file, create ~/.aws/credentials, or set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, "
                    + "AWS_WEB_IDENTITY_TOKEN_FILE and AWS_ROLE_ARN, or AWS_CONTAINER_CREDENTIALS_FULL_URI"
            )
        }
    }

    var description: String {
        switch self {
        case .environment: "the AWS environment variables"
        case .file(let path, let profile): "the profile [\(profile)] of \(path)"
        case .service(let credentials): credentials.request.description
        }
    }

    /// Reads the files that the source needs, without using the network.
    func checkFiles() throws(ObjectStoreError) {
        if case .service(let credentials) = self {
            _ = try credentials.request.token()
        } else {
            _ = try load()
        }
    }

    /// Returns the current credentials. A file is read each time, so a rotation applies at once.
    func load() throws(ObjectStoreError) -> S3Credentials {
        switch self {
        case .environment(let credentials): return credentials
        case .service(let credentials): return try credentials.current()
        case .file(let path, let profile):
            let values: [String: String]
            do { values = try AWSProfile.values(of: profile, in: path) } catch {
                throw .configuration("cannot read the credentials file: \(error)")
            }
            guard let keyID = values["aws_access_key_id"],
                let secret = values["aws_secret_access_key"]
            else {
                throw .configuration(
                    "\(self) is missing or incomplete; it needs aws_access_key_id and aws_secret_access_key"
                )
            }
            return S3Credentials(
                keyID: keyID, secret: secret, sessionToken: values["aws_session_token"])
        }
    }

    /// Call it when the server refuses the session token. Returns false if no other can be had.
    func requestRenewal() -> Bool {
        guard case .service(let credentials) = self else { return false }
        credentials.requestRenewal()
        return true
    }

    /// A profile that cannot be used is an error, because a later source would be another identity.
    private static func source(in profile: AWSProfile, _ settings: ObjectStoreSettings)
        throws(ObjectStoreError) -> CredentialSource?
    {
        if let path = profile.file(with: "role_arn") {
            throw .configuration(
                "the profile [\(profile.name)] of \(path) has a role_arn without a web_identity_token_file, which is not supported; choose another profile"
            )
        }
        if let path = profile.file(with: "aws_access_key_id") {
            return .file(path: path, profile: profile.name)
        }
        for key in ["credential_process", "sso_session", "sso_start_url"] {
            guard let path = profile.file(with: key) else { continue }
            throw .configuration(
                "the profile [\(profile.name)] of \(path) uses \(key), which is not supported; export its keys, or choose another profile"
            )
        }
        guard profile.exists || profile.name == "default" else {
            throw .configuration(
                "the profile [\(profile.name)] is missing from \(settings.variable("AWS_SHARED_CREDENTIALS_FILE") ?? "~/.aws/credentials") and the AWS config file; check AWS_PROFILE"
            )
        }
        return nil
    }
}

// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftHTTPClient
internal import SwiftRaftJSON
internal import SwiftRaftPlatform

/// How to get temporary credentials from STS or from a container's endpoint. Only `send` uses the network.
struct CredentialRequest: Hashable, Sendable, CustomStringConvertible {
    enum Kind: Hashable, Sendable {
        case webIdentity(role: String, session: String)
        case container(token: String?)
    }

    let kind: Kind
    let endpoint: HTTPEndpoint
    let target: String
    /// It is read for each request, because Kubernetes rotates it.
    let tokenFile: String?
    let caFile: String?
    var proxy: HTTPProxy?

    /// The hosts of ECS and of EKS Pod Identity.
    private static let containerHosts: [String] = [
        "169.254.170.2", "169.254.170.23", "[fd00:ec2::23]",
    ]

    var description: String {
        switch kind {
        case .webIdentity(let role, _): "the role \(role.sanitized) from STS at \(endpoint)"
        case .container: "the container credentials from \(endpoint)"
        }
    }

    /// - Returns: nil unless the environment or the profile names a token file.
    static func webIdentity(_ settings: ObjectStoreSettings, _ profile: AWSProfile)
        throws(ObjectStoreError) -> CredentialRequest?
    {
        guard
            let file = settings.variable("AWS_WEB_IDENTITY_TOKEN_FILE")
                ?? profile["web_identity_token_file"]
        else { return nil }
        guard let role = settings.variable("AWS_ROLE_ARN") ?? profile["role_arn"] else {
            throw .configuration(
                "a web identity token file is set without a role; set AWS_ROLE_ARN")
        }
        var url: String? =
            settings.variable("AWS_ENDPOINT_URL_STS", "AWS_ENDPOINT_URL") ?? profile["endpoint_url"]
        if url == nil, let region = settings.explicitRegion ?? profile["region"] {
            url = "https://sts." + (try S3Location.domain(of: region))
        }
        guard let url else {
            throw .configuration(
                "no STS endpoint for the web identity; set the region (AWS_REGION) for AWS, or AWS_ENDPOINT_URL_STS for another server"
            )
        }
        let (endpoint, target): (HTTPEndpoint, String) = try parse(url, as: "STS endpoint")
        let session: String =
            settings.variable("AWS_ROLE_SESSION_NAME") ?? profile["role_session_name"]
            ?? "kvd-archive"
        return CredentialRequest(
            kind: .webIdentity(role: role, session: session), endpoint: endpoint, target: target,
            tokenFile: file, caFile: settings.authorities, proxy: try settings.proxy(for: endpoint))
    }

    /// The endpoint is local to the machine, so the request uses no proxy.
    /// - Returns: nil unless the environment names an endpoint.
    static func container(_ settings: ObjectStoreSettings) throws(ObjectStoreError)
        -> CredentialRequest?
    {
        let relative: String? = settings.variable("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI")
        guard relative?.hasPrefix("/") != false else {
            throw .configuration(
                "invalid AWS_CONTAINER_CREDENTIALS_RELATIVE_URI: expected a path that starts with /"
            )
        }
        guard
            let url = relative.map({ "http://\(containerHosts[0])\($0)" })
                ?? settings.variable("AWS_CONTAINER_CREDENTIALS_FULL_URI")
        else { return nil }
        let (endpoint, target): (HTTPEndpoint, String) = try parse(
            url, as: "URL of the container credentials")
        guard endpoint.usesTLS || endpoint.isLoopback || containerHosts.contains(endpoint.host)
        else {
            throw .configuration(
                "AWS_CONTAINER_CREDENTIALS_FULL_URI names \(endpoint): expected https, a loopback address, or the address of ECS or EKS"
            )
        }
        return CredentialRequest(
            kind: .container(token: settings.variable("AWS_CONTAINER_AUTHORIZATION_TOKEN")),
            endpoint: endpoint, target: target,
            tokenFile: settings.variable("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"),
            caFile: settings.authorities)
    }

    /// The secret that proves the identity, if the endpoint needs one.
    func token() throws(ObjectStoreError) -> String? {
        guard let tokenFile else {
            guard case .container(let token) = kind else { return nil }
            return token
        }
        let bytes: [UInt8]
        do { bytes = try Files.readAll(tokenFile, limit: 1 << 20) } catch {
            throw .configuration("cannot read the token file for \(self): \(error)")
        }
        let words: [Substring] = TextFile.decode(bytes).text.split(whereSeparator: \.isNewline).map(
            \.withoutBlankEnds
        ).filter { !$0.isEmpty }
        guard let token = words.first, words.count == 1 else {
            throw .configuration("invalid token file \(tokenFile): expected one line")
        }
        return String(token)
    }

    func send() throws(ObjectStoreError) -> IssuedCredentials {
        let token: String? = try token()
        var timeouts: HTTPClient.Timeouts = HTTPClient.Timeouts()
        timeouts.call = 5000
        let response: HTTPClientResponse
        do throws(HTTPClientError) {
            response = try HTTPClient(
                endpoint: endpoint, tls: TLSFiles(authorities: caFile), timeouts: timeouts,
                proxy: proxy
            )
            .send(request(with: token), bodyLimit: 1 << 20)
        } catch {
            let text: String = "cannot get \(self): \(error)"
            switch error {
            case .tls, .invalidRequest: throw .configuration(text)
            case .connection, .timeout, .invalidResponse, .responseTooLarge: throw .temporary(text)
            }
        }
        return try credentials(in: response, token: token)
    }

    private func request(with token: String?) -> HTTPClientRequest {
        switch kind {
        case .container:
            return HTTPClientRequest(
                "GET", target, headers: token.map { ["authorization": $0] } ?? [:])
        case .webIdentity(let role, let session):
            let fields: KeyValuePairs<String, String> = [
                "Action": "AssumeRoleWithWebIdentity", "Version": "2011-06-15", "RoleArn": role,
                "RoleSessionName": session, "WebIdentityToken": token ?? "",
            ]
            let form: String = fields.map { "\($0)=\(PercentEncoding.encode($1))" }.joined(
                separator: "&")
            return HTTPClientRequest(
                "POST", target, headers: ["content-type": "application/x-www-form-urlencoded"],
                body: Array(form.utf8))
        }
    }

    private func credentials(in response: HTTPClientResponse, token: String?)
        throws(ObjectStoreError) -> IssuedCredentials
    {
        let fields: [String: String] = fields(in: response.body)
        guard response.status == 200 else {
            let details: String = ["HTTP \(response.status)", fields["code"], fields["message"]]
                .compactMap { $0 }.joined(separator: ": ")
            let text: String =
                "cannot get \(self): "
                + (token.map { details.replacing($0, with: "[redacted]") } ?? details).sanitized
            let isTemporary: Bool =
                response.status >= 500 || [408, 429].contains(response.status)
                || ["Throttling", "IDPCommunicationError"].contains(fields["code"])
            throw isTemporary
                ? .temporary(text) : .configuration(text + "; check the token and the role")
        }
        let expiry: Timestamp? = fields["expiration"].flatMap { Timestamp(parsing: $0) }
        guard let keyID = fields["accesskeyid"], let secret = fields["secretaccesskey"],
            expiry != nil || fields["expiration"] == nil
        else {
            throw .temporary(
                "cannot get \(self): the response has no keys, or an invalid expiration")
        }
        return IssuedCredentials(
            keys: S3Credentials(
                keyID: keyID, secret: secret,
                sessionToken: fields["sessiontoken"] ?? fields["token"]),
            expiry: expiry?.milliseconds)
    }

    /// The texts of the credentials or of the error, by lowercase name.
    private func fields(in body: [UInt8]) -> [String: String] {
        var fields: [String: String] = [:]
        switch kind {
        case .webIdentity:
            let root: XMLNode? = XMLNode.parse(body)
            let node: XMLNode? =
                root?.all("AssumeRoleWithWebIdentityResult").first?.all("Credentials").first
                ?? root?.all("Error").first
            for child in node?.children ?? [] {
                fields[child.name.lowercased()] = child.text.split(whereSeparator: \.isWhitespace)
                    .joined(separator: " ")
            }
        case .container:
            guard
                case .object(let members)? =
                    (try? JSON(text: body, maximumDepth: 8, integersOnly: false))?.content
            else { break }
            for member in members {
                if case .string(let text) = member.value.content {
                    fields[member.name.lowercased()] = text
                }
            }
        }
        return fields.filter { !$0.value.isEmpty }
    }

    private static func parse(_ url: String, as name: String) throws(ObjectStoreError) -> (
        HTTPEndpoint, String
    ) {
        let host: String.Index = url.firstRange(of: "://")?.upperBound ?? url.endIndex
        let end: String.Index = url[host...].firstIndex { $0 == "/" || $0 == "?" } ?? url.endIndex
        guard let endpoint = HTTPEndpoint(url: String(url[..<end])),
            url.utf8.allSatisfy({ 0x21..<0x7f ~= $0 })
        else {
            throw .configuration("invalid \(name): expected http[s]://HOST[:PORT][/PATH]")
        }
        return (endpoint, (url[end...].first == "/" ? "" : "/") + url[end...])
    }
}

// SPDX-License-Identifier: Apache-2.0
internal import CSwiftRaftPOSIX

/// The functions of the system's OpenSSL that TLS needs, found when the first one is wanted.
///
/// Nothing of OpenSSL is there when the program is built. The numbers are part of its binary interface, which stays the
/// same in all versions 3.
final class OpenSSL: @unchecked Sendable {
    typealias Object = OpaquePointer
    typealias Text = UnsafePointer<CChar>
    typealias Transfer = @convention(c) (Object?, UnsafeMutablePointer<CChar>?, Int32) -> Int32
    typealias VerifierCallback = @convention(c) (Int32, Object?) -> Int32
    typealias Control = @convention(c) (Object?, Int32, Int, UnsafeMutableRawPointer?) -> Int

    let newContext: @convention(c) (Object?) -> Object?
    let freeContext: @convention(c) (Object?) -> Void
    let method: @convention(c) () -> Object?
    let controlContext: Control
    let setOptions: @convention(c) (Object?, UInt64) -> UInt64
    let setTicketCount: @convention(c) (Object?, Int) -> Int32
    let setPassphraseCallback:
        @convention(c) (
            Object?,
            (
                @convention(c) (
                    UnsafeMutablePointer<CChar>?, Int32, Int32, UnsafeMutableRawPointer?
                )
                    -> Int32
            )?
        ) -> Void
    let useChain: @convention(c) (Object?, Text?) -> Int32
    let useKey: @convention(c) (Object?, Text?, Int32) -> Int32
    let checkKey: @convention(c) (Object?) -> Int32
    let ownCertificate: @convention(c) (Object?) -> Object?
    let matchAddress: @convention(c) (Object?, Text?, UInt32) -> Int32
    let matchHost: @convention(c) (Object?, Text?, Int, UInt32, OpaquePointer?) -> Int32
    let trustFile: @convention(c) (Object?, Text?, Text?) -> Int32
    let trustSystem: @convention(c) (Object?) -> Int32
    let store: @convention(c) (Object?) -> Object?
    let setStoreFlags: @convention(c) (Object?, UInt) -> Int32
    let addLookup: @convention(c) (Object?, Object?) -> Object?
    let fileLookup: @convention(c) () -> Object?
    let loadRevocations: @convention(c) (Object?, Text?, Int32) -> Int32

    let newVerifier: @convention(c) () -> Object?
    let freeVerifier: @convention(c) (Object?) -> Void
    let prepareVerifier: @convention(c) (Object?, Object?, Object?, Object?) -> Int32
    let setPurpose: @convention(c) (Object?, Int32) -> Int32
    let setVerifierData: @convention(c) (Object?, Int32, UnsafeMutableRawPointer?) -> Int32
    let verifierData: @convention(c) (Object?, Int32) -> UnsafeMutableRawPointer?
    let setVerifierCallback: @convention(c) (Object?, VerifierCallback) -> Void
    let verify: @convention(c) (Object?) -> Int32
    let verifierError: @convention(c) (Object?) -> Int32
    let verifierDepth: @convention(c) (Object?) -> Int32
    let verifiedChain: @convention(c) (Object?) -> Object?
    let stackCount: @convention(c) (Object?) -> Int32
    let stackElement: @convention(c) (Object?, Int32) -> Object?
    let compareCertificates: @convention(c) (Object?, Object?) -> Int32
    let keyUsage: @convention(c) (Object?) -> UInt32
    let subject: @convention(c) (Object?) -> Object?
    let nameText: @convention(c) (Object?, UnsafeMutablePointer<UInt8>?, Int32) -> Text?
    let peerCertificate: @convention(c) (Object?) -> Object?
    let findNameEntry: @convention(c) (Object?, Int32, Int32) -> Int32
    let nameEntry: @convention(c) (Object?, Int32) -> Object?
    let nameEntryValue: @convention(c) (Object?) -> Object?
    let copyUTF8:
        @convention(c) (UnsafeMutablePointer<UnsafeMutablePointer<UInt8>?>?, Object?) -> Int32
    let freeMemory: @convention(c) (UnsafeMutableRawPointer?, Text?, Int32) -> Void
    let notBefore: @convention(c) (Object?) -> Object?
    let notAfter: @convention(c) (Object?) -> Object?
    let splitTime: @convention(c) (Object?, UnsafeMutableRawPointer?) -> Int32

    let newSession: @convention(c) (Object?) -> Object?
    let freeSession: @convention(c) (Object?) -> Void
    let control: Control
    let setTransport: @convention(c) (Object?, Object?, Object?) -> Void
    let setAcceptor: @convention(c) (Object?) -> Void
    let setDialer: @convention(c) (Object?) -> Void
    let setVerification: @convention(c) (Object?, Int32, OpaquePointer?) -> Void
    let parameters: @convention(c) (Object?) -> Object?
    let expectHost: @convention(c) (Object?, Text?, Int) -> Int32
    let setHostFlags: @convention(c) (Object?, UInt32) -> Void
    let expectAddress: @convention(c) (Object?, Text?) -> Int32
    let setReadAhead: @convention(c) (Object?, Int32) -> Void
    let shakeHands: @convention(c) (Object?) -> Int32
    let read: @convention(c) (Object?, UnsafeMutableRawPointer?, Int32) -> Int32
    let write: @convention(c) (Object?, UnsafeRawPointer?, Int32) -> Int32
    let hasPending: @convention(c) (Object?) -> Int32
    let shutdown: @convention(c) (Object?) -> Int32
    let outcome: @convention(c) (Object?, Int32) -> Int32
    let verificationResult: @convention(c) (Object?) -> Int
    let verificationText: @convention(c) (Int) -> Text?

    let clearErrors: @convention(c) () -> Void
    let nextError: @convention(c) () -> UInt
    let errorText: @convention(c) (UInt) -> Text?

    let newTransport: @convention(c) (Object?) -> Object?
    let setData: @convention(c) (Object?, UnsafeMutableRawPointer?) -> Void
    let data: @convention(c) (Object?) -> UnsafeMutableRawPointer?
    let setReady: @convention(c) (Object?, Int32) -> Void
    let setFlags: @convention(c) (Object?, Int32) -> Void
    let clearFlags: @convention(c) (Object?, Int32) -> Void
    /// How sessions read and write: see ``TLSLink``.
    let transportMethod: Object?

    /// X509_CHECK_FLAG_NEVER_CHECK_SUBJECT: a client's certificate has a name there, and stands for no host.
    static let hostFlags: UInt32 = 0x20

    /// The system's, or why there is none.
    static let system = Result { () throws(TLSError) in try OpenSSL(CPOSIX_OPENSSL_LIBRARY) }

    /// Looks everything up.
    /// - Parameter library: Its name, as the system's loader finds it.
    init(_ library: String) throws(TLSError) {
        guard let handle = dlopen(library, RTLD_NOW) else {
            let reason = dlerror().map { String(cString: $0) } ?? "cannot load the library"
            throw TLSError(
                "TLS needs OpenSSL 3 (\(reason)): \(CPOSIX_OPENSSL_ADVICE)")
        }
        // What libssl needs of libcrypto is found through it.
        func find<Function>(_ name: String) throws(TLSError) -> Function {
            guard let symbol = dlsym(handle, name) else {
                throw TLSError("TLS needs OpenSSL 3, and \(library) has no \(name)")
            }
            return unsafeBitCast(symbol, to: Function.self)
        }
        let initialize: @convention(c) (UInt64, OpaquePointer?) -> Int32 =
            try find("OPENSSL_init_ssl")
        // Threads may be within it when the process exits: it must not clean up then.
        _ = initialize(0x0008_0000, nil)
        newContext = try find("SSL_CTX_new")
        freeContext = try find("SSL_CTX_free")
        method = try find("TLS_method")
        controlContext = try find("SSL_CTX_ctrl")
        setOptions = try find("SSL_CTX_set_options")
        setTicketCount = try find("SSL_CTX_set_num_tickets")
        setPassphraseCallback = try find("SSL_CTX_set_default_passwd_cb")
        useChain = try find("SSL_CTX_use_certificate_chain_file")
        useKey = try find("SSL_CTX_use_PrivateKey_file")
        checkKey = try find("SSL_CTX_check_private_key")
        ownCertificate = try find("SSL_CTX_get0_certificate")
        matchAddress = try find("X509_check_ip_asc")
        matchHost = try find("X509_check_host")
        trustFile = try find("SSL_CTX_load_verify_locations")
        trustSystem = try find("SSL_CTX_set_default_verify_paths")
        store = try find("SSL_CTX_get_cert_store")
        setStoreFlags = try find("X509_STORE_set_flags")
        addLookup = try find("X509_STORE_add_lookup")
        fileLookup = try find("X509_LOOKUP_file")
        loadRevocations = try find("X509_load_crl_file")
        newVerifier = try find("X509_STORE_CTX_new")
        freeVerifier = try find("X509_STORE_CTX_free")
        prepareVerifier = try find("X509_STORE_CTX_init")
        setPurpose = try find("X509_STORE_CTX_set_purpose")
        setVerifierData = try find("X509_STORE_CTX_set_ex_data")
        verifierData = try find("X509_STORE_CTX_get_ex_data")
        setVerifierCallback = try find("X509_STORE_CTX_set_verify_cb")
        verify = try find("X509_verify_cert")
        verifierError = try find("X509_STORE_CTX_get_error")
        verifierDepth = try find("X509_STORE_CTX_get_error_depth")
        verifiedChain = try find("X509_STORE_CTX_get0_chain")
        stackCount = try find("OPENSSL_sk_num")
        stackElement = try find("OPENSSL_sk_value")
        compareCertificates = try find("X509_cmp")
        keyUsage = try find("X509_get_key_usage")
        subject = try find("X509_get_subject_name")
        nameText = try find("X509_NAME_oneline")
        peerCertificate = try find("SSL_get0_peer_certificate")
        findNameEntry = try find("X509_NAME_get_index_by_NID")
        nameEntry = try find("X509_NAME_get_entry")
        nameEntryValue = try find("X509_NAME_ENTRY_get_data")
        copyUTF8 = try find("ASN1_STRING_to_UTF8")
        freeMemory = try find("CRYPTO_free")
        notBefore = try find("X509_get0_notBefore")
        notAfter = try find("X509_get0_notAfter")
        splitTime = try find("ASN1_TIME_to_tm")
        newSession = try find("SSL_new")
        freeSession = try find("SSL_free")
        control = try find("SSL_ctrl")
        setTransport = try find("SSL_set_bio")
        setAcceptor = try find("SSL_set_accept_state")
        setDialer = try find("SSL_set_connect_state")
        setVerification = try find("SSL_set_verify")
        parameters = try find("SSL_get0_param")
        expectHost = try find("X509_VERIFY_PARAM_set1_host")
        setHostFlags = try find("X509_VERIFY_PARAM_set_hostflags")
        expectAddress = try find("X509_VERIFY_PARAM_set1_ip_asc")
        setReadAhead = try find("SSL_set_read_ahead")
        shakeHands = try find("SSL_do_handshake")
        read = try find("SSL_read")
        write = try find("SSL_write")
        hasPending = try find("SSL_has_pending")
        shutdown = try find("SSL_shutdown")
        outcome = try find("SSL_get_error")
        verificationResult = try find("SSL_get_verify_result")
        verificationText = try find("X509_verify_cert_error_string")
        clearErrors = try find("ERR_clear_error")
        nextError = try find("ERR_get_error")
        errorText = try find("ERR_reason_error_string")
        newTransport = try find("BIO_new")
        setData = try find("BIO_set_data")
        data = try find("BIO_get_data")
        setReady = try find("BIO_set_init")
        setFlags = try find("BIO_set_flags")
        clearFlags = try find("BIO_clear_flags")

        let newMethod: @convention(c) (Int32, Text?) -> Object? = try find("BIO_meth_new")
        let setRead: @convention(c) (Object?, Transfer) -> Int32 = try find("BIO_meth_set_read")
        let setWrite: @convention(c) (Object?, Transfer) -> Int32 = try find("BIO_meth_set_write")
        let setControl: @convention(c) (Object?, Control) -> Int32 = try find("BIO_meth_set_ctrl")
        transportMethod = newMethod(0x0400, "socket")
        _ = setRead(transportMethod, TLSLink.receive)
        _ = setWrite(transportMethod, TLSLink.send)
        _ = setControl(transportMethod, TLSLink.control)
    }

    /// Why the last call of this thread has failed.
    func reason() -> TLSError {
        let code = nextError()
        guard code != 0 else { return TLSError("TLS failed") }
        let text = errorText(code).map { String(cString: $0) } ?? "error \(code)"
        let reason = code & 0x7f_ffff
        guard reason >= 1000, reason < 1256 else { return TLSError(text) }
        // An alert, which the other side has sent: those about certificates come before anything else.
        guard [42, 43, 44, 45, 46, 48, 49, 116].contains(reason - 1000) else {
            return TLSError(text)
        }
        return TLSError("the other side rejected our certificate (\(text))", .refusal)
    }
}

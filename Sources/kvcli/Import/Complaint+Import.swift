// SPDX-License-Identifier: Apache-2.0

import SwiftRaftTransfer

extension Complaint {
    /// Says why an import has failed, and which option helps.
    init(ofImport error: any Error) {
        if let error = error as? ImportError {
            self.init(error)
        } else if let broken = error as? ServerLink.Broken {
            let advice: String =
                broken.reason.contains("certificate")
                ? "Name its CA with --source-cacert" : "Check that Redis is running at that address"
            self.init("cannot read from Redis: \(broken.reason). \(advice)", .cannotConnect)
        } else {
            self = error as? Complaint ?? Complaint("cannot import: \(error)", .inputOutput)
        }
    }

    private init(_ error: ImportError) {
        switch error {
        case .inputIsTerminal:
            self = Arguments.usage("import - reads a file from standard input, which is a terminal")
        case .sourceNeedsPassword(let address, let reply):
            self.init(
                "\(address) replied \"\(reply)\". Give its password, as in redis://USER:PASSWORD@HOST or in"
                    + " KVCLI_SOURCE_PASSWORD", .failure)
        case .unexpectedSyncReply:
            let reason: String =
                "unexpected reply to PSYNC; check that the source is Redis, or add --scan"
            self.init(ofImport: ServerLink.Broken(reason: reason))
        case .targetNotEmpty(let isLocked):
            let reason: String =
                isLocked
                ? "another import is running, or was interrupted"
                : "kvd already has keys or functions"
            self.init(
                "\(reason). To delete all data in kvd and import, add --replace", .conditionFailed)
        case .targetRefused(let address, let reply):
            self.init(
                "\(address) replied \"\(reply)\". --endpoints must name kvd, and --user must have all rights there",
                .failure)
        case .targetUnreachable(let address, let reason):
            self.init(
                "cannot write to kvd at \(address): \(reason). See: kvcli endpoint status",
                .cannotConnect)
        case .denied(let command, let reply):
            self.init(
                "kvd would refuse \(command): \(reply). Nothing was written. Name a --user that has all rights",
                .failure)
        case .unsupportedItems(let source, let count):
            self.init(
                "\(source) has \(count.counting("item")) that kvd does not support. Nothing was written."
                    + " To import the rest, add --skip-unsupported", .invalidInput)
        case .lockLost:
            self.init(
                "another import is writing to this cluster, so this one has stopped",
                .conditionFailed)
        case .replicationRefused(let refusal):
            self.init("\(refusal). Name a user who may run INFO, REPLCONF and PSYNC", .failure)
        case .incomplete(let cause):
            self.init(ofImport: cause)
            message += ". kvd may have only part of the data: import again with --replace"
        case .expiriesHeld(let cause):
            self.init(ofImport: cause)
            message += ". Imported keys won't expire until you run: kvcli import --finish"
        }
    }
}

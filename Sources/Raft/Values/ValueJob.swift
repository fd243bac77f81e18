// SPDX-License-Identifier: Apache-2.0

/// Disk work for a member's value files. Jobs may run on any threads and finish in any order.
package struct ValueJob: Sendable {
    /// A value to read, the number that identifies its completion handler, and whether applying an entry waits for it.
    typealias Load = (number: UInt64, address: ValueAddress, isUrgent: Bool)

    enum Work: Sendable {
        case load([Load])
        case write([ValueChunk])
        /// Measures the free disk space, without reading or writing a value.
        case measure
        /// Reads a damaged value again, and corrects one flipped bit if that makes its checksum match.
        case inspect(ValueAddress)
        case rewrite(ValueAddress, [UInt8])
        case clearSuspects
    }

    /// The outcome of a job.
    package struct Done: Sendable {
        enum Outcome: Sendable {
            case loaded([(number: UInt64, bytes: Result<[UInt8], RaftError>)])
            case written(FileError?, freeBytes: Int?)
            case measured(freeBytes: Int?)
            case inspected(ValueAddress, guess: [UInt8]?)
            case rewritten(ValueAddress)
            case clearedSuspects
        }

        let owner: Owner
        let outcome: Outcome
    }

    /// Identifies the state machine instance that a job belongs to, which may have been replaced when the job finishes.
    final class Owner: Sendable {
        let directory: ValueDirectory

        init(_ directory: ValueDirectory) { self.directory = directory }
    }

    let owner: Owner
    let work: Work

    /// The number of values that the job reads; 0 for other work.
    package var loadCount: Int { if case .load(let loads) = work { loads.count } else { 0 } }

    /// Divides a job that reads into jobs of at most `count` values.
    package func split(into count: Int) -> [ValueJob] {
        guard case .load(let loads) = work, loads.count > count else { return [self] }
        return stride(from: 0, to: loads.count, by: count).map {
            ValueJob(owner: owner, work: .load(Array(loads[$0..<min($0 + count, loads.count)])))
        }
    }

    /// A job with only the urgent reads, which applying an entry waits for, or only the others; nil if there are none.
    package func part(isUrgent: Bool) -> ValueJob? {
        guard case .load(let loads) = work else { return nil }
        let part: [Load] = loads.filter { $0.isUrgent == isUrgent }
        return part.isEmpty ? nil : ValueJob(owner: owner, work: .load(part))
    }

    package func run() -> Done {
        let directory: ValueDirectory = owner.directory
        switch work {
        case .load(let loads):
            let results: [(number: UInt64, bytes: Result<[UInt8], RaftError>)] = loads.map { load in
                (load.number, Result { () throws(RaftError) in try directory.read(load.address) })
            }
            return Done(owner: owner, outcome: .loaded(results))
        case .write(let chunks):
            do throws(FileError) { try directory.write(chunks) } catch {
                return Done(owner: owner, outcome: .written(error, freeBytes: directory.freeBytes))
            }
            return Done(owner: owner, outcome: .written(nil, freeBytes: directory.freeBytes))
        case .measure: return Done(owner: owner, outcome: .measured(freeBytes: directory.freeBytes))
        case .inspect(let address):
            return Done(owner: owner, outcome: .inspected(address, guess: directory.guess(address)))
        case .rewrite(let address, let bytes):
            directory.rewrite(bytes, at: address)
            return Done(owner: owner, outcome: .rewritten(address))
        case .clearSuspects:
            directory.clearSuspects()
            return Done(owner: owner, outcome: .clearedSuspects)
        }
    }
}

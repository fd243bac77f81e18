// SPDX-License-Identifier: Apache-2.0

import Foundation

struct Failure: Error, CustomStringConvertible {
    let description: String
    init(_ description: String) { self.description = description }
}

/// Command-line options of the form `--name=value`.
struct Options {
    let arguments = CommandLine.arguments

    subscript(name: String) -> String {
        get throws {
            let prefix = "--\(name)="
            guard let argument = arguments.last(where: { $0.hasPrefix(prefix) }) else {
                throw Failure("the option \(prefix)VALUE is missing")
            }
            return String(argument.dropFirst(prefix.count))
        }
    }

    func list(_ name: String) throws -> [String] { try self[name].components(separatedBy: ",") }

    func url(_ name: String) throws -> URL {
        let text = try self[name]
        if let url = URL(string: text), ["http", "https"].contains(url.scheme) { return url }
        throw Failure("invalid --\(name) '\(text)': expected an HTTP or HTTPS URL")
    }
}

func log(_ line: String) { try? FileHandle.standardError.write(contentsOf: Data("\(line)\n".utf8)) }
func output(_ line: Data) { try? FileHandle.standardOutput.write(contentsOf: line + [0x0A]) }

/// Delivers the given signals as a stream, instead of letting them end the process.
func signals(_ numbers: Int32...) -> AsyncStream<Int32> {
    let (stream, received) = AsyncStream<Int32>.makeStream(bufferingPolicy: .bufferingOldest(8))
    nonisolated(unsafe) let sources = numbers.map { number in
        signal(number, SIG_IGN)
        let source = DispatchSource.makeSignalSource(signal: number, queue: .global())
        source.setEventHandler { received.yield(number) }
        source.resume()
        return source
    }
    received.onTermination = { _ in for source in sources { source.cancel() } }
    return stream
}

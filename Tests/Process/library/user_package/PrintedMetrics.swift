// SPDX-License-Identifier: Apache-2.0

import Foundation
import Metrics

/// A backend of swift-metrics that prints each value as `metric KIND LABEL VALUE`.
struct PrintedMetrics: MetricsFactory {
    final class Handler: CounterHandler, RecorderHandler, TimerHandler {
        private let label: String

        init(_ label: String) { self.label = label }

        func increment(by amount: Int64) { write("counter", amount) }
        func reset() {}
        func record(_ value: Int64) { write("gauge", value) }
        func record(_ value: Double) { write("gauge", value) }
        func recordNanoseconds(_ duration: Int64) { write("timer", duration) }

        private func write(_ kind: String, _ value: some Numeric) {
            FileHandle.standardError.write(Data("metric \(kind) \(label) \(value)\n".utf8))
        }
    }

    func makeCounter(label: String, dimensions: [(String, String)]) -> any CounterHandler {
        Handler(label)
    }

    func makeRecorder(label: String, dimensions: [(String, String)], aggregate: Bool)
        -> any RecorderHandler
    {
        Handler(label)
    }

    func makeTimer(label: String, dimensions: [(String, String)]) -> any TimerHandler {
        Handler(label)
    }

    func destroyCounter(_ handler: any CounterHandler) {}
    func destroyRecorder(_ handler: any RecorderHandler) {}
    func destroyTimer(_ handler: any TimerHandler) {}

    static func bootstrap() { MetricsSystem.bootstrap(PrintedMetrics()) }
}

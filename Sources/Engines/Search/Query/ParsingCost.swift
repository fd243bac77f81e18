// SPDX-License-Identifier: Apache-2.0

extension SearchRequest {
    /// The steps of a ``SearchMeter`` that parsing the query may take. A parameter counts as often as it is used.
    package var parsingSteps: Int {
        var steps: Int = 128
        for text in [query, hybrid?.filter ?? []] {
            var offset: Int = 0
            steps += 4 * min(text.count, SearchLimits.queryBytes)
            while !parameters.isEmpty, steps < SearchLimits.unslicedSteps,
                let sign = text[offset...].firstIndex(of: UInt8(ascii: "$"))
            {
                offset = sign + 1
                steps +=
                    4
                    + (parameters[Tokenizer.readWord(in: text, at: &offset)]?.conversionSteps ?? 0)
            }
        }
        return steps
    }
}

// SPDX-License-Identifier: Apache-2.0

/// Library functions that call functions of the script. They are written in Lua, so that a script can
/// stop in the middle of them as anywhere.
enum BuiltIn: Int, CaseIterable {
    case concatenate, sort, gsub, gmatch, load, foreach, foreachi, wrap

    /// Compiled once for all machines.
    static let programs: [Program] = allCases.map { Program(builtIn: $0.text, name: "\($0)") }

    /// The whole text is the function; its arguments are `...`.
    private var text: String {
        switch self {
        case .concatenate:
            """
            local count = select('#', ...)
            local result = select(count, ...)
            for i = count - 1, 1, -1 do result = (select(i, ...)) .. result end
            return result
            """
        case .sort: Self.sortText
        case .gsub:
            """
            local text, pattern, replacement, limit, search, isAnchored = ...
            local function replace(first, last, ...)
              if not first then return end
              local value = replacement(...)
              if not value then
                value = string.sub(text, first, last)
              elseif type(value) ~= 'string' and type(value) ~= 'number' then
                error('invalid replacement value (a ' .. type(value) .. ')')
              end
              return first, last, value
            end
            local pieces, count, start, kept = {}, 0, 1, 1
            while count < limit do
              local first, last, value = replace(search(text, pattern, start))
              if not first then break end
              count = count + 1
              pieces[#pieces + 1] = string.sub(text, kept, first - 1)
              pieces[#pieces + 1] = value
              kept = last + 1
              start = last < first and first + 1 or kept
              if isAnchored or start > #text + 1 then break end
            end
            pieces[#pieces + 1] = string.sub(text, kept)
            return table.concat(pieces), count
            """
        case .gmatch:
            """
            local text, pattern, search = ...
            local start = 1
            local function step(first, last, ...)
              if not first then return end
              start = last < first and first + 1 or last + 1
              return ...
            end
            return function() return step(search(text, pattern, start, true)) end
            """
        case .load:
            """
            local read, name = ...
            local pieces = {}
            while true do
              local piece = read()
              if piece == nil or piece == '' then break end
              if type(piece) ~= 'string' then error('reader function must return a string') end
              pieces[#pieces + 1] = piece
            end
            return loadstring(table.concat(pieces), name or '=(load)')
            """
        case .foreach:
            """
            local list, body = ...
            for key, value in next, list do
              local result = body(key, value)
              if result ~= nil then return result end
            end
            """
        case .foreachi:
            """
            local list, body = ...
            for i = 1, #list do
              local result = body(i, list[i])
              if result ~= nil then return result end
            end
            """
        case .wrap:
            """
            local coroutine, resume = ...
            local function check(isFine, ...)
              if isFine then return ... end
              error((...))
            end
            return function(...) return check(resume(coroutine, ...)) end
            """
        }
    }

    /// Sedgewick's quicksort as Lua has it, to the last exchange: so what counts as equal comes out
    /// in the same order.
    private static let sortText = """
        local list, before = ...
        before = before or function(a, b) return a < b end
        local function sort(low, high)
          while low < high do
            if before(list[high], list[low]) then
              list[low], list[high] = list[high], list[low]
            end
            if high - low == 1 then return end
            local i = (low + high - (low + high) % 2) / 2
            if before(list[i], list[low]) then
              list[i], list[low] = list[low], list[i]
            elseif before(list[high], list[i]) then
              list[i], list[high] = list[high], list[i]
            end
            if high - low == 2 then return end
            local pivot = list[i]
            list[i], list[high - 1] = list[high - 1], list[i]
            i = low
            local j = high - 1
            while true do
              i = i + 1
              while before(list[i], pivot) do
                if i > high then error('invalid order function for sorting') end
                i = i + 1
              end
              j = j - 1
              while before(pivot, list[j]) do
                if j < low then error('invalid order function for sorting') end
                j = j - 1
              end
              if j < i then break end
              list[i], list[j] = list[j], list[i]
            end
            list[high - 1], list[i] = list[i], list[high - 1]
            if i - low < high - i then
              sort(low, i - 1)
              low = i + 1
            else
              sort(i + 1, high)
              high = i - 1
            end
          end
        end
        sort(1, #list)
        """
}

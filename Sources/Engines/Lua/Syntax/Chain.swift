// SPDX-License-Identifier: Apache-2.0

/// Operations of which each takes the result of the previous one, such as `f()()` or `a.b.c + d`.
///
/// The syntax tree of a chain is as deep as the chain is long, so the compiler must not recurse along it. Within one
/// level of the parser's nesting, the precedence of operators never rises from left to right. So the compiler descends
/// through at most an `or`, an `and`, a chain, a concatenation and another chain before it reaches the next level.
struct Chain {
    /// The first operation, or the whole expression if it is no chain.
    private(set) var start: SyntaxTree.Node
    /// The other operations, in the order of execution.
    private(set) var links: [SyntaxTree.Node] = []

    init(endingAt end: SyntaxTree.Node, in tree: SyntaxTree) {
        func input(of node: SyntaxTree.Node) -> SyntaxTree.Node? {
            switch tree.expressions[node] {
            case .call(let left, _), .method(let left, _, _), .index(let left, _),
                .arithmetic(_, let left, _), .comparison(_, let left, _):
                left
            case .nil, .true, .false, .varargs, .number, .string, .local, .upvalue, .global,
                .function,
                .concatenation, .unary, .not, .and, .or, .table, .parentheses:
                nil
            }
        }
        start = end
        while let previous = input(of: start), input(of: previous) != nil {
            links.append(start)
            start = previous
        }
        links.reverse()
    }
}

/// Two or more operands that are joined only by `and`, or only by `or`.
struct LogicalChain {
    let isOr: Bool
    private(set) var operands: [SyntaxTree.Node] = []

    init(endingAt end: SyntaxTree.Node, in tree: SyntaxTree) {
        isOr = if case .or = tree.expressions[end] { true } else { false }
        var rest: SyntaxTree.Node? = end
        while let node = rest {
            switch (tree.expressions[node], isOr) {
            case (.or(let left, let right), true), (.and(let left, let right), false):
                operands.append(right)
                rest = left
            case _:
                operands.append(node)
                rest = nil
            }
        }
        operands.reverse()
    }
}

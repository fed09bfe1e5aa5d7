"""Defines the specification language as a lark grammar, the oracle for `momlint.model.formulas.syntax`.

It follows NuSMV's manual and uses LALR tables instead of an operator stack. It returns a tree or rejects the text
without a diagnosis.
"""

from __future__ import annotations

import functools
from typing import Any

from lark import Lark, LarkError, Token

from momlint.model.formulas.syntax import Binary, ConstantNode, NameNode, Node, SetNode, Unary

#: The parser's limits, deliberately not imported.
MAX_DEPTH = 100
MAX_HEIGHT = 300

#: As in NuSMV, infix keywords must be whole words, so `p Uq` is invalid. Their terminals start with an underscore so
#: that lark omits them from the tree.
_GRAMMAR = r"""
    start: implies
    ?implies: iff | iff "->" implies -> implies
    ?iff: either | iff "<->" either -> iff
    ?either: both | either "|" both -> or | either _XOR both -> xor | either _XNOR both -> xnor
    ?both: until | both "&" until -> and
    %(until)s
    ?unary: temporal | relation
    %(temporal)s
    ?relation: member | relation "=" member -> eq | relation "!=" member -> ne
    ?member: joined | member _IN joined -> in
    ?joined: prime | joined _UNION prime -> union
    ?prime: "!" prime -> not | "(" implies ")" -> group | set | name | "TRUE" -> true | "FALSE" -> false
    set: "{" [joined ("," joined)*] "}"
    name: WORD | QUOTED

    WORD: /[^\W](?:[\w.$#]|-(?!>))*/
    _XOR: /xor(?![\w.$#]|-(?!>))/
    _XNOR: /xnor(?![\w.$#]|-(?!>))/
    _IN: /in(?![\w.$#]|-(?!>))/
    _UNION: /union(?![\w.$#]|-(?!>))/
    _U: /U(?![\w.$#]|-(?!>))/
    _V: /V(?![\w.$#]|-(?!>))/
    _S: /S(?![\w.$#]|-(?!>))/
    _T: /T(?![\w.$#]|-(?!>))/
    QUOTED: /"[^"\n]*"|'[^'\n]*'/
    %%ignore /\s+/
    %%ignore /--[^\n]*/
"""

_CTL = {
    "until": "?until: unary",
    "temporal": """
    ?temporal: "!" temporal -> not
             | "EX" unary -> ex | "EF" unary -> ef | "EG" unary -> eg
             | "AX" unary -> ax | "AF" unary -> af | "AG" unary -> ag
             | "E" "[" implies _U implies "]" -> eu | "A" "[" implies _U implies "]" -> au
    """,
}
_LTL = {
    "until": """?until: unary | until _U unary -> u | until _V unary -> v
                | until _S unary -> s | until _T unary -> t""",
    "temporal": """
    ?temporal: "!" temporal -> not
             | "X" unary -> x | "F" unary -> f | "G" unary -> g
             | "Y" unary -> y | "Z" unary -> z | "O" unary -> o | "H" unary -> h
    """,
}

_BINARY = {
    "implies": "->", "iff": "<->", "or": "|", "xor": "xor", "xnor": "xnor", "and": "&", "eq": "=", "ne": "!=",
    "in": "in", "eu": "EU", "au": "AU", "u": "U", "v": "V", "s": "S", "t": "T",
}  # fmt: skip
_UNARY = {rule: rule.upper() for rule in ("ex", "ef", "eg", "ax", "af", "ag", "x", "f", "g", "y", "z", "o", "h")}


class NoFormulaError(Exception):
    """The text is not a formula or is nested too deeply."""


def parse_by_grammar(text: str, logic: str) -> Node:
    """Parse a formula. Raises `NoFormulaError` if it is invalid."""
    try:
        tree = _parser(logic).parse(text)
    except LarkError as error:
        raise NoFormulaError(str(error)) from None
    height, depth = _height_and_depth(tree)
    if height >= MAX_HEIGHT or depth > MAX_DEPTH:
        raise NoFormulaError(f"{height} operators, {depth} brackets")
    return _node(tree.children[0])


def _height_and_depth(tree: Any) -> tuple[int, int]:
    """Return the tree's height and bracket depth, excluding the root."""
    height = depth = 0
    level = [(child, 0) for child in tree.children]
    while level:
        height += 1
        below = [(node, outer + (node.data in ("group", "set", "eu", "au"))) for node, outer in level]
        depth = max(depth, *(found for _, found in below))
        level = [(child, found) for node, found in below for child in node.children if not isinstance(child, Token)]
    return height, depth


@functools.cache
def _parser(logic: str) -> Lark:
    return Lark(
        _GRAMMAR % (_CTL if logic == "ctl" else _LTL),
        parser="lalr",
        propagate_positions=True,
        maybe_placeholders=False,
    )


def _node(tree: Any) -> Node:
    rule = str(tree.data)
    start, end = int(tree.meta.start_pos), int(tree.meta.end_pos)
    children = tree.children
    if rule in _BINARY:
        return Binary(_BINARY[rule], _node(children[0]), _node(children[1]), start, end)
    if rule in _UNARY:
        return Unary(_UNARY[rule], _node(children[0]), start, end)
    match rule:
        case "not":
            return Unary("!", _node(children[0]), start, end)
        case "group":
            return _node(children[0])
        case "true" | "false":
            return ConstantNode(rule == "true", start, end)
        case "name":
            return _name(children[0], start, end)
        case "set":
            return SetNode(tuple(_node(child) for child in children), start, end)
        case "union":
            items: list[Node] = []
            for child in (_node(children[0]), _node(children[1])):
                items += child.items if isinstance(child, SetNode) else (child,)
            return SetNode(tuple(items), start, end)
    raise AssertionError(rule)


def _name(token: Token, start: int, end: int) -> NameNode:
    quoted = token.type == "QUOTED"
    return NameNode(str(token)[1:-1] if quoted else str(token), quoted, start, end)

"""Parses CTL and LTL with NuSMV's syntax and precedence, and defines the two forms of a formula.

`parse` returns a syntax tree, whose nodes have the character offsets `start` and `end` (exclusive). Once its names are
resolved, it becomes the formula that the model checkers and the SMV renderer read.

From lowest to highest precedence: ``->`` (right-associative); ``<->``; ``|``, ``xor``, ``xnor``; ``&``; LTL's ``U``,
``V``, ``S``, ``T``; unary temporal operators; ``=``, ``!=``; ``in``; ``union``; ``!``. Thus ``AF loc = 2`` means ``AF
(loc = 2)``, and ``G p -> q`` means ``(G p) -> q``.

There are two extensions to NuSMV. Any name may be quoted, and a keyword counts as a name where only a name is possible
(``loc = A``).

The operator-precedence parser uses an explicit stack, so deep nesting cannot overflow it. Tests compare it with the
grammar in tests/prove/routed/engines/lark_grammar.py.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from typing import Literal, NamedTuple, NoReturn, TypeAlias

from momlint.base.phrasing import phrase

#: The variables of the path model. `src`, `dest` and `loc` hold brokers.
Variable: TypeAlias = Literal["src", "dest", "loc", "colour", "topic"]
BROKER_VARIABLES: tuple[Variable, ...] = ("src", "dest", "loc")

#: The past-time operators of LTL.
PAST = frozenset({"Y", "Z", "O", "H", "S", "T"})

Logic: TypeAlias = Literal["ctl", "ltl"]

#: The maximum bracket depth, which keeps recursion over the tree from overflowing.
MAX_DEPTH = 100
#: The exclusive limit on tree height, counting brackets and every operator in a chain.
MAX_HEIGHT = 300

#: Precedence levels. A higher level binds more tightly.
_BRACKET, _ARROW, _UNTIL, _TEMPORAL, _RELATION, _NOT = 0, 1, 5, 6, 7, 10
#: The precedence of each binary operator.
_BINARY = {
    "->": _ARROW, "<->": 2, "|": 3, "xor": 3, "xnor": 3, "&": 4, "=": _RELATION, "!=": _RELATION, "in": 8, "union": 9,
}  # fmt: skip
_BINARIES = {"ctl": _BINARY, "ltl": _BINARY | dict.fromkeys("UVST", _UNTIL)}
_PREFIXES = {
    "ctl": frozenset(("EX", "EF", "EG", "AX", "AF", "AG")),
    "ltl": frozenset(("X", "F", "G", "Y", "Z", "O", "H")),
}
_QUANTIFIERS = {"ctl": frozenset("AE"), "ltl": frozenset[str]()}

_SKIPPED = re.compile(r"(?:\s|--[^\n]*)*")
_WORD = r"\w(?:[\w.$#]|-(?!>))*"
_QUOTED = r""" "[^"\n]*" | '[^'\n]*' """
#: ``!=`` is one token after an operand. Before an operand, ``!`` is a token by itself.
_BEFORE_OPERAND = re.compile(rf"(?P<word>{_WORD}) | (?P<quoted>{_QUOTED}) | (?P<sign>[!({{}}])", re.VERBOSE)
_AFTER_OPERAND = re.compile(rf"(?P<word>{_WORD}) | (?P<sign><->|->|!=|[&|=)\[\]}},])", re.VERBOSE)
_ANYTHING = re.compile(rf"{_WORD} | {_QUOTED} | <->|->|!= | .", re.VERBOSE | re.DOTALL)

#: Operators from other languages and their NuSMV spellings, for error messages.
_FOREIGN = {
    "&&": "&", "||": "|", "==": "=", "=>": "->", "<=>": "<->", "<>": "!=", "~": "!", "and": "&", "or": "|", "not": "!",
    "true": "TRUE", "false": "FALSE", "implies": "->",
}  # fmt: skip


def parse(text: str, logic: Logic) -> Node:
    """Parse a formula. Raises `FormulaError`, with offsets, if it is invalid."""
    return _Reader(text, logic).formula()


@dataclass(frozen=True, slots=True)
class TruthValue:
    """The formula TRUE or FALSE."""

    value: bool


@dataclass(frozen=True, slots=True)
class VariableIn:
    """The condition that a variable has one of the ids in `values`."""

    variable: Variable
    values: frozenset[int]


@dataclass(frozen=True, slots=True)
class Same:
    """The condition that two broker variables are equal."""

    left: Variable
    right: Variable


@dataclass(frozen=True, slots=True)
class TopicMatches:
    """The condition ``topic = "FILTER"`` in a bridged topology: the published topic matches the filter."""

    filter: str


@dataclass(frozen=True, slots=True)
class BrokerUp:
    """The condition ``brokerN.state``: the broker is up."""

    broker: int


@dataclass(frozen=True, slots=True)
class ClientAttached:
    """The condition ``publisherN.pub_broM`` or ``subscriberN.sub_broM``: client `end` is connected to `broker`."""

    end: int
    broker: int


@dataclass(frozen=True, slots=True)
class TopicOf:
    """The condition that client `end` has one of the topic ids in `topics`."""

    end: int
    topics: frozenset[int]


@dataclass(frozen=True, slots=True)
class SameTopic:
    """The condition that two clients have the same topic."""

    left: int
    right: int


Atom: TypeAlias = TruthValue | VariableIn | Same | TopicMatches | BrokerUp | ClientAttached | TopicOf | SameTopic


@dataclass(frozen=True, slots=True)
class Not:
    """The negation of a formula."""

    operand: Formula


@dataclass(frozen=True, slots=True)
class BooleanOperation:
    """A binary Boolean operation. ``<->`` is stored as ``xnor``."""

    operator: Literal["&", "|", "xor", "xnor", "->"]
    left: Formula
    right: Formula


@dataclass(frozen=True, slots=True)
class TemporalOperation:
    """A temporal operation. `left` is set for binary operators, as in ``left U operand``."""

    operator: str
    operand: Formula
    left: Formula | None = None


Formula: TypeAlias = Atom | Not | BooleanOperation | TemporalOperation
TRUE, FALSE = TruthValue(value=True), TruthValue(value=False)


def subformulas(formula: Formula) -> Iterator[Formula]:
    """Yield the parts of a formula from left to right, each after its own parts."""
    match formula:
        case Not(operand) | TemporalOperation(_, operand, None):
            yield from subformulas(operand)
        case BooleanOperation(_, left, right) | TemporalOperation(_, right, left) if left is not None:
            yield from subformulas(left)
            yield from subformulas(right)
    yield formula


def atoms(formula: Formula) -> Iterator[Atom]:
    """Yield the basic conditions (atoms) of a formula from left to right."""
    return (part for part in subformulas(formula) if not isinstance(part, (Not, BooleanOperation, TemporalOperation)))


def operators(formula: Formula) -> set[str]:
    """Return the temporal operators that a formula uses."""
    return {part.operator for part in subformulas(formula) if isinstance(part, TemporalOperation)}


def fold(formula: Formula, value: Callable[[Atom], Atom]) -> Formula:
    """Replace each atom with ``value(atom)`` and fold the resulting constants."""
    match formula:
        case Not(operand):
            return _negated(fold(operand, value))
        case BooleanOperation(operator, left, right):
            return _junction(operator, fold(left, value), fold(right, value))
        case TemporalOperation(operator, operand, first):
            return _path(operator, fold(operand, value), None if first is None else fold(first, value))
    return value(formula)


def _negated(formula: Formula) -> Formula:
    return TruthValue(not formula.value) if isinstance(formula, TruthValue) else Not(formula)


def _junction(operator: Literal["&", "|", "xor", "xnor", "->"], left: Formula, right: Formula) -> Formula:
    """Return the formula ``left operator right``, simplified if either operand is a constant."""
    if isinstance(left, TruthValue):
        match operator:
            case "&":
                return right if left.value else FALSE
            case "|":
                return TRUE if left.value else right
            case "->":
                return right if left.value else TRUE
            case "xor":
                return _negated(right) if left.value else right
            case _:
                return right if left.value else _negated(right)
    if isinstance(right, TruthValue):
        if operator == "->":
            return TRUE if right.value else _negated(left)
        return _junction(operator, right, left)
    return BooleanOperation(operator, left, right)


def _path(operator: str, operand: Formula, left: Formula | None) -> Formula:
    if isinstance(operand, TruthValue):
        # Paths are infinite, so most operators preserve a constant operand. Y and Z do not, because the first state has
        # no predecessor.
        if operator in ("EX", "EF", "EG", "AX", "AF", "AG", "X", "F", "G", "O", "H"):
            return operand
        if operator in ("EU", "AU", "U", "S") or (operator in ("V", "T") and not operand.value):
            return operand
    return TemporalOperation(operator, operand, left)


class _Token(NamedTuple):
    """A token with its offsets. `kind` is ``word``, ``quoted``, ``sign``, ``end`` or ``other``."""

    kind: str
    text: str
    start: int
    end: int


@dataclass(frozen=True, slots=True)
class NameNode:
    """A variable, broker, colour, topic or dotted name (``broker1.state``). A quoted name is always a value."""

    text: str
    quoted: bool
    start: int
    end: int


@dataclass(frozen=True, slots=True)
class ConstantNode:
    """The literal TRUE or FALSE."""

    value: bool
    start: int
    end: int


@dataclass(frozen=True, slots=True)
class SetNode:
    """A set literal such as ``{a, b}``, or a ``union`` of sets."""

    items: tuple[Node, ...]
    start: int
    end: int


@dataclass(frozen=True, slots=True)
class Unary:
    """A negation or a unary temporal operation (EX … AG, X, F, G, Y, Z, O, H)."""

    operator: str
    operand: Node
    start: int
    end: int


@dataclass(frozen=True, slots=True)
class Binary:
    """A binary Boolean operation, comparison (``=``, ``!=``, ``in``) or temporal operation (EU, AU, U, V, S, T)."""

    operator: str
    left: Node
    right: Node
    start: int
    end: int


Node: TypeAlias = NameNode | ConstantNode | SetNode | Unary | Binary


class _Part(NamedTuple):
    """A parsed node with its span and tree height, both including enclosing brackets.

    `relates` is true if ``=``, ``in`` or ``union`` may follow, which they may not after ``]``.
    """

    node: Node
    start: int
    end: int
    height: int
    relates: bool = True


class _Pending(NamedTuple):
    """An operator or open bracket that is waiting for its right operand.

    - `text`: the operator or bracket, or just the letter for ``E [`` and ``A [``.
    - `temporal`: whether the operand may start with a temporal operator.
    - `before`: the operands read so far. A set uses a list, because sets can be long.
    """

    text: str
    precedence: int
    token: _Token
    temporal: bool = True
    before: Sequence[_Part] = ()


class _Reader:
    """A parser that alternates between reading an operand and reading the tokens after it."""

    def __init__(self, text: str, logic: Logic) -> None:
        self.text = text
        self.logic = logic
        self.at = 0
        self.pending: list[_Pending] = []
        #: The indices of the open brackets in `pending`.
        self.brackets: list[int] = []
        self.binary = _BINARIES[logic]
        self.prefixes = _PREFIXES[logic]
        self.quantifiers = _QUANTIFIERS[logic]

    def formula(self) -> Node:
        while True:
            whole = self.follow(self.operand())
            if whole is not None:
                return whole.node

    def next(self, pattern: re.Pattern[str]) -> _Token:
        start = self.at
        skipped = _SKIPPED.match(self.text, start)
        if skipped:
            start = skipped.end()
        if start == len(self.text):
            return _Token("end", "", start, start)
        match = pattern.match(self.text, start)
        kind = (match.lastgroup or "other") if match else "other"
        match = match or _ANYTHING.match(self.text, start)
        assert match is not None  # `_ANYTHING` matches any character
        self.at = match.end()
        return _Token(kind, match.group(), start, self.at)

    def operand(self) -> _Part:
        """Read the next name, constant or empty set. Push any prefix operators and brackets onto `pending`."""
        while True:
            token = self.next(_BEFORE_OPERAND)
            lexeme, start, end = token.text, token.start, token.end
            temporal = not self.pending or self.pending[-1].temporal
            if token.kind == "quoted":
                return _Part(NameNode(lexeme[1:-1], quoted=True, start=start, end=end), start, end, 1)
            if token.kind == "word":
                if lexeme in ("TRUE", "FALSE"):
                    return _Part(ConstantNode(lexeme == "TRUE", start, end), start, end, 1)
                if temporal and lexeme in self.prefixes:
                    self.pending.append(_Pending(lexeme, _TEMPORAL, token))
                elif temporal and lexeme in self.quantifiers:
                    bracket = self.next(_AFTER_OPERAND)
                    if bracket.text != "[":
                        self.refuse(bracket, ["`[`"])
                    self.open(_Pending(lexeme, _BRACKET, token), bracket)
                else:
                    return _Part(NameNode(lexeme, quoted=False, start=start, end=end), start, end, 1)
                continue
            match lexeme if token.kind == "sign" else "":
                case "!":
                    self.pending.append(_Pending("!", _NOT, token, temporal))
                case "(":
                    self.open(_Pending("(", _BRACKET, token), token)
                case "{":
                    self.open(_Pending("{", _BRACKET, token, temporal=False, before=[]), token)
                case "}" if self.opens_set() and not self.pending[-1].before:
                    opening = self.close()
                    return _Part(SetNode((), opening.start, end), opening.start, end, 1)
                case _:
                    self.refuse(token, self.operands())

    def follow(self, part: _Part) -> _Part | None:
        """Read the tokens after an operand. Return the complete formula, or None if another operand must follow."""
        while True:
            token = self.next(_AFTER_OPERAND)
            lexeme = token.text if token.kind in ("word", "sign") else ""
            opening = self.pending[self.brackets[-1]] if self.brackets else None
            bracket = opening.text if opening else ""
            precedence = self.binary.get(lexeme, _BRACKET)
            if (
                precedence != _BRACKET
                and (part.relates or precedence < _RELATION)
                and (bracket != "{" or lexeme == "union")
            ):
                # `->` is right-associative, so an earlier `->` stays pending.
                left = self.reduce(part, precedence + 1 if precedence == _ARROW else precedence)
                self.pending.append(_Pending(lexeme, precedence, token, precedence < _RELATION, (left,)))
                return None
            if opening is None:
                if token.kind != "end":
                    self.refuse_after_operand(token, ["the end"])
                return self.reduce(part, _ARROW)
            match bracket, lexeme:
                case "(", ")":
                    inner = self.reduce(part, _ARROW)
                    start = self.close().start
                    part = _Part(inner.node, start, token.end, self.higher(token, inner))
                case "{", ",":
                    assert isinstance(opening.before, list)
                    opening.before.append(self.reduce(part, _ARROW))
                    return None
                case "{", "}":
                    items = (*opening.before, self.reduce(part, _ARROW))
                    start = self.close().start
                    nodes = tuple(item.node for item in items)
                    part = _Part(SetNode(nodes, start, token.end), start, token.end, self.higher(token, *items))
                case (("E" | "A"), "U") if not opening.before:
                    left = self.reduce(part, _ARROW)
                    self.pending[-1] = opening._replace(before=(left,))
                    return None
                case (("E" | "A"), "]") if opening.before:
                    (left,), right = opening.before, self.reduce(part, _ARROW)
                    start = self.close().start
                    node = Binary(f"{bracket}U", left.node, right.node, start, token.end)
                    part = _Part(node, start, token.end, self.higher(token, left, right), relates=False)
                case _:
                    closing = {"(": ["`)`"], "{": ["`,`", "`}`"]}.get(bracket, ["`]`" if opening.before else "`U`"])
                    self.refuse_after_operand(token, closing)

    def reduce(self, part: _Part, precedence: int) -> _Part:
        """Apply to `part` all pending operators of at least the given precedence."""
        while self.pending and self.pending[-1].precedence >= precedence:
            operator, _, token, _, before = self.pending.pop()
            height = self.higher(token, part, *before)
            if not before:
                part = _Part(Unary(operator, part.node, token.start, part.end), token.start, part.end, height)
                continue
            left, start, end = before[0], before[0].start, part.end
            if operator == "union":
                items: list[Node] = []
                for side in (left.node, part.node):
                    items += side.items if isinstance(side, SetNode) else (side,)
                part = _Part(SetNode(tuple(items), start, end), start, end, height)
            else:
                part = _Part(Binary(operator, left.node, part.node, start, end), start, end, height)
        return part

    def open(self, opening: _Pending, bracket: _Token) -> None:
        if len(self.brackets) == MAX_DEPTH:
            raise FormulaError(phrase("too-many-brackets", limit=MAX_DEPTH), bracket.start, bracket.end)
        self.brackets.append(len(self.pending))
        self.pending.append(opening)

    def close(self) -> _Token:
        """Pop the innermost open bracket and return its token."""
        self.brackets.pop()
        return self.pending.pop().token

    def higher(self, token: _Token, *parts: _Part) -> int:
        """Return the nesting depth of an operator with these operands. Raises `FormulaError` at `MAX_HEIGHT`."""
        height = 1 + max(part.height for part in parts)
        if height >= MAX_HEIGHT:
            raise FormulaError(phrase("too-many-operators", limit=MAX_HEIGHT), token.start, token.end)
        return height

    def opens_set(self) -> bool:
        return bool(self.pending) and self.pending[-1].text == "{"

    def operands(self) -> list[str]:
        """Describe the operands that are valid here, for an error message."""
        if not self.opens_set():
            return ["a formula"]
        return ["a name"] if self.pending[-1].before else ["a name", "`}`"]

    def refuse_after_operand(self, token: _Token, closing: list[str]) -> NoReturn:
        # For a wrong or missing bracket, suggest only brackets. An operator is valid almost anywhere.
        brackets = token.kind == "end" or token.text in (")", "]", "}", ",")
        self.refuse(token, closing if brackets else ["an operator", *closing])

    def refuse(self, token: _Token, expected: list[str]) -> NoReturn:
        """Raise a `FormulaError` that names the unexpected token and the valid alternatives."""
        *others, last = expected
        words = phrase("expected-instead", expected=f"{', '.join(others)} or {last}" if others else last)
        if token.kind == "end":
            at = len(self.text.rstrip())
            raise FormulaError(phrase("spec-ends-early", expected=words), at, at + 1)
        raise _unexpected(self.text, token.text, token.start, words, self.logic)


def _unexpected(text: str, word: str, start: int, expected: str, logic: Logic) -> FormulaError:
    """Return the error for an unexpected word, with a hint if it is an operator of another language or logic."""
    end = start + len(word)
    # The parser fails in the middle of `==` and `&&`. It reads a word such as `not` as a name and fails after it.
    around = re.search(r"[&|=<>~!-]*$", text[:start])
    symbol = re.match(r"[&|=<>~!-]*", text[start:])
    if around and symbol and symbol.group():
        start, end = around.start(), start + symbol.end()
        whole = text[start:end]
        if whole in _FOREIGN:
            return FormulaError(phrase("foreign-operator", name=whole, instead=_FOREIGN[whole]), start, end)
        if re.fullmatch(r"[<>]=?", whole):
            return FormulaError(phrase("names-unordered", operator=whole), start, end)
        start, end = end - symbol.end(), end - symbol.end() + len(word)
    before = re.search(r"(\w+)\s*$", text[:start])
    if before and before.group(1) in _FOREIGN:
        other = before.group(1)
        return FormulaError(
            phrase("foreign-operator", name=other, instead=_FOREIGN[other]), before.start(), before.start() + len(other)
        )
    if word in _FOREIGN:
        return FormulaError(phrase("foreign-operator", name=word, instead=_FOREIGN[word]), start, end)
    if word == ";":
        return FormulaError(phrase("trailing-semicolon"), start, end)
    if word in ('"', "'"):
        return FormulaError(phrase("unclosed-spec-quote"), start, end)
    temporal = {
        "ctl": ("X", "F", "G", "U", "Y", "Z", "O", "H", "S"),
        "ltl": ("EX", "EF", "EG", "AX", "AF", "AG", "E", "A"),
    }
    for candidate in (word, before.group(1) if before else ""):
        if candidate in temporal[logic]:
            other = "LTL" if logic == "ctl" else "CTL"
            at = before.start() if before and candidate != word else start
            return FormulaError(
                phrase("operator-of-other-logic", operator=candidate, other=other, logic=logic.upper()),
                at,
                at + len(candidate),
            )
    return FormulaError(phrase("unexpected-spec-word", word=word, expected=expected), start, end)


class FormulaError(Exception):
    """A syntax error or unknown name in a formula, with its offsets."""

    def __init__(self, message: str, start: int, end: int) -> None:
        super().__init__(message)
        self.message = message
        self.start = start
        self.end = max(end, start + 1)

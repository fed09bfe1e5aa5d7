"""Parses formulas about one client, such as ``lead and not received(claim)``.

``not`` binds tightest, then ``and``, then ``or``. A word is a predicate, a state, ``role.state`` or a role. A name
needs quotes if it has characters other than letters, digits, ``_``, ``-`` and ``.``.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Sequence
from typing import NamedTuple, NoReturn

from momlint.analysers.clients.form import All, Any, Atom, ClientConstant, Formula, Kind, Negation
from momlint.analysers.temporal.syntax import FormulaError
from momlint.base.phrasing import phrase
from momlint.model.topology.validation.nearest import did_you_mean

#: The nesting limit, far above that of any realistic formula.
MAX_DEPTH = 100
#: The atom kind and argument type of each predicate that takes an argument.
CALLS: dict[str, tuple[Kind, str]] = {
    "subscribed": ("subscribed", "topic"),
    "ever_subscribed": ("ever", "topic"),
    "received": ("received", "message"),
    "twice": ("twice", "message"),
    "late": ("late", "message"),
    "missed": ("missed", "message"),
}
#: One token, in the group that names its kind: ``"a b"`` is `quoted`, ``lead.idle`` is a `word`, ``(`` is a `sign`, and
#: ``&`` is `other`.
_TOKEN = re.compile(
    r"""\s*(?: (?P<quoted> "[^"\n]*" | '[^'\n]*' ) | (?P<word> \w(?:[\w.-]*\w)? )
         | (?P<sign> [()] ) | (?P<other> \S ) )""",
    re.VERBOSE,
)
_FOREIGN = {
    "&": "and", "&&": "and", "|": "or", "||": "or", "!": "not", "AND": "and", "OR": "or", "NOT": "not", "TRUE": "true",
    "∧": "and", "∨": "or", "¬": "not",
}  # fmt: skip


class ClientVocabulary(NamedTuple):
    """The names that formulas may use. `states` holds one list per role."""

    roles: Sequence[str]
    states: Sequence[Sequence[str]]
    topics: Sequence[str]
    messages: Sequence[str]


class _Token(NamedTuple):
    kind: str
    text: str
    start: int
    end: int

    def error(self, message: str) -> FormulaError:
        return FormulaError(message, self.start, self.end)


def parse(text: str, names: ClientVocabulary) -> Formula:
    """Parse a formula. Raises `FormulaError` if it is invalid."""
    return _Reader(text, names).whole()


class _Reader:
    """A recursive-descent parser with a depth limit."""

    def __init__(self, text: str, names: ClientVocabulary) -> None:
        self.text = text
        self.names = names
        self.depth = 0
        self.tokens: list[_Token] = []
        at = 0
        while (match := _TOKEN.match(text, at)) is not None:
            kind = match.lastgroup or "other"
            self.tokens.append(_Token(kind, match[kind], match.start(kind), match.end(kind)))
            at = match.end()
        end = len(text.rstrip())
        self.tokens.append(_Token("end", "", end, end + 1))
        self.at = 0

    @property
    def token(self) -> _Token:
        return self.tokens[self.at]

    def whole(self) -> Formula:
        formula = self.any()
        if self.token.kind != "end":
            self.refuse(self.token, phrase("operator-or-end"))
        return formula

    def any(self) -> Formula:
        return self.chain("or", self.all, Any)

    def all(self) -> Formula:
        return self.chain("and", self.not_, All)

    def chain(
        self, word: str, operand: Callable[[], Formula], make: Callable[[tuple[Formula, ...]], Formula]
    ) -> Formula:
        parts = [operand()]
        while self.takes(word):
            parts.append(operand())
        return parts[0] if len(parts) == 1 else make(tuple(parts))

    def not_(self) -> Formula:
        start = self.token
        if self.takes("not"):
            return Negation(self.nested(self.not_, start))
        if self.token.text == "(" and self.token.kind == "sign":
            self.at += 1
            inner = self.nested(self.any, start)
            if self.token.text != ")":
                self.refuse(self.token, "`)`")
            self.at += 1
            return inner
        return self.atom()

    def nested(self, inner: Callable[[], Formula], start: _Token) -> Formula:
        self.depth += 1
        if self.depth > MAX_DEPTH:
            raise start.error(phrase("formula-too-deep", limit=MAX_DEPTH))
        formula = inner()
        self.depth -= 1
        return formula

    def takes(self, word: str) -> bool:
        if self.token.kind == "word" and self.token.text == word:
            self.at += 1
            return True
        return False

    def atom(self) -> Formula:
        """Parse a constant, a predicate, or the name of a state or role. A quoted word is always a name.

        ``subscribed`` needs no argument if the model has only one topic.
        """
        token = self.token
        if token.kind not in ("word", "quoted") or token.text in ("and", "or"):
            self.refuse(token, phrase("a-predicate"))
        self.at += 1
        if token.kind == "word":
            if token.text in ("true", "false"):
                return ClientConstant(token.text == "true")
            is_state = any(token.text in states for states in self.names.states)
            if token.text == "connected":
                self.refuse_both(token, is_state, "")
                return Atom("connected", start=token.start, end=token.end)
            if self.token.text == "(":
                return self.call(token)
            if token.text == "subscribed" and len(self.names.topics) == 1:
                self.refuse_both(token, is_state, f"({self.names.topics[0]})")
                return Atom("subscribed", start=token.start, end=token.end)
            if token.text in CALLS and not is_state:
                return self.call(token)
        return self.name(token)

    def refuse_both(self, token: _Token, is_state: bool, argument: str) -> None:
        """Raise `FormulaError` if a word is both a predicate and a state."""
        if not is_state:
            return
        role = next(
            name for name, states in zip(self.names.roles, self.names.states, strict=True) if token.text in states
        )
        other = f", or `{token.text}{argument}`" if argument else phrase("rename-state")
        raise token.error(phrase("predicate-or-state", name=token.text, role=role, other=other))

    def call(self, word: _Token) -> Atom:
        """Parse a predicate with an argument, such as ``received(claim)``."""
        signature = CALLS.get(word.text)
        if signature is None:
            hint = did_you_mean(word.text, tuple(CALLS))
            raise word.error(phrase("unknown-predicate", name=word.text, hint=hint))
        kind, argument_type = signature
        known = self.names.topics if argument_type == "topic" else self.names.messages
        if self.token.text != "(":
            raise word.error(
                phrase("predicate-needs-argument", name=word.text, what=argument_type, example=argument_type.upper())
            )
        opening = self.token
        close = self.text.find(")", opening.end)
        if close < 0:
            raise opening.error(phrase("unclosed-formula-bracket"))
        written = self.text[opening.end : close]
        start = opening.end + len(written) - len(written.lstrip())
        argument = written.strip()
        if len(argument) > 1 and argument[0] == argument[-1] and argument[0] in "'\"":
            argument = argument[1:-1]
        if argument not in known:
            if not argument:
                raise FormulaError(
                    phrase("missing-argument", name=word.text, what=argument_type), word.start, close + 1
                )
            hint = did_you_mean(argument, known)
            raise FormulaError(
                phrase("unknown-name", what=argument_type, name=argument, hint=hint),
                start,
                start + len(written.strip()),
            )
        while self.token.start <= close and self.token.kind != "end":
            self.at += 1
        return Atom(kind, known.index(argument), start=word.start, end=close + 1)

    def name(self, token: _Token) -> Atom:
        """Resolve a state, ``role.state`` or role name."""
        name = token.text[1:-1] if token.kind == "quoted" else token.text
        states = frozenset(
            (role, state)
            for role, names in enumerate(self.names.states)
            for state, state_name in enumerate(names)
            if state_name == name
        )
        is_role = name in self.names.roles
        if states and is_role:
            raise token.error(phrase("role-or-state", name=name, role=self.names.roles[min(states)[0]]))
        if is_role:
            return Atom("role", self.names.roles.index(name), start=token.start, end=token.end)
        if not states:
            states = self.qualified(name, token)
        return Atom("state", 0, states, token.start, token.end)

    def qualified(self, name: str, token: _Token) -> frozenset[tuple[int, int]]:
        """Resolve ``role.state``. Raises `FormulaError` if it does not exist."""
        for dot in (place for place, letter in enumerate(name) if letter == "."):
            role, state = name[:dot], name[dot + 1 :]
            if role in self.names.roles:
                number = self.names.roles.index(role)
                if state in self.names.states[number]:
                    return frozenset({(number, self.names.states[number].index(state))})
                hint = did_you_mean(state, self.names.states[number])
                raise token.error(phrase("unknown-state", role=role, state=state, hint=hint))
        if name in _FOREIGN:
            raise token.error(phrase("foreign-operator", name=name, instead=_FOREIGN[name]))
        known = dict.fromkeys(state for states in self.names.states for state in states)
        words = (*known, *self.names.roles, "connected", *CALLS)
        raise token.error(phrase("unknown-formula-name", name=name, hint=did_you_mean(name, words)))

    def refuse(self, token: _Token, expected: str) -> NoReturn:
        if token.kind == "end":
            at = max(token.start - 1, 0)
            raise FormulaError(phrase("formula-ends-early", expected=expected), at, at + 1)
        end = token.end
        while token.kind == "other" and self.text[end : end + 1] == token.text:
            end += 1
        whole = self.text[token.start : end]
        if whole in _FOREIGN:
            raise FormulaError(phrase("foreign-operator", name=whole, instead=_FOREIGN[whole]), token.start, end)
        raise FormulaError(phrase("unexpected-formula-word", word=whole, expected=expected), token.start, end)

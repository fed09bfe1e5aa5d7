"""Evaluates shell arithmetic on integers."""

from __future__ import annotations

import operator
import re
from collections.abc import Callable

from momlint.readers.formats.scripts.shell.state import Shell, Variable

_MAX_LENGTH = 200
#: An assignment such as ``n = 1``, ``a[0] += 2`` or ``n++``. Group 1 holds the name, or group 2 for ``++n``.
_ASSIGNED = re.compile(r"(\w+)(?:\[.*?\])? *(?:\+\+|--|(?:[-+*/%&|^]|<<|>>)?=(?!=))|(?:\+\+|--)(\w+)")
#: The binary operators with their precedence.
_BINARY: dict[str, tuple[int, Callable[[int, int], int]]] = {
    "||": (1, lambda left, right: bool(left or right)),
    "&&": (2, lambda left, right: bool(left and right)),
    "==": (3, operator.eq),
    "!=": (3, operator.ne),
    "<": (4, operator.lt),
    "<=": (4, operator.le),
    ">": (4, operator.gt),
    ">=": (4, operator.ge),
    "+": (5, operator.add),
    "-": (5, operator.sub),
    "*": (6, operator.mul),
    "/": (6, lambda left, right: int(left / right)),
    "%": (6, lambda left, right: left - right * int(left / right)),
}


def integer(text: str | None) -> int | None:
    """Return the value of a decimal number without a leading zero, or None for other text."""
    return int(text) if text and re.fullmatch(r" *[-+]?(?!0[0-9])[0-9]{1,15} *", text) else None


def calculate(shell: Shell, text: str) -> int | None:
    """Return the value of an expression and apply its assignments. Return None if the value is unknown."""
    value = None
    for part in text.replace('"', "").split(","):
        # A step is `++name`, `name--` or the like.
        step = re.fullmatch(r"(\+\+|--)?(\w+)(?(1)|(\+\+|--))", part.strip())
        assignment = re.fullmatch(r"(\w+) *([-+*/%]?)=(?!=)(.*)", part.strip())
        if step:
            old = _value(shell, step[2])
            new = _assign(shell, step[2], f"{step[2]}{(step[1] or step[3])[0]}1")
            value = new if step[1] else old
        elif assignment:
            name, sign, right = assignment.groups()
            value = _assign(shell, name, f"{name}{sign}({right})" if sign else right)
        else:
            value = _value(shell, part)
        if value is None:
            # Each variable that the expression may assign becomes unknown.
            for names in _ASSIGNED.findall(part):
                if (name := "".join(names)).isidentifier():
                    shell.define(name, Variable({"0": shell.at.unknown(name)}))
    return value


def _assign(shell: Shell, name: str, expression: str) -> int | None:
    value = _value(shell, expression)
    shell.assign(name, shell.at.unknown(name) if value is None else shell.at.with_value(str(value)))
    return value


def _value(shell: Shell, text: str) -> int | None:
    tokens = re.findall(r"\w+|[<>=!]=|&&|\|\||\+\+|--|\S", text)[::-1]
    try:
        value = _expression(shell, tokens, 1) if len(text) <= _MAX_LENGTH else None
    except (ArithmeticError, IndexError):
        return None
    return None if tokens or abs(value or 0) >= 10**15 else value


def _expression(shell: Shell, tokens: list[str], lowest: int) -> int:
    """Evaluate the operators of precedence `lowest` or higher. `tokens` is reversed, and is consumed from its end."""
    value = _operand(shell, tokens)
    while tokens and tokens[-1] in _BINARY and _BINARY[tokens[-1]][0] >= lowest:
        level, apply = _BINARY[tokens.pop()]
        value = int(apply(value, _expression(shell, tokens, level + 1)))
    return value


def _operand(shell: Shell, tokens: list[str]) -> int:
    """Pop one operand from the reversed `tokens` and return its value. Raise `ArithmeticError` if that is unknown.

    An operand is a number, a variable or an expression in brackets, after any unary operators. A leading zero means
    octal.
    """
    token = tokens.pop()
    if token in ("-", "+", "!"):
        inner = _operand(shell, tokens)
        return {"-": -inner, "+": inner, "!": int(not inner)}[token]
    value: int | None
    if token == "(":
        inner = _expression(shell, tokens, 1)
        value = inner if tokens.pop() == ")" else None
    else:
        variable = shell.get(token) if token.isidentifier() else None
        text = (variable.value or "0") if variable else token
        value = int(text, 8) if re.fullmatch("0[0-7]{1,15}", text) else integer(text)
    if value is None:
        raise ArithmeticError(token)
    return value

"""Finds the reasons that the source reports under each rule with kinds, and under those about starting.

It follows a message from the call that reports it back to `phrase`, through the variables and functions of one module.
"""

from __future__ import annotations

import ast
from collections import defaultdict
from collections.abc import Iterator
from functools import cache
from pathlib import Path

import momlint
from momlint.findings.catalogue import RULES_WITH_KINDS

OF_STARTING = ("MOM813", "MOM835")
CODES = (*RULES_WITH_KINDS, *OF_STARTING)
#: The functions and records that other modules call to report a message, with the code that they give it.
REPORTERS = {
    **dict.fromkeys(("report_refused", "report_missing", "report_wrong_listener", "address_fault"), "MOM808"),
    **dict.fromkeys(("RefusalWording", "SessionRefusal"), "MOM808"),
    "report_idle": "MOM805",
    "Prerequisite": "MOM835",
    **dict.fromkeys(("gap", "incomplete", "note", "problem"), "MOM816"),
}


@cache
def reported_reasons() -> dict[str, set[str]]:
    """Return the reasons of each rule."""
    reasons: dict[str, set[str]] = defaultdict(set)
    for file in Path(momlint.__file__).parent.rglob("*.py"):
        if file.parent.name == "simulation":  # Its `problem` reports a mistake in a script.
            continue
        text = file.read_text("utf-8")
        if "phrase(" in text and any(word in text for word in (*CODES, *REPORTERS)):
            for code, reason in reasons_in(text):
                reasons[code].add(reason)
    return reasons


def reasons_in(text: str) -> Iterator[tuple[str, str]]:
    """Yield the code and the reason of each message that a module reports."""
    module = Module(text)
    for call, scope in module.calls:
        literals = [argument.value for argument in arguments_of(call) if isinstance(argument, ast.Constant)]
        code = next((code for code in CODES if code in literals), REPORTERS.get(callee(call)))
        # `gap` reports an uncertain address as MOM815, which has no kinds.
        if code and not any(ast.unparse(keyword) == "effect=Effect.ADDRESS" for keyword in call.keywords):
            for argument in arguments_of(call):
                yield from ((code, reason) for reason in module.reasons(argument, scope, set()))


def callee(call: ast.Call) -> str:
    return getattr(call.func, "id", None) or getattr(call.func, "attr", "")


def arguments_of(call: ast.Call) -> list[ast.expr]:
    """Return the arguments that may be a message. A place and a help often share a tuple with a part of one."""
    arguments = [*call.args, *(keyword.value for keyword in call.keywords)]
    return [argument for argument in arguments if getattr(argument, "id", "") not in ("at", "help_")]


class Module:
    """The calls of a module, each with its scope: a function, a method or another top-level statement."""

    def __init__(self, text: str) -> None:
        top = ast.parse(text).body
        scopes = [scope for node in top for scope in (node.body if isinstance(node, ast.ClassDef) else [node])]
        self.nodes = {scope: [*ast.walk(scope)] for scope in scopes}
        self.functions = {scope.name: scope for scope in scopes if isinstance(scope, ast.FunctionDef)}
        self.calls = [(node, scope) for scope in scopes for node in self.nodes[scope] if isinstance(node, ast.Call)]

    def reasons(self, value: ast.expr, scope: ast.stmt, seen: set[ast.expr]) -> Iterator[str]:
        """Yield the reason of each phrase that an expression may hold."""
        if isinstance(value, ast.Call) and callee(value) == "phrase":
            yield ast.literal_eval(value.args[0])
        elif value not in seen:
            seen.add(value)
            for origin, origin_scope in self._origins(value, scope):
                yield from self.reasons(origin, origin_scope, seen)

    def _origins(self, value: ast.expr, scope: ast.stmt) -> Iterator[tuple[ast.expr, ast.stmt]]:
        if isinstance(value, ast.IfExp | ast.BoolOp | ast.Tuple | ast.Starred):
            yield from ((part, scope) for part in ast.iter_child_nodes(value) if isinstance(part, ast.expr))
        elif isinstance(value, ast.Call) and (function := self.functions.get(callee(value))):
            results = (node.value for node in self.nodes[function] if isinstance(node, ast.Return | ast.Yield))
            yield from ((result, function) for result in results if result)
        elif isinstance(value, ast.Name):
            yield from ((assigned, scope) for assigned in self._assigned(value, scope))
            if isinstance(scope, ast.FunctionDef) and value.id == "message":
                callers = [(call, caller) for call, caller in self.calls if callee(call) == scope.name]
                if "message" in [parameter.arg for parameter in scope.args.args]:
                    yield from ((argument, caller) for call, caller in callers for argument in arguments_of(call))

    def _assigned(self, variable: ast.Name, scope: ast.stmt) -> Iterator[ast.expr]:
        """Yield the values that a variable got since a statement last passed it to a call."""
        nodes = self.nodes[scope]
        statements = [node for node in nodes if isinstance(node, ast.Expr | ast.Return) and names(node, variable.id)]
        ends = [statement.end_lineno or 0 for statement in statements]
        start = max((end for end in ends if end < variable.lineno), default=0)
        for node in nodes:
            if isinstance(node, ast.Assign | ast.NamedExpr | ast.For) and start < node.lineno <= variable.lineno:
                target = node.targets[0] if isinstance(node, ast.Assign) else node.target
                if names(target, variable.id):
                    yield node.iter if isinstance(node, ast.For) else node.value


def names(node: ast.AST, variable: str) -> bool:
    return any(isinstance(part, ast.Name) and part.id == variable for part in ast.walk(node))

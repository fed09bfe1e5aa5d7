"""Finds where the source names rule codes: the modules that report each rule, and the constants that list several."""

from __future__ import annotations

import ast
import re
from collections import defaultdict
from collections.abc import Iterator
from functools import cache
from pathlib import PurePosixPath
from typing import NamedTuple

from momlint.findings.catalogue import rule_names
from tests.support.paths import CHECKOUT

SOURCE = CHECKOUT / "momlint"

#: These functions take a code and create no finding. Any other call with a code counts as a report.
_OTHER_CALLS = {
    "select or run a rule": ("selects", "selects_in", "run_rule", "_run_unrelated", "is_undecided"),
    "keep the ledger of violated requirements": ("Violated", "violate", "violates", "_record", "_is_new", "_limited"),
    "record faulty routes for a baseline": ("add_detail", "_add_detail", "details_of", "routes_by_label"),
    "state a goal for the solver": ("ViolationGoal", "_replace"),
    "look a code up": ("get", "has_error", "isdisjoint", "startswith", "configured_severity"),
    "collect codes": ("add", "frozenset", "fromkeys", "sorted", "update"),
}
#: These modules only handle the findings of others, or have codes in their examples.
_OTHER_MODULES = ("findings/wording.py", "tools/fixing/", "model/topology/key_reference.py")
#: A code passes through these expressions on its way to the one that uses it.
_CARRIERS = (ast.IfExp, ast.Tuple, ast.Set, ast.List, ast.BoolOp, ast.BinOp, ast.Starred, ast.keyword)


class Constant(NamedTuple):
    """A module-level name whose value contains rule codes. `module` is a path below ``momlint/``."""

    module: str
    name: str
    codes: frozenset[str]


def _code_of(node: ast.AST) -> str | None:
    is_code = isinstance(node, ast.Constant) and isinstance(node.value, str) and re.fullmatch(r"MOM\d+", node.value)
    return node.value if is_code else None


@cache
def _texts() -> dict[str, str]:
    return {file.relative_to(SOURCE).as_posix(): file.read_text("utf-8") for file in sorted(SOURCE.rglob("*.py"))}


@cache
def _tree(module: str) -> ast.Module:
    return ast.parse(_texts()[module])


@cache
def constants() -> list[Constant]:
    """Return the constants that contain a rule code, except the tables `CHECKS`, which only select a function."""
    found = []
    for module, text in _texts().items():
        for statement in _tree(module).body if '"MOM' in text else ():
            if isinstance(statement, ast.Assign | ast.AnnAssign):
                target = statement.targets[0] if isinstance(statement, ast.Assign) else statement.target
                name, codes = ast.unparse(target), frozenset(filter(None, map(_code_of, ast.walk(statement))))
                if codes and name != "CHECKS":
                    found.append(Constant(module, name, codes))
    return found


def _constants_in(module: str) -> dict[str, frozenset[str]]:
    """Return the codes of each constant that a module defines or imports."""
    visible = {constant.name: constant.codes for constant in constants() if constant.module == module}
    for node in ast.walk(_tree(module)):
        if isinstance(node, ast.ImportFrom) and node.module:
            path = node.module.removeprefix("momlint.").replace(".", "/")
            imported = {alias.name for alias in node.names}
            for constant in constants():
                if constant.name in imported and constant.module in (f"{path}.py", f"{path}/__init__.py"):
                    visible[constant.name] = constant.codes
    return visible


def _is_report(node: ast.AST, parents: dict[ast.AST, ast.AST]) -> bool:
    """Return whether a code goes into a finding: as an argument, or through a local variable."""
    user = parents[node]
    while isinstance(user, _CARRIERS) or (isinstance(user, ast.Subscript) and user.value is node):
        if isinstance(user, ast.keyword) and user.arg == "ignore":
            return False
        node, user = user, parents[user]
    if isinstance(user, ast.Call):
        callee = ast.unparse(user.func).rpartition(".")[2]
        return not any(callee in names for names in _OTHER_CALLS.values())
    return isinstance(user, ast.Assign) and ast.unparse(user.targets[0]).strip("(").startswith("code")


def _reported_codes(module: str) -> Iterator[str]:
    visible = _constants_in(module)
    nodes = list(ast.walk(_tree(module)))
    parents = {child: parent for parent in nodes for child in ast.iter_child_nodes(parent)}
    for node in nodes:
        if code := _code_of(node):
            if _is_report(node, parents):
                yield code
        elif isinstance(node, ast.Name) and node.id in visible and _is_report(node, parents):
            yield from visible[node.id]


@cache
def reporting_modules() -> dict[str, set[str]]:
    """Return the modules that report each code. The ``find_<id>`` of a rule counts even if it delegates that."""
    code_of_check = {f"find_{name.id.replace('-', '_')}": name.code for name in rule_names()}
    public_names = (constant.name for constant in constants() if not constant.name.startswith("_"))
    names_a_code = re.compile(rf'"MOM\d|\b(?:{"|".join(map(re.escape, public_names))})\b')
    modules: dict[str, set[str]] = defaultdict(set)
    for module, text in _texts().items():
        functions = re.findall(r"^def (find_\w+)", text, re.MULTILINE) if module.startswith("rules/") else ()
        for check in code_of_check.keys() & {PurePosixPath(module).stem, *functions}:
            modules[code_of_check[check]].add(module)
        if names_a_code.search(text) and not module.startswith(_OTHER_MODULES):
            for code in _reported_codes(module):
                modules[code].add(module)
    return modules

"""Finds the statements that write into an object which the code was given.

The search reads only the syntax. It follows an object through its attributes and items, but not through a local name
for one of them, and not into another function.
"""

from __future__ import annotations

import ast
from collections.abc import Iterator
from functools import cache

from tests.support.paths import CHECKOUT

Function = ast.FunctionDef | ast.AsyncFunctionDef

#: These methods change their object, and also return a value.
_TAKING = frozenset({"pop", "popitem", "popleft", "setdefault"})
#: These change their object if the call is a statement: the methods of the containers, and those of `Ledger`.
_CHANGING = frozenset(
    {
        *("add", "append", "appendleft", "clear", "discard", "extend", "insert", "remove", "reverse", "sort"),
        *("difference_update", "intersection_update", "subtract", "update"),
        *("name_exempt", "violate"),
    }
)
#: So do the methods with these prefixes, such as `Ledger.leave_undecided` and `QueryRunner.record_disagreement`.
_CHANGING_PREFIXES = ("leave_", "record_")
#: ``+=`` and the like change an argument with one of these types in place.
_CONTAINERS = ("list", "set", "dict", "Counter", "deque", "defaultdict")


@cache
def source_trees() -> dict[str, ast.Module]:
    """Return the syntax tree of each module, by its path below ``momlint/``."""
    source = CHECKOUT / "momlint"
    return {file.relative_to(source).as_posix(): ast.parse(file.read_bytes()) for file in sorted(source.rglob("*.py"))}


def functions(node: ast.AST, prefix: str = "") -> Iterator[tuple[str, Function]]:
    """Yield each function in a tree with its qualified name, such as ``Ledger.add``."""
    for child in ast.iter_child_nodes(node):
        if isinstance(child, Function):
            yield prefix + child.name, child
        if isinstance(child, Function | ast.ClassDef):
            yield from functions(child, f"{prefix}{child.name}.")
        elif not isinstance(child, ast.expr):
            yield from functions(child, prefix)


def changed_objects(tree: ast.AST) -> Iterator[ast.expr]:
    """Yield the expression of each attribute or item that is assigned, and of each object that a method changes."""
    for node in ast.walk(tree):
        if isinstance(node, ast.Attribute | ast.Subscript) and not isinstance(node.ctx, ast.Load):
            yield node
        call = node.value if isinstance(node, ast.Expr) else node
        if isinstance(call, ast.Call) and isinstance(call.func, ast.Attribute):
            method = call.func.attr
            is_changing = call is not node and (method in _CHANGING or method.startswith(_CHANGING_PREFIXES))
            if is_changing or method in _TAKING:
                yield call.func.value


def path_of(expression: ast.expr) -> list[str]:
    """Return the names along an expression, such as ``["a", "b", "c"]`` for ``a.b[0].c``. One with a call has none."""
    if isinstance(expression, ast.Name):
        return [expression.id]
    if isinstance(expression, ast.Subscript):
        return path_of(expression.value)
    if isinstance(expression, ast.Attribute) and (owner := path_of(expression.value)):
        return [*owner, expression.attr]
    return []


def written_arguments(function: Function) -> set[str]:
    """Return the arguments that a function writes into. ``self`` is none, and neither is a name that it has rebound."""
    listed = (*function.args.posonlyargs, *function.args.args, *function.args.kwonlyargs)
    types = {
        argument.arg: ast.unparse(argument.annotation) if argument.annotation else ""
        for argument in listed
        if argument.arg not in ("self", "cls")
    }
    written, augmented = set(), set()
    rebound_at: dict[str, int] = {}
    for node in ast.walk(function):
        if isinstance(node, ast.AugAssign) and isinstance(node.target, ast.Name):
            augmented.add(node.target)
            if types.get(node.target.id, "").startswith(_CONTAINERS):
                written.add((node.target.id, node.lineno))
        elif isinstance(node, ast.Name) and isinstance(node.ctx, ast.Store) and node not in augmented:
            rebound_at[node.id] = min(node.lineno, rebound_at.get(node.id, node.lineno))
    for changed in changed_objects(function):
        written.update((name, changed.lineno) for name in path_of(changed)[:1])
    return {name for name, line in written if name in types and line <= rebound_at.get(name, line)}


def says_return(function: Function) -> bool:
    """Return whether the docstring of a function starts with "Return"."""
    return (ast.get_docstring(function, clean=False) or "").startswith("Return")


def queries_that_write() -> dict[str, set[str]]:
    """Return the written arguments of each function that says "Return", by ``path: name``."""
    found = {}
    for module, tree in source_trees().items():
        for name, function in functions(tree):
            if says_return(function) and (arguments := written_arguments(function)):
                found[f"{module}: {name}"] = arguments
    return found

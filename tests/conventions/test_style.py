"""Keeps out the habits that make code hard to read, and for which ruff has no rule."""

import ast

import pytest

from tests.support.paths import CHECKOUT

#: These functions of earlier releases have an argument `one`, which callers may pass by name.
RELEASED = frozenset(
    {
        "add_counts",
        "arrival",
        "before",
        "exempt",
        "group",
        "intersection",
        "keys",
        "latency",
        "missing",
        "run_together",
        "shared",
        "spread",
    }
)
#: Most nodes are of these types, which can have no habit.
LEAVES = (ast.Name, ast.Constant, ast.expr_context, ast.alias)


def habits(node):
    """Yield the name of each bad habit in one node of a syntax tree."""
    if isinstance(node, ast.Assign | ast.For | ast.comprehension | ast.NamedExpr):
        targets = node.targets if isinstance(node, ast.Assign) else [node.target]
        names = (part for target in targets for part in ast.walk(target) if isinstance(part, ast.Name))
        if any(name.id == "one" and isinstance(name.ctx, ast.Store) for name in names):
            yield "a variable called `one`"
    is_new_function = isinstance(node, ast.Lambda | ast.FunctionDef) and getattr(node, "name", "") not in RELEASED
    if is_new_function and any(argument.arg == "one" for argument in (*node.args.args, *node.args.kwonlyargs)):
        yield "an argument called `one`"
    if isinstance(node, ast.IfExp) and any(isinstance(part, ast.IfExp) for part in (node.test, node.body, node.orelse)):
        yield "a nested conditional expression"
    if isinstance(node, ast.For | ast.comprehension) and isinstance(node.iter, ast.IfExp):
        yield "a loop over a conditional"
    indexes_literal = isinstance(node, ast.Subscript) and isinstance(node.value, ast.Tuple | ast.List)
    if indexes_literal and isinstance(node.slice, ast.Compare | ast.BoolOp):
        yield "an index that is a boolean"


def habits_in(text):
    nodes = (node for node in ast.walk(ast.parse(text)) if not isinstance(node, LEAVES))
    return [habit for node in nodes for habit in habits(node)]


@pytest.mark.slow
@pytest.mark.parametrize("folder", ["momlint", "bench", "scripts"])
def test_the_source_has_no_bad_habit(folder):
    files = sorted((CHECKOUT / folder).rglob("*.py"))
    assert files
    by_file = {file.relative_to(CHECKOUT).as_posix(): habits_in(file.read_text(encoding="utf-8")) for file in files}
    assert {file: found for file, found in by_file.items() if found} == {}


@pytest.mark.parametrize(
    "code",
    [
        "[one for one in routes]",
        "key = lambda one: one.name",
        "a if b else c if d else e",
        "for route in routes if is_open else (): pass",
        '("/", ".")[protocol == "nats"]',
    ],
)
def test_each_habit_is_found(code):
    assert len(habits_in(code)) == 1

"""Results flow through return values: no file writes into an analyser's context, and a query has no effect."""

from __future__ import annotations

import ast
from collections.abc import Iterator

import pytest

from tests.conventions.writes import changed_objects, path_of, queries_that_write, source_trees, written_arguments

#: The source calls an analyser's context by these names.
CONTEXT_NAMES = frozenset({"context", "_context", "whole", "_whole", "restricted"})
#: The classes of the contexts, by the module that defines them.
CONTEXTS = {
    "rules/bridged/context.py": "BridgedContext",
    "rules/routed/context.py": "CheckContext",
    "prove/routed/evidence.py": "EngineResults",
    "prove/routed/places.py": "SourceMap",
}
#: The functions that say "Return" and write into an argument, each with its reason.
EXCEPTIONS = {
    "prove/bridged/deliveries/subscriptions.py: _unproved": "It counts a reduction. No result reads the count.",
    "prove/bridged/loops/shards.py: search_regions": "It counts a reduction in the same way.",
    "prove/bridged/failures/colours.py: Bases._ask": "It caches its answer in the base that it is about.",
    "prove/bridged/failures/colours.py: Bases._exempt": "It caches the chains in the base that has them.",
    "prove/bridged/graph/classes.py: Classes._decided": "It caches its answer in the class that it is about.",
    "tools/simulation/brokers.py: Handler.targets": "It caches its answer in the job that it is about.",
    "prove/routed/budgets/longest.py: Towards.static_row": (
        "It notes the elements that it reads. Returning them would build two sets for each hop of each path."
    ),
    "plan/mosquitto/brokers.py: _bridge_or_none": "It is a step of building the plan that it gets.",
}


def context_fields() -> set[str]:
    """Return the attributes and properties of the contexts."""
    fields = set()
    for module, name in CONTEXTS.items():
        (context,) = (node for node in source_trees()[module].body if getattr(node, "name", "") == name)
        for node in context.body:
            if isinstance(node, ast.FunctionDef):
                fields.add(node.name)
        fields.update(node.id for node in ast.walk(context) if isinstance(node, ast.Name) and is_stored(node))
        fields.update(node.attr for node in ast.walk(context) if isinstance(node, ast.Attribute) and is_stored(node))
    return fields


def is_stored(node: ast.Name | ast.Attribute) -> bool:
    return isinstance(node.ctx, ast.Store)


def written_fields(tree: ast.AST, fields: set[str]) -> Iterator[str]:
    """Yield the fields of a context that some code changes. The `QueryRunner` may record through its own methods."""
    for changed in changed_objects(tree):
        path = path_of(changed)
        for position, name in enumerate(path[:-1]):
            is_runner_method = path[position + 1 :] == ["ask"] and not is_stored(changed)
            if name in CONTEXT_NAMES and path[position + 1] in fields and not is_runner_method:
                yield ".".join(path[position:])


@pytest.mark.slow
def test_no_other_file_writes_a_field_of_a_context() -> None:
    fields = context_fields()
    assert {"outcomes", "request", "ask", "selects", "topology"} <= fields
    modules = (module for module in source_trees() if module.startswith("analysers/") and module not in CONTEXTS)
    written = {module: [*written_fields(source_trees()[module], fields)] for module in modules}
    assert {module: found for module, found in written.items() if found} == {}


@pytest.mark.slow
def test_a_function_that_says_return_writes_into_no_argument() -> None:
    """Return the new data, and let the caller record it. If the function is an action, say what it does instead."""
    assert len(EXCEPTIONS) <= 10
    assert {name: written for name, written in queries_that_write().items() if name not in EXCEPTIONS} == {}


@pytest.mark.every_case
@pytest.mark.parametrize(
    ("code", "expected"),
    [
        ("context.verdict = verdict", ["context.verdict"]),
        ("self._context.assumed.add(name)", ["_context.assumed"]),
        ("context.ask.scopes[subject] = scope", ["context.ask.scopes"]),
        ("context.ask = QueryRunner()", ["context.ask"]),
        ("context.ask.record_scope(subject, topics)", []),
        ("verdict = context.verdict", []),
    ],
)
def test_each_write_to_a_context_is_found(code: str, expected: list[str]) -> None:
    assert [*written_fields(ast.parse(code), {"verdict", "assumed", "ask"})] == expected


@pytest.mark.every_case
@pytest.mark.parametrize(
    ("body", "is_written"),
    [
        ("given.name = 1", True),
        ("given.counts[key] += 1", True),
        ("del given[key]", True),
        ("given.drafts.append(draft)", True),
        ("given.leave_undecided(why)", True),
        ("return given.setdefault(key, 1)", True),
        ("given += [draft]", True),
        ("given = [*given]\n    given.append(draft)", False),
        ("self.drafts.append(given)", False),
        ("return given.add(other)", False),
    ],
)
def test_each_write_to_an_argument_is_found(body: str, is_written: bool) -> None:
    (function,) = ast.parse(f"def query(self, given: list[int]):\n    {body}").body
    assert written_arguments(function) == ({"given"} if is_written else set())

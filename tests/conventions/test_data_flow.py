"""Results flow through return values: no file writes into an analyser's context, and no function into a record."""

from __future__ import annotations

import ast
from collections.abc import Iterator

import pytest

from tests.conventions.writes import (
    BUILDERS_AND_CACHES,
    PROVING_PACKAGES,
    changed_objects,
    functions_that_write_records,
    path_of,
    source_trees,
    written_arguments,
    written_records,
)

#: The source calls an analyser's context by these names.
CONTEXT_NAMES = frozenset({"context", "_context", "whole", "_whole", "restricted"})
#: The classes of the contexts, by the module that defines them.
CONTEXTS = {
    "rules/bridged/context.py": "BridgedContext",
    "rules/routed/context.py": "CheckContext",
    "prove/routed/deliveries.py": "EngineResults",
    "prove/routed/places.py": "SourceMap",
}


def context_fields() -> set[str]:
    """Return the attributes and properties of the contexts."""
    fields = set()
    for module, name in CONTEXTS.items():
        (context,) = (
            node for node in source_trees(*PROVING_PACKAGES)[module].body if getattr(node, "name", "") == name
        )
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
    modules = (module for module in source_trees(*PROVING_PACKAGES) if module not in CONTEXTS)
    written = {module: [*written_fields(source_trees(*PROVING_PACKAGES)[module], fields)] for module in modules}
    assert {module: found for module, found in written.items() if found} == {}


@pytest.mark.slow
def test_no_function_writes_into_a_record_that_it_was_given() -> None:
    """Return the new data, and let the caller record it."""
    assert functions_that_write_records() == {}


@pytest.mark.slow
def test_no_search_builds_a_finding() -> None:
    """A search returns a violation, and ``rules/`` words it."""
    trees = source_trees("prove", "solvers", "model/bridged", "model/routed")
    assert "prove/routed/graph/engine.py" in trees
    imported = {
        module: {node.name for node in ast.walk(tree) if isinstance(node, ast.alias)} for module, tree in trees.items()
    }
    assert [module for module, names in imported.items() if names & {"Draft", "RelatedDraft", "Finding"}] == []


@pytest.mark.slow
def test_each_builder_and_cache_is_a_class() -> None:
    trees = source_trees(*PROVING_PACKAGES, "model/bridged", "model/routed").values()
    assert BUILDERS_AND_CACHES.keys() <= {
        node.name for tree in trees for node in tree.body if isinstance(node, ast.ClassDef)
    }


@pytest.mark.every_case
@pytest.mark.parametrize(
    ("annotation", "is_record"),
    [("Proof", True), ("Proof | None", True), ("list[Draft]", True), ("Ledger", False), ("dict[int, Proof]", False)],
)
def test_the_type_of_an_argument_decides_and_not_the_docstring(annotation: str, is_record: bool) -> None:
    (function,) = ast.parse(f"def act(given: {annotation}):\n    'Fill `given`.'\n    given[0] = 1").body
    assert written_records(function) == ({"given"} if is_record else set())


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

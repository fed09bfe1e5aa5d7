"""Tests that an empty section is either treated as absent or reported, and never disables a rule."""

from __future__ import annotations

import copy
from typing import Any

import pytest
import yaml

from momlint.checking import Options, lint_bytes

#: A topology with every routed section, whose tables loop, lose messages and take a detour.
WHOLE: dict[str, Any] = {
    "momlint": 1,
    "name": "whole",
    "brokers": {"a": {"tags": ["x"]}, "b": None, "c": None, "d": None},
    "links": [{"between": ["a", "b"]}, {"between": ["b", "c"]}, {"between": ["a", "c"]}],
    "include": [],
    "groups": {"g": ["a--b"]},
    "topics": {"t": {"publishers": ["a"], "subscribers": ["b", "c"]}, "u": {"publishers": ["c"], "subscribers": ["a"]}},
    "routing": {"protocol": "tables", "tables": {"a": {"a": ["b"], "c": ["c"]}, "c": {"b": ["a", "b"]}}},
    "failures": {
        "tolerate": "none",
        "colours": {"n": []},
        "recovery": {"a": []},
        "takeover": {},
    },
    "specs": [],
}
ROUTES: tuple[tuple[Any, ...], ...] = (
    ("include",),
    ("groups",),
    ("groups", "g"),
    ("brokers", "a"),
    ("brokers", "a", "tags"),
    ("topics",),
    ("topics", "t", "publishers"),
    ("topics", "t", "subscribers"),
    ("routing",),
    ("routing", "tables"),
    ("routing", "tables", "a"),
    ("routing", "tables", "a", "a"),
    ("failures",),
    ("failures", "tolerate"),
    ("failures", "colours"),
    ("failures", "recovery"),
    ("failures", "recovery", "a"),
    ("failures", "takeover"),
    ("specs",),
    ("links",),
)
EMPTY: tuple[Any, ...] = (None, {}, [])


def absent(document: dict[str, Any], route: tuple[Any, ...]) -> None:
    place = at(document, route[:-1])
    if route == ("brokers", "a"):  # keep the broker, without attributes
        place["a"] = None
    elif isinstance(place, dict):
        place.pop(route[-1], None)


def at(document: Any, route: tuple[Any, ...]) -> Any:
    for segment in route:
        document = document.get(segment) if isinstance(document, dict) else None
    return document


def report(document: dict[str, Any]) -> list[tuple[str, str]]:
    """Return the sorted codes and messages of a document's findings."""
    text = yaml.safe_dump(document, sort_keys=False)
    result = lint_bytes(text.encode(), "e.yaml", Options(engine="graph"))
    assert not result.faults
    return sorted((finding.code, finding.message) for finding in result.findings)


@pytest.mark.slow
@pytest.mark.parametrize("route", ROUTES, ids=".".join)
def test_empty_sections_behave_like_absent_sections(route: tuple[Any, ...]) -> None:
    without = copy.deepcopy(WHOLE)
    absent(without, route)
    expected = report(without)
    for value in EMPTY:
        document = copy.deepcopy(WHOLE)
        at(document, route[:-1])[route[-1]] = value
        found = report(document)
        refused = [finding for finding in found if finding[0] in ("MOM102", "MOM201", "MOM202")]
        if route == ("failures", "tolerate") and not refused:
            found.remove(("MOM205", "`tolerate` checks nothing, because it has no value"))
        assert found == expected or refused, value


@pytest.mark.parametrize("colours", ["colours: {}", "colours: ", "colours: []", "takeover: {}"])
def test_an_empty_section_silences_nothing(colours: str) -> None:
    """Broker a routes messages for b to itself, and c is unreachable."""
    text = f"""\
momlint: 1
brokers: {{a: , b: , c: }}
links: [{{between: [a, b]}}]
topics: {{t: {{publishers: [a], subscribers: [b, c]}}}}
routing: {{protocol: tables, tables: {{a: {{a: [b]}}}}}}
failures: {{{colours}}}
"""
    result = lint_bytes(text.encode(), "e.yaml", Options())
    codes = {finding.code for finding in result.findings}
    if colours == "colours: []":  # an invalid type, so the colours are unknown
        assert "MOM102" in codes
    else:
        assert {"MOM301", "MOM302"} <= codes


@pytest.mark.parametrize("row", ["colours: []", "except: []", "colours: [x]"])
def test_recovery_routes_without_colours_are_reported(row: str) -> None:
    text = f"""\
momlint: 1
brokers: {{a: , b: }}
links: [{{between: [a, b]}}]
failures: {{recovery: {{a: [{{to: b, via: b, {row}}}]}}}}
"""
    result = lint_bytes(text.encode(), "e.yaml", Options())
    errors = [(finding.code, finding.span.start.line) for finding in result.findings if finding.severity == "error"]
    assert errors == [("MOM102", 4)]
    assert "declares none" in next(finding.message for finding in result.findings if finding.code == "MOM102")

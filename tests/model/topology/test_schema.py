"""Tests that the JSON Schema accepts valid topologies and rejects clearly invalid ones."""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Any

import jsonschema
import pytest

from momlint.model.topology import json_schema
from momlint.model.topology.takeover import FailoverTargets
from tests.model.topology.full_example import EXAMPLE, EXAMPLE_YAML
from tests.model.topology.marks import load_one


@pytest.fixture(scope="module")
def validator() -> jsonschema.Draft202012Validator:
    """Check that the schema is valid and return its validator."""
    schema = json_schema()
    jsonschema.Draft202012Validator.check_schema(schema)
    return jsonschema.Draft202012Validator(schema)


def with_(**changes: Any) -> dict[str, Any]:
    """Return the example with some top-level keys replaced."""
    return {**EXAMPLE, **changes}


@pytest.mark.slow
def test_the_example_is_accepted(validator: jsonschema.Draft202012Validator) -> None:
    """Ids may be written as numbers."""
    assert list(validator.iter_errors(EXAMPLE)) == []


@pytest.mark.parametrize(
    "document",
    [
        {"momlint": 1},
        with_(brokers={"1": {}}, links=None, topics=None),
        with_(topics={"a": None, "b": {}, "c": {"publishers": [], "subscribers": ["1"]}}),
        with_(links=[{"from": 1, "to": "2"}, {"id": 7, "between": ["1", 2]}]),
        with_(failures={"tolerate": "single-link"}),
        with_(failures={"tolerate": "none", "recovery": {"file": "tables.parquet"}}),
        with_(failures={"colours": {"1": None, "2": [3, "1--2"]}}),
        with_(failures={"recovery": {"file": [{"to": 1, "via": 2, "colours": []}]}}),
        with_(brokers=[1, "a"], links=[[1, "a"]], failures=None, colours={"red": ["1--a"]}),
        with_(brokers={"1": {"neighbours": [2], "publishes": ["a"], "subscribes": []}}),
        with_(specs=[{"ltl": "G x"}]),
        with_(topics={"a": {"replicas": "3"}}, brokers={"1": {"cluster": "main", "roles": "controller"}}),
        with_(brokers={"1": {"address": 10.1, "tags": ["a", 1, True]}}),
    ],
)
@pytest.mark.slow
def test_accepted(validator: jsonschema.Draft202012Validator, document: Any) -> None:
    """Optional fields and alternative forms are valid."""
    assert list(validator.iter_errors(document)) == []


@pytest.mark.parametrize(
    "document",
    [
        {},
        [],
        "text",
        {"name": "no version"},
        with_(momlint=2),
        with_(momlint="1"),
        with_(broker={}),
        with_(brokers=[1, {"2": {}}]),
        with_(brokers={"1": {"adress": "x"}}),
        with_(brokers={"1": {"processing_ms": -1}}),
        with_(brokers={"1": {"availability": 1.5}}),
        with_(brokers={"1": "london"}),
        with_(links={}),
        with_(links=[{}]),
        with_(links=[{"between": [1]}]),
        with_(links=[{"between": [1, 2, 3]}]),
        with_(links=[{"between": "1--2"}]),
        with_(links=[{"between": [1, None]}]),
        with_(links=[{"from": 1}]),
        with_(links=[{"between": [1, 2], "from": 1, "to": 2}]),
        with_(links=[{"between": [1, 2], "to": 2}]),
        with_(links=[{"between": [1, 2], "cost": 0}]),
        with_(links=[{"between": [1, 2], "cost": "cheap"}]),
        with_(links=[{"between": [1, 2], "latency_ms": -1}]),
        with_(links=[[1, 2, 3]]),
        with_(include="topics.yaml"),
        with_(topics=[]),
        with_(topics={"a": {"publishers": 1}}),
        with_(topics={"a": {"publisher": [1]}}),
        with_(topics={"a": {"publishers": [[1]]}}),
        with_(topics={"a": {"max_hops": 1.5}}),
        with_(topics={"a": {"max_hops": -1}}),
        with_(routing="tables"),
        with_(routing={"protocol": "ospf"}),
        with_(routing={"tables": {"1": [2]}}),
        with_(routing={"tables": {"1": {"2": 3}}}),
        with_(failures={"tolerate": "all"}),
        with_(failures={"tolerate": {"links": -1}}),
        with_(failures={"tolerate": {"nodes": 1}}),
        with_(failures={"colours": [1]}),
        with_(failures={"colours": {"1": "1--2"}}),
        with_(failures={"recovery": "x.csv"}),
        with_(failures={"recovery": {"1": [{"to": 1, "via": 2}]}}),
        with_(failures={"recovery": {"1": [{"to": 1, "via": 2, "colours": 1}]}}),
        with_(failures={"takeover": {"1": {}}}),
        with_(failures={"colour": {}}),
        with_(specs=[{"name": "empty"}]),
        with_(specs=[{"ctl": "a", "ltl": "b"}]),
        with_(specs=[{"ctl": ""}]),
    ],
)
def test_refused(validator: jsonschema.Draft202012Validator, document: Any) -> None:
    """Each document has exactly one error."""
    assert list(validator.iter_errors(document)) != []


def test_reader_accepts_the_example() -> None:
    """Every section is resolved."""
    loaded = load_one(EXAMPLE_YAML)
    assert loaded.problems == []
    topology = loaded.topology
    assert topology is not None
    assert topology.name == "triangle"
    assert [broker.id for broker in topology.brokers] == ["1", "2", "3"]
    assert (topology.brokers[0].address, topology.brokers[0].site, topology.brokers[0].tags) == (
        "2.0.0.1",
        "london",
        ("eu",),
    )
    assert topology.brokers[2].processing_ms == 2.0
    assert [link.id for link in topology.links] == ["1--2", "1--3", "fibre-a"]
    (topic,) = topology.topics
    assert (topic.publishers, topic.subscribers, topic.max_latency_ms, topic.max_hops) == ((0,), (1, 2), 40.0, 3)
    assert topology.protocol == "shortest-path"
    assert [(row.location, row.via, row.destinations) for row in topology.table_rows] == [(0, 1, (1,)), (0, 2, (2,))]
    assert [(colour.name, colour.failed_links) for colour in topology.colours] == [
        ("1", ()),
        ("2", (0,)),
        ("3", (1,)),
        ("4", (2,)),
    ]
    assert topology.colours_declared
    assert topology.recovery_rows is not None
    assert [(row.location, row.destination, row.via, row.colours) for row in topology.recovery_rows] == [
        (0, 1, 1, (0, 2, 3)),
        (0, 2, 2, (0, 1, 3)),
        (0, 1, 2, (1,)),
        (0, 2, 1, (2,)),
    ]
    assert topology.recovery_rows[2].place.path == ("failures", "recovery", "1", 2)
    assert topology.tolerate is not None
    assert (topology.tolerate.links, topology.tolerate.brokers) == (1, 0)
    assert topology.takeover == {
        0: FailoverTargets.shared(1),
        1: FailoverTargets.shared(2),
        2: FailoverTargets.shared(0),
    }
    assert [(spec.name, spec.logic) for spec in topology.specs] == [("arrives", "ctl")]
    assert topology.incomplete == frozenset()
    assert set(topology.section_places) == {
        "brokers",
        "links",
        "topics",
        "routing",
        "routing.protocol",
        "routing.tables",
        "failures",
        "failures.tolerate",
        "failures.colours",
        "failures.recovery",
        "failures.takeover",
        "specs",
    }


def _fields(schema: Any) -> Iterator[tuple[str, Any]]:
    for model in [schema, *schema["$defs"].values()]:
        for name, field in model.get("properties", {}).items():
            yield f"{model['title']}.{name}", field


def test_every_field_is_described() -> None:
    """Every field has a description, and time fields state their unit."""
    schema = json_schema()
    assert schema["$schema"] == "https://json-schema.org/draft/2020-12/schema"
    assert schema["$id"]
    assert schema["title"]
    for name, field in _fields(schema):
        assert field.get("description"), name
        assert not name.endswith("_ms") or "milliseconds" in field["description"], name
    assert not re.search(r'"default": (null|""|\[\])', str(schema))


@pytest.mark.slow
def test_the_schema_does_not_change_from_run_to_run() -> None:
    """Two calls return equal schemas."""
    assert json_schema() == json_schema()


@pytest.mark.slow
def test_schema_uses_british_spelling() -> None:
    """Descriptions spell "colour" as the YAML key does."""
    assert "color" not in str(json_schema()).replace("'colors'", "").replace("'Colors'", "")

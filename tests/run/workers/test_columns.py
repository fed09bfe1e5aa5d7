"""Test that results survive conversion to Arrow and match the declared schema."""

from __future__ import annotations

import dataclasses
from typing import Any

import numpy as np
import pyarrow as pa
import pytest
from hypothesis import given
from hypothesis import strategies as st

from momlint.base.phrasing import phrase
from momlint.checking import FileResult
from momlint.findings import (
    Affected,
    Finding,
    Place,
    Position,
    Problem,
    Proof,
    Related,
    ReportSection,
    Severity,
    Span,
    Summary,
    Witness,
)
from momlint.findings.routes import BlockingLink, DetailedRoutes, FilterRule, PackedRoutes, RecordedSubset, RouteSet
from momlint.findings.verdict import Property
from momlint.model.bridged.topic_subsets import TopicSubset
from momlint.rules.bridged.deliveries.undelivered import BlockedTopics
from momlint.run.workers import spark_columns
from momlint.run.workers.routed_jobs import PartAnswer

SPAN = Span(Position(3, 1), Position(3, 9))
FULL = FileResult(
    findings=[
        Finding(
            "MOM302",
            "forwarding-loop",
            Severity.ERROR,
            "a.yaml",
            SPAN,
            "message",
            "help",
            "url",
            Witness("2", "1", "3", ("1", "2", "1"), ("1--2",)),
            Affected(("weather",), 3),
            (Related("b.yaml", SPAN, "here"),),
            "label",
            {"broker": "4\udcff", "destinations": ("5", "6"), "rows": 2, "late": 1.5},
            (Related("b.yaml", SPAN, "a step"),),
        ),
        Finding("MOM201", "topic", Severity.WARNING, "odd\udcff.yaml", SPAN, "\x10 and \ud800"),
    ],
    summary=Summary(1, 2, 3, 4, 5, 6, 7, 8, 9, 10),
    proof=Proof(
        ("graph", "smt"),
        3,
        2,
        ("a query",),
        1,
        4,
        3,
        2,
        1,
        5,
        6,
        checked=frozenset({Property.DELIVERY, Property.LINKS}),
        gaps=(Problem("MOM816", SPAN, "unknown address", data={"names": ("HUB",)}, severity=Severity.NOTE),),
    ),
    sources={"b.yaml": ["one", ""], "a.yaml": []},
    suppressions={"a.yaml": [(3, ("MOM302", "MOM4"), SPAN)]},
    failure="unreadable",
    sections=[ReportSection("title", ("line",))],
)


def there_and_back(kind: type[Any], values: list[Any]) -> list[Any]:
    batch = spark_columns.batch(kind, list(enumerate(values)))
    assert batch.schema.equals(spark_columns.schema(kind))
    found = list(spark_columns.rows(kind, pa.Table.from_batches([batch])))
    assert [unit for unit, _ in found] == list(range(len(values)))
    return [value for _, value in found]


def test_a_file_result_round_trips() -> None:
    (full, empty) = there_and_back(FileResult, [FULL, FileResult()])
    assert full.findings == FULL.findings
    assert list(full.sources) == ["b.yaml", "a.yaml"]
    for field in dataclasses.fields(FileResult):
        if field.name != "sources":  # lines come back as tuples
            assert getattr(full, field.name) == getattr(FULL, field.name), field.name
    assert {name: list(lines) for name, lines in full.sources.items()} == FULL.sources
    assert empty.findings == []
    assert empty.failure is None


def test_arrays_come_back_with_their_types() -> None:
    failing = np.array([1, 1 << 40], np.int64)
    none = np.zeros(0, np.int64)
    answers = there_and_back(PartAnswer, [PartAnswer(failing), PartAnswer(none, "gave up")])
    assert answers[0].failing.tolist() == failing.tolist()
    assert answers[0].failing.dtype == np.int64
    assert answers[1].undecided == "gave up"


def test_the_schema_of_findings() -> None:
    found = spark_columns.schema(FileResult).field("findings").type.value_type
    position = pa.struct([("line", pa.int64()), ("column", pa.int64())])
    assert found.field("code").type == pa.string()
    assert found.field("span").type == pa.struct([("start", position), ("end", position)])
    affected = [("topics", pa.list_(pa.string())), ("pairs", pa.int64()), ("routes", pa.string())]
    assert found.field("affected").type == pa.struct(affected)


def test_the_routes_of_a_large_fleet_survive() -> None:
    brokers = tuple(f"shop-{number}" for number in range(200))
    routes = (RouteSet("sales/#", "hq", 1 << 199 | 1, brokers), PackedRoutes(bytes(range(8)), brokers), RouteSet("a"))
    link = BlockingLink("sales/#", "eu/sales/#", "eu", "hq", (FilterRule("eu/sales/x", deny=True),))
    routes += (BlockedTopics(link, "mqtt", 0),)
    column = spark_columns.column_of(Affected)
    (restored,) = column.read(column.write([Affected(("sales/#",), 3, routes)]))
    assert restored.routes == routes


def test_the_subset_of_a_route_survives() -> None:
    routes = DetailedRoutes(RouteSet("sales/#", "hq", 1, ("eu",)), TopicSubset.of_filter("mqtt", "sales/+/eu"), "red")
    column = spark_columns.column_of(Affected)
    (restored,) = column.read(column.write([Affected(("sales/#",), 1, (routes,))]))
    (detail,) = restored.routes
    assert (detail.routes, detail.scenario) == (routes.routes, "red")
    assert detail.subset.recorded() == RecordedSubset(("sales/+/eu",))


def test_another_schema_is_refused() -> None:
    with pytest.raises(ValueError, match="do not match FileResult"):
        list(spark_columns.rows(FileResult, pa.table({"unit": [1]})))


@given(st.text())
def test_any_text_survives(text: str) -> None:
    escaped = spark_columns.escaped(text)
    escaped.encode()
    assert spark_columns.unescaped(escaped) == text


@given(st.lists(st.sampled_from(["\udcff", "\x10", "a", "0041", "\ud800"])).map("".join))
def test_surrogates_and_escape_characters_round_trip(text: str) -> None:
    escaped = spark_columns.escaped(text)
    escaped.encode()
    assert spark_columns.unescaped(escaped) == text


def test_a_finding_keeps_its_identity_and_its_routes() -> None:
    why = phrase("no-listener", broker="hub\udcff", port=1883)
    message = phrase("transfer-not-checked", link="up", why=why)
    routes = (("edge", "hub", Place(0, ("topics", "a", "subscribers", 0))),)
    finding = Finding("MOM816", "incomplete", Severity.NOTE, "a.conf", SPAN, message, undelivered=routes)
    (result,) = there_and_back(FileResult, [FileResult(findings=[finding])])
    (copy,) = result.findings
    assert (copy.reason, copy.undelivered) == ("transfer-not-checked", routes)
    assert copy.phrase.fields == {"link": "up", "why": why}
    assert copy.phrase.fields["why"].fields == {"broker": "hub\udcff", "port": 1883}

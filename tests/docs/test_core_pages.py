"""Test the examples of the core pages, and what the pages say about edits to them."""

from __future__ import annotations

from functools import reduce
from pathlib import Path

import pytest

import momlint
from tests.docs.walking import patched, steps
from tests.support.paths import CHECKOUT

pytestmark = pytest.mark.slow

PAGES = ("reference/topology-files", "reference/failures", "routed/colours")


def titled(page: str, title: str) -> str:
    """Return the file `title` of a page, as it is after its last edit."""
    first, *edits = [step.body for step in steps(CHECKOUT / "docs" / f"{page}.md") if step.title == title]
    return reduce(patched, edits, first)


#: The page and line of each complete topology → its text.
EXAMPLES = {
    f"{page}:{step.line}": step.body
    for page in PAGES
    for step in steps(CHECKOUT / "docs" / f"{page}.md")
    if step.language == "yaml" and not step.title
}
EXAMPLES["weather"] = titled("routed/colours", "weather.yaml")
EXAMPLES["rentals"] = titled("reference/failures", "rentals.yaml")
EXAMPLES["islands"] = titled("reference/failures", "islands.yaml").replace("unprotected: [", "unprotected: [north, ")


def check(text: str, folder: Path) -> tuple[str, set[str]]:
    """Return the status of a topology, and the codes of its errors and warnings."""
    path = folder / "topology.yaml"
    path.write_text(text, encoding="utf-8")
    report = momlint.check(str(path))
    codes = {finding.code for finding in report.findings if finding.severity.value != "note"}
    return report.verdict.status.value, codes


@pytest.mark.parametrize("place", EXAMPLES)
def test_an_example_is_proved(place: str, tmp_path: Path) -> None:
    assert check(EXAMPLES[place], tmp_path) == ("proved", set())


@pytest.mark.parametrize(
    ("marker", "old", "new", "status", "code"),
    [
        ("failure: 25", "failure: 25", "failure: 24", "failed", "MOM601"),
        ("failure: 25", "normal: 15", "normal: 13", "failed", "MOM601"),
        ("md/eurex", "max_hops: 2", "max_hops: 1", "failed", "MOM602"),
        ("min_matches", "1..30", "1..29", "failed", "MOM104"),
        ("hops: 1", "hops: 1", "hops: 2", "failed", "MOM804"),
        ("hops: 1", ", hops: 1", "", "failed", "MOM801"),
        ("clusters: 1", "subscribers: [east]", "subscribers: [east, west]", "failed", "MOM409"),
        ("group: hubs", "subscribers: [cloud]", "subscribers: [hub-a]", "failed", "MOM803"),
    ],
)
def test_an_edit_has_the_stated_effect(marker: str, old: str, new: str, status: str, code: str, tmp_path: Path) -> None:
    (text,) = [example for example in EXAMPLES.values() if marker in example]
    assert old in text
    found_status, codes = check(text.replace(old, new), tmp_path)
    assert (found_status, code in codes) == (status, True), codes

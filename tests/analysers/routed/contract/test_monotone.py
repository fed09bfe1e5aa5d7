"""Test that adding a colour, a fault-tolerance requirement or a topic never hides an error.

The tests compare momlint's findings before and after the addition, on random topologies.
"""

from __future__ import annotations

import random
from collections.abc import Callable
from typing import Any, NamedTuple

import pytest
import yaml

from momlint.findings import Finding
from momlint.lint import Options, lint_bytes, merge
from tests.analysers.routed.contract.generator import quoted, random_topology
from tests.analysers.routed.contract.oracle import CALM, Topology, parse, promised
from tests.support.budget import ALL

BATCH_SIZE = 20 if ALL else 6
#: The rules that report lost messages. Any of them may supersede another.
LOSING = frozenset(f"MOM{number}" for number in (301, 302, 303, 304, 402, 403, 404, 405, 409, 502))


class Reported(NamedTuple):
    """The error codes in a report, and the topics that lose messages."""

    errors: set[str]
    topics: set[str]


def reported(text: str) -> Reported:
    options = Options(engine="graph")
    found: list[Finding] = merge([lint_bytes(text.encode(), "estate.yaml", options)], options).findings
    assert not {finding.code for finding in found} & {
        "MOM101",
        "MOM102",
        "MOM103",
        "MOM104",
        "MOM108",
        "MOM901",
        "MOM902",
    }
    errors = [finding for finding in found if finding.severity.value == "error"]
    return Reported(
        {finding.code for finding in errors},
        {name for finding in errors if finding.code in LOSING and finding.affected for name in finding.affected.topics},
    )


def with_failure_declared(rng: random.Random, topology: Topology, data: dict[str, Any]) -> bool:
    """Add a colour for a tolerated failure that has none, or for a random link or broker."""
    failures = data.setdefault("failures", {})
    some = [failure for failure in promised(topology) if failure != CALM and failure not in topology.colours.values()]
    if some and rng.random() < 0.8:
        failed = rng.choice(some)
        members = [topology.links[index].names[0] for index in sorted(failed[0])] + sorted(failed[1])
    else:
        members = [rng.choice([link.names[0] for link in topology.links] + list(topology.brokers))]
    if not members:
        return False
    colours = failures.get("colours") or {}
    failures["colours"] = {**colours, "one more": members}
    return True


def with_promise(rng: random.Random, topology: Topology, data: dict[str, Any]) -> bool:
    """Raise `tolerate` by one link, one broker or both."""
    links, brokers, groups = topology.promise
    more = rng.choice([(1, 0), (0, 1), (1, 1)])
    data.setdefault("failures", {})["tolerate"] = {
        "links": str(links + more[0]),
        "brokers": str(brokers + more[1]),
        "groups": str(groups),
    }
    return links + brokers + groups < 2


def with_topic(rng: random.Random, topology: Topology, data: dict[str, Any]) -> bool:
    """Add a topic, unless there are none: the first topic would reduce the set of checked pairs."""
    if not topology.topics:
        return False
    names = list(topology.brokers)
    data["topics"]["one more"] = {
        "publishers": rng.sample(names, rng.randint(1, 2)),
        "subscribers": rng.sample(names, rng.randint(1, 3)),
    }
    return True


#: Maps each error to the errors that may replace it.
INSTEAD = {
    "MOM301": {"MOM304"},
    "MOM302": {"MOM303", "MOM304", "MOM403", "MOM404", "MOM502"},
    "MOM303": {"MOM302", "MOM304", "MOM403", "MOM404", "MOM405", "MOM502"},
    "MOM304": set[str](),
    "MOM401": set[str](),
    # Only adding the missing colour resolves MOM402.
    "MOM402": set[str](),
    "MOM403": {"MOM302", "MOM303"},
    "MOM405": {"MOM303", "MOM404"},
    "MOM409": set[str](),
    "MOM502": {"MOM302", "MOM303"},
    # MOM502 reports a cut that `tolerate` covers, and MOM506 one that leaves another route.
    "MOM503": {"MOM502", "MOM506"},
    "MOM506": {"MOM502"},
    "MOM601": set[str](),
    "MOM602": set[str](),
}


#: Errors that an addition may fix: a new colour covers a failure, or a higher `tolerate` justifies a merged colour.
_OF_COLOURS = {
    "with_failure_declared": {"MOM401", "MOM402"},
    "with_promise": {"MOM401"},
    "with_topic": set[str](),
}


def written(data: Any, indent: int = 0) -> str:
    """Serialise the data as YAML with block mappings, as users normally write it."""
    if isinstance(data, dict):
        if not data:
            return " {}\n"
        head = "\n" if indent else ""
        return head + "".join(
            f"{' ' * indent}{quoted(str(key))}:{written(value, indent + 2)}" for key, value in data.items()
        )
    if isinstance(data, list):
        return " [" + ", ".join(_flow(item) for item in data) + "]\n"
    return f" {_flow(data)}\n"


def _flow(data: Any) -> str:
    if isinstance(data, dict):
        return "{" + ", ".join(f"{_flow(key)}: {_flow(value)}" for key, value in data.items()) + "}"
    if isinstance(data, list):
        return "[" + ", ".join(map(_flow, data)) + "]"
    text = str(data)
    if text.replace(".", "", 1).isdigit() or not text:
        return text
    return quoted(text) if text.isalnum() else f'"{text}"'


CHANGES: list[Callable[[random.Random, Topology, dict[str, Any]], bool]] = [
    with_failure_declared,
    with_promise,
    with_topic,
]


@pytest.mark.parametrize("block", range(50 if ALL else 1))
@pytest.mark.parametrize("change", CHANGES)
@pytest.mark.slow
def test_additions_never_hide_errors(
    change: Callable[[random.Random, Topology, dict[str, Any]], bool], block: int
) -> None:
    for seed in range(block * BATCH_SIZE, (block + 1) * BATCH_SIZE):
        rng = random.Random(f"{change.__name__} {seed}")
        text = random_topology(rng)
        data = yaml.load(text, Loader=yaml.CBaseLoader)
        if not change(rng, parse(text), data):
            continue
        more = written(data)
        before, after = reported(text), reported(more)
        said = f"{seed}\n{text}\n-- becomes --\n{more}\n{before}\n{after}"
        assert before.topics <= after.topics, said
        for code in sorted(before.errors - after.errors):
            if code in _OF_COLOURS[change.__name__]:
                continue
            assert INSTEAD[code] & after.errors, f"{code} {said}"

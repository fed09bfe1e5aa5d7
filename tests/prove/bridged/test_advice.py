"""Tests that the advice for loops and duplicates works, on known cases and by brute force."""

from __future__ import annotations

import random
import re
from itertools import product
from pathlib import Path

import pytest
import yaml

from momlint.checking import Options, lint_bytes
from tests.prove.bridged.brute import published, random_overlay
from tests.reference.bridged_topics import SEPARATORS
from tests.support.budget import SCALE
from tests.support.checking import lint_files
from tests.support.paths import TESTS

CASES = TESTS / "readers" / "products" / "cases"


def helps(report: object, code: str) -> list[str]:
    return [finding.help for finding in report.findings if finding.code == code]  # type: ignore[attr-defined]


@pytest.mark.parametrize(
    ("case", "help_"),
    [
        # Removing only one direction leaves a loop through the other connection.
        (
            "01-mosq-mutual-both-loop",
            "remove the connection `south.to-north`; every topic still reaches the same brokers",
        ),
        (
            "03-mosq-triangle-both-loop",
            "replace the connection `a.a-c` with a standby address on `a.a-b`; "
            "every topic still reaches the same brokers",
        ),
        # Each direction is the only path to its broker.
        (
            "17-vernemq-mutual-out-loop",
            "no safe fix was found; you can remove the connection `west.br0` (`east` would no longer receive "
            "`x/x/cmd` from `west`); remove the connection `east.br0` (`west` would no longer receive "
            "`x/x/cmd` from `east`); "
            "or remap the topics so that no filter matches them twice",
        ),
    ],
)
@pytest.mark.slow
def test_loop_help_names_what_to_remove(case: str, help_: str) -> None:
    assert helps(lint_files([str(path) for path in sorted((CASES / case).iterdir())], Options()), "MOM801") == [help_]


def mesh(hops: int) -> str:
    links = [(a, b) for a in "abc" for b in "abc" if a != b]
    return "momlint: 1\nbrokers: {a: , b: , c: }\n" + (
        "routing: {protocol: relay, syntax: amqp, guard: {visited: broker}}\nlinks:\n"
        + "".join(f"  - {{from: {a}, to: {b}, max_hops: {hops}}}\n" for a, b in links)
    )


def test_one_hop_is_enough_in_a_full_mesh() -> None:
    """A three-broker mesh with a hop limit of 2 delivers duplicates, and a limit of 1 does not."""
    assert helps(lint_bytes(mesh(1).encode(), "mesh.yaml", Options()), "MOM804") == []
    assert helps(lint_bytes(mesh(2).encode(), "mesh.yaml", Options()), "MOM804") == [
        "lower the hop limit to 1 on `c->b`, `a->b`, `a->c`, `b->a`, `b->c` and `c->a`; "
        "every topic still reaches the same brokers"
    ]


def test_help_lowers_a_single_hop_limit() -> None:
    text = """momlint: 1
brokers: {a: , b: , c: }
routing: {protocol: relay, syntax: amqp}
links:
  - {from: a, to: b, max_hops: 1}
  - {from: b, to: c, max_hops: 2}
  - {from: a, to: c, max_hops: 1}
"""
    report = lint_bytes(text.encode(), "estate.yaml", Options())
    (finding,) = [finding for finding in report.findings if finding.code == "MOM804"]
    assert (finding.span.start.line, finding.help) == (
        6,
        "lower the hop limit to 1 on `b->c`; every topic still reaches the same brokers",
    )


def test_help_does_not_move_a_loop_to_a_parallel_link() -> None:
    text = """momlint: 1
brokers: {a: , b: }
routing: {protocol: relay, guard: {once: true}}
links: [{id: one, between: [a, b], connection: one}, {id: two, between: [a, b], connection: two}]
"""
    (help_,) = helps(lint_bytes(text.encode(), "t.yaml", Options()), "MOM801")
    # Each link loops by itself, so no cut helps.
    assert help_.endswith("or set `guard: {split_horizon: connection}`")


def write_parallel_bridges(folder: Path, bridges: dict[str, str]) -> list[str]:
    """Write the brokers `a` and `b`, each with a bridge for all topics that has the given settings."""
    for name, settings in bridges.items():
        text = f"listener 1883\nallow_anonymous true\nconnection bridge\n{settings}\ntopic # both 1\n"
        (folder / f"{name}.conf").write_text(text)
    return [str(folder / f"{name}.conf") for name in bridges]


@pytest.mark.parametrize(("faulty", "sound"), ["ab", "ba"])
def test_help_removes_the_bridge_that_cannot_connect(tmp_path: Path, faulty: str, sound: str) -> None:
    files = write_parallel_bridges(tmp_path, {faulty: f"address {sound}:1884", sound: f"address {faulty}"})
    report = lint_files(sorted(files), Options())
    assert len(helps(report, "MOM808")) == 1
    (help_,) = helps(report, "MOM801")
    assert help_.startswith(f"remove the connection `{faulty}.bridge`;")


@pytest.mark.parametrize("addresses", ["b", "b spare.example"])
@pytest.mark.parametrize("overlap", ["", "\ntopic x/y both 1"])
def test_help_does_not_rely_on_a_bridge_that_cannot_connect(tmp_path: Path, addresses: str, overlap: str) -> None:
    files = write_parallel_bridges(
        tmp_path, {"a": f"address {addresses}\nbridge_cafile ca.pem", "b": f"address a{overlap}"}
    )
    report = lint_files(files, Options())
    assert len(helps(report, "MOM808")) == 1
    (help_,) = helps(report, "MOM801")
    assert help_.startswith("no safe fix was found")
    assert overlap or "would lose their only path without MOM808" in help_


def follow_help(text: str, help_: str) -> str:
    """Return a topology file after the edits that a help line describes."""
    topology = yaml.safe_load(text)
    links = {link["id"]: link for link in topology["links"]}
    for instruction in re.split("(?:, | and )(?!`)", help_.partition(";")[0]):
        match instruction.partition(" `")[0].split(), re.findall("`([^`]*)`", instruction):
            case ["remove", "the", "connection"], [name]:
                links = {key: link for key, link in links.items() if link.get("connection") != name}
            case ["remove", "the", "link"], [name]:
                del links[name]
            case ["remove", "the", "filter"], [pattern, name]:
                links[name]["topics"].remove(
                    next(entry for entry in links[name]["topics"] if entry["filter"] == pattern)
                )
            case ["stop", "forwarding", "from"], [tail, head, name]:
                del links[name]["between"]
                links[name] |= {"from": head, "to": tail}
            case ["lower", "the", "hop", "limit", "to", hops, "on"], names:
                for name in names:
                    links[name]["max_hops"] = int(hops)
            case _:
                assert instruction == "unless you need the redundancy"
    return yaml.safe_dump({**topology, "links": [*links.values()]}, sort_keys=False)


@pytest.mark.slow
def test_help_is_safe_with_hop_limits_and_remapping() -> None:
    rng, options = random.Random(25), Options(engine="graph")
    followed = 0
    while followed < 12 * SCALE:
        text = random_overlay(rng)
        if text.count("{id: l") > 5 or text.count("add:") + text.count("strip:") > 1:
            continue  # too slow for brute force
        findings = lint_bytes(text.encode(), "t.yaml", options).findings
        for finding in findings:
            if not finding.help.endswith("the same brokers"):
                continue
            followed += 1
            after, topology = follow_help(text, finding.help), yaml.safe_load(text)
            left = lint_bytes(after.encode(), "t.yaml", options).findings
            # Separate loops over parallel links have the same message.
            key = finding.message, finding.witness
            old, new = (
                sum((finding.message, finding.witness) == key for finding in found) for found in (findings, left)
            )
            assert new < old, text
            separator = SEPARATORS[topology["routing"]["syntax"]]
            topics = [separator.join(levels) for n in (1, 2, 3) for levels in product(("a", "b", "ab", "x"), repeat=n)]
            for origin, topic in product(topology["brokers"], topics):
                was, now = published(text, origin, topic), published(after, origin, topic)
                assert now.many or {*was.arrivals} <= {*now.arrivals, (origin, topic)}, (text, finding.help)

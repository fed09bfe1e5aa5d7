"""Test that removing a broker, link or topic removes all references to it and nothing else.

The oracle edits the plain lists and mappings that PyYAML returns, independently of the patching code.
"""

from __future__ import annotations

import random
from typing import Any

import pytest
import yaml

from momlint.base.access import Access
from momlint.checking.reading import open_bytes
from momlint.tools.studio.editing import Editing
from tests.support.budget import SCALE, seeds

ROUTED = """\
momlint: 1
brokers:
  a:          # the press
  b: {site: x}
  c:
  d:
links:
  - {between: [a, b]}   # copper
  - {id: fibre, between: [b, c], cost: {b->c: 2, c->b: 3}}
  - between: [c, d]
  - {from: a, to: d}
groups:
  duct: [fibre, c--d]   # one trench
  hall: [c]
topics:
  t: {publishers: [a, c], subscribers: [b, d]}  # temperatures
  u: {publishers: [c], subscribers: [a]}
routing:
  protocol: tables
  tables:
    a: {b: [b, c], d: [d]}
    b: {c: [c]}
    c: {b: [a, b]}
failures:
  colours:
    0: []
    1: [a--b]
    2: [fibre]   # dug up
    3: [c]
    4: [a, c]
    5: [a]
    6: [hall, b]
    7: [duct]
  recovery:
    a:
      - {to: b, via: b, colours: [0, 2, 3]}
      - {to: d, via: c, colours: [0]}
    b:
      - {to: a, via: a, except: [3]}   # nearly always
      - {to: a, via: a, colours: [3]}
    c:
      - {to: a, via: b, colours: [0]}
  takeover: {a: b, c: [a, b], b: [c, a], d: c}
simulation:
  traffic:
    - {topic: t, packet_bits: 8, interval: 1}
    - {topic: u, packet_bits: 8, interval: 1}
"""


def removed(text: str, kind: str, name: str) -> tuple[str, list[str]]:
    (loaded,) = open_bytes(text.encode(), "x.yaml", Access(None)).topologies
    editing = Editing(loaded, lambda _: text.encode())
    words = getattr(editing, f"remove_{kind}")(name)
    (data,) = editing.made().values()
    return data.decode(), words


def without(text: str, *lines: str) -> str:
    for line in lines:
        assert text.count(line) == 1, line
        text = text.replace(line, "")
    return text


def test_removing_a_broker_removes_all_references() -> None:
    after, words = removed(ROUTED, "broker", "c")
    wanted = without(
        ROUTED.replace("  c:\n  d:\n", "  d:\n"),
        "  - {id: fibre, between: [b, c], cost: {b->c: 2, c->b: 3}}\n",
        "  - between: [c, d]\n",
        # Nothing of either is left.
        "  duct: [fibre, c--d]   # one trench\n",
        "  hall: [c]\n",
        "    c: {b: [a, b]}\n",
        "    b: {c: [c]}\n",
        "    2: [fibre]   # dug up\n",
        "    3: [c]\n",
        # Without c, this colour would duplicate the colour for the failure of a.
        "    4: [a, c]\n",
        "    7: [duct]\n",
        "      - {to: d, via: c, colours: [0]}\n",
        "      - {to: a, via: a, colours: [3]}\n",
        "    c:\n      - {to: a, via: b, colours: [0]}\n",
    )
    wanted = without(wanted, "groups:\n")
    for old, new in [
        ("publishers: [a, c]", "publishers: [a]"),
        ("u: {publishers: [c]", "u: {publishers: []"),
        ("a: {b: [b, c]", "a: {b: [b]"),
        ("6: [hall, b]", "6: [b]"),
        ("colours: [0, 2, 3]", "colours: [0]"),
        ("except: [3]", "except: []"),
        ("{a: b, c: [a, b], b: [c, a], d: c}", "{a: b, b: [a]}"),
    ]:
        assert wanted.count(old) == 1, old
        wanted = wanted.replace(old, new)
    assert after == wanted
    assert words == [
        "2 links",
        "2 topic references",
        "2 groups",
        "4 failure scenarios",
        "3 recovery routes",
        "2 routes",
        "2 failover rules",
    ]


def test_removing_a_link_removes_its_colours_and_their_routes() -> None:
    after, words = removed(ROUTED, "link", "fibre")
    wanted = without(
        ROUTED,
        "  - {id: fibre, between: [b, c], cost: {b->c: 2, c->b: 3}}\n",
        "    2: [fibre]   # dug up\n",
    )
    wanted = wanted.replace("[fibre, c--d]", "[c--d]").replace("colours: [0, 2, 3]", "colours: [0, 3]")
    assert after == wanted
    assert words == ["1 failure scenario"]


def test_a_name_that_also_matches_another_link_stays() -> None:
    text = "momlint: 1\nbrokers: {a: , b: }\nlinks:\n  - {id: x, between: [a, b]}\n  - {id: y, between: [b, a]}\n"
    text += "failures:\n  colours:\n    0: []\n    1: [a--b]\n    2: [x]\n    3: [b--a]\n"
    after, words = removed(text, "link", "x")
    # Both colours now match only y. They stay because neither of them named only x.
    assert after == without(text, "  - {id: x, between: [a, b]}\n", "    2: [x]\n")
    assert words == ["1 failure scenario"]


def test_removing_a_topic_removes_its_traffic() -> None:
    after, words = removed(ROUTED, "topic", "u")
    assert after == without(
        ROUTED,
        "  u: {publishers: [c], subscribers: [a]}\n",
        "    - {topic: u, packet_bits: 8, interval: 1}\n",
    )
    assert words == ["1 other reference"]


def test_removing_a_bridged_broker_removes_subscriptions_and_alternatives() -> None:
    text = """\
momlint: 1
routing: {protocol: relay}
brokers: {a: , b: , c: }
links:
  - from: a
    to: b
    alternatives: {b: [c]}
  - {from: b, to: c, topics: [{filter: "x/#"}]}
subscriptions:
  - {at: c, filter: "x/#"}   # all
  - {at: b, filter: x/1}
publications:
  - {at: a, filter: "x/#"}
"""
    after, words = removed(text, "broker", "c")
    wanted = without(
        text,
        "    alternatives: {b: [c]}\n",
        '  - {from: b, to: c, topics: [{filter: "x/#"}]}\n',
        '  - {at: c, filter: "x/#"}   # all\n',
        ", c: ",
    )
    assert after == wanted
    assert words == ["1 link", "1 subscription"]


def test_an_emptied_except_list_is_written_explicitly() -> None:
    text = """\
momlint: 1
brokers: {a: , b: , c: }
links: [{between: [a, b]}, {between: [b, c]}, {between: [a, c]}]
failures:
  colours: {0: [], 1: [a--b]}
  recovery:
    a:
      - to: c
        via: c
        except:
          - 1
      - {to: b, via: b, colours: [0]}
"""
    after, _ = removed(text, "link", "a--b")
    assert after == text.replace("{between: [a, b]}, ", "").replace(", 1: [a--b]", "").replace(
        "        except:\n          - 1\n", "        except: []\n"
    )


# -- random topologies -------------------------------------------------------------------------------------------------


def dumped(value: Any, rng: random.Random, depth: int = 0) -> str:
    """Write YAML with a random choice of block or flow style for each collection."""
    if isinstance(value, dict) and value and (depth == 0 or rng.random() < 0.6):
        lines = []
        for key, child in value.items():
            text = dumped(child, rng, depth + 1)
            lines.append(f"{key}:\n{indented(text)}" if text.startswith("\n") else f"{key}: {text}")
        return ("\n" if depth else "") + "\n".join(line.replace("\n\n", "\n") for line in lines)
    if isinstance(value, list) and value and rng.random() < 0.6:
        items = []
        for child in value:
            text = dumped(child, rng, depth + 1).lstrip("\n")
            items.append("- " + text.replace("\n", "\n  "))
        return "\n" + "\n".join(items)
    return flow(value)


def indented(text: str) -> str:
    return "\n".join(f"  {line}" for line in text.strip("\n").split("\n"))


def flow(value: Any) -> str:
    if isinstance(value, dict):
        return "{" + ", ".join(f"{key}: {flow(child)}" for key, child in value.items()) + "}"
    if isinstance(value, list):
        return "[" + ", ".join(flow(child) for child in value) + "]"
    return str(value)


def topology_of(rng: random.Random) -> dict[str, Any]:
    names = [f"n{number}" for number in range(rng.randint(3, 6))]
    links, called = [], []
    for first in range(len(names)):
        for other in range(first + 1, len(names)):
            if rng.random() < 0.6:
                tail, head = (names[first], names[other]) if rng.random() < 0.5 else (names[other], names[first])
                kind = rng.choice(["both", "way", "id"])
                if kind == "both":
                    links.append({"between": [tail, head]})
                    called.append(f"{tail}--{head}")
                elif kind == "way":
                    links.append({"from": tail, "to": head})
                    called.append(f"{tail}->{head}")
                else:
                    links.append({"id": f"l{len(links)}", "between": [tail, head]})
                    called.append(f"l{len(links) - 1}")
    some = lambda most: rng.sample(names, rng.randint(1, min(most, len(names))))  # noqa: E731
    topology: dict[str, Any] = {
        "momlint": 1,
        "brokers": {name: rng.choice([{}, {"site": "s"}]) for name in names},
        "links": links,
        "groups": {f"g{n}": rng.sample([*called, *names], rng.randint(1, 2)) for n in range(2)},
        "topics": {f"t{n}": {"publishers": some(2), "subscribers": some(3)} for n in range(3)},
    }
    failing = [*called, *names, "g0", "g1"]
    colours: dict[str, Any] = {"normal": []}
    for number in range(rng.randint(2, 7)):
        colours[f"k{number}"] = rng.sample(failing, rng.randint(1, 2))
    rows: dict[str, Any] = {}
    for name in some(4):
        rows[name] = []
        for _ in range(rng.randint(1, 4)):
            to, via = rng.choice(names), rng.choice(names)
            row = {"to": to, "via": via, rng.choice(["colours", "colours", "except"]): rng.sample([*colours], 2)}
            rows[name].append(row)
    tables = {name: {hop: some(3) for hop in some(2)} for name in some(3)}
    takeover = {name: rng.choice([rng.choice(names), some(2)]) for name in some(3)}
    takeover[rng.choice(names)] = {"publishers": some(2), "subscribers": rng.choice([rng.choice(names), some(2)])}
    topology["routing"] = {"protocol": "tables", "tables": tables}
    topology["failures"] = {"colours": colours, "recovery": rows, "takeover": takeover}
    return topology


def oracle(topology: dict[str, Any], kind: str, name: str) -> dict[str, Any]:
    """Return the topology without the element, following the documented removal rules."""
    ends = [link.get("between") or [link["from"], link["to"]] for link in topology["links"]]
    calls = []
    for link, (tail, head) in zip(topology["links"], ends, strict=True):
        if "id" in link:
            calls.append({link["id"], f"{tail}--{head}", f"{head}--{tail}"})
        elif "from" in link:
            calls.append({f"{tail}->{head}", f"{tail}--{head}", f"{head}--{tail}"})
        else:
            calls.append({f"{tail}--{head}", f"{head}--{tail}"})
    broker = name if kind == "broker" else None
    gone = [broker in pair if broker else name in names for pair, names in zip(ends, calls, strict=True)]

    def meant(item: str, groups: dict[str, list[str]]) -> frozenset[str]:
        numbers = [str(number) for number, names in enumerate(calls) if item in names]
        if numbers:
            return frozenset(f"link {number}" for number in numbers)
        if item in groups:
            return frozenset().union(*(meant(member, {}) for member in groups[item]))
        return frozenset([f"broker {item}"])

    lost = {f"link {number}" for number, is_gone in enumerate(gone) if is_gone} | (
        {f"broker {broker}"} if broker else set()
    )
    result = {**topology, "links": [link for link, is_gone in zip(topology["links"], gone, strict=True) if not is_gone]}
    result["brokers"] = {key: value for key, value in topology["brokers"].items() if key != broker}
    groups = topology["groups"]
    result["groups"] = {
        key: kept
        for key, value in groups.items()
        if (kept := [member for member in value if not meant(member, {}) <= lost])
    }
    is_gone = {key for key in groups if key not in result["groups"]}
    colours, before = {}, topology["failures"]["colours"]

    def is_lost(item: str) -> bool:
        return item in is_gone or (item not in groups and meant(item, {}) <= lost)

    def means(items: list[str]) -> frozenset[str]:
        return frozenset().union(*(meant(member, groups) for member in items)) - lost

    untouched = {means(value) for value in before.values() if not any(map(is_lost, value))}
    for key, value in before.items():
        if any(map(is_lost, value)):
            what = means(value)
            if all(map(is_lost, value)) or what in untouched:
                continue
            untouched.add(what)
        colours[key] = [member for member in value if not is_lost(member)]
    away = set(before) - set(colours)
    rows = {}
    for at, several in topology["failures"]["recovery"].items():
        kept = []
        for row in several:
            key = "colours" if "colours" in row else "except"
            left = [colour for colour in row[key] if colour not in away]
            if broker in (at, row["to"], row["via"]) or (key == "colours" and not left):
                continue
            kept.append({**row, key: left})
        if kept:
            rows[at] = kept

    def targets_left(targets: Any) -> Any:
        if isinstance(targets, dict):
            by_role = {role: targets_left(of_role) for role, of_role in targets.items()}
            return by_role if all(by_role.values()) else None
        if isinstance(targets, str):
            return None if targets == broker else targets
        return [target for target in targets if target != broker]

    takeover = {
        failed: targets_left(targets)
        for failed, targets in topology["failures"]["takeover"].items()
        if failed != broker and targets_left(targets)
    }
    tables = {}
    for at, table in topology["routing"]["tables"].items():
        left = {
            hop: kept
            for hop, several in table.items()
            if hop != broker and (kept := [listed for listed in several if listed != broker])
        }
        if at != broker and left:
            tables[at] = left
    result["topics"] = {
        key: {side: [listed for listed in several if listed != broker] for side, several in value.items()}
        for key, value in topology["topics"].items()
    }
    result["failures"] = {"colours": colours, "recovery": rows, "takeover": takeover}
    result["routing"] = {"protocol": "tables", "tables": tables}
    return result


def bare(value: Any, key: str = "") -> Any:
    """Normalise a topology: drop empty collections that have no meaning and convert scalars to strings."""
    if isinstance(value, dict):
        found = {name: bare(child, name) for name, child in value.items()}
        return {
            name: child
            for name, child in found.items()
            if child not in ({}, [], "") or name == "except" or key in ("brokers", "colours")
        }
    if isinstance(value, list):
        return [bare(child) for child in value]
    return "" if value is None else str(value)


@pytest.mark.slow
def test_removal_agrees_with_the_oracle() -> None:
    tried = 0
    for seed in seeds(30):
        rng = random.Random(seed)
        topology = topology_of(rng)
        text = dumped(topology, rng) + "\n"
        assert bare(yaml.load(text, yaml.BaseLoader)) == bare(topology), text
        (loaded,) = open_bytes(text.encode(), "x.yaml", Access(None)).topologies
        assert loaded.topology is not None
        kind = rng.choice(["broker", "link"])
        candidates = loaded.topology.brokers if kind == "broker" else loaded.topology.links
        names = [element.id for element in candidates]
        if len(names) < 2:
            continue
        name = rng.choice(names)
        after, _ = removed(text, kind, name)
        wanted = bare(oracle(topology, kind, name))
        found = bare(yaml.load(after, yaml.BaseLoader))
        for section in ("brokers", "colours"):
            (wanted if section == "brokers" else wanted["failures"]).setdefault(section, {})
        assert _filled(found) == _filled(wanted), f"seed {seed}: {kind} {name}\n{text}\n{after}"
        tried += 1
    assert tried > 27 * SCALE


def _filled(topology: dict[str, Any]) -> dict[str, Any]:
    """Normalise empty colours and brokers, which may be a mapping, a list or null."""
    failures = topology.get("failures", {})
    brokers = {name: attributes or {} for name, attributes in topology.get("brokers", {}).items()}
    colours = {name: failed or [] for name, failed in (failures.get("colours") or {}).items()}
    return {**topology, "brokers": brokers, "failures": {**failures, "colours": colours}}


@pytest.mark.parametrize("kind", ["broker", "link"])
def test_anchored_content_is_not_edited(kind: str) -> None:
    from momlint.source.patching import Unpatchable

    text = ROUTED.replace("colours: [0, 2, 3]", "colours: &some [0, 2, 3]").replace("except: [3]", "except: *some")
    with pytest.raises(Unpatchable):
        removed(text, kind, "c" if kind == "broker" else "fibre")


@pytest.mark.parametrize(("kind", "name"), [("broker", "c"), ("link", "fibre")])
def test_the_key_scenarios_is_edited_like_colours(kind: str, name: str) -> None:
    expected, _ = removed(ROUTED, kind, name)
    edited, _ = removed(ROUTED.replace("colours:", "scenarios:"), kind, name)
    assert edited == expected.replace("colours:", "scenarios:")

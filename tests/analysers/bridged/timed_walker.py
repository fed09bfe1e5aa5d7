"""Walks every copy of a message with a clock, and makes random topologies for it. It imports nothing from momlint."""

from __future__ import annotations

import math
import random
from collections import defaultdict
from collections.abc import Iterator
from fractions import Fraction
from itertools import combinations
from typing import Any

Estate = dict[str, Any]
Time = Fraction | float


def exact(value: float) -> Fraction:
    return Fraction(str(value))


def failures_of(estate: Estate) -> Iterator[set[str]]:
    """Yield the failed brokers and links of normal operation, each colour and each tolerated failure."""
    yield set()
    yield from map(set, estate["failures"].get("colours", {}).values())
    tolerate = estate["failures"].get("tolerate", {})
    for broker_count in range(tolerate.get("brokers", 0) + 1):
        for brokers in combinations(tolerate.get("among", estate["brokers"]), broker_count):
            for link_count in range(tolerate.get("links", 0) + 1):
                for links in combinations([link["id"] for link in estate["links"]], link_count):
                    yield {*brokers, *links}


class Walker:
    """The topology after some failures. Its loop prevention must keep a copy from visiting a broker twice."""

    def __init__(self, estate: Estate, failed: set[str]) -> None:
        self.estate, self.failed = estate, failed
        self.leaving = defaultdict(list)
        for link in estate["links"]:
            ends = link.get("between") or [link["from"], link["to"]]
            for tail, head in [ends, ends[::-1]] if "between" in link else [ends]:
                latency = link["latency_ms"]
                latency = latency[f"{tail}->{head}"] if isinstance(latency, dict) else latency
                sender, receiver = (self.first_up(end, link.get("alternatives", {})) for end in (tail, head))
                if link["id"] not in failed and sender and receiver and sender != receiver:
                    self.leaving[sender].append((link, receiver, exact(latency)))

    def first_up(self, broker: str, standbys: dict[str, list[str]]) -> str | None:
        return next((name for name in [broker, *standbys.get(broker, [])] if name not in self.failed), None)

    def time(self, path: list[str], goal: str, topic: str) -> Time:
        """Return the time from the last broker of a path to the goal, under the slowest choices."""
        processing = exact(self.estate["brokers"][path[-1]].get("processing_ms", 0))
        if path[-1] == goal:
            return processing
        options = defaultdict(list)
        for link, receiver, latency in self.leaving[path[-1]]:
            passes = receiver not in path and any(topic.startswith(text[:-1]) for text in link.get("topics", ["#"]))
            time = latency + self.time([*path, receiver], goal, topic) if passes else math.inf
            options[link["choice"]["group"] if "choice" in link else link["id"]].append(time)
        return processing + min(map(max, options.values()), default=math.inf)

    def times(self, key: str) -> Iterator[Time]:
        """Yield the time of each route and topic of a requirement, or infinity for a lost message."""
        entry, takeover = self.estate["topics"][key], self.estate["failures"].get("takeover", {})
        for publisher in entry["publishers"]:
            for subscriber in entry["subscribers"]:
                source, goal = self.first_up(publisher, takeover), self.first_up(subscriber, takeover)
                if source and goal:
                    yield from (self.time([source], goal, key[:-1] + rest) for rest in ("a/x", "b/x", "c"))


def measured(estate: Estate) -> dict[str, list[tuple[bool, Time]]]:
    """Return the times of the delivered messages of each requirement, with whether anything has failed."""
    times: dict[str, list[tuple[bool, Time]]] = {key: [] for key in estate["topics"]}
    for failed in failures_of(estate):
        walker = Walker(estate, failed)
        for key in times:
            times[key] += [(bool(failed), time) for time in walker.times(key) if time != math.inf]
    return times


def too_slow(estate: Estate) -> set[str]:
    """Return the requirements that exceed their budget in some scenario."""
    keys = set()
    for key, times in measured(estate).items():
        budget = estate["topics"][key]["max_latency_ms"]
        for has_failure, time in times:
            limit = budget["failure" if has_failure else "normal"] if isinstance(budget, dict) else budget
            if time > exact(limit):
                keys.add(key)
    return keys


def random_link(rng: random.Random, ends: list[str], brokers: list[str]) -> dict[str, Any]:
    latencies = (0, 0.1, 0.2, 1, 3, 7, 20)
    link: dict[str, Any] = {"id": "-".join(ends), "latency_ms": rng.choice(latencies)}
    if rng.random() < 0.7:
        link |= {"from": ends[0], "to": ends[1]}
    else:
        link["between"] = rng.sample(ends, 2)
        link["latency_ms"] = {"->".join(way): rng.choice(latencies) for way in (ends, ends[::-1])}
    if rng.random() < 0.15:
        link["topics"] = [rng.choice(["t/a/#", "t/b/#", "t/#"])]
    if rng.random() < 0.3:
        link["alternatives"] = {rng.choice(ends): [rng.choice([name for name in brokers if name not in ends])]}
    return link


def random_estate(rng: random.Random) -> Estate:
    """Return a small topology whose budget is at or just below its slowest route."""
    brokers = [*"abcde"[: rng.randint(3, 5)]]
    pairs = [[*pair] for pair in combinations(brokers, 2) if pair == ("a", "b") or rng.random() < 0.85]
    links = [random_link(rng, pair, brokers) for pair in pairs]
    style = rng.choice(["plain", "plain", "deduplicated", "choice"])
    for link in links:
        if style == "deduplicated":
            link["deduplicated"] = True
        elif style == "choice" and "from" in link and "alternatives" not in link and rng.random() < 0.7:
            link["choice"] = {"group": "balanced"}
    failures: dict[str, Any] = {"colours": {"red": [rng.choice([*brokers, *(link["id"] for link in links)])]}}
    if rng.random() < 0.7:
        failures["tolerate"] = rng.choice([{"brokers": 1}, {"brokers": 1}, {"links": 1}, {"brokers": 1, "links": 1}])
    if rng.random() < 0.6:
        failed, target = rng.sample(brokers, 2)
        failures["takeover"] = {failed: [target]}
    entry: dict[str, Any] = {"publishers": brokers[: rng.randint(1, 2)], "subscribers": brokers[-rng.randint(1, 2) :]}
    estate = {
        "momlint": 1,
        "brokers": {name: {"processing_ms": rng.choice([0, 0, 0.1, 2])} for name in brokers},
        "routing": {"protocol": "relay", "guard": {"visited": "id"}},
        "links": links,
        "topics": {"t/#": entry},
        "failures": failures,
    }
    times = measured(estate)["t/#"]
    budgets = []
    for selected in ([time for has_failure, time in times if not has_failure], [time for _, time in times]):
        budgets.append(max(0.05, float(max(selected, default=1) - rng.choice([0, 0, exact(0.05)]))))
    entry["max_latency_ms"] = rng.choice([budgets[1], {"normal": min(budgets), "failure": budgets[1]}])
    if "tolerate" in failures and rng.random() < 0.6:
        failures["unprotected"] = rng.sample(brokers, 2)  # Their budgets still count whenever a message arrives.
    return estate


def fleet(leaves: int, shape: str) -> Estate:
    """Return equal leaves that take 16 ms normally, and exactly their budget of 26 ms through the standby hub.

    The `shape` is ``up`` or ``down`` for one topic, or ``own`` for a topic from each leaf.
    """
    names = [f"leaf{number}" for number in range(leaves)]
    inner, outer = ("from", "to") if shape == "down" else ("to", "from")
    links: list[dict[str, Any]] = []
    for name in names:
        links.append(
            {"id": f"of-{name}", outer: name, inner: "hub", "latency_ms": 6, "alternatives": {"hub": ["spare"]}}
        )
    for name, latency in (("hub", 10), ("spare", 20)):
        links.append({"id": f"of-{name}", outer: name, inner: "hq", "latency_ms": latency})
    routes = {
        "up": [("t/#", names, ["hq"])],
        "down": [("t/#", ["hq"], names)],
        "own": [(f"t/{name}/#", [name], ["hq"]) for name in names],
    }
    topics = {}
    for key, publishers, subscribers in routes[shape]:
        topics[key] = {"publishers": publishers, "subscribers": subscribers, "max_latency_ms": 26}
    return {
        "momlint": 1,
        "brokers": {name: {} for name in ("hq", "hub", "spare", *names)},
        "routing": {"protocol": "relay"},
        "links": links,
        "topics": topics,
        "failures": {"tolerate": {"brokers": 1, "among": ["hub", "spare", *names[:12]]}},
    }

"""Makes small random deployments with requirements and failures."""

from __future__ import annotations

from dataclasses import replace
from itertools import permutations, product
from random import Random

from tests.prove.bridged.requirements.model import Connection, Deployment, Entry, Kind, Line, Queue
from tests.prove.bridged.requirements.walker import Scenario, broker_of, levels, matches

_KINDS: tuple[Kind, ...] = ("compose",) * 4 + ("loose",) * 3 + ("yaml",) * 3 + ("rabbitmq",) * 2
_BROKERS = ("hub1", "hub2", "edge1", "edge2", "cloud")
_PATTERNS = ("#", "#", "#", "a/#", "a/#", "a/#", "b/#", "a/+", "a/b", "+/b", "+/#", "a/+/#", "p/#")
_KEYS = ("a/#", "a/#", "a/+", "a/b", "a/b/#", "b/#", "b/a", "+/b", "#", "p/#", "p/a/+")
_PREFIXES = (("", "p/"), ("", "p/"), ("", "q/"), ("p/", ""), ("p/", "q/"), ("p/", "p/"))
_PROBES = ("a/b", "a/a", "b/a", "p/a/b")
#: The fault that a deployment's first requirement should have, and where it should first appear.
_AIMS = (*[("", "normal")] * 8, *product(("undelivered", "forbidden", "late"), ("normal", "colour")))


def deployment_of(seed: int) -> Deployment:
    """Return the deployment of a seed."""
    rng = Random(seed)
    kind = rng.choice(_KINDS)
    fault, stage = rng.choice(_AIMS)
    if stage == "colour":
        for _ in range(150):
            deployment = _with_failures(rng, _network(rng, kind))
            if (entry := _broken_by_a_colour(rng, deployment, fault)) and not _has_copy_faults(deployment):
                return _with_entries(rng, deployment, {entry.key: entry}, "")
    # Most random networks loop, so most seeds try again until normal operation is free of loops and duplicates.
    for _ in range(rng.choice((1, 6, 6))):
        deployment = _network(rng, kind)
        if not _has_copy_faults(deployment):
            break
    return _with_entries(rng, _with_failures(rng, deployment), {}, fault)


def _has_copy_faults(deployment: Deployment) -> bool:
    """Return whether one of some common topics loops or is duplicated in normal operation."""
    normal = Scenario(deployment)
    walks = (normal.walk(broker, levels(topic)) for broker in deployment.brokers for topic in _PROBES)
    return any(walk.loops or max(walk.copies.values()) > 1 for walk in walks)


def _broken_by_a_colour(rng: Random, deployment: Deployment, fault: str) -> Entry | None:
    """Return an entry that holds in normal operation and has a fault in a colour, if a probe finds one."""
    normal, topic = Scenario(deployment), rng.choice(_PROBES)
    keys = [topic, *(key for key in _KEYS if matches(key, levels(topic)))]
    for colour in (Scenario(deployment, failed) for failed in deployment.colours.values() if failed):
        for source, target in permutations(deployment.brokers, 2):
            hops = normal.walk(source, levels(topic)).hops.get((target, levels(topic)))
            entry = Entry(topic, (source,), (target,), max_hops=hops if fault == "late" else None)
            if fault == "forbidden":
                entry = Entry(topic, (source,), never=(target,))
            found = colour.entry_violations(entry, source, levels(topic))
            if any(violation.fault == fault for violation in found) and fault in _faults(colour, entry):
                entry = replace(entry, key=rng.choice(keys))
                if not _faults(normal, entry):
                    return entry
    return None


def _network(rng: Random, kind: Kind) -> Deployment:
    brokers = rng.sample(_BROKERS, rng.choice((3, 4, 4, 5)))
    pairs = [rng.sample([broker, rng.choice(brokers[:index])], 2) for index, broker in enumerate(brokers) if index]
    pairs += [rng.sample(brokers, 2) for _ in range(rng.choice((0, 1, 1, 2)))]
    if kind == "rabbitmq":
        return _federation(rng, brokers, pairs)
    remapping = rng.sample(range(len(pairs)), rng.choice((0, 0, 1, 1, 2)))
    connections = []
    for index, (owner, remote) in enumerate(pairs):
        others = [broker for broker in brokers if broker not in (owner, remote)]
        standbys = rng.sample(others, min(len(others), rng.choice((0, 1, 1, 2))))
        lines = _lines(rng, kind, remaps=index in remapping)
        max_hops = rng.choice((None, None, None, 1, 2, 3)) if kind == "yaml" else None
        echoes = kind != "yaml" and rng.random() < 0.05
        connections.append(Connection(f"link{index}", owner, (remote, *standbys), lines, max_hops, echoes))
    deployment = Deployment(kind, tuple(sorted(brokers)), tuple(connections))
    if kind == "yaml":
        no_transit = tuple(broker for broker in brokers if rng.random() < 0.07)
        return replace(deployment, visited=rng.random() < 0.3, no_transit=no_transit)
    return deployment


def _federation(rng: Random, brokers: list[str], pairs: list[list[str]]) -> Deployment:
    links = [(owner, remote) for owner, remote in pairs]
    links += [(remote, owner) for owner, remote in pairs if rng.random() < 0.5]
    connections = tuple(
        Connection(f"link{index}", owner, (remote,), (Line("#", "in"),), rng.choice((1, 2, 2, 3)))
        for index, (owner, remote) in enumerate(dict.fromkeys(links))
    )
    queues = tuple(Queue(broker, rng.choice(_PATTERNS)) for broker in brokers if rng.random() < 0.7)
    return Deployment("rabbitmq", tuple(sorted(brokers)), connections, visited=True, queues=queues)


def _lines(rng: Random, kind: Kind, *, remaps: bool) -> tuple[Line, ...]:
    patterns = dict.fromkeys(rng.choices(_PATTERNS, k=rng.choice((1, 1, 2, 3))))
    lines = [Line(pattern, rng.choice(("out", "in", "both", "both"))) for pattern in patterns]
    index = rng.randrange(len(lines))
    if remaps and kind == "yaml" and rng.random() < 0.4:
        lines[index] = replace(lines[index], fixed_topic=rng.choice(("a/b", "b", "q/a")))
    elif remaps:
        local, remote = rng.sample(rng.choice(_PREFIXES), 2)
        lines[index] = replace(lines[index], local_prefix=local, remote_prefix=remote)
    if kind == "yaml" and rng.random() < 0.15:
        lines.insert(0, Line(rng.choice(("a/b", "b/#", "a/b/#")), lines[0].direction, deny=True))
    return tuple(lines)


def _with_failures(rng: Random, deployment: Deployment) -> Deployment:
    brokers, connections = deployment.brokers, [connection.name for connection in deployment.connections]
    primaries = [connection.addresses[0] for connection in deployment.connections if connection.addresses[1:]]
    groups = {"rack": tuple(rng.sample([*brokers, *connections], 2))} if rng.random() < 0.3 else {}
    elements = [*brokers, *primaries * 3, *connections, *list(groups) * 4]
    colours: dict[str, tuple[str, ...]] = {"normal": ()} if rng.random() < 0.5 else {}
    for number in range(rng.choice((1, 2, 2, 3))):
        failed = tuple(sorted(set(rng.choices(elements, k=rng.choice((1, 1, 1, 2))))))
        outages = [Scenario(replace(deployment, groups=groups), names).failed for names in (failed, *colours.values())]
        if outages[0] not in outages[1:]:
            colours[f"outage{number}"] = failed
    # The consumers of a queue can move only to a broker that has one.
    adopters = [queue.broker for queue in deployment.queues] or brokers
    takeover = {}
    for broker in brokers:
        others = [other for other in adopters if other != broker]
        if others and rng.random() < 0.2:
            takeover[broker] = tuple(rng.sample(others, min(len(others), rng.choice((1, 1, 2)))))
    promises = [{"links": 1}, {"brokers": 1}, {"brokers": 1}, {"links": 1, "brokers": 1}, {"links": 2}, {"brokers": 2}]
    tolerate = rng.choice([*promises, *[{"groups": 1}] * 4 * len(groups)]) if rng.random() < 0.25 else {}
    return replace(deployment, groups=groups, colours=colours, takeover=takeover, tolerate=tolerate)


def _with_entries(rng: Random, deployment: Deployment, entries: dict[str, Entry], aim: str) -> Deployment:
    """Add requirements. If possible, the first has the fault `aim` in normal operation, and the others hold."""
    normal = Scenario(deployment)
    for fault in (aim, "", "")[: rng.choice((1, 2, 2, 3))]:
        for _ in range(25):
            needs_subscribers = fault != "forbidden" and not any(entry.subscribers for entry in entries.values())
            entry = _entry(rng, deployment, delivers=needs_subscribers or rng.random() < 0.5)
            if entry.key in entries or not (entry.never or any(pair[0] != pair[1] for pair in normal.routes(entry))):
                continue
            faults = _faults(normal, entry)
            if fault in faults if fault else not faults:
                entries[entry.key] = entry
                break
    if not entries:
        entries["a/b"] = Entry("a/b", deployment.brokers[:1], deployment.brokers[1:2])
    kept: list[Entry] = []
    for entry in entries.values():
        # Without broker files, overlapping entries share their publishers. The walker checks each entry alone.
        if deployment.kind != "yaml" or not any(_overlap(entry.key, other.key) for other in kept):
            kept.append(entry)
    return replace(deployment, entries=tuple(kept))


def _overlap(key: str, other: str) -> bool:
    topics = (topic for length in (1, 2, 3) for topic in product("abp", repeat=length))
    return any(matches(key, topic) and matches(other, topic) for topic in topics)


def _faults(scenario: Scenario, entry: Entry) -> set[str]:
    """Return the kinds of an entry's faults, except on the routes that a failure exempts."""
    return {
        violation.fault
        for violation in scenario.violations_of(entry)
        if not (scenario.failed and scenario.is_exempt(violation.source, violation.destination))
    }


def _entry(rng: Random, deployment: Deployment, *, delivers: bool) -> Entry:
    key = rng.choice(_KEYS)
    publishers = _broker_list(rng, deployment.brokers)
    others = tuple(broker for broker in deployment.brokers if broker not in deployment.named(publishers))
    subscribers: tuple[str | Queue, ...] = _broker_list(rng, deployment.brokers) if delivers else ()
    allowed = [broker for broker in others if broker not in deployment.named(subscribers)]
    never: tuple[str, ...] = (rng.choice(allowed),) if allowed and (not delivers or rng.random() < 0.25) else ()
    if not delivers:
        return Entry(key, publishers, never=never)
    if deployment.queues and rng.random() < 0.7:
        subscribers = tuple(rng.sample(deployment.queues, min(len(deployment.queues), rng.choice((1, 1, 2)))))
        never = tuple(broker for broker in never if broker not in map(broker_of, subscribers))
    names = ("p/" + key, "q/" + key, "+/" + key, key.removeprefix("p/"), "#", "q/#", "a/b")
    arrives_as = rng.choice(names) if deployment.kind != "rabbitmq" and rng.random() < 0.3 else ""
    return Entry(key, publishers, subscribers, never, arrives_as, rng.choice((None, None, 1, 1, 2)))


def _broker_list(rng: Random, brokers: tuple[str, ...]) -> tuple[str, ...]:
    if rng.random() < 0.25:
        return (rng.choice([*(broker[:-1] + "*" for broker in brokers), "*" + rng.choice(brokers)[-1]]),)
    return tuple(rng.sample(brokers, rng.choice((1, 1, 2))))

"""Makes small random deployments with requirements and failures."""

from __future__ import annotations

from dataclasses import replace
from random import Random

from tests.requirements.model import Connection, Deployment, Entry, Kind, Line, Queue
from tests.requirements.walker import Scenario, broker_of

_KINDS: tuple[Kind, ...] = ("compose",) * 4 + ("loose",) * 3 + ("yaml",) * 3 + ("rabbitmq",) * 2
_BROKERS = ("hub1", "hub2", "edge1", "edge2", "cloud")
_PATTERNS = ("#", "#", "#", "a/#", "a/#", "a/#", "b/#", "a/+", "a/b", "+/b", "+/#", "a/+/#", "p/#")
_KEYS = ("a/#", "a/#", "a/+", "a/b", "a/b/#", "b/#", "b/a", "+/b", "#", "p/#", "p/a/+")
_PREFIXES = (("", "p/"), ("", "p/"), ("", "q/"), ("p/", ""), ("p/", "q/"), ("p/", "p/"))
_NO_FAULT = ("", "normal")
#: The fault that a deployment's first requirement should have, and where it should first appear.
_AIMS = (
    *[_NO_FAULT] * 3,
    *[(fault, "normal") for fault in ("undelivered", "forbidden", "late", "late")],
    *[(fault, "colour") for fault in ("undelivered", "undelivered", "forbidden", "late", "late", "late", "late")],
)


def deployment_of(seed: int) -> Deployment:
    """Return the deployment of a seed."""
    rng = Random(seed)
    kind = rng.choice(_KINDS)
    # Most random networks loop, so most seeds try again until normal operation is free of faults.
    for _ in range(rng.choice((1, 6, 6))):
        deployment = _network(rng, kind)
        if not Scenario(replace(deployment, entries=(Entry("#", ("*",)),))).violations():
            break
    return _with_entries(rng, _with_failures(rng, deployment))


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


def _with_entries(rng: Random, deployment: Deployment) -> Deployment:
    """Add requirements. One aims at a fault, and the others hold in normal operation if possible."""
    normal = Scenario(deployment)
    colours = [Scenario(deployment, failed) for failed in deployment.colours.values() if failed]
    entries: dict[str, Entry] = {}
    for fault, stage in [rng.choice(_AIMS), *[_NO_FAULT] * rng.choice((1, 1, 2))]:
        for _ in range(60 if fault else 25):
            needs_subscribers = fault != "forbidden" and not any(entry.subscribers for entry in entries.values())
            entry = _entry(rng, deployment, delivers=needs_subscribers or rng.random() < 0.5)
            entry = replace(entry, max_hops=rng.choice((1, 1, 2))) if fault == "late" else entry
            if entry.key in entries or not (entry.never or any(pair[0] != pair[1] for pair in normal.routes(entry))):
                continue
            faults = _faults(normal, entry)
            if stage == "colour" and not faults:
                is_met = any(fault in _faults(colour, entry) for colour in colours)
            else:
                is_met = stage == "normal" and (fault in faults if fault else not faults)
            if is_met:
                entries[entry.key] = entry
                break
    if not any(entry.subscribers for entry in entries.values()):
        entries["a/b"] = Entry("a/b", deployment.brokers[:1], deployment.brokers[1:2])
    return replace(deployment, entries=tuple(entries.values()))


def _faults(scenario: Scenario, entry: Entry) -> set[str]:
    """Return the kinds of an entry's faults, except on the routes that a failure disconnects."""
    return {
        violation.fault
        for violation in scenario.violations_of(entry)
        if not (scenario.failed and scenario.is_disconnected(violation.source, violation.destination))
    }


def _entry(rng: Random, deployment: Deployment, *, delivers: bool) -> Entry:
    key = rng.choice(_KEYS)
    publishers = _broker_list(rng, deployment.brokers)
    others = tuple(broker for broker in deployment.brokers if broker not in deployment.named(publishers))
    subscribers: tuple[str | Queue, ...] = _broker_list(rng, deployment.brokers) if delivers else ()
    allowed = [broker for broker in others if broker not in deployment.named(subscribers)]
    never = (rng.choice(allowed),) if allowed and (not delivers or rng.random() < 0.25) else ()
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

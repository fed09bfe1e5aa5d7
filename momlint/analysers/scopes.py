"""Words the failures that ``tolerate`` covers, for the scope of a verdict."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Sequence
from typing import TYPE_CHECKING

from momlint.base.phrasing import LISTED, joined, listed
from momlint.findings.guarantees import CoveredLoss
from momlint.model.topology.tolerated import FailureLimit, describe_cases

if TYPE_CHECKING:
    from momlint.model.topology.resolved import Tolerate, Topology

#: The share of the time limit for a search that only widens a claim. The verdict names one that exceeds it.
WIDER_SEARCH_SHARE = 1 / 6
#: The word for one process of a cluster, by the syntax of its topics.
_SERVER_NOUNS = {"kafka": "broker", "amqp": "node"}


def covered_losses(topology: Topology, tolerate: Tolerate | None, *, with_domains: bool) -> tuple[CoveredLoss, ...]:
    """Return a clause for each case of a ``tolerate``. `with_domains` adds its machines, zones and drains."""
    if tolerate is None:
        return ()
    losses = []
    for case in tolerate.cases:
        limits = [limit for limit in (case.brokers, case.links, case.groups, case.sites) if limit.most]
        subjects = [_described_limit(topology, limit) for limit in limits]
        if subjects:
            predicate = "is lost" if case.size == 1 else "are lost"
            losses.append(CoveredLoss(joined(subjects), f"{predicate} at once" if len(subjects) > 1 else predicate))
    domain_counts = tolerate.domain_counts if with_domains else {}
    for key, count in domain_counts.items():
        noun, verb = ("machine", "drained") if key == "drains" else (key.removesuffix("s"), "lost")
        if count == 1:
            losses.append(CoveredLoss(f"any one {noun}", f"is {verb}"))
        else:
            losses.append(CoveredLoss(f"any {count:,} {noun}s", f"are {verb}"))
    return tuple(dict.fromkeys(losses))


def _described_limit(topology: Topology, limit: FailureLimit) -> str:
    """Describe the elements that may fail. ``brokers`` counts the single servers of a cluster, so say that."""
    if limit.noun != "broker":
        return limit.describe(single="one ")
    in_clusters: set[str] = set()
    for cluster in topology.clusters:
        if len(cluster.members) > 1 and not any(member.broker for member in cluster.members):
            in_clusters.update(cluster.nodes)
    brokers = [broker.id for broker in topology.brokers]
    named = limit.names or [broker.id for broker in topology.brokers if broker.host in (None, broker.id)]
    clusters = [name for name in named if name in in_clusters]
    if not clusters and len(limit.names) == limit.most == 1:
        return f"`{limit.names[0]}`"
    if not clusters:
        return limit._replace(names=_as_patterns(limit.names, brokers)).describe(single="one ")
    noun = _SERVER_NOUNS.get(topology.syntax, "server")
    servers = f"any one {noun}" if limit.most == 1 else f"any {limit.most:,} {noun}s"
    lone = [name for name in named if name not in in_clusters]
    if not limit.names:
        if lone:
            return f"{servers} (in a cluster or outside)"
        return f"{servers} of a cluster" if limit.most == 1 or len(clusters) == 1 else f"{servers} of the clusters"
    inside = f"{servers} in {listed(_as_patterns(clusters, brokers))}"
    return f"{inside} or among {listed(_as_patterns(lone, brokers))}" if lone else inside


def tolerated_loss(topology: Topology) -> str:
    """Return a phrase such as ``the loss of any one link``, or an empty string if no element may fail."""
    return described_loss(topology, topology.tolerate)


def described_level(topology: Topology, tolerate: Tolerate | None, *, is_durable: bool = False) -> str:
    """Like `described_loss`, but with the keys about machines and zones. Only a durable entry has ``restarts``."""
    if tolerate is None:
        return ""
    counts = tolerate.domain_counts | {"restarts": tolerate.restarts if is_durable else 0}
    keys = (f"`{key}: {count}`" for key, count in counts.items() if count)
    return ", and ".join(filter(None, (described_loss(topology, tolerate), *keys)))


def described_loss(topology: Topology, tolerate: Tolerate | None) -> str:
    """Like `tolerated_loss`, for the ``tolerate`` of one service level."""
    if tolerate is None or not tolerate.has_failures:
        return ""
    brokers = [broker.id for broker in topology.brokers]
    limits = []
    for case in tolerate.cases:
        of_brokers = case.brokers._replace(names=_as_patterns(case.brokers.names, brokers))
        limits.append((of_brokers, case.links, case.groups, case.sites))
    return f"the loss of {describe_cases(limits, single='one ')}"


def _as_patterns(names: Sequence[str], brokers: Collection[str]) -> tuple[str, ...]:
    """Shorten a long list of names. ``hub-*`` stands for several names if it matches no other of the `brokers`."""
    if len(names) <= LISTED:
        return tuple(names)
    named, declared = Counter(map(_pattern_of, names)), Counter(map(_pattern_of, brokers))
    shortened: dict[str, None] = {}
    for name in names:
        pattern = _pattern_of(name)
        shortened[pattern if 1 < named[pattern] == declared[pattern] else name] = None
    return tuple(shortened)


def _pattern_of(name: str) -> str:
    first_word, hyphen, _ = name.partition("-")
    return f"{first_word}-*" if hyphen else name

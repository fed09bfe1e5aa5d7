"""Words what a verdict assumes, in full and in one sentence."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from typing import Final

from momlint.base.phrasing import counted, joined, listed
from momlint.findings import Proof, Report
from momlint.findings.verdict import (
    ACCEPTED_EXEMPTIONS,
    BASE_RUNS,
    WRITTEN_ONLY,
    Assumption,
    ReachingClient,
    RequirementState,
    State,
    Status,
    Unshown,
    Verdict,
)

#: The verdict describes this many accepted exemptions.
_MAX_ACCEPTED: Final = 3
#: The full and the short verdict name this many assumed links and brokers.
_MAX_WRITTEN, _MAX_WRITTEN_BRIEFLY = 20, 3
#: The singular and plural verb phrase for each condition of a link, in the order in which a message needs them.
_CONDITIONS: Final = {
    "start": ("starts", "start"),
    "connect": ("connects", "connect"),
    "login": ("logs in", "log in"),
    "permission": ("has permission", "have permission"),
    "filter": ("matches its messages", "match their messages"),
    "accept": ("has its messages accepted", "have their messages accepted"),
}
#: The singular and plural verb phrase for each condition of a client, in the order in which it needs them.
_CLIENT_CONDITIONS: Final = {
    "client-connect": ("connects", "connect"),
    "client-network": ("has a network path to its broker", "have a network path to their brokers"),
    "client-port": ("uses a port that accepts it", "use ports that accept them"),
    "client-tls": ("has matching TLS settings", "have matching TLS settings"),
    "client-sasl": ("uses a SASL security protocol", "use a SASL security protocol"),
    "client-advertised": ("reaches the advertised addresses", "reach the advertised addresses"),
    "client-login": ("logs in", "log in"),
    "client-permission": ("has permission", "have permission"),
    "client-group": ("needs no group that it may not join", "need no group that they may not join"),
    "client-binding": ("binds a queue to the topic", "bind queues to the topic"),
    "client-writes": ("writes the required topics", "write the required topics"),
    "client-reads": ("reads the required topics", "read the required topics"),
    "client-acks": ("waits for all in-sync replicas (`acks=all`)", "wait for all in-sync replicas (`acks=all`)"),
    "client-persistence": ("sends persistent messages", "send persistent messages"),
    "client-confirms": ("waits for confirms", "wait for confirms"),
    "client-acknowledgement": ("acknowledges what it has handled", "acknowledge what they have handled"),
    "client-qos": ("uses QoS 1 or 2", "use QoS 1 or 2"),
    "client-session": ("keeps its session", "keep their sessions"),
    "client-members": (
        "has learnt the other members before a failure",
        "have learnt the other members before a failure",
    ),
    "client-failover": ("keeps its access after a failover", "keep their access after a failover"),
}
_RECOVERY_MODES: Final = {
    "after-failure-heal": "brokers reroute after a failure",
    "after-failure-keep": "brokers keep their routes after a failure",
}
_OUTSIDE_SETTINGS: Final = "outside-settings"
#: What the readers of AWS deployments may assume.
_OF_READERS: Final = ("default-stage", "joined-deployments", "registry-modules")
_OTHER_CONDITIONS: Final = {
    "acks-all": "Kafka producers wait for all in-sync replicas (`acks=all`)",
    "backup-in-sync": "each replicating backup has caught up with its primary",
    "backup-vote": "enough other primaries work to let a backup win its vote",
    BASE_RUNS: "the base revision is what runs, and nobody has moved its state by hand",
    "brokers-start": "the brokers start; momlint does not validate all their settings",
    "copies-caught-up": "the other copies of a store have caught up before a member restarts without its data",
    "copies-in-sync": "all copies of a durable topic were in sync before a failure took `min_insync_replicas` of them",
    "topics-as-designed": "internal and mirrored topics have the `replicas` and `min_insync_replicas` of their entry",
    "queues-as-designed": "the queues of links are quorum queues with the `replicas` of their entry",
    "changed-defaults": "these settings differ from their defaults",
    "fewer-copies": "a cluster with too few members lowers `replicas`",
    "fewer-insync-replicas": "Kafka lowers `min_insync_replicas` to `replicas`, although older releases refuse writes",
    "mirror-workers": "MirrorMaker's workers survive each failure",
    "outside-zones": "the brokers without `zone` stay up when a zone fails",
    "accepted-loops": "no client publishes into the loops that you have accepted",
    "accepted-cycles": "loop prevention ends the cycles that you have accepted",
    "deduplication": "the receivers of `deduplicated` links drop every message that they have already seen",
    "idle-fallbacks": "a fallback, such as a dead letter route, takes no message from a working link",
    "hop-limits": "the brokers enforce the hop limits that end a cycle",
    "loop-detection": "the brokers' loop detection ends each cycle",
    "external-database": "the brokers' database stays available and keeps its data",
    "kafka-controllers": "the Kafka controllers outside these files keep their quorum",
    "existing-consumers": "JetStream consumers exist before a failure, which can stop the meta group that creates them",
    "best-uplink": "edges use their best uplink (see `routing.uplinks`)",
    "computed-routes": "brokers take shortest paths (see `routing.product`)",
    "clusters-are-hubs": "a cluster is the hub of each of its links without `kind`",
    "each-address": "wildcard subscribers attach to each address, because routers take `#` and `*` as plain text",
    "multicast": "each topic with several subscribers has the distribution `multicast`, not the default `balanced`",
    "no-peers": "the nodes run as routers or clients, not in the default mode `peer`",
    "one-hub": "each leaf node has one hub",
    "missing-latencies": "links without `latency_ms` take no time",
    "standby-latency": "a link has the same latency at each of its addresses",
    "lock-manager": "the lock manager of each primary and backup stays available",
    "mirrors-synchronised": "the mirrors of RabbitMQ queues are synchronised",
    "nodes-joined": "all RabbitMQ nodes have joined before a queue is declared (see `target_cluster_size_hint`)",
    "orderly-restart": "a broker that saves only at intervals is stopped in an orderly way",
    "persistent-messages": "publishers send persistent messages and wait for their confirmation",
    "racks-before-topics": "Kafka topics were created after all brokers had their racks, and were not reassigned",
    "groups-are-racks": "the Kafka brokers of each group share a rack, which no other broker has",
    "same-client-id": "a restarted bridge keeps its host name, and with it its client id",
    "shared-store": "a primary and its backup mount the same lasting store",
    "jetstream-source": "a JetStream source carries the topics of each `durable` NATS link",
    "standby-backlog": "a standby broker accepts the queued messages that a bridge sends to it after a failover",
    "standby-subscriptions": "a `takeover` target already has the queue, stream or session of each durable subscriber",
    "takeover-backlog": "subscribers already read at their `takeover` target when queued messages arrive there",
    "balanced-spread": "no scale-down has unbalanced the spread of the members",
    "machine-for-each-member": "there is a machine for each member (see `failures.domains`)",
    "separate-machines": "members fail one by one, although some may share a machine (require `machines: 1`)",
    "ready-members": "a member that is ready after an eviction has caught up",
    "stop-hook": "the operator's stop hook holds an evicted member until its queues have a spare copy",
    "clients-rescheduled": "Kubernetes restarts lost services and mirroring workers elsewhere",
    "external-brokers-stay-up": "external brokers do not fail with these machines or zones",
    "stated-images": "private images are what `images` says",
    "started-together": "Compose files in one folder run together",
    "zookeeper": "ZooKeeper keeps its quorum and its data",
    "external-addresses": "no external IP address belongs to a checked broker (see `hosts` in a topology file)",
    "links-return": "a link leaves its standby address once its first address works again (see `returns`)",
    "links-are-returned": "someone moves each link back to its first address after a repair; its broker does not",
    "leaf-release": "each NATS leaf node with denied imports runs 2.15.3 or later",
    "learnt-addresses": "each NATS leaf node connected before a failure, and reaches the addresses that it then learnt",
    _OUTSIDE_SETTINGS: "function code, organisation policies and role boundaries that were not read block nothing",
    "default-stage": "each Serverless Framework service has the same links in every stage as in its default one",
    "joined-deployments": "stacks whose names or exports match are deployed together, in one account and region",
    "registry-modules": "the modules of terraform-aws-modules, which were not read, create what their inputs say",
    "guessed-values": "the charts are installed with guessed values",
    "release-name": "the releases have the guessed names",
    "release-namespace": "the releases are in the namespace `default`",
    "kubernetes-version": "the clusters run the guessed Kubernetes versions",
    "api-versions": "the clusters have the APIs that Helm assumes",
    "empty-lookups": "`lookup` finds nothing",
    "unknown-values": "unknown values would not change what the charts deploy",
    "sample-settings": "the sample files stand for the absent ones",
    "values-combinations": "other combinations of the values files add no fault",
    "remote-add-ons": "remote add-ons affect no broker or client",
    "topic-names": "no topic is named after a cluster that it is mirrored to",
}
#: The short verdict's clause for the conditions whose full wording is long.
_BRIEFLY: Final = {
    "acks-all": "producers use `acks=all`",
    BASE_RUNS: "the base revision is what runs",
    "best-uplink": "edges use their best uplink",
    "computed-routes": "brokers take shortest paths",
    "each-address": "wildcard subscribers attach to each address",
    "multicast": "addresses are multicast",
    "no-peers": "nodes are routers or clients, not peers",
    "bound-objects": "services declare what bindings need",
    "brokers-start": "brokers start",
    "copies-in-sync": "all copies were in sync",
    "topics-as-designed": "internal and mirrored topics are replicated alike",
    "queues-as-designed": "links' queues are replicated alike",
    "changed-defaults": "some defaults are changed",
    "fewer-copies": "small clusters lower `replicas`",
    "fewer-insync-replicas": "Kafka lowers `min_insync_replicas` to `replicas`",
    "mirror-workers": "MirrorMaker's workers survive",
    "copies-caught-up": "copies have caught up",
    "existing-consumers": "JetStream consumers already exist",
    "idle-fallbacks": "fallbacks take no message from working links",
    "nodes-joined": "nodes join before queues are declared",
    "orderly-restart": "brokers stop in an orderly way",
    "persistent-messages": "messages are persistent",
    "racks-before-topics": "racks predate topics",
    "standby-backlog": "standbys deliver the backlog",
    "takeover-backlog": "standbys deliver the backlog",
    "machine-for-each-member": "each member has a machine",
    "separate-machines": "members fail one by one",
    "stop-hook": "the operator's stop hook works",
    "external-addresses": "external IP addresses lead to other brokers",
    "links-return": "links return from their standbys",
    "links-are-returned": "someone returns links from their standbys",
    "leaf-release": "leaf nodes run 2.15.3 or later",
    "learnt-addresses": "leaf nodes reach the addresses that they learnt",
    _OUTSIDE_SETTINGS: "unread code and policies block nothing",
    "default-stage": "all stages have the same links",
    "joined-deployments": "matching stacks are deployed together",
    "registry-modules": "unread modules create what their inputs say",
}
#: The short verdict's verb phrase for the conditions of clients that it groups.
_CLIENTS_BRIEFLY: Final[dict[str, str]] = {
    **dict.fromkeys(Unshown, "connect"),
    "client-sasl": "use SASL",
    "client-group": "have permission",
    "client-acks": "use `acks=all`",
    **dict.fromkeys(("client-writes", "client-reads"), "use these topics"),
    "client-confirms": "use confirms",
    "client-acknowledgement": "acknowledge",
}
#: The conditions whose sentence names the user's own objects, in general words.
_IN_GENERAL: Final = {
    ACCEPTED_EXEMPTIONS: "the routes of each accepted MOM506 need not deliver in its scenario",
    "bound-objects": "applications declare the exchanges and queues that RabbitMQ bindings need and the files lack",
    WRITTEN_ONLY: "the links and brokers that no configuration confirms work as the topology file says",
}


def known_conditions() -> dict[str, dict[str, str]]:
    """Return the wording of every condition by its name, under the headings of the manual's table."""
    return {
        "Each link": {name: singular for name, (singular, _) in _CONDITIONS.items()},
        "Each service": {name: singular for name, (singular, _) in _CLIENT_CONDITIONS.items()},
        "The proof assumes that": dict(sorted((_OTHER_CONDITIONS | _RECOVERY_MODES | _IN_GENERAL).items())),
    }


def assumed_briefly(report: Report) -> str:
    """Return one sentence that names each kind of assumption once, or an empty string if there is none."""
    conditions = dict(report.verdict.assumptions)
    if "persistent-messages" in conditions:
        conditions["client-confirms"] = 0
    if "client-persistence" in conditions:  # A durable route has the same proviso.
        conditions["persistent-messages"] = conditions.pop("client-persistence")
    of_links = [plural for condition, (_, plural) in _CONDITIONS.items() if conditions.get(condition)]
    of_clients = dict.fromkeys(
        _CLIENTS_BRIEFLY.get(condition, plural)
        for condition, (_, plural) in _CLIENT_CONDITIONS.items()
        if condition in conditions
    )
    clauses = [f"{noun} {joined([*verbs])}" for noun, verbs in (("links", of_links), ("services", of_clients)) if verbs]
    wordings = _OTHER_CONDITIONS | _RECOVERY_MODES | _BRIEFLY
    wordings |= {condition: texts[0] for condition, texts in _guessed(report.verdict).items() if len(texts) == 1}
    wordings[WRITTEN_ONLY] = _written_only(report.proof, _MAX_WRITTEN_BRIEFLY)
    wordings["outside-zones"] = _outside_zones(report.proof, _MAX_WRITTEN_BRIEFLY)
    clauses += (wordings[condition] for condition in conditions if condition in wordings)
    clauses += (proviso for claim in report.proof.claims for proviso in claim.provisos)
    return f"Assumed: {'; '.join(dict.fromkeys(clauses))}." if clauses else ""


def _written_only(proof: Proof, most: int) -> str:
    """Return the clause about the links and brokers that no configuration confirms. It names `most` of them."""
    names = sorted(set(proof.written_only))
    return f"{listed(names, most, plain=True)} {'works' if len(names) == 1 else 'work'} as written"


def _subjects(proof: Proof, condition: str) -> list[str]:
    return sorted(
        detail.subject for detail in proof.assumed_details if detail.condition == condition and detail.subject
    )


def _outside_zones(proof: Proof, most: int) -> str:
    """Return the clause about the brokers that no zone stops. It names `most` of them."""
    names = _subjects(proof, "outside-zones")
    verbs = "has no `zone`, and stays" if len(names) == 1 else "have no `zone`, and stay"
    return f"{listed(names, most)} {verbs} up when a zone fails"


def _guessed(verdict: Verdict) -> dict[str, list[str]]:
    """Return the distinct clauses of each condition that stands for guesses."""
    clauses: dict[str, list[str]] = defaultdict(list)
    for condition, clause in sorted({guess for deployment in verdict.deployments for guess in deployment.guesses}):
        clauses[condition].append(clause)
    return clauses


def covered_values(verdict: Verdict, *, verbose: bool) -> Iterator[str]:
    """Yield the sentence that names the values with which the charts were proved, if there are any."""
    proved = [deployment for deployment in verdict.deployments if deployment.status is Status.PROVED]
    if files := sorted({file for deployment in proved for file in deployment.values}):
        yield f"Helm values: {joined(files) if verbose else listed(files, plain=True)}."


def exempt_lines(proof: Proof) -> Iterator[str]:
    """Yield the exemptions that the user has accepted."""
    yield from (f"Exempt: {message}." for message in proof.accepted[:_MAX_ACCEPTED])
    if others := proof.accepted[_MAX_ACCEPTED:]:
        yield f"Exempt: routes in {counted(len(others), 'more scenario')}."


def assumed_conditions(report: Report) -> Iterator[str]:
    """Yield one sentence for the conditions of hops, and one for each other condition.

    Conditions that equally many links need share a clause.
    """
    links_of = dict(report.verdict.assumptions)
    verbs_by_links: dict[int, list[str]] = defaultdict(list)
    for condition, (singular, plural) in _CONDITIONS.items():
        if links := links_of.get(condition):
            verbs_by_links[links].append(singular if links == 1 else plural)
    if clauses := [f"{counted(links, 'link')} {joined(verbs)}" for links, verbs in verbs_by_links.items()]:
        yield f"Assumed: {'; '.join(clauses)}."
    for condition in links_of:
        if condition == "bound-objects":
            objects = listed(sorted(set(report.proof.assumed_objects)), plain=True)
            yield f"Assumed: applications declare {objects}, which bindings need."
        elif condition == WRITTEN_ONLY:
            yield f"Assumed: {_written_only(report.proof, _MAX_WRITTEN)}."
        elif condition == "outside-zones":
            yield f"Assumed: {_outside_zones(report.proof, _MAX_WRITTEN)}."
        elif subjects := _subjects(report.proof, condition):
            yield f"Assumed: {_OTHER_CONDITIONS[condition]}: {'; '.join(subjects)}."
        elif condition == ACCEPTED_EXEMPTIONS:
            yield from exempt_lines(report.proof)
        elif clauses := _guessed(report.verdict).get(condition, []):
            yield f"Assumed: {'; '.join(clauses)}."
        elif not (condition in _CONDITIONS or condition in _CLIENT_CONDITIONS or condition in _RECOVERY_MODES):
            yield f"Assumed: {_OTHER_CONDITIONS[condition]}."


def assumed_of_covered_links(report: Report) -> Iterator[str]:
    """Yield what was assumed of the covered links, for a verdict that lists no other assumption."""
    if report.verdict.coverage.covered:
        yield f"Assumed: {_OTHER_CONDITIONS[_OUTSIDE_SETTINGS]}."
    for name in (*_OF_READERS, BASE_RUNS):
        if name in report.proof.assumed:
            yield f"Assumed: {_OTHER_CONDITIONS[name]}."


def assumed_of_clients(
    requirements: Sequence[RequirementState], reaching: Sequence[ReachingClient] = ()
) -> Iterator[str]:
    """Yield the assumptions about the `reaching` clients, and about those of the requirements that hold.

    Equal assumptions share a sentence.
    """
    conditions_of: dict[str, set[str]] = defaultdict(set)
    for requirement in requirements:
        if requirement.state is not State.HOLDS:
            continue
        for client in requirement.clients:
            conditions_of[client.name].update(client.assumed)
    for name, parts in reaching:
        if not {*Unshown}.isdisjoint(parts):  # They specify which parts of the connection are assumed.
            conditions_of[name].discard("client-connect")
        conditions_of[name].update(parts)
    alike: dict[frozenset[str], list[str]] = defaultdict(list)
    for name, conditions in sorted(conditions_of.items()):
        if conditions:
            alike[frozenset(conditions)].append(name)
    for assumed, names in alike.items():
        is_plural = len(names) > 1
        verbs = [
            plural if is_plural else singular
            for condition, (singular, plural) in _CLIENT_CONDITIONS.items()
            if condition in assumed
        ]
        yield f"Assumed: the {'services' if is_plural else 'service'} {listed(names)} {joined(verbs)}."


def assumed_recovery(assumptions: Sequence[Assumption]) -> Iterator[str]:
    """Yield how routes were assumed to react to failures that have no recovery table."""
    if modes := [_RECOVERY_MODES[condition] for condition, _ in assumptions if condition in _RECOVERY_MODES]:
        yield f"Assumed: {joined(modes, 'or')}."

"""Words what a verdict assumes, for the list ``Assumed``.

Each condition that a proof can assume has one sentence, which says what an operator must check. To add a condition,
name it in `Proof.assumed`, add its row to `CONDITIONS`, and run ``scripts/generate/write_references.py``. The short
verdict prints its sentence, unless the row has `is_general`.

A proof must not rest on a condition that its own input contradicts. So every condition is in one of two places:

- `tests/report/test_premises.py` names a test in which an input contradicts it, and the proof goes.
- `UNSTATED` gives the reason why no input can state the opposite.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterator, Sequence
from typing import Final, NamedTuple

from momlint.base.phrasing import counted, joined, listed
from momlint.findings import Proof, Report
from momlint.findings.folded import abridged
from momlint.findings.verdict import ACCEPTED_EXEMPTIONS, BASE_RUNS, WRITTEN_ONLY, State, Status, Unshown, Verdict
from momlint.report.entries import Names
from momlint.report.worded_verdict import Caveat, sentence

#: What a verdict assumes even if it proves no requirement, because its findings rest on it.
_OF_READERS: Final = ("default-stage", "joined-deployments", "registry-modules", BASE_RUNS)
_RECOVERY_MODES: Final = ("after-failure-heal", "after-failure-keep")
#: The short verdict names the failover targets of this many brokers.
_MAX_FAILOVERS: Final = 2

#: The singular and plural verb phrase for each condition of a link, in the order in which a message needs them.
LINK_CONDITIONS: Final = {
    "start": ("can start", "can start"),
    "connect": ("can connect", "can connect"),
    "login": ("can log in", "can log in"),
    "permission": ("may read and write its topics", "may read and write their topics"),
    "filter": ("has a filter that matches its messages", "have filters that match their messages"),
    "accept": ("has a target that accepts its messages", "have targets that accept their messages"),
}
#: The singular and plural verb phrase for each condition of a client, in the order in which it needs them.
CLIENT_CONDITIONS: Final = {
    "client-connect": ("can connect", "can connect"),
    "client-network": ("has a network path to its broker", "have a network path to their brokers"),
    "client-port": ("uses a port that accepts it", "use ports that accept them"),
    "client-tls": ("has the TLS settings that its broker expects", "have the TLS settings that their brokers expect"),
    "client-sasl": ("uses a SASL security protocol", "use a SASL security protocol"),
    "client-advertised": ("reaches the advertised addresses", "reach the advertised addresses"),
    "client-login": ("can log in", "can log in"),
    "client-permission": ("has permission for its topics and queues", "have permission for their topics and queues"),
    "client-group": ("may join its consumer group", "may join their consumer groups"),
    "client-binding": ("binds a queue to the topic", "bind queues to the topic"),
    "client-writes": ("writes the required topics", "write the required topics"),
    "client-reads": ("reads the required topics", "read the required topics"),
    "client-acks": ("waits for all in-sync replicas (`acks=all`)", "wait for all in-sync replicas (`acks=all`)"),
    "client-persistence": ("sends persistent messages", "send persistent messages"),
    "client-confirms": ("waits for publisher confirms", "wait for publisher confirms"),
    "client-acknowledgement": ("acknowledges what it has handled", "acknowledge what they have handled"),
    "client-qos": ("uses QoS 1 or 2", "use QoS 1 or 2"),
    "client-session": ("keeps its session when it reconnects", "keep their sessions when they reconnect"),
    "client-members": (
        "has learnt the addresses of the other servers before a failure",
        "have learnt the addresses of the other servers before a failure",
    ),
    "client-failover": ("can also use its failover broker", "can also use their failover brokers"),
}
#: The conditions for which the list of settings always stands.
LISTED_AS_SETTINGS: Final = frozenset({"changed-defaults", "topics-as-designed", "queues-as-designed"})
#: The conditions that need more than their settings. A setting replaces any other in the verdict.
KEPT_BESIDE_SETTINGS: Final = frozenset({"mirror-workers"})

#: The conditions that no input can contradict, by the reason.
UNSTATED: Final = {
    "It restates a key of the input. With another value, the checks follow that value, and assume it instead": """
        after-failure-heal after-failure-keep best-uplink hop-limits loop-detection deduplication links-return
        stated-images""",
    "It is assumed only where the input is silent. Once the input states the fact, the checks use that": """
        computed-routes clusters-are-hubs external-addresses written-only
        groups-are-racks shared-store brokers-stay-up designed-zones bound-objects started-together
        guessed-values release-name release-namespace kubernetes-version api-versions unknown-values sample-settings
        default-stage certificate-names local-libraries other-logins""",
    "It records that the user has accepted a finding. Without that, the finding withholds the proof": """
        accepted-cycles accepted-labels accepted-exemptions""",
    "It concerns the order of events, the traffic or the state of a running system, which no file describes": """
        first-connection idle-fallbacks links-catch-up backup-in-sync copies-caught-up existing-consumers
        mirrors-synchronised racks-before-topics balanced-spread ready-members clients-rescheduled
        standby-backlog topics-before-clients base-runs empty-lookups values-combinations""",
    "It asks an operator to act, and so holds whatever the files say": """
        links-are-returned links-move steady-bindings fewer-copies scripts-are-run copied-secrets""",
    "It is a setting or a program that a design needs. Beside broker files, the checks read those instead": """
        bridge-acls connector-changes-keys connector-merges-topics connector-runs-link
        jetstream-source jetstream-origin three-brokers""",
    "No key of a topology file states it, and it is made only of a file without broker files": """
        standby-latency one-hub no-peers""",
    "It is in the code of a client, or of a service that has no settings for it": """
        each-address client-binding""",
    "It concerns a system outside the input": """
        external-backlogs external-database external-brokers-stay-up kafka-controllers lock-manager outside-settings
        joined-deployments managed-kafka registry-modules remote-add-ons one-kubernetes-cluster external-as-designed""",
}


def assumed_by_claims(report: Report, names: Names) -> list[Caveat]:
    """Return a sentence for each assumption of a verdict that claims something."""
    verdict, proof = report.verdict, report.proof
    conditions = {condition for condition, _ in verdict.assumptions}
    conditions.update(proviso for claim in proof.claims for proviso in claim.provisos)
    if verdict.coverage.covered:
        conditions.add("outside-settings")
    conditions -= _stated_elsewhere(report)
    return [
        *map(Caveat, _of_links(dict(verdict.assumptions), names)),
        *map(Caveat, _of_clients(report, names)),
        *_sentences(report, conditions - LINK_CONDITIONS.keys() - CLIENT_CONDITIONS.keys(), names),
    ]


def assumed_by_findings(report: Report, names: Names) -> list[Caveat]:
    """Return a sentence for each assumption that matters to a verdict without claims."""
    conditions = {name for name in _OF_READERS if name in report.proof.assumed}
    if report.verdict.coverage.covered:
        conditions.add("outside-settings")
    if names.is_full:
        conditions.update(condition for condition, _ in report.verdict.assumptions if condition in _RECOVERY_MODES)
    return [*_sentences(report, conditions, names)]


def _stated_elsewhere(report: Report) -> set[str]:
    """Return the conditions that another list states, or that the files settle."""
    verdict, topologies = report.verdict, report.proof.guarantees
    stated = {ACCEPTED_EXEMPTIONS}
    if verdict.status is Status.PROVED:
        stated |= LISTED_AS_SETTINGS | ({setting.condition for setting in verdict.settings} - KEPT_BESIDE_SETTINGS)
        if topologies:
            stated.update(set.intersection(*(set(topology.settled) for topology in topologies)))
    else:
        stated.add("changed-defaults")  # Only a proof lists its settings.
    return stated


def _sentences(report: Report, conditions: Collection[str], names: Names) -> Iterator[Caveat]:
    guesses = _guesses(report.verdict)
    wordings = {condition: CONDITIONS[condition] for condition in sorted(conditions, key=[*CONDITIONS].index)}
    of_routing = {condition: wording.brokers_do for condition, wording in wordings.items() if wording.brokers_do}
    # Several topologies may recover in different ways, which one sentence would confuse.
    if len(of_routing) > 1 and not (names.is_full or of_routing.keys() >= set(_RECOVERY_MODES)):
        yield Caveat(f"Brokers {joined([*of_routing.values()])}.")
        wordings = {condition: wording for condition, wording in wordings.items() if condition not in of_routing}
    for condition, wording in wordings.items():
        reason = f" {wording.reason}." if names.is_full else ""
        if clauses := guesses.get(condition):
            shown = clauses if names.is_full or len(clauses) == 1 else [wording.sentence]
            yield from (Caveat(sentence(clause) + reason) for clause in shown)
        elif wording.lists and (subjects := _subjects(report.proof, condition)):
            named = names.brokers(subjects) if wording.lists == "names" else names.listed(subjects, plain=True)
            yield Caveat(f"{wording.sentence}: {named}.{reason}")
        else:
            yield Caveat(f"{wording.sentence}.{reason}", wording.is_general)


def _subjects(proof: Proof, condition: str) -> list[str]:
    if condition == WRITTEN_ONLY:
        return sorted(set(proof.written_only))
    if condition == "bound-objects":
        return sorted(set(proof.assumed_objects))
    details = proof.assumed_details
    return sorted(detail.subject for detail in details if detail.condition == condition and detail.subject)


def _guesses(verdict: Verdict) -> dict[str, list[str]]:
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


def failovers(report: Report, names: Names) -> Iterator[Caveat]:
    """Say once where the clients of all entries must move. The full verdict says that on the line of each entry."""
    moves = [move for topology in report.proof.guarantees for move in topology.failovers]
    if names.is_full or not moves:
        return
    roles = {move.role for move in moves}
    clients = roles.pop() if len(roles) == 1 else "clients"
    ways = [*dict.fromkeys((move.broker, move.targets) for move in moves)]
    brokers = [*dict.fromkeys(broker for broker, _ in ways)]
    if len(brokers) == len(ways) <= _MAX_FAILOVERS:
        clauses = [f"from `{broker}` to {names.any_broker(targets)}" for broker, targets in ways]
        yield Caveat(sentence(f"{clients} fail over {joined(clauses)}"))
    else:
        yield Caveat(sentence(f"{clients} at {names.brokers(brokers)} fail over as `takeover` says"))


def _of_links(links_of: dict[str, int], names: Names) -> Iterator[str]:
    """Yield the conditions of links. Those that equally many links need share a sentence."""
    verbs_by_links: dict[int, list[str]] = defaultdict(list)
    for condition, (singular, plural) in LINK_CONDITIONS.items():
        if links := links_of.get(condition):
            verbs_by_links[links].append(singular if links == 1 else plural)
    sentences = [f"{counted(links, 'link')} {joined(verbs)}." for links, verbs in verbs_by_links.items()]
    if sentences and not names.is_full:
        sentences = [" ".join(sentences)]
    for text in sentences:
        yield f"{text} `momlint inspect` shows which."


def _of_clients(report: Report, names: Names) -> Iterator[str]:
    """Yield the conditions of the clients that a claim concerns. Those of the same clients share a sentence."""
    conditions_of: dict[str, set[str]] = defaultdict(set)
    for requirement in abridged(report.verdict.requirements):
        if requirement.clients and requirement.state is State.HOLDS:
            for client in requirement.clients:
                conditions_of[client.name].update(client.assumed)
    for name, parts in report.proof.reaching:
        if not {*Unshown}.isdisjoint(parts):  # They specify which parts of the connection are assumed.
            conditions_of[name].discard("client-connect")
        conditions_of[name].update(parts)
    verbs_by_clients: dict[Sequence[str], list[str]] = defaultdict(list)
    for condition, (singular, plural) in CLIENT_CONDITIONS.items():
        if clients := tuple(sorted(name for name, assumed in conditions_of.items() if condition in assumed)):
            verbs_by_clients[clients].append(plural if len(clients) > 1 else singular)
    for alike, verbs in verbs_by_clients.items():
        yield f"The {'services' if len(alike) > 1 else 'service'} {names.listed(alike)} {joined(verbs)}."


class Wording(NamedTuple):
    """The `sentence` of a condition, and the `reason` that ``--verbose`` adds.

    A sentence that `lists` subjects ends with them. ``names`` are put in backticks, and ``phrases`` are not.
    """

    sentence: str
    reason: str
    lists: str = ""
    #: Whether every system of its kind needs it. `momlint.report.worded_verdict` defines the word.
    is_general: bool = False
    #: A verb phrase for the short verdict, which says in one sentence how the brokers route.
    brokers_do: str = ""


_OF_ROUTERS: Final = {
    "after-failure-heal": Wording(
        "Brokers compute new routes after a failure",
        "If yours keep their routes, set `failures.after_failure: keep`",
        brokers_do="compute new routes after a failure",
    ),
    "after-failure-keep": Wording(
        "Brokers keep their routes after a failure",
        "If yours compute new ones, set `failures.after_failure: heal`",
        brokers_do="keep their routes after a failure",
    ),
    "best-uplink": Wording(
        "An edge broker with several uplinks sends each message over the one with the shortest path",
        "If yours use only one of them, set `routing.uplinks`",
        brokers_do="take the best uplink",
    ),
    "computed-routes": Wording(
        "Brokers send each message along a shortest path",
        "The file does not name its product in `routing.product`, and has no routing tables",
        brokers_do="use shortest paths",
    ),
    "each-address": Wording(
        "A subscriber with a wildcard attaches to each matching address by name",
        "The routers take `#` and `*` as plain text",
    ),
    "multicast": Wording(
        "Each address with several subscribers has the distribution `multicast`",
        "With the default, `balanced`, only one subscriber gets each message",
    ),
    "no-peers": Wording(
        "Every node runs in the mode `router` or `client`",
        "The default mode is `peer`, and a router does not forward between two peers",
    ),
    "standby-latency": Wording(
        "A link is as fast at its standby address as at its first one",
        "The file gives the link only one latency",
        is_general=True,
    ),
}
_OF_LINKS: Final = {
    "first-connection": Wording(
        "Clients start publishing after the topics, queues and streams exist and any links have connected",
        "A broker keeps nothing for a link or a queue that it does not know yet",
        is_general=True,
    ),
    "accepted-loops": Wording(
        "No client publishes a topic that enters a loop whose finding you have suppressed",
        "Such a message would circle for ever",
    ),
    "accepted-cycles": Wording(
        "The brokers' loop prevention stops messages on each cycle whose finding you have suppressed",
        "No filter stops them",
    ),
    "accepted-labels": Wording(
        "Each label whose finding you have suppressed names a real place of its own",
        "It looks like a placeholder, or like another spelling of a label",
        lists="phrases",
    ),
    "sessions-replicated": Wording(
        "EMQX keeps each durable session on enough nodes to outlast the covered failures",
        "The number of replicas depends on its edition, and on the nodes that ran when the cluster first started",
    ),
    ACCEPTED_EXEMPTIONS: Wording(
        "The routes of each suppressed MOM506 need not deliver in its scenario", "The scenario leaves them no path"
    ),
    "deduplication": Wording(
        "The receiver of each `deduplicated` link drops every message that it has already seen",
        "Otherwise subscribers get a message once for each path",
    ),
    "one-copy-per-link": Wording(
        "Each Mosquitto broker whose link has overlapping filters runs a version before 2.1",
        "Later ones send a copy for each matching filter (see `version`)",
    ),
    "idle-fallbacks": Wording(
        "No message expires or is rejected while its link works",
        "It would then take a fallback, such as a dead-letter route",
        is_general=True,
    ),
    "hop-limits": Wording("Each broker enforces the hop limits of its links", "Only those limits end a cycle"),
    "loop-detection": Wording("Loop detection is on at each broker of a cycle", "Nothing else ends the cycle"),
    "clusters-are-hubs": Wording(
        "On each link without `kind` between a server and a cluster, the server is the leaf node",
        "NATS forwards differently in the two directions of a leaf connection",
    ),
    "one-hub": Wording("Each leaf node connects to one hub at a time", "A second hub would add a path"),
    "leaf-release": Wording(
        "Each NATS leaf node with denied imports runs 2.15.3 or later", "The proof uses the filters of that release"
    ),
    "hub-release": Wording(
        "Each NATS cluster that is the hub of a leaf cluster runs 2.10.23 or later",
        "An older hub can miss a leaf cluster's messages if a client of that cluster subscribes to the same subject",
    ),
    "leaf-cluster-subscriptions": Wording(
        "No client of a NATS leaf cluster subscribes to a subject that this cluster must send to its hub",
        "Otherwise a hub cluster older than 2.10.23 can miss the messages of that subject",
    ),
    "links-move": Wording(
        "Each RabbitMQ cluster with a dynamic shovel or a federation link runs 4.3.3 or later. On an older release, "
        "you restart any of those that stays down after a node fails",
        "Older releases do not always move them to a working node",
    ),
    "steady-bindings": Wording(
        "No binding of a federated exchange changes just as its link loses its connection, or you restart that link",
        "RabbitMQ does not restart a link that was passing a binding to its upstream",
        is_general=True,
    ),
    "learnt-addresses": Wording(
        "Each NATS leaf node has connected before a failure, and can reach every address that its cluster advertises",
        "It fails over to one of those addresses",
    ),
    "links-return": Wording(
        "A link leaves its standby address once its first address works again",
        "If yours stay, set `returns: false` on them",
    ),
    "links-are-returned": Wording(
        "After a repair, someone moves each link back to its first address, for example by restarting it",
        "Its broker leaves it at the standby",
    ),
    "external-addresses": Wording(
        "No external address in the files belongs to one of the checked brokers",
        "If one does, name it under `hosts` in a topology file",
    ),
    "one-kubernetes-cluster": Wording(
        "Overlays and releases that dial each other by cluster-local names run in one Kubernetes cluster",
        "Such a name does not resolve in any other cluster",
    ),
    "external-as-designed": Wording(
        "Each external cluster has the servers and the topics that the design gives it",
        "No file shows their zones, replicas or retention",
    ),
    "external-backlogs": Wording(
        "An external broker keeps the messages for each `durable` link that reads from it",
        "No file shows its sessions and queues",
    ),
    "topic-names": Wording(
        "No topic's name has the alias of a cluster that it is mirrored to before a dot, as in `west.orders`",
        "MirrorMaker takes such a topic for a mirrored one, and skips it",
        is_general=True,
    ),
    "mirror-workers": Wording(
        "MirrorMaker has workers in several places, so that one still runs after each covered failure",
        "Nothing is mirrored without a worker",
    ),
    WRITTEN_ONLY: Wording(
        "No configuration confirms these parts of the topology file, so check that they work as written",
        "momlint has read no file that sets them up",
        lists="phrases",
    ),
}
_OF_DURABILITY: Final = {
    "persistent-messages": Wording(
        "Publishers send persistent messages, and wait for the broker to confirm each",
        "A broker may drop any other message",
    ),
    "durable-sessions": Wording(
        "The MQTT clients of durable topics use QoS 1 or 2, and their subscribers keep their sessions",
        "A broker queues nothing with QoS 0, and nothing for a clean session",
    ),
    "bridge-acls": Wording(
        "An access control list blocks the topics that each Mosquitto link denies, and no others",
        "The `topic` lines of a bridge cannot exclude a topic",
    ),
    "connector-changes-keys": Wording(
        "A connector or another client runs each link that renames a part of a routing key",
        "A federation link cannot change a routing key, and a shovel can only replace the whole key",
    ),
    "connector-merges-topics": Wording(
        "A connector or another client runs each link whose filter has a wildcard and `to`",
        "A Mosquitto bridge cannot give one name to several topics",
    ),
    "connector-runs-link": Wording(
        "A connector or another client runs each link that has a key which no bridge implements",
        "`render --to compose` names each such key",
    ),
    "link-settings": Wording(
        "Each link has the settings that its keys stand for", "The product's defaults give a link other properties"
    ),
    "failover-clients": Wording(
        "After a failover, consumers start at the earliest record",
        "They have no offsets at the other cluster, and would skip what it already holds",
    ),
    "brokers-stay-up": Wording(
        "The brokers keep running while a link is down", "The file tolerates neither their loss nor their restart"
    ),
    "records-kept": Wording(
        "The retention of each topic without `max_outage` is longer than the longest outage",
        "Kafka deletes old records, even if they are not yet mirrored or read",
    ),
    "queues-have-room": Wording(
        "Each queue of a topic without `max_outage` has room for all the messages that wait during an outage",
        "A full queue drops or refuses messages",
    ),
    "subscriber-backlogs": Wording(
        "The brokers keep these messages for a subscriber that is away",
        "momlint does not know the limits of their queues",
        lists="phrases",
    ),
    "offsets-kept": Wording(
        "The `offsets.retention.minutes` of these clusters is longer than `max_outage`",
        "A consumer group that is away for longer loses its position",
        lists="names",
    ),
    "declared-traffic": Wording(
        "Only the declared messages wait during an outage, at no more than their `rate`",
        "Any other message that a link forwards takes room in its queue",
        is_general=True,
    ),
    "links-catch-up": Wording(
        "Each link delivers its backlog before the next outage, and subscribers keep reading",
        "The sums cover one outage, which starts with empty queues",
        is_general=True,
    ),
    "no-byte-limit": Wording(
        "No queue reaches a limit in bytes",
        "momlint does not know the size of a message",
        is_general=True,
    ),
    "backlog-limits": Wording(
        "Each queue keeps as much as the `backlog` of its link states", "The sums rely on those limits"
    ),
    "default-limits": Wording(
        "No queue limit or retention is below its default, unless `render` writes it so",
        "The defaults are enough for `max_outage`, so `You must set` omits them",
        is_general=True,
    ),
    "orderly-restart": Wording(
        "Each broker that saves its messages only at intervals gets time to shut down",
        "A crash or a kill loses the messages since the last save",
    ),
    "jetstream-source": Wording(
        "A JetStream source copies the subjects of each `durable` link into a stream at its target",
        "A gateway or a leaf connection keeps no messages",
    ),
    "jetstream-origin": Wording(
        "Each stream is created in the cluster that the file gives it", "JetStream otherwise chooses the cluster itself"
    ),
    "jetstream-clients": Wording(
        "Publishers wait for JetStream to acknowledge each message, and send it again otherwise",
        "A plain publication is lost if no stream takes it",
    ),
    "standby-backlog": Wording(
        "A standby broker accepts the queued messages that a bridge sends to it after a failover",
        "The bridge sends them only once",
        is_general=True,
    ),
    "standby-subscriptions": Wording(
        "Each `takeover` target has the queue, stream or session of each durable subscriber before a failure",
        "Otherwise it keeps nothing for that subscriber",
    ),
}
_OF_CLUSTERS: Final = {
    "acks-all": Wording("Kafka producers use `acks=all`", "Otherwise one replica acknowledges a record alone"),
    "backup-in-sync": Wording(
        "Each replicating backup has caught up with its primary before a failure",
        "It does not take over before that",
        is_general=True,
    ),
    "backup-vote": Wording(
        "A majority of the other primaries is up when a backup takes over", "The backup needs their votes"
    ),
    "copies-caught-up": Wording(
        "The other replicas have caught up before a server restarts without its data",
        "They then hold the only copy of its messages",
        is_general=True,
    ),
    "topics-as-designed": Wording(
        "Kafka's internal and mirrored topics have the `replicas` and `min_insync_replicas` of their entry",
        "Kafka and MirrorMaker have their own defaults for them",
    ),
    "queues-as-designed": Wording(
        "The queues of federation links and shovels are quorum queues with the `replicas` of their entry",
        "A classic queue stops with its node",
    ),
    "changed-defaults": Wording(
        "The brokers have each setting under `You must set`", "The product's defaults do not give what is proved"
    ),
    "three-brokers": Wording(
        "Each Kafka cluster that is written as one broker has at least three",
        "Kafka and MirrorMaker create their own topics with three replicas by default",
        lists="names",
    ),
    "fewer-copies": Wording(
        "Where a cluster has fewer servers than `replicas`, you lower the number of replicas",
        "A server holds at most one replica",
        lists="phrases",
    ),
    "fewer-insync-replicas": Wording(
        "Your Kafka release accepts writes to a topic with fewer replicas than `min.insync.replicas`",
        "Older releases refuse them",
    ),
    "outside-zones": Wording(
        "Each broker without a `zone` stays up when a zone is lost", "Give it a `zone` to check its loss", lists="names"
    ),
    "outside-sites": Wording(
        "Each broker without a `site` stays up when a site is lost", "Give it a `site` to check its loss", lists="names"
    ),
    "external-database": Wording(
        "The brokers' database stays available and keeps its data", "The brokers store their messages there"
    ),
    "kafka-controllers": Wording(
        "A majority of the Kafka controllers outside these files stays up", "A partition gets no new leader without it"
    ),
    "managed-kafka": Wording(
        "Each managed Kafka cluster has the replicas, zones and defaults that its service documents",
        "The service runs the brokers and their controllers",
    ),
    "existing-consumers": Wording(
        "Every JetStream consumer is created before a failure",
        "A failure can stop the meta group, which creates consumers",
        is_general=True,
    ),
    "lock-manager": Wording(
        "The lock manager of each primary and its backup stays available", "A backup needs the lock to take over"
    ),
    "mirrors-synchronised": Wording(
        "The mirrors of each classic RabbitMQ queue are synchronised before a failure",
        "An unsynchronised mirror lacks the earlier messages",
        is_general=True,
    ),
    "nodes-joined": Wording(
        "All RabbitMQ nodes have joined their cluster before a queue is declared",
        "A quorum queue gets replicas only on the nodes that have joined (see `target_cluster_size_hint`)",
        is_general=True,
    ),
    "racks-before-topics": Wording(
        "Every broker had its `broker.rack` before the topics were created, and no topic was reassigned",
        "Kafka spreads replicas over the racks only when it creates a partition",
        is_general=True,
    ),
    "designed-zones": Wording(
        "Each server runs in the zone that the design gives it", "The brokers' files do not show where a server runs"
    ),
    "designed-sites": Wording(
        "Each server runs at the site that the design gives it", "The brokers' files do not show where a server runs"
    ),
    "scripts-are-run": Wording(
        "You run these set-up scripts yourself, because no service does",
        "The brokers lack what a script creates until it has run",
        lists="names",
    ),
    "topics-before-clients": Wording(
        "No client uses a topic before the files have created it",
        "With `auto.create.topics.enable`, a broker would create it with the default replicas",
    ),
    "groups-are-racks": Wording(
        "The Kafka brokers of each entry of `groups` share a `broker.rack`, which no other broker has",
        "The proof takes each group for one rack",
    ),
    "shared-store": Wording(
        "A primary and its backup mount the same persistent volume", "The backup reads the primary's journal"
    ),
    "zookeeper": Wording(
        "A majority of the ZooKeeper servers stays up and keeps its data", "Kafka elects no leaders without it"
    ),
}
_OF_DEPLOYMENTS: Final = {
    BASE_RUNS: Wording(
        "The base revision is what runs now, and the running brokers have no changes outside these files",
        "momlint judges each edit against that revision",
    ),
    "brokers-start": Wording(
        "The brokers start with their settings",
        "momlint does not validate all of them",
        is_general=True,
    ),
    "bound-objects": Wording(
        "Applications declare what the RabbitMQ bindings need and the files lack",
        "A binding without its exchange or queue routes nothing",
        lists="phrases",
    ),
    "other-logins": Wording(
        "A login that was not read may use the required topics",
        "No `KafkaUser` in the files has these rights",
    ),
    "copied-secrets": Wording(
        "Someone copies the Secrets of each mirror's source to the mirror's site, and again when they are renewed",
        "A mirror with an outdated certificate stops, although it shows Ready",
    ),
    "certificate-names": Wording(
        "Each certificate that the repository lacks has the name of its file",
        "That name is the login, whose grants the proof uses",
    ),
    "balanced-spread": Wording(
        "The brokers' pods are still spread evenly",
        "Kubernetes does not restore the spread after a scale-down",
        is_general=True,
    ),
    "machine-for-each-member": Wording(
        "Kubernetes has at least as many machines as the cluster has pods",
        "If it has fewer, state their number in `failures.domains`",
    ),
    "separate-machines": Wording(
        "No two servers of a cluster run on the same machine",
        "They would fail together; to check their placement, tolerate `machines: 1`",
    ),
    "ready-members": Wording(
        "An evicted pod reports ready only when its replicas have caught up",
        "Kubernetes evicts the next pod as soon as it does",
        is_general=True,
    ),
    "stop-hook": Wording(
        "The operator's `preStop` hook has time to hold an evicted node until each of its queues can spare it",
        "Kubernetes kills the pod when its grace period ends",
    ),
    "clients-rescheduled": Wording(
        "Kubernetes has room to restart lost services and mirroring workers on another machine",
        "momlint checks only the placement of the brokers",
        is_general=True,
    ),
    "external-brokers-stay-up": Wording(
        "No external broker runs on these machines or in these zones", "It would fail together with them"
    ),
    "default-cleanup": Wording(
        "A topic without its own `cleanup.policy` has `delete`", "The files do not show the default of its brokers"
    ),
    "stated-images": Wording(
        "Each private image holds the product that `images` names for it", "momlint does not open images"
    ),
    "started-together": Wording("Compose files in one folder run together", "Their services use each other's names"),
    "outside-settings": Wording(
        "Function code, organisation policies and permissions boundaries block no message", "momlint has not read them"
    ),
    "default-stage": Wording(
        "Each Serverless Framework service is deployed in its default stage",
        "Another stage may have other links; to check it, pass `--var stage=NAME`",
    ),
    "joined-deployments": Wording(
        "Stacks whose names or exports match are deployed together, in one account and region",
        "momlint has followed the links between them",
    ),
    "registry-modules": Wording(
        "The modules of terraform-aws-modules create what their inputs say", "momlint has not read their source"
    ),
    "guessed-values": Wording("The charts are installed with the guessed values", "The files do not give them"),
    "release-name": Wording("The releases have the guessed names", "A chart names its services after the release"),
    "release-namespace": Wording("The releases are in the namespace `default`", "The files name no other"),
    "kubernetes-version": Wording(
        "The clusters run the guessed Kubernetes versions", "The charts' output depends on the version"
    ),
    "api-versions": Wording(
        "The clusters have only the APIs that Helm assumes by default", "The charts' output depends on the APIs"
    ),
    "empty-lookups": Wording(
        "The charts' calls of `lookup` find nothing in the cluster", "momlint renders them without a cluster"
    ),
    "unknown-values": Wording(
        "The values that the files do not show do not change what the charts deploy", "momlint renders without them"
    ),
    "local-libraries": Wording(
        "The published library charts equal their folders in the repository", "momlint downloads no chart"
    ),
    "sample-settings": Wording("The real settings files equal their samples", "The repository has only the samples"),
    "values-combinations": Wording(
        "The charts are installed with no other combination of the values files", "momlint has not rendered the others"
    ),
    "remote-add-ons": Wording("Remote add-ons change no broker or client", "momlint has not fetched them"),
}
#: The conditions that concern no single link or client, in the order of the verdict.
CONDITIONS: Final = _OF_ROUTERS | _OF_LINKS | _OF_DURABILITY | _OF_CLUSTERS | _OF_DEPLOYMENTS

"""Adds to the verdict what the checks of brokers and clients have established, covered and assumed.

For example, the files may not show whether a bridge can log in. The verdict then lists that condition as assumed, with
the number of links that need it.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Sequence
from typing import TYPE_CHECKING, Final

from momlint.base.hosts import CLUSTER_NETWORK, MULTI_CLUSTER, service_of
from momlint.base.phrasing import phrase
from momlint.checking.adjusting import topology_parts
from momlint.checking.options import Options
from momlint.checking.results import FileResult, add_problem, add_proof
from momlint.findings import CheckedRequirement, Position, Proof, ProvedStatement, Span
from momlint.findings.census import CensusEntry, WorkloadOutcome, WorkloadRole
from momlint.findings.verdict import Condition, EngineUse, Limit, Property, ReachingClient, Standing, add_engine_use
from momlint.model.facts.stores import MANAGED_KAFKA
from momlint.model.network.applications import client_id_of, link_sessions
from momlint.model.network.broker import Broker
from momlint.model.opened import Opened, real_location
from momlint.model.topology.load import section_place
from momlint.readers.inputs.opened import OpenedDeployment
from momlint.readers.products.registry import PRODUCTS
from momlint.rules.interface import FleetServices
from momlint.source.gaps import Effect, gap

if TYPE_CHECKING:
    from momlint.model.facts.clients import ClientHop
    from momlint.model.network.network import Network
    from momlint.model.topology.load import LoadedTopology
    from momlint.readers.formats.model import Service


#: A link of a topology file states none of these.
_OF_DECLARED_LINKS: Final = (Condition.START, Condition.CONNECT, Condition.LOGIN)


def add_claims(result: FileResult, opened: Opened) -> None:
    """Add the claims and the assumptions of each network. A service that uses several products counts once."""
    hops: list[ClientHop] = []
    for loaded, part in topology_parts(result, opened):
        if loaded.index not in opened.joined:
            continue
        network = opened.joined[loaded.index].network
        hops += network.client_hops
        result.proof.limits |= _omitted_replicas(network)
        for broker in network.brokers.values():
            if broker.checked:
                add_proof(result.proof, Proof(inside=dict(broker.checked), assumed_objects=broker.assumed_objects))
        if assumed := {condition: 0 for broker in network.brokers.values() for condition in broker.assumed}:
            add_proof(result.proof, Proof(assumed=assumed))
        if loaded.topology is not None:
            nodes = sum(not broker.external for broker in loaded.topology.brokers)
            add_proof(result.proof, counted_servers(network, nodes, _only_requested(opened)))
            inner_nodes = sum(broker.part_of is not None for broker in loaded.topology.brokers)
            add_proof(result.proof, Proof(inner_nodes=inner_nodes))
        if part.checked and (links := _links_between_projects(network, opened)):
            add_proof(result.proof, Proof(assumed={"one-kubernetes-cluster": links}))
        for checked in part.checked:
            if loaded.content is not None:
                from momlint.deployments.link_claims import proof_of_links

                add_proof(result.proof, proof_of_links(loaded.content, has_other_claims=bool(checked)))
            elif Property.DELIVERY in checked:
                add_proof(result.proof, Proof(assumed=assumed_for_delivery(loaded, network)))
    if hops:
        add_proof(result.proof, proof_of_clients(hops))


def _links_between_projects(network: Network, opened: Opened) -> int:
    """Count the brokers that dial a pod of another project by a name that works only inside one Kubernetes cluster."""
    workloads = opened.workloads if isinstance(opened, OpenedDeployment) else {}
    callers = set()
    # A mirror also resolves the names that identify its clusters. Its sessions have those that it dials.
    mirrors = {client_id_of(broker.id): broker.id for broker in network.brokers.values() if link_sessions(broker)}
    for (owner, host, _), resolution in network.peers.resolutions.items():
        if client_id_of(owner) in mirrors:
            continue
        caller = mirrors.get(owner, owner)
        source = workloads.get(caller) if caller in network.brokers else None
        if source is None or source.pod is None or resolution.kind not in ("found", "foreign"):
            continue
        for id_ in network.brokers.keys() & resolution.targets:
            target = workloads.get(id_)
            if target is None or network.brokers[id_].project == network.brokers[caller].project:
                continue
            if is_local_name(host, target):
                callers.add(caller)
    return len(callers)


def is_local_name(host: str, target: Service) -> bool:
    """Return whether a host leads to a pod only from inside its Kubernetes cluster."""
    if target.pod is None or host.endswith(MULTI_CLUSTER):
        return False
    local_names = target.networks.get(f"{CLUSTER_NETWORK}/{target.pod.namespace.name}", ())
    return host in local_names or service_of(host, "")[0] in local_names


def _omitted_replicas(network: Network) -> set[Limit]:
    """Return a limit for each link address that may also lead to a replica which was not followed."""
    limits = set()
    for broker in network.brokers.values():
        for address in broker.addresses():
            if not network.peers.resolution(broker, address).omits_replicas:
                continue
            target = network.peers.target(broker, address) or network.peers.foreign(broker, address)
            if target is not None and not target.settings.may_share_state:
                limits.add(Limit("other-replicas", (address.host,)))
    return limits


def proof_of_clients(hops: Sequence[ClientHop]) -> Proof:
    """Return the services that reach all their brokers, and count the names that a grant permits them.

    An unknown client or name is neither claimed nor a gap. A right that nothing restricts proves nothing.
    """
    permitted: Counter[str] = Counter()
    unreached = {hop.client for hop in hops if not hop.is_reached}
    assumed: dict[str, set[str]] = {}
    is_faulty = False
    for hop in hops:
        standings = [name.standing for name in hop.names]
        is_faulty |= Standing.BROKEN in (*standings, *(condition.standing for condition in hop.conditions))
        if hop.grants_at is not None and (count := standings.count(Standing.MET)):
            permitted[hop.client] += count
        if hop.client not in unreached:
            assumed.setdefault(hop.client, set()).update(_assumed_of(hop))
    is_start_assumed = any(hop.start and hop.start.standing is Standing.ASSUMED for hop in hops)
    return Proof(
        clients=len(permitted),
        client_names=permitted.total(),
        services=len({hop.client for hop in hops if hop.has_broker}),
        reaching=tuple(ReachingClient(name, tuple(sorted(conditions))) for name, conditions in assumed.items()),
        assumed={"brokers-start": 0} if assumed and is_start_assumed else {},
        checked=frozenset([Property.CLIENT_ACCESS] if permitted or assumed or is_faulty else []),
    )


def _assumed_of(hop: ClientHop) -> list[str]:
    assumed = [part.value for condition in hop.conditions for part in condition.unshown]
    if any(entry.condition is Condition.LOGIN and entry.standing is Standing.ASSUMED for entry in hop.conditions):
        assumed.append("client-login")
    return assumed


def _only_requested(opened: Opened) -> set[str]:
    """Return the ids of the brokers of which the files have only objects, such as topics, and no server or setting."""
    workloads = opened.workloads if isinstance(opened, OpenedDeployment) else {}
    absent = set()
    for id_, service in workloads.items():
        container = service.container
        has_server = container.paths or container.environment or container.command or container.is_process
        if service.unmanaged and container.requests and not has_server:
            absent.add(id_)
    return absent


def counted_servers(network: Network, nodes: int, absent: Collection[str] = ()) -> Proof:
    """Count the servers of each product, and their topics and queues. They run `nodes` brokers of the topology.

    The brokers whose ids are `absent` have no known server.
    """
    peers = network.peers
    cluster_of = {node: cluster for cluster in network.clusters for node in cluster.nodes}
    sizes: dict[tuple[str, str], int] = {}
    for broker in network.brokers.values():
        if broker.kind not in PRODUCTS or broker.family.is_client or broker.shares_nodes or not broker.nodes:
            continue
        title = broker.settings.distribution or PRODUCTS[broker.kind].title
        cluster = cluster_of.get(peers.name(broker.id, broker.nodes[0].key))
        if cluster and MANAGED_KAFKA in cluster.assumes:
            shows_brokers = cluster.is_size_known and not cluster.has_stand_ins
            sizes[title, cluster.name] = len(cluster.members) if shows_brokers else 0
        elif broker.id in absent:
            sizes[title, broker.id] = 0
        elif cluster:
            # A Kafka controller is no broker, but a NATS server without JetStream is one.
            controllers = sum(member.holds_nothing and not member.broker for member in cluster.members)
            sizes[title, cluster.name] = len(cluster.members) - controllers or controllers
        else:
            sizes[title, broker.id] = broker.replicas or 1
    servers: Counter[str] = Counter()
    for (title, _), size in sizes.items():
        servers[title] += size

    names = {(hop.node, name.kind, name.name) for hop in network.client_hops for name in hop.names if name.name}
    for cluster in network.clusters:
        names.update((cluster.name, "topic", store.name) for store in cluster.stores if store.is_topic)
    kinds = Counter(kind for node, kind, _ in names if node)
    return Proof(
        servers=dict(servers),
        server_nodes=nodes if servers else 0,
        named_topics=kinds["topic"],
        named_queues=kinds["queue"],
    )


def assumed_for_delivery(loaded: LoadedTopology, network: Network) -> dict[str, int]:
    """Count the links that need each assumed condition, in a topology with broker configuration."""
    from momlint.model.network.hops import HopOutcomes

    hops, with_standbys = HopOutcomes(network), network.peers.manifest.declares_failures
    assumed: Counter[str] = Counter()
    for link in network.all_links():
        for condition, outcome in hops.chain(link, with_standbys=with_standbys).items():
            if outcome.standing is Standing.ASSUMED:
                assumed[condition.value] += 1
        for other in link.route.assumes:
            assumed[other] += 1
    if network.peers.manifest.declares_links and (declared := _declared_links(loaded, network)):
        assumed.update({condition.value: declared for condition in _OF_DECLARED_LINKS})
    if Condition.START.value not in assumed and _is_start_of_an_end_assumed(loaded, network):
        assumed["brokers-start"] = 0
    # A failover keeps every link of a pair working, also one that needs no store.
    pairs = (cluster for cluster in network.clusters if cluster.standbys and with_standbys)
    return {condition: 0 for cluster in pairs for condition in cluster.assumes} | dict(assumed)


def _is_start_of_an_end_assumed(loaded: LoadedTopology, network: Network) -> bool:
    """Return whether a required route ends at a broker that may not start. Such a route need not cross any link."""
    from momlint.readers.checks.hops.remote import Remotes
    from momlint.readers.checks.hops.starting import start_of

    assert loaded.topology is not None
    ends: set[int] = set()
    for topic in loaded.topology.topics:
        if topic.routes:
            ends.update(topic.publishers, topic.subscribers, (queue.broker for queue in topic.queues))
    remotes = Remotes(network.peers)
    running = (broker for end in ends for broker in remotes.running(loaded.topology.brokers[end].id))
    start = start_of(running, network.outcomes)
    return start is not None and start.standing is Standing.ASSUMED


def _declared_links(loaded: LoadedTopology, network: Network) -> int:
    """Count the links that a topology file adds to the broker configuration."""
    assert loaded.topology is not None
    configured = {file for broker in network.brokers.values() for file, _ in broker.texts}
    return sum(loaded.file_of(link.place) not in configured for link in loaded.topology.links)


def count_scenarios_once(
    result: FileResult, opened: OpenedDeployment, options: Options, services: FleetServices
) -> FileResult:
    """Count a failure scenario once, even if several parts of the network have checked it."""
    if result.proof.scenarios and not result.summary.undecided and len(opened.network_parts) > 1:
        from momlint.checking.shared_scenarios import repeated_scenarios

        result.proof.scenarios -= repeated_scenarios(opened.network_parts)
    return result


def add_census(result: FileResult, opened: OpenedDeployment, options: Options, services: FleetServices) -> FileResult:
    """Record the state of each workload."""
    result.census = census_of(opened)
    return result


def report_unread_services(
    result: FileResult, opened: OpenedDeployment, options: Options, services: FleetServices
) -> FileResult:
    """Add a gap if a deployment has services and none of them was read, so that no verdict calls it proved."""
    if result.proof.services or not (result.summary.complete and result.summary.deployments):
        return result
    for entry in result.census:
        # Only a chart, an overlay or a manifest that was not read has a step. A hidden address has none.
        if entry.role is WorkloadRole.CLIENT and entry.outcome is WorkloadOutcome.UNREAD and entry.advice:
            start = Position(entry.line, 1)
            message = phrase("services-not-read", why=entry.reason)
            problem = gap(Span(start, start), message, entry.advice, file=entry.file, effect=Effect.CLIENTS)
            add_problem(result, problem, entry.file, options)
            result.proof.gaps, result.summary.complete = (*result.proof.gaps, problem), False
            break
    return result


def count_unchecked_promises(
    result: FileResult, opened: OpenedDeployment, options: Options, services: FleetServices
) -> FileResult:
    """Record what a topology file states, if no broker of its deployment was read. No analyser has seen it."""
    description = opened.description
    if description is None or result.summary.complete or any(loaded.topology for loaded in opened.topologies):
        return result
    if opened.deployment is None or opened.deployment.is_supplement:
        return result
    for number, checked in enumerate(description.checked):
        if (model := checked.model) is None:
            continue
        for key in model.topics or ():
            file, span, _ = description.locate(section_place(number, "topics").below(key).key)
            requirement = CheckedRequirement(key, file, span, unchecked="no broker of its deployment was read")
            result.proof.requirements = (*result.proof.requirements, requirement)
        stated = {
            Property.DELIVERY: model.topics or model.subscriptions or model.queues,
            Property.SPECIFICATIONS: model.specs,
            Property.DESIGN: model.design,
        }
        result.proof.skipped |= {name for name, section in stated.items() if section}
        result.proof.with_requirements += any(stated.values())
    return result


def count_checked_queues(
    result: FileResult, opened: OpenedDeployment, options: Options, services: FleetServices
) -> FileResult:
    """Claim delivery for the queues that the linking has followed from their producers to their consumers."""
    count = 0
    for part in opened.joined.values():
        checked = sum(bool(queue.producers and queue.consumers) for queue in part.network.checked_queues)
        count += checked
        if checked and result.proof.with_delivery < result.proof.bridged:
            result.proof.with_delivery += 1
    if count:
        result.proof.claims[ProvedStatement("queue reaches its consumers", "queues reach their consumers")] = count
        result.proof.checked |= {Property.DELIVERY}
        add_engine_use(result.proof.engine_uses, [Property.DELIVERY], EngineUse())
    return result


def census_of(opened: Opened) -> list[CensusEntry]:
    """Return an entry for each broker and client of an input. The resources of a managed service are no workloads."""
    if not isinstance(opened, OpenedDeployment):
        return []
    deployment = opened.deployment
    brokers = {id_: broker for part in opened.joined.values() for id_, broker in part.network.brokers.items()}
    names = {id_: name for part in opened.joined.values() for id_, name in part.network.peers.names.items()}
    entries = [_broker_entry(opened, broker, names[id_]) for id_, broker in brokers.items() if broker.kind in PRODUCTS]
    if deployment is None:
        return entries
    name = "" if deployment.is_remainder else deployment.name
    return [entry._replace(deployment=name) for entry in (*entries, *deployment.census)]


def _broker_entry(opened: OpenedDeployment, broker: Broker, name: str) -> CensusEntry:
    """Describe a broker that a reader has expanded, at its workload or else at its configuration file."""
    file, line = broker.file, 1
    if service := opened.workloads.get(broker.id):
        file, span = real_location(opened, service.container.service.file, service.container.service.span)
        name, line = service.name, span.start.line
    outcome, reason = WorkloadOutcome.CHECKED, ""
    if service and service.unmanaged and service.container.declared:
        outcome, reason = WorkloadOutcome.PARTIAL, "a cloud service runs it"
    elif service and service.unmanaged:
        outcome, reason = WorkloadOutcome.PARTIAL, "these files configure it, but do not start it"
    elif not broker.is_fully_read:
        outcome, reason = WorkloadOutcome.PARTIAL, "some of its settings were not evaluated"
    elif service and not broker.ports_known and not (broker.shares_nodes or broker.family.is_client):
        outcome, reason = WorkloadOutcome.PARTIAL, "the files do not show all its ports"
    product = broker.settings.distribution or PRODUCTS[broker.kind].title
    return CensusEntry(name, WorkloadRole.BROKER, outcome, file=file, line=line, reason=reason, product=product)

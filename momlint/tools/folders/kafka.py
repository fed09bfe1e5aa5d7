"""Selects the parts of a Kafka plan that a target writes, and words what is the same for every target."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import Final, NamedTuple

from momlint.base.phrasing import counted, listed
from momlint.base.versions import Version
from momlint.model.facts.catalogues import catalogue_of
from momlint.plan.design import Design, Refusal, is_left_out
from momlint.plan.kafka.plan import kafka_plan
from momlint.plan.kafka.records import PlannedCluster, PlannedFlow
from momlint.plan.kafka.settings import cluster_refusals, flow_refusals
from momlint.readers.products.catalogues.checking import fault_of
from momlint.tools.folders.target import Refused

_CONFIG_VALUE: Final = re.compile(r"[A-Za-z0-9._:,*+-]+")
_USUAL_PORT: Final = 9092


class WrittenPlan(NamedTuple):
    """The `clusters` and `flows` that get files. `left_out` has the links that another program makes."""

    all_clusters: list[PlannedCluster]
    clusters: list[PlannedCluster]
    flows: list[PlannedFlow]
    left_out: list[str]

    @property
    def summary(self) -> str:
        """Return what the files hold."""
        brokers = counted(sum(len(cluster.servers) for cluster in self.clusters), "Kafka broker")
        links = {link.place for flow in self.flows for link in flow.links}
        return f"{brokers} and {counted(len(links), 'link')}" if links else brokers

    def notes(self) -> Iterator[str]:
        """Yield the sentences about what the files lack."""
        if self.left_out:
            yield f"The files leave out the links that another program makes: {listed(self.left_out)}."
            yield "Such a program logs in with the certificate of each cluster's applications."
        if alone := [each.name for each in self.clusters if len(each.servers) == 1 and not each.has_members]:
            without_servers = f"The design lists no servers for {listed(alone)}"
            yield f"{without_servers}, so each has one, and all its topics have one replica."
        for cluster in self.all_clusters:
            if cluster.is_external and cluster.topics:
                yield f"Create {listed([*cluster.topics])} at the external cluster `{cluster.name}` yourself."


def written_plan(design: Design, own_refusals: Callable[[Sequence[PlannedCluster]], Iterable[Refusal]]) -> WrittenPlan:
    """Return the plan of a design. `own_refusals` has those of the target. Raises `Refused` and `TooLarge`."""
    plan = kafka_plan(design)
    clusters = [cluster for cluster in plan.clusters if not cluster.is_external]
    refusals = [*cluster_refusals(design, plan.clusters), *own_refusals(clusters)]
    flows: dict[str, PlannedFlow] = {}
    left_out: list[str] = []
    for flow in plan.flows:
        of_flow = [*flow_refusals(flow, flows.get(flow.name))]
        if is_left_out(design, flow.links[0], of_flow):
            left_out += (link.id for link in flow.links)
        else:
            refusals += of_flow
            flows.setdefault(flow.name, flow)
    if refusals:
        raise Refused([*dict.fromkeys(refusals)])
    return WrittenPlan(plan.clusters, clusters, [*flows.values()], left_out)


def config_refusals(cluster: PlannedCluster, release: tuple[int, ...], brokers: str, image: str) -> Iterator[Refusal]:
    """Yield the settings that other brokers may accept, but with which a `release` would not create a topic.

    `brokers` and `image` are the subjects of the reasons.
    """
    catalogue = catalogue_of("kafka-topic")
    releases = catalogue.releases_for(Version(release))
    topics = cluster.topics.values()
    values = {(key, value.text): value.place for topic in topics for key, value in topic.config.items()}
    for (key, text), place in values.items():
        if fault_of(catalogue, key, text, releases) or not _CONFIG_VALUE.fullmatch(text):
            yield Refusal(place, f"{brokers} refuses this `{key}`", "correct it, or remove it")
        elif (key, text) == ("remote.storage.enable", "true"):
            yield Refusal(place, f"{image} has no plugin for tiered storage", f"remove `{key}`")


def external_addresses(cluster: PlannedCluster) -> list[str]:
    """Return each ``host:port`` of an external cluster."""
    return [address for server in cluster.brokers for address in server.written.addresses(_USUAL_PORT)]


class KeptVoters(NamedTuple):
    """Says that a cluster has fewer controllers than its design. The `refusal` is due if the proof needs more."""

    note: str
    refusal: Refusal


def kept_voters(cluster: PlannedCluster, way: str) -> KeptVoters | None:
    """Return the explanation, if a cluster needs one. `way` is the advice that holds after every refusal."""
    if not (cluster.non_voters and cluster.has_members):
        return None
    voters = [server.host for server in cluster.servers if server.is_controller]
    kept = f"`{cluster.name}` keeps the controller{'s' if voters[1:] else ''} {listed(voters)}"
    reason = f"the proof needs further controllers, but {kept}, because new ones could replace its metadata"
    advice = f"tolerate only the failures that the present controllers survive, or {way}"
    refusal = Refusal(cluster.non_voters[0].written.place.key, reason, advice)
    return KeptVoters(f"The cluster {kept}. Its further servers are brokers only.", refusal)

"""Merges the documents of a topology and resolves their names to indices.

The other modules here are its steps. References are looked up even in entries that are dropped, so one run
reports all unknown names. Each unknown name produces one finding, however often it is used.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import TYPE_CHECKING

from momlint.base.phrasing import phrase
from momlint.base.rule_files import rule_paths
from momlint.findings import Draft, Place
from momlint.model.facts.clients import ClientHop
from momlint.model.facts.forwarding import DEFAULT_KINDS
from momlint.model.facts.inlets import Inlet
from momlint.model.facts.stores import Cluster
from momlint.model.facts.syntaxes import SYNTAXES, KeySyntax, has_wildcards
from momlint.model.topology.bans import unwanted_publishers
from momlint.model.topology.covering import is_refused_by_zenoh
from momlint.model.topology.membership import ClusterMembership
from momlint.model.topology.requirements.partial_lists import lists_only_requirements
from momlint.model.topology.resolution.bridged import resolve_bridged
from momlint.model.topology.resolution.brokers import BrokerResolver
from momlint.model.topology.resolution.clients import ClientResolver
from momlint.model.topology.resolution.cluster_keys import reject_cluster_keys
from momlint.model.topology.resolution.context import ResolutionContext
from momlint.model.topology.resolution.failover import complete_failover
from momlint.model.topology.resolution.links import LinkFacts, Links, complete_backlogs, separate_bridges
from momlint.model.topology.resolution.recovery import RecoveryResolver
from momlint.model.topology.resolution.routing import (
    apply_product,
    resolve_product,
    resolve_protocol,
    resolve_reaction,
    resolve_takeover,
)
from momlint.model.topology.resolution.scenarios import Scenarios
from momlint.model.topology.resolution.specs import (
    reject_idle_takeover,
    report_idle_restarts,
    report_unchecked_requirements,
    resolve_specs,
)
from momlint.model.topology.resolution.tolerate import reject_unchecked_forms, resolve_tolerate
from momlint.model.topology.resolution.topics import TopicResolver, routes_by_latency, with_latencies_as_costs
from momlint.model.topology.resolution.unknown_names import UnknownNames
from momlint.model.topology.resolution.unused_keys import reject_bridged_fields, reject_routed_fields, report_idle_keys
from momlint.model.topology.resolved import Guard, Topic, Topology
from momlint.model.topology.short_forms.origins import Origins
from momlint.model.topology.validation.validate import WITHOUT_BROKERS, ValidatedDocument, only_accepts_losses
from momlint.source.node_names import NO_NAMES, NodeNames

if TYPE_CHECKING:
    from momlint.model.topology.configuration import DesignedNetwork, LinkDesign
    from momlint.model.topology.design import Design
    from momlint.model.topology.resolution.link_kinds import KindLowering, Locate
    from momlint.model.topology.resolved import TableRow


class Resolver:
    """Builds a `Topology` from validated documents. After `run`, `drafts` holds the findings."""

    def __init__(
        self,
        documents: Sequence[ValidatedDocument],
        directories: Sequence[str],
        default_name: str,
        lost: Iterable[str],
        completing: int | None = None,
        origins: Origins | None = None,
    ) -> None:
        """Prepare to resolve `documents`, whose files are in the corresponding `directories`.

        `lost` lists the sections that an unreadable include may have contained. From document number `completing` on,
        a repeated broker adds to the earlier declaration and is not reported as a duplicate.
        """
        self._directories = directories
        self._default_name = default_name
        self._completing = len(documents) if completing is None else completing
        self._context = ResolutionContext(documents, lost, origins or Origins(), self._completing)
        self.drafts = self._context.drafts
        self.design: Design | None = None
        self.designed: DesignedNetwork | None = None
        #: The loop prevention that linking gives the links with a ``kind``.
        self._product_guard: Guard | None = None
        self._linking: tuple[LinkDesign, Locate] | None = None

    def lower_kinds_with(self, link_design: LinkDesign, locate: Locate) -> None:
        """Supply what the links with a ``kind`` need. Call this before `run`."""
        self._linking = link_design, locate

    def run(
        self,
        *,
        has_routers: bool = False,
        products: Collection[str] = (),
        inlets: Mapping[tuple[str, str], Inlet] | None = None,
        link_facts: LinkFacts | None = None,
        parts: Mapping[str, str] | None = None,
        hosts: Mapping[str, str] | None = None,
        clusters: Sequence[Cluster] = (),
        client_hops: Sequence[ClientHop] = (),
        names: NodeNames = NO_NAMES,
        workloads: Collection[str] = (),
        locate: Locate | None = None,
    ) -> Topology | None:
        """Return the topology, or None if it has neither brokers nor a section that can be checked without them.

        `has_routers` means that the configuration files of a manifest describe routers. `workloads` names the
        containers that are no brokers, and `products` the products of the files. The other arguments are as in
        `momlint.model.topology.configuration.LoweredConfiguration`. With `locate`, the documents declare the clusters.
        """
        context = self._context
        clusters = self._declared_clusters(locate) or self._deployed_clusters(clusters)
        brokers = self._resolve_brokers(names, clusters)
        brokers.mark_parts(parts or {})
        brokers.mark_hosts(hosts or {})
        if not brokers.declared and not any(section in context.section_places for section in WITHOUT_BROKERS):
            # A file that only accepts a loss needs no brokers, because the change may remove the last one.
            if "brokers" not in context.lost and not only_accepts_losses(context.documents):
                brokers.report_none_declared()
            return None
        links = Links(context, brokers, link_facts or LinkFacts())
        membership = ClusterMembership(brokers.declared, clusters)
        self._resolve_links(brokers, links, membership, products)
        scenarios = Scenarios(context, brokers, links, membership)
        scenarios.resolve_groups()
        topics = TopicResolver(
            context,
            brokers,
            inlets or {},
            membership,
            ClientResolver(context, brokers, client_hops, membership, workloads),
        )
        declared_topics = topics.resolve()
        protocol = resolve_protocol(context)
        by_latency = routes_by_latency(context) and protocol != "relay"
        after_failure, static_rows = resolve_reaction(context)
        withdraws = static_rows == "withdraw" and protocol == "shortest-path"
        table_rows = self._resolve_tables(brokers, withdraws=withdraws)
        colours, colours_declared = scenarios.resolve_colours()
        recovery = RecoveryResolver(context, brokers, scenarios)
        recovery_rows, recovery_file = recovery.resolve(self._directories, colours)
        takeover, takeover_places = resolve_takeover(context, brokers)
        tolerances = resolve_tolerate(context, brokers, declared_topics, len(scenarios.groups), clusters, colours)
        topology = Topology(
            name=next((model.name for _, model in context.models if model.name), self._default_name),
            brokers=brokers.declared,
            links=with_latencies_as_costs(context, links.declared) if by_latency else links.declared,
            topics=tolerances.topics,
            definitions=topics.definitions,
            protocol=protocol,
            table_rows=table_rows,
            colours=colours,
            colours_declared=colours_declared,
            recovery_rows=recovery_rows,
            recovery_file=recovery_file,
            planned=recovery.plan_record(),
            tolerate=tolerances.combined,
            file_tolerate=tolerances.of_file,
            takeover=takeover,
            takeover_places=takeover_places,
            specs=resolve_specs(context),
            groups=[*scenarios.groups, *tolerances.sites],
            routes_by_latency=by_latency,
            after_failure=after_failure,
            withdraws_rows=static_rows == "withdraw",
            section_places=context.section_places,
            clusters=clusters,
            client_hops=client_hops,
            names=names,
            is_expanded=context.origins.has_matches,
            partial_topics=lists_only_requirements(context.documents),
        )
        resolve_product(context, topology, products, self._completing)
        reject_unchecked_forms(context, topology)
        topics.check_simulation(declared_topics, is_bridged=protocol == "relay")
        self._resolve_bridged(brokers, topology)
        separate_bridges(topology, self._completing)
        apply_product(context, topology, has_files=self._completing < len(context.documents))
        filters, syntax = {topic.filter for topic in topology.topics}, topology.key_syntax
        may_overlap = len(filters) < len(topology.topics) or any(has_wildcards(key, syntax) for key in filters)
        if protocol == "relay":
            reject_routed_fields(context)
            topology.unwanted_publishers = unwanted_publishers(topology.topics)
            is_alone = self._completing == len(context.documents) and not topology.partial_topics
            if (is_alone or context.is_design) and may_overlap and len(topology.topics) > 1:
                from momlint.model.topology.resolution.overlaps import add_overlaps

                add_overlaps(context, topology, self.design if context.is_design else None)
            topics.complete_bridged(topology)
            self._complete_clusters(topology, declared_topics, locate)
            report_unchecked_requirements(context, topology)
            reject_idle_takeover(context, topology)
            report_idle_restarts(context, topology)
            complete_backlogs(context, topology, has_files=self._completing < len(context.documents))
            complete_failover(topology, membership, self._completing)
        elif not context.is_routing_unread():
            reject_bridged_fields(context, has_routers=has_routers)
            if may_overlap or any(_may_be_invalid(key, syntax) for key in filters):
                from momlint.model.topology.resolution.overlaps import resolve_wildcard_subscribers

                resolve_wildcard_subscribers(context, topology)
        report_idle_keys(context, is_bridged=protocol == "relay", has_routers=has_routers)
        _report_imported_findings(context)
        if protocol != "relay" and any(draft.code in ("MOM813", "MOM815", "MOM816") for draft in context.drafts):
            context.incomplete.add("links")  # The imported routers may have more links.
        unknown = UnknownNames(context, brokers, links, topics, scenarios)
        unknown.report(rows_without_colours=recovery.rows_without_colours)
        topology.incomplete = frozenset(context.incomplete)
        return topology

    def _declared_clusters(self, locate: Locate | None) -> Sequence[Cluster]:
        """Check the keys of clusters. Return the declared ones, unless configuration files decide them."""
        context = self._context
        has_deployment = any(model.deployment is not None for _, model in context.models)
        reject_cluster_keys(context, has_files=has_deployment or self._completing < len(context.documents))
        if locate is None or not context.origins.members:
            return ()
        from momlint.model.topology.resolution.clusters import declared_clusters

        return declared_clusters(context, locate)

    def _deployed_clusters(self, clusters: Sequence[Cluster]) -> Sequence[Cluster]:
        """Return the `clusters` of the configuration files, with what a design adds to them."""
        if not self._context.is_design:
            return clusters
        from momlint.model.topology.resolution.designs import as_designed

        if self._linking is not None and self._has_external_brokers():
            from momlint.model.topology.resolution.external_clusters import external_clusters

            clusters = [*clusters, *external_clusters(self._context, clusters, self._linking[1])]
        return [*as_designed(self._context, clusters)]

    def _has_external_brokers(self) -> bool:
        """Return whether a design that is compared with its deployment has an external broker."""
        written = (model for number, model in self._context.models if number < self._completing)
        entries = (entry for model in written for entry in (model.brokers or {}).values())
        return self._context.is_design and any(entry and entry.external for entry in entries)

    def _complete_clusters(self, topology: Topology, written: Sequence[Topic], locate: Locate | None) -> None:
        """Add the configs and the stores of the `written` entries, and give all clusters their racks."""
        self._add_configs(topology, [*written, *topology.definitions], locate)
        is_designed = any(cluster.is_designed for cluster in topology.clusters)
        if locate is not None and is_designed and "brokers" not in self._context.incomplete:
            from momlint.model.topology.resolution.clusters import add_stores

            add_stores(self._context, topology, written, locate)
        if self._linking is not None and any(cluster.is_external for cluster in topology.clusters):
            from momlint.model.topology.resolution.external_clusters import add_external_topics

            add_external_topics(self._context, topology, written, self._linking[1])
        if self._has_external_brokers():
            from momlint.model.topology.resolution.external_clusters import unprotected_external

            topology.unprotected_external = unprotected_external(self._context, topology)
        has_domains = topology.tolerate and topology.tolerate.domain_counts
        if topology.clusters and (topology.groups or topology.colours or has_domains):
            from momlint.model.topology.resolution.racks import with_racks

            groups = [group.members for group in topology.groups]
            topology.clusters = [with_racks(cluster, groups) for cluster in topology.clusters]

    def _add_configs(self, topology: Topology, written: Sequence[Topic], locate: Locate | None) -> None:
        if any(topic.config for topic in written) and "brokers" not in self._context.incomplete:
            from momlint.model.topology.resolution.configs import add_configs

            if locate is None and self._linking is not None and self._has_external_brokers():
                topology.configures_only_external, locate = True, self._linking[1]
            add_configs(self._context, topology, written, locate)

    def _resolve_brokers(self, names: NodeNames, clusters: Sequence[Cluster]) -> BrokerResolver:
        context = self._context
        brokers = BrokerResolver(context, names)
        if context.is_design:
            from momlint.model.topology.resolution.designs import designed_clusters

            brokers.clusters = designed_clusters(context, clusters, self._completing)
        elif 0 < self._completing < len(context.documents) and clusters:
            from momlint.model.topology.resolution.designs import required_clusters

            brokers.clusters = required_clusters(context, clusters, self._completing)
        brokers.resolve(self._completing)
        return brokers

    def _kind_lowering(self, brokers: BrokerResolver, links: Links, products: Collection[str]) -> KindLowering | None:
        """Return the step that lets a product decide what some written links do, or None if no link needs it."""
        written = [model for number, model in self._context.models if number < self._completing]
        has_default = any(model.routing and model.routing.product in DEFAULT_KINDS for model in written)
        if not (has_default or any(link.kind for model in written for link in model.links or ())):
            return None
        if self._linking is None:
            self._context.incomplete.add("links")
            return None
        from momlint.model.topology.resolution.link_kinds import KindCheck, KindLowering

        check = KindCheck(self._context, self._completing, products)
        return KindLowering(self._context, brokers, links, check, *self._linking)

    def _resolve_links(
        self, brokers: BrokerResolver, links: Links, membership: ClusterMembership, products: Collection[str]
    ) -> None:
        context, kinds = self._context, self._kind_lowering(brokers, links, products)
        if self._describes_configuration():
            from momlint.model.topology.resolution.designs import DesignResolver

            self.design = DesignResolver(context, brokers, links, self._completing, kinds).resolve(membership)
            return
        links.resolve(context.models)
        if kinds is not None and self._completing == len(context.documents):
            kinds.replace_links()
            self._product_guard, self.designed = kinds.guard, kinds.designed

    def _resolve_tables(self, brokers: BrokerResolver, *, withdraws: bool) -> list[TableRow]:
        if not any(model.routing and model.routing.tables for _, model in self._context.models):
            return []
        from momlint.model.topology.resolution.tables import resolve_tables

        return resolve_tables(self._context, brokers, withdraws=withdraws)

    def _resolve_bridged(self, brokers: BrokerResolver, topology: Topology) -> None:
        context = self._context
        designed = self._completing if self.design and context.is_design else 0
        resolve_bridged(context, brokers, topology, designed=designed)
        if self._product_guard is not None:
            topology.guard = (topology.guard or Guard()).over(self._product_guard)

    def _describes_configuration(self) -> bool:
        """Return whether the topology file states something that its broker configuration states too."""
        if self._completing == len(self._context.documents):
            return False
        for model in (model for number, model in self._context.models if number < self._completing):
            if model.design or model.links or (model.routing and model.routing.guard):
                return True
            if any(entry and (entry.guard or not entry.transit) for entry in (model.brokers or {}).values()):
                return True
        return False


def _report_imported_findings(context: ResolutionContext) -> None:
    """Report the findings that `momlint import` recorded. With ``deployment``, the broker files decide instead."""
    if any(model.deployment for _, model in context.models):
        return
    recorded = [
        (Place(number, ("findings", context.source_index(number, ("findings",), position))), entry)
        for number, model in context.models
        for position, entry in enumerate(model.findings or ())
    ]
    if not recorded:
        return
    for place, entry in recorded:
        if entry.code in rule_paths():
            help_ = entry.help or "fix the config file and import it again, or remove this entry"
            text = f"{entry.at}: {entry.message}"
            draft = Draft(entry.code, place, text, help_, label="recorded during import", kind=entry.kind)
        else:
            code_place = Place(place.document, (*place.path, "code"), "value")
            draft = Draft(
                "MOM102",
                code_place,
                phrase("unknown-recorded-rule", code=entry.code),
                "`momlint rules` lists the codes",
            )
        context.drafts.append(draft)


def _may_be_invalid(key: str, syntax: KeySyntax) -> bool:
    """Return whether a key without a valid wildcard needs a check of its syntax."""
    facts = SYNTAXES[syntax]
    return is_refused_by_zenoh(key) if facts.has_key_expressions else facts.single in key or facts.rest in key

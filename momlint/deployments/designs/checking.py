"""Compares each deployed topology with what its topology file states.

This pass finds the brokers that only the design or only the deployment has. It calls the other modules of this folder
for the links, clusters and settings.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Hashable, Iterator, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING, Final

from momlint.base.components import DisjointSets
from momlint.base.phrasing import phrase
from momlint.base.spelling import nearest
from momlint.checking.results import FileResult, TopologyFindings, add_problem, add_proof
from momlint.deployments.designs.clusters import ClusterComparison, empty_zones, foreign_zones, misplaced_clusters
from momlint.deployments.designs.compose import invalid_host_names, refused_services, unmounted_scripts, unread_jobs
from momlint.deployments.designs.consequences import consequences_of
from momlint.deployments.designs.context import DIFFERS, Difference, Sides
from momlint.deployments.designs.kubernetes_mirrors import MirrorComparison
from momlint.deployments.designs.links import LinkComparison
from momlint.deployments.designs.products import kafka, mosquitto, nats, rabbitmq
from momlint.deployments.designs.required_settings import judged, settings_of_design
from momlint.deployments.designs.written_bases import undeployed_parts
from momlint.deployments.designs.written_links import BrokerSettings, unconfirmed_links
from momlint.findings import Affected, Draft, Finding, Proof, Related, RelatedDraft
from momlint.findings.verdict import WRITTEN_ONLY, AssumedDetail, Limit, Property

if TYPE_CHECKING:
    from momlint.checking.options import Options
    from momlint.model.facts.stores import Cluster


_PRODUCTS: Final = {"kafka": kafka, "mosquitto": mosquitto, "nats": nats, "rabbitmq": rabbitmq}

#: The search for a misspelt name compares at most this many pairs.
_MAX_PAIRS = 10_000


def compare(result: FileResult, part: TopologyFindings, sides: Sides, options: Options) -> None:
    """Add the differences to the findings of one topology, and the claim and the assumptions to the proof."""
    design = sides.design
    if assumptions := tuple(_assumptions(sides)):
        add_proof(result.proof, Proof(assumed={WRITTEN_ONLY: 0}, written_only=assumptions))
    if design.is_whole and not design.is_valid:
        result.proof.skipped |= {Property.DESIGN}
        return
    differences = [*unconfirmed_links(sides)]
    if design.is_whole:
        result.proof.checked |= {Property.DESIGN}
        if sides.omitted:
            result.proof.skipped |= {Property.DESIGN}
        brokers = BrokerComparison(sides)
        differences += (
            *brokers.differences(),
            *refused_services(sides),
            *invalid_host_names(sides),
            *unread_jobs(sides),
            *unmounted_scripts(sides),
            *undeployed_parts(sides),
        )
        differences += LinkComparison(sides, brokers.odd).differences()
        clusters = ClusterComparison(sides)
        differences += (*clusters.differences(), *empty_zones(sides))
        if (product := _PRODUCTS.get(sides.topology.product or "")) is not None:
            differences += product.differences(sides)
            if unknown := [difference.draft for difference in differences if difference.draft.code == "MOM816"]:
                result.proof.gaps = (*result.proof.gaps, *map(sides.loaded.problem, unknown))
                result.summary.complete = False
            if not any(difference.draft.code == DIFFERS for difference in differences):
                unconfirmed = product.unconfirmed(sides, settings_of_design(sides, options))
                open_settings, contradicted = judged(sides, unconfirmed, product.other_values(sides), part.findings)
                result.proof.settings |= open_settings
                differences += contradicted
        result.proof.limits |= clusters.limits
        add_proof(result.proof, Proof(assumed=dict.fromkeys(sorted(clusters.assumed), 0)))
        if scripts := frozenset(AssumedDetail("scripts-are-run", script) for script in sides.standalone_scripts):
            add_proof(result.proof, Proof(assumed={"scripts-are-run": 0}, assumed_details=scripts))
        if any(entry.is_built_in for link in sides.routes.values() for entry in link.route.filters):
            result.proof.limits |= {Limit("built-in-topics")}
    elif sides.loaded.origins.members:
        result.proof.limits |= {Limit("written-members")}
    differences += (*BrokerSettings(sides).differences(), *misplaced_clusters(sides), *foreign_zones(sides))
    mirrors = MirrorComparison(sides)
    differences += mirrors.differences()
    if mirrors.needs_copied_secrets:
        add_proof(result.proof, Proof(assumed={"copied-secrets": 0}))
    mistakes = _by_mistake(differences, f"{sides.loaded.source.file} {sides.topology.name}")
    errors = {name: group for name, group in mistakes.items() if group[0].draft.code == DIFFERS}
    broken: dict[str, dict[str, None]] = defaultdict(dict)
    for position, causes in consequences_of(errors, part.findings, sides, options).items():
        finding = part.findings[position] = replace(part.findings[position], mistake=(causes[0], len(differences)))
        for cause in causes:
            broken[cause].update(dict.fromkeys(_requirements_of(finding)))
    for name, group in mistakes.items():
        affected = Affected(tuple(broken[name])) if broken[name] else None
        located = FileResult()
        for difference in group:
            problem = sides.loaded.problem(difference.draft)
            if difference.blame is not None:
                place = Related(problem.file or sides.loaded.source.file, problem.span, problem.label)
                related = (place, *(other for other in problem.related if (other.file, other.span) != difference.blame))
                problem = replace(problem, blame=difference.blame, related=related, label="differs from the design")
            add_problem(located, problem, sides.loaded.source.file, options)
        for rank, finding in enumerate(located.findings):
            part.findings.append(replace(finding, mistake=(name, rank), affected=affected))


def _requirements_of(finding: Finding) -> Iterator[str]:
    yield from (topic for _, _, topic in sorted(finding.concerns or ()))
    if finding.affected is not None and finding.meaning.refutes:
        yield from finding.affected.topics


def _by_mistake(differences: Sequence[Difference], prefix: str) -> dict[str, list[Difference]]:
    """Group the differences that share a key. The name of each group starts with `prefix`."""
    sets: DisjointSets[Hashable] = DisjointSets()
    for position, difference in enumerate(differences):
        for key in difference.keys:
            sets.join((difference.draft.code, key), position)
    groups: dict[Hashable, list[Difference]] = defaultdict(list)
    for position, difference in enumerate(differences):
        groups[sets.root(position)].append(difference)
    return {f"{prefix} {number}": group for number, group in enumerate(groups.values())}


def _assumptions(sides: Sides) -> Iterator[str]:
    """Name the links and brokers that count as they are written."""
    for link in sides.design.assumed:
        yield f"the link from `{sides.name(link.tail)}` to `{sides.name(link.head)}`"
    for name, _, entry in sides.design.brokers.values():
        if entry is not None and entry.assumed:
            yield f"the broker `{name}`"


class BrokerComparison:
    """Compares the brokers of one topology. `odd` has a key for each broker that only one side has."""

    def __init__(self, sides: Sides) -> None:
        self._sides = sides
        design = sides.design
        self._missing = [broker for broker in design.brokers if not self._exists(broker)]
        # A virtual host or an account needs no entry if its process has one.
        designed = {sides.processes[broker] for broker in design.brokers}
        self._extra: dict[str, int] = {}
        self.odd: dict[int, Hashable] = {broker: ("broker", sides.name(broker)) for broker in self._missing}
        for broker, (owner, node) in sorted(sides.nodes.items()):
            process = sides.processes[broker]
            if process not in designed and not (node.external or owner.family.is_proxy or sides.is_guessed(broker)):
                self._extra.setdefault(process, broker)
                self.odd[broker] = "broker", process
        self._extra_in_any_case = {name.casefold(): name for name in self._extra}

    def _exists(self, broker: int) -> bool:
        return broker in self._sides.design.read or self._sides.design.is_external(broker)

    def differences(self) -> Iterator[Difference]:
        """Yield the missing brokers, unless unread input may hold them, and then the extra ones."""
        if not self._sides.may_have_more:
            yield from map(self._missing_broker, self._missing)
        yield from map(self._extra_broker, self._extra.values())

    def _missing_broker(self, broker: int) -> Difference:
        sides = self._sides
        name, place, _ = sides.design.brokers[broker]
        keys = [self.odd[broker], ("missing broker", sides.source(place))]
        help_ = "deploy it, or add `external: true` if it runs elsewhere; `momlint inspect` lists the brokers"
        related = []
        similar = self._extra_in_any_case.get(name.casefold())
        if similar is not None:
            keys.append(("letter case", sides.loaded.locate_entry(place)[:2]))  # A whole column may have capitals.
        elif len(self._missing) * len(self._extra) <= _MAX_PAIRS:
            similar = nearest(name, self._extra)
        if similar is not None:
            keys.append(self.odd[self._extra[similar]])
            help_ = f"if `{similar}` is this broker, use that name or list it under `hosts`; otherwise {help_}"
            related.append(RelatedDraft(sides.config_place(self._extra[similar]), f"`{similar}` is not in the design"))
        elif name in sides.loaded.origins.members and (cluster := self._extra_cluster()):
            keys.append(self.odd[self._extra[cluster.members[0].broker]])
            help_ = (
                f"the deployed servers call their cluster `{cluster.name}`; if it is this one, use that name, or list "
                f"each server under `hosts`; otherwise {help_}"
            )
        message = phrase("design-missing-broker", name=name)
        draft = Draft(DIFFERS, place.key, message, help_, related=related, label="designed here", data={"broker": name})
        return Difference(draft, tuple(keys), broker=broker)

    def _extra_cluster(self) -> Cluster | None:
        """Return the only cluster of separate servers that the design lacks, if there is exactly one."""
        several = (cluster for cluster in self._sides.topology.clusters if len(cluster.members) > 1)
        extra = [cluster for cluster in several if all(member.broker in self._extra for member in cluster.members)]
        return extra[0] if len(extra) == 1 else None

    def _extra_broker(self, broker: int) -> Difference:
        sides = self._sides
        name, place = sides.name(broker), sides.config_place(broker)
        message, help_ = phrase("design-extra-broker", name=name), "remove the broker, or add it to `brokers`"
        draft = Draft(DIFFERS, place, message, help_, label="not in the design", data={"broker": name})
        keys = self.odd[broker], ("extra broker", sides.source(place)), ("extra unit", sides.design.units[broker])
        return Difference(draft, keys, broker=broker)

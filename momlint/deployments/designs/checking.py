"""The pass that compares each topology with what its topology file states."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Hashable, Iterator, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING, Final

from momlint.base.components import DisjointSets
from momlint.checking.results import FileResult, TopologyFindings, add_problem, add_proof
from momlint.deployments.designs.brokers import BrokerComparison
from momlint.deployments.designs.clusters import ClusterComparison
from momlint.deployments.designs.compose import invalid_host_names, refused_services, unmounted_scripts, unread_jobs
from momlint.deployments.designs.consequences import consequences_of
from momlint.deployments.designs.context import DIFFERS, Difference, Sides
from momlint.deployments.designs.contradicted import judged
from momlint.deployments.designs.links import LinkComparison
from momlint.deployments.designs.listed import settings_of_design
from momlint.deployments.designs.overrides import BrokerSettings, unconfirmed_links
from momlint.deployments.designs.pinned_zones import empty_zones, misplaced_clusters
from momlint.deployments.designs.products import kafka, mosquitto, nats, rabbitmq
from momlint.findings import Affected, Finding, Proof, Related
from momlint.findings.verdict import WRITTEN_ONLY, AssumedDetail, Limit, Property

if TYPE_CHECKING:
    from momlint.checking.options import Options

_PRODUCTS: Final = {"kafka": kafka, "mosquitto": mosquitto, "nats": nats, "rabbitmq": rabbitmq}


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
        )
        differences += LinkComparison(sides, brokers.odd).differences()
        clusters = ClusterComparison(sides)
        differences += (*clusters.differences(), *empty_zones(sides))
        if (product := _PRODUCTS.get(sides.topology.product or "")) is not None:
            differences += product.differences(sides)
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
    differences += (*BrokerSettings(sides).differences(), *misplaced_clusters(sides))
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

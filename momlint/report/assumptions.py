"""Words what a verdict assumes, for the list ``Assumed``. `momlint.report.conditions` has the sentences."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterator, Sequence
from typing import Final

from momlint.base.phrasing import counted, joined, listed
from momlint.findings import Proof, Report
from momlint.findings.folded import abridged
from momlint.findings.verdict import ACCEPTED_EXEMPTIONS, BASE_RUNS, WRITTEN_ONLY, State, Status, Unshown, Verdict
from momlint.report.conditions import (
    CLIENT_CONDITIONS,
    CONDITIONS,
    KEPT_BESIDE_SETTINGS,
    LINK_CONDITIONS,
    LISTED_AS_SETTINGS,
)
from momlint.report.entries import Names
from momlint.report.worded import sentence

#: What a verdict assumes even if it proves no requirement, because its findings rest on it.
_OF_READERS: Final = ("default-stage", "joined-deployments", "registry-modules", BASE_RUNS)
_RECOVERY_MODES: Final = ("after-failure-heal", "after-failure-keep")


def known_conditions() -> dict[str, dict[str, str]]:
    """Return the wording of every condition by its name, under the headings of the manual's table."""
    others = {name: f"{wording.sentence}. {wording.reason}." for name, wording in sorted(CONDITIONS.items())}
    return {
        "Each link": {name: singular for name, (singular, _) in LINK_CONDITIONS.items()},
        "Each service": {name: singular for name, (singular, _) in CLIENT_CONDITIONS.items()},
        "What the proof assumes, and why": others,
    }


def assumed_by_claims(report: Report, names: Names) -> list[str]:
    """Return a sentence for each assumption of a verdict that claims something."""
    verdict, proof = report.verdict, report.proof
    conditions = {condition for condition, _ in verdict.assumptions}
    conditions.update(proviso for claim in proof.claims for proviso in claim.provisos)
    if verdict.coverage.covered:
        conditions.add("outside-settings")
    conditions -= _stated_elsewhere(report)
    return [
        *_of_links(dict(verdict.assumptions)),
        *_of_clients(report, names),
        *_sentences(report, conditions - LINK_CONDITIONS.keys() - CLIENT_CONDITIONS.keys(), names),
    ]


def assumed_by_findings(report: Report, names: Names) -> list[str]:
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


def _sentences(report: Report, conditions: Collection[str], names: Names) -> Iterator[str]:
    guesses = _guesses(report.verdict)
    for condition in sorted(conditions, key=[*CONDITIONS].index):
        wording = CONDITIONS[condition]
        reason = f" {wording.reason}." if names.is_full else ""
        if clauses := guesses.get(condition):
            shown = clauses if names.is_full or len(clauses) == 1 else [wording.sentence]
            yield from (sentence(clause) + reason for clause in shown)
        elif wording.lists and (subjects := _subjects(report.proof, condition)):
            named = names.brokers(subjects) if wording.lists == "names" else names.listed(subjects, plain=True)
            yield f"{wording.sentence}: {named}.{reason}"
        else:
            yield f"{wording.sentence}.{reason}"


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


def _of_links(links_of: dict[str, int]) -> Iterator[str]:
    """Yield the conditions of links. Those that equally many links need share a sentence."""
    verbs_by_links: dict[int, list[str]] = defaultdict(list)
    for condition, (singular, plural) in LINK_CONDITIONS.items():
        if links := links_of.get(condition):
            verbs_by_links[links].append(singular if links == 1 else plural)
    for links, verbs in verbs_by_links.items():
        yield f"{counted(links, 'link')} {joined(verbs)}. `momlint inspect` shows which."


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

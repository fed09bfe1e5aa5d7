"""Words the line of each deployment in a verdict, so that one unread example hides no other result."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from typing import Final

from momlint.base.phrasing import counted, joined
from momlint.findings import Report
from momlint.findings.verdict import Property, Status
from momlint.report import claims, obstacles
from momlint.report.worded import Item

#: The short verdict has a line for this many deployments, and counts the rest.
DEPLOYMENTS_SHOWN: Final = 5
_ADJECTIVES: Final = {
    Status.FAILED: "failed",
    Status.PROVED: "proved",
    Status.NOT_PROVED: "not proved",
    Status.INCOMPLETE: "incomplete",
    Status.UNDECIDED: "undecided",
    Status.NOTHING_TO_PROVE: "with nothing to prove",
}


def result_of(report: Report) -> str:
    """Return a sentence for the report of one deployment. It never has the first words of a verdict."""
    match report.verdict.status:
        case Status.PROVED:
            clause = _proved(report)
        case Status.FAILED:
            clause = f"fails with {obstacles.failed(report)[0]}"
        case Status.NOT_PROVED:
            clause = f"no proof: {obstacles.not_proved(report)[0]}"
        case Status.UNDECIDED:
            clause = obstacles.undecided(report)[0]
        case Status.INCOMPLETE:
            clause = "partly read" if report.summary.brokers else "not read"
            if step := next((gap.help for gap in report.proof.gaps if gap.help), ""):
                clause += f". {_capitalised(step)}"
        case Status.NOTHING_TO_PROVE if report.proof.servers and not (report.summary.links or report.proof.services):
            subject = "settings" if any(report.proof.servers.values()) else "declared objects"
            clause = f"checked the {subject} of {joined(sorted(report.proof.servers))}; no service is known"
        case _:
            clause = obstacles.nothing_to_prove(report)[0]
    return f"{_capitalised(clause)}."


def _proved(report: Report) -> str:
    proof = report.proof
    main_claim = claims.all_claims(report)[0]
    if not (proof.reaching and claims.holds(report.verdict, Property.CLIENT_ACCESS)):
        return main_claim
    services = counted(len(proof.reaching), "service reaches", "services reach")
    clause = f"{services} {joined(sorted(proof.servers), 'or') or 'a broker'}"
    return f"{clause}, and {main_claim}" if proof.required_routes else clause


def _capitalised(text: str) -> str:
    return text if text.startswith("momlint") else text[:1].upper() + text[1:]


def proved_share(report: Report) -> str:
    """Return a clause such as "2 of 3 deployments are proved", or an empty string if none is."""
    deployments = report.verdict.deployments
    proved = sum(entry.status is Status.PROVED for entry in deployments)
    total = f"{len(deployments):,} {_nouns(report)[1]}"
    has_requirements = report.proof.states_requirements
    singular, plural = ("is proved", "are proved") if has_requirements else ("has no faults", "have no faults")
    return f"{proved:,} of {total} {singular if proved == 1 else plural}" if proved else ""


def _nouns(report: Report) -> tuple[str, str]:
    """Return the singular and the plural for the inputs of a run. Only broker files are a deployment."""
    if len(report.proof.topology_sizes) >= len(report.verdict.deployments):
        return "topology", "topologies"
    return "deployment", "deployments"


def deployment_items(report: Report, most: int) -> Iterator[Item]:
    """Yield a line for each of the first deployments, and one that counts the others by their status."""
    shown, others = report.verdict.deployments[:most], report.verdict.deployments[most:]
    previous = ""
    for entry in shown:
        has_same_step = entry.status is Status.INCOMPLETE and entry.result == previous
        yield Item("The same." if has_same_step else entry.result, entry.name)
        previous = entry.result
    if counts := Counter(entry.status for entry in others):
        adjectives = (
            _ADJECTIVES if report.proof.states_requirements else _ADJECTIVES | {Status.PROVED: "without faults"}
        )
        states = [f"{counts[status]:,} {adjective}" for status, adjective in adjectives.items() if counts[status]]
        count = counted(len(others), *(f"more {noun}" for noun in _nouns(report)))
        yield Item(f"{count}: {joined(states)}. `--verbose` lists all.")

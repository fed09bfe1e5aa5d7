"""Describe what a run proved: its claims, their scope and which engines checked them."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence
from typing import Final

from momlint.base.phrasing import counted, joined, listed
from momlint.findings import Proof, ProvedStatement, Report
from momlint.findings.verdict import (
    MAX_EXEMPTIONS,
    Property,
    State,
    Verdict,
)
from momlint.report.assumptions import (
    assumed_conditions,
    assumed_of_clients,
    assumed_recovery,
    exempt_lines,
)
from momlint.report.engines import engine_lines
from momlint.report.limits import not_covered
from momlint.report.link_coverage import covered_lines, links_claim

#: The claim of a proof whose requirements hold without any route between two brokers.
_ONLY_LOCAL: Final = "each topic has its publisher and its subscriber at one broker"

#: The verdict names this many entries that allow duplicates.
_MAX_ALLOWING: Final = 10
#: Further claims share a line up to this many characters.
_LINE_LENGTH: Final = 110
#: The short verdict gives the scope of this many groups of topics.
_MAX_LEVELS: Final = 5
#: The remarks on the scope share its line up to this many characters.
_MAX_SCOPE_LENGTH: Final = 118


def holds(verdict: Verdict, *names: Property) -> bool:
    """Return whether all these properties hold in the verdict."""
    return {entry.name for entry in verdict.properties if entry.state is State.HOLDS}.issuperset(names)


def is_free_of_loops_and_duplicates(verdict: Verdict) -> bool:
    """Return whether the verdict supports the claim of `no_loops_or_duplicates`."""
    return holds(verdict, Property.LOOP_FREEDOM, Property.DUPLICATE_FREEDOM)


def no_loops_or_duplicates(proof: Proof) -> str:
    """Return the claim about loops and duplicates, with the entries that allow duplicates."""
    if Property.LOOP_FREEDOM in proof.of_declared_topics:
        loops, duplicates = "no loops", "no duplicates among the declared publications"
    elif Property.DUPLICATE_FREEDOM in proof.of_declared_topics:
        loops, duplicates = "no message loops,", "no duplicates of the declared topics"
    else:
        loops, duplicates = "no message loops", "no duplicates"
    if not proof.allowing_duplicates:
        return f"{loops} and {duplicates}"
    keys = listed(sorted(proof.allowing_duplicates), _MAX_ALLOWING)
    return f"{loops.removesuffix(',')}, and {duplicates} except for the subscribers of {keys}"


def proved(report: Report) -> tuple[str, list[str]]:
    """Return the main claim of a proved run as a clause, and the lines that follow it."""
    main_claim, *other_claims = all_claims(report, with_provisos=True)
    coverage = report.verdict.coverage
    return main_claim, [
        *_scope(report),
        *_also_proved(other_claims),
        *(() if coverage.covered else covered_lines(coverage)),
        *not_covered(report.verdict, has_claims=True),
        *_unchecked_delivery(report.proof),
        *assumed_conditions(report),
        *assumed_of_clients(report.verdict.requirements, report.proof.reaching),
        *assumed_recovery(report.verdict.assumptions),
        *engine_lines(report.proof, report.verdict),
    ]


def proved_briefly(report: Report) -> tuple[str, list[str]]:
    """Return what `proved` does in a few lines, without the assumptions and the engines."""
    main_claim, *other_claims = all_claims(report, with_provisos=False)
    lines = [*_scope(report, is_brief=True)]
    if len(report.verdict.deployments) < 2:  # The line of each deployment has its own claims.
        lines += _also_proved(other_claims)[:1]
    coverage = report.verdict.coverage
    if not coverage.covered:
        lines += covered_lines(coverage)
    lines += exempt_lines(report.proof)
    lines += not_covered(report.verdict, has_claims=True)
    lines += _unchecked_delivery(report.proof)
    return main_claim, lines


def all_claims(report: Report, *, with_provisos: bool) -> list[str]:
    """Return a clause for each result, the most important first. There is at least one."""
    return [*_claims(report, with_provisos=with_provisos)] or [_property_names(report.verdict) or _ONLY_LOCAL]


def _claims(report: Report, *, with_provisos: bool) -> Iterator[str]:
    summary, proof, verdict = report.summary, report.proof, report.verdict
    delivers = holds(verdict, Property.DELIVERY)
    if delivers and proof.required_routes:
        required = proof.required_routes + (summary.pairs if _has_routed_pairs(report) else 0)
        yield counted(required, "required route delivers", "required routes deliver")
    if delivers and proof.with_subscriptions:
        yield "every declared subscription receives messages, including each publication that its filter covers"
    if delivers and _has_routed_pairs(report) and not proof.required_routes:
        routes = counted(summary.pairs, "publisher-to-subscriber route" if summary.topics else "broker-to-broker route")
        topics = f" ({counted(summary.topics, 'topic')})" if summary.topics else ""
        yield f"{routes}{topics} {'delivers' if summary.pairs == 1 else 'deliver'}"
    if holds(verdict, Property.DESIGN):
        yield "the deployment matches its design"
    if proof.slowest_ms and holds(verdict, Property.BUDGETS):
        yield f"routes with a latency budget take at most {proof.slowest_ms:,.15g} ms"
    if proof.specifications and holds(verdict, Property.SPECIFICATIONS):
        yield counted(proof.specifications, "specification holds", "specifications hold")
    if verdict.coverage.covered and holds(verdict, Property.LINKS):
        yield links_claim(verdict.coverage)
    statements: Counter[ProvedStatement] = Counter()
    for statement, number in proof.claims.items():
        statements[statement if with_provisos else statement._replace(provisos=())] += number
    for (singular, plural, provisos), number in statements.items():
        yield counted(number, singular, plural) + (f", if {joined(provisos)}" if provisos else "")
    if proof.reaching and holds(verdict, Property.CLIENT_ACCESS):
        yield counted(len(proof.reaching), "service reaches its broker", "services reach their brokers")
    if proof.clients and holds(verdict, Property.CLIENT_ACCESS):
        services, names = counted(proof.clients, "service"), counted(proof.client_names, "name")
        yield f"{services} may use the {names} in {'its' if proof.clients == 1 else 'their'} settings"
    if proof.bridged and is_free_of_loops_and_duplicates(verdict):
        yield no_loops_or_duplicates(proof)
    if holds(verdict, Property.INTERNAL_ROUTING):
        yield f"no fault in {settings_inside(proof)}"


def _has_routed_pairs(report: Report) -> bool:
    return bool(report.proof.engines and report.proof.estates and report.summary.pairs)


def _property_names(verdict: Verdict) -> str:
    return joined([entry.name.replace("-", " ") for entry in verdict.properties if entry.state is State.HOLDS])


def settings_inside(proof: Proof) -> str:
    """Count the routing settings that were checked inside brokers."""
    return joined(
        [counted(number, setting.one, setting.many) for setting, number in sorted(proof.inside.items()) if number]
    )


def _also_proved(claims: Sequence[str]) -> list[str]:
    lines: list[str] = []
    for claim in claims:
        if lines and len(lines[-1]) + len(claim) < _LINE_LENGTH:
            lines[-1] += f" {claim[0].upper()}{claim[1:]}."
        else:
            lines.append(f"Also proved: {claim}.")
    return lines


def _scope(report: Report, *, is_brief: bool = False) -> Iterator[str]:
    """Yield the situations that the delivery claims cover, and the routes that are exempt in them."""
    scopes = _delivery_scopes(report) if holds(report.verdict, Property.DELIVERY) else {}
    remarks = [*_exemptions(report, is_brief=is_brief)]
    if holds(report.verdict, Property.INTERNAL_ROUTING) and not report.proof.reaching:
        scopes = scopes or {"unlinked": "routing inside brokers"}
        if report.summary.brokers > 1:
            remarks.append("There are no links between brokers.")
    if len(set(scopes.values())) > 1:
        yield from (f"Scope of {kind} topologies: {scope}." for kind, scope in scopes.items())
        yield from _service_levels(report.verdict, is_brief=is_brief)
        yield from remarks
    elif scopes:
        sentences = [f"Scope: {next(iter(scopes.values()))}.", *remarks]
        line = " ".join(sentences)
        if levels := [*_service_levels(report.verdict, is_brief=is_brief)]:
            yield from (sentences[0], *levels, *remarks)
        else:
            yield from [line] if len(line) <= _MAX_SCOPE_LENGTH else sentences
    if brokers := report.verdict.unprotected:
        names = listed(brokers) if is_brief else listed(brokers, len(brokers))
        yield f"Unprotected: {names}. A route with an end there is exempt if a tolerated failure cuts that end off."


def _service_levels(verdict: Verdict, *, is_brief: bool) -> Iterator[str]:
    """Yield the further failures that each group of topics survives, ending with those that need survive none."""
    levels = sorted(dict.fromkeys(verdict.service_levels), key=lambda level: not level.survives)
    shown = levels[:_MAX_LEVELS] if is_brief and len(levels) > _MAX_LEVELS + 1 else levels
    for level in shown:
        names = [listed(level.topics)] if level.topics else []
        subject = ", and ".join([*names, "`subscriptions`"] if level.has_subscriptions else names)
        if level.survives:
            yield f"Scope of {subject}: also {level.survives}."
        else:
            yield f"Scope of {subject}: no further failure."
    if len(shown) < len(levels):
        yield f"{len(levels) - len(shown):,} more groups of topics have their own scope, which `--verbose` lists."


def _delivery_scopes(report: Report) -> dict[str, str]:
    """Return the situations in which delivery was checked, by the kind of topology."""
    proof = report.proof
    scopes: dict[str, str] = {}
    if proof.required_routes or proof.with_subscriptions:
        scenarios = [_scenarios(proof)] if proof.scenarios else []
        for outage, routes in proof.domain_outages.items():
            covers_all = routes == proof.required_routes and not proof.with_subscriptions
            scenarios.append(outage if covers_all else f"{outage} (for {counted(routes, 'required route')})")
        scopes["bridged"] = joined(["normal operation", *scenarios])
    if _has_routed_pairs(report):
        scopes["routed"] = _routed_scope(report.summary.colours, proof)
    return scopes


def _scenarios(proof: Proof) -> str:
    """Count the failure scenarios, and name them if they are the same for all routes."""
    count = counted(proof.scenarios, "failure scenario")
    match [*proof.scenario_descriptions]:
        case [description] if description:
            return f"{count} ({description})"
    return count


def _routed_scope(scenarios: int, proof: Proof) -> str:
    parts = ["normal operation"]
    if proof.with_planned_levels:
        parts.append("every scenario that `plan` has not added")
    elif proof.with_colours == proof.estates:
        parts = ["the one declared scenario" if scenarios == 1 else counted(scenarios, "declared scenario")]
    elif proof.with_colours:
        parts.append("every failure scenario")
    if proof.with_promise and proof.promise_kept == proof.with_promise:
        losses = [*proof.tolerated] if len(proof.tolerated) == 1 else ["every failure that `tolerate` covers"]
        parts += filter(None, losses)
    return joined(parts)


def _exemptions(report: Report, *, is_brief: bool) -> Iterator[str]:
    # The proof also counts the routes that have no entry, but counts a route only once if several topics use it.
    exempt = max(sum(requirement.exempt for requirement in report.verdict.requirements), report.proof.exempt_routes)
    if not exempt:
        return
    # Both counts have a route once for each scenario, so only the list shows how many routes there are.
    named = report.verdict.exemptions
    subject = "1 route is" if exempt == 1 else "Some routes are"
    if 0 < len(named) < MAX_EXEMPTIONS and report.summary.deployments <= 1:
        # The claim about a routed topology counts a pair of brokers once for all topics.
        is_by_topic = not _has_routed_pairs(report)
        routes = {(route.topic if is_by_topic else None, route.publisher, route.subscriber) for route in named}
        subject = counted(len(routes), "route is", "routes are")
    total = "" if is_brief or exempt == 1 else f", with {exempt:,} exemptions in all"
    scenario = _exempting_scenario(report.verdict, exempt)
    if not _exempts_only_failed_ends(report):
        yield f"{subject} exempt in {scenario or 'a scenario'}{total}."
    elif scenario:
        ends = "its publisher or subscriber is" if subject.endswith(" is") else "their publishers or subscribers are"
        yield f"{subject} exempt in {scenario}, where {ends} down{total}."
    else:
        # Below "32 routes deliver", a count of 32 exempt routes would read as if nothing was proved.
        yield "A route need not deliver while its own publisher or subscriber is down."
        if not is_brief:
            yield f"{subject} exempt for that time{total}."


def _exempts_only_failed_ends(report: Report) -> bool:
    """Return whether each exemption is known to be for a publisher or a subscriber that is down."""
    reasons = {route.reason for route in report.verdict.exemptions}
    # A topology lists the routes of its declared scenarios first, and only those can have another reason.
    has_all_scenarios = "tolerated-failure" in reasons and report.summary.deployments <= 1
    has_all_reasons = 0 < len(report.verdict.exemptions) < MAX_EXEMPTIONS or has_all_scenarios
    return has_all_reasons and "no-path" not in reasons


def _exempting_scenario(verdict: Verdict, exempt: int) -> str:
    """Name the scenario of the exempt routes if the verdict lists them all and they share one. Else return ``""``."""
    match [*{route.colour for route in verdict.exemptions}]:
        case [str(colour)] if len(verdict.exemptions) >= exempt:
            return f"scenario `{colour}`"
    return ""


def _unchecked_delivery(proof: Proof) -> Iterator[str]:
    if unchecked := proof.bridged - proof.with_delivery:
        is_partly = proof.with_delivery or proof.required_routes or proof.estates
        where = f" in {counted(unchecked, 'topology', 'topologies')}" if is_partly else ""
        yield f"Delivery was not checked{where}: declare it with `momlint init --requirements`."
    elif proof.reaching and not proof.requirements:
        # A design needs the entries, and not a second file.
        command = "init --requirements" if Property.DESIGN in proof.checked else "init"
        yield f"To prove delivery and failover too, run `momlint {command}`."

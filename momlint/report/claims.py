"""Describe what a run proved: its claims, their scope, what they assume and which engines checked them."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from typing import Final

from momlint.base.phrasing import counted, joined, listed
from momlint.findings import Proof, Report
from momlint.report.link_coverage import covered_lines, links_claim, omitted_lines
from momlint.verdict import (
    ACCEPTED_EXEMPTIONS,
    BASE_RUNS,
    Assumption,
    Property,
    ReachingClient,
    RequirementState,
    State,
    Unshown,
    Verdict,
)

NO_LOOPS_OR_DUPLICATES: Final = "no message loops and no duplicates"

#: The verdict's names for the engines, apart from the SMT solver.
_ENGINES: Final = {"graph": "graph search", "ctl": "CTL model checking", "nusmv": "NuSMV"}
#: The verdict names this many queries that a second engine did not confirm.
_MAX_UNCONFIRMED: Final = 5
#: The verdict describes this many accepted exemptions.
_MAX_ACCEPTED: Final = 3
#: Further claims share a line up to this many characters.
_LINE_LENGTH: Final = 110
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
_RECOVERY_MODES: Final = {"after-failure-heal": "`after_failure: heal`", "after-failure-keep": "`after_failure: keep`"}
_OUTSIDE_SETTINGS: Final = "outside-settings"
#: What the readers of AWS deployments may assume.
_OF_READERS: Final = ("default-stage", "joined-deployments", "registry-modules")
_OTHER_CONDITIONS: Final = {
    "acks-all": "Kafka producers wait for all in-sync replicas (`acks=all`)",
    "backup-in-sync": "each replicating backup has caught up with its primary",
    "backup-vote": "enough other primaries work to let a backup win its vote",
    BASE_RUNS: "the base revision is what runs, and nobody has moved its state by hand",
    "brokers-start": "the brokers start; momlint does not validate all their settings",
    "external-database": "the brokers' database stays available and keeps its data",
    "kafka-controllers": "the Kafka controllers outside these files keep their quorum",
    "existing-consumers": "JetStream consumers exist before a failure, which can stop the meta group that creates them",
    "missing-latencies": "links without `latency_ms` take no time",
    "lock-manager": "the lock manager of each primary and backup stays available",
    "mirrors-synchronised": "the mirrors of RabbitMQ queues are synchronised",
    "nodes-joined": "all RabbitMQ nodes have joined before a queue is declared (see `target_cluster_size_hint`)",
    "orderly-restart": "a broker that saves only at intervals is stopped in an orderly way",
    "persistent-messages": "publishers send persistent messages and wait for their confirmation",
    "racks-before-topics": "Kafka topics were created after all brokers had their racks, and were not reassigned",
    "groups-are-racks": "the Kafka brokers of each group share a rack, which no other broker has",
    "same-client-id": "a restarted bridge keeps its host name, and with it its client id",
    "shared-store": "a primary and its backup mount the same lasting store",
    "standby-backlog": "a standby broker accepts the queued messages that a bridge sends to it after a failover",
    "takeover-backlog": "subscribers already read at their `takeover` target when queued messages arrive there",
    "balanced-spread": "no scale-down has unbalanced the spread of the members",
    "machine-for-each-member": "there is a machine for each member (see `failures.domains`)",
    "separate-machines": "members fail one by one, although some may share a machine (require `machines: 1`)",
    "ready-members": "a member that is ready after an eviction has caught up",
    "stop-hook": "the operator's stop hook holds an evicted member until its queues have a spare copy",
    "clients-rescheduled": "Kubernetes restarts lost clients and mirroring workers elsewhere",
    "external-brokers-stay-up": "external brokers do not fail with these machines or zones",
    "zookeeper": "ZooKeeper keeps its quorum",
    "external-addresses": "no external IP address belongs to a checked broker (see `hosts` in a topology file)",
    "learnt-addresses": "each NATS leaf node connected before a failure, and reaches the addresses that it then learnt",
    _OUTSIDE_SETTINGS: "function code, organisation policies and role boundaries that were not read block nothing",
    "default-stage": "each Serverless Framework service has the same links in every stage as in its default one",
    "joined-deployments": "stacks whose names or exports match are deployed together, in one account and region",
    "registry-modules": "the modules of terraform-aws-modules, which were not read, create what their inputs say",
    "topic-names": "no topic that a wildcard requires has the alias of its target cluster as a part of its name",
}


def holds(verdict: Verdict, *names: Property) -> bool:
    """Return whether all these properties hold in the verdict."""
    return {entry.name for entry in verdict.properties if entry.state is State.HOLDS}.issuperset(names)


def is_free_of_loops_and_duplicates(verdict: Verdict) -> bool:
    """Return whether the verdict supports the claim `NO_LOOPS_OR_DUPLICATES`."""
    return holds(verdict, Property.LOOP_FREEDOM, Property.DUPLICATE_FREEDOM)


def proved(report: Report) -> tuple[str, list[str]]:
    """Return the main claim of a proved run as a clause, and the lines that follow it."""
    main_claim, *other_claims = [*_claims(report)] or [_property_names(report.verdict)]
    coverage = report.verdict.coverage
    has_engines = any(entry.engines for entry in report.verdict.properties)
    return main_claim, [
        *_scope(report),
        *_also_proved(other_claims),
        *(omitted_lines(coverage) if coverage.covered else covered_lines(coverage)),
        *_unchecked_delivery(report.proof),
        *assumed_conditions(report),
        *assumed_of_clients(report.verdict.requirements, report.proof.reaching),
        *assumed_recovery(report.verdict.assumptions),
        *(_methods(report.proof) if has_engines else ()),
    ]


def _claims(report: Report) -> Iterator[str]:
    """Yield a clause for each result, the most important first."""
    summary, proof, verdict = report.summary, report.proof, report.verdict
    delivers = holds(verdict, Property.DELIVERY)
    if delivers and proof.required_routes:
        yield counted(proof.required_routes, "required route delivers", "required routes deliver")
    if delivers and proof.with_subscriptions:
        yield "every declared subscription receives its messages"
    if delivers and _has_routed_pairs(report):
        routes = counted(summary.pairs, "publisher-to-subscriber route" if summary.topics else "broker-to-broker route")
        topics = f" ({counted(summary.topics, 'topic')})" if summary.topics else ""
        yield f"{routes}{topics} {'delivers' if summary.pairs == 1 else 'deliver'}"
    if proof.slowest_ms and holds(verdict, Property.BUDGETS):
        yield f"routes with a latency budget take at most {proof.slowest_ms:,.15g} ms"
    if proof.specifications and holds(verdict, Property.SPECIFICATIONS):
        claim = counted(proof.specifications, "specification holds", "specifications hold")
        if proof.with_promise and _has_routed_pairs(report):
            # A routed specification is not checked after the tolerated failures that have no scenario.
            claim += " in the declared scenarios" if proof.with_colours else " in normal operation"
        yield claim
    if verdict.coverage.covered and holds(verdict, Property.LINKS):
        yield links_claim(verdict.coverage)
    yield from (counted(number, *claim) for claim, number in proof.claims.items())
    if proof.reaching and holds(verdict, Property.CLIENT_ACCESS):
        yield counted(len(proof.reaching), "service reaches its broker", "services reach their brokers")
    if proof.clients and holds(verdict, Property.CLIENT_ACCESS):
        clients, names = counted(proof.clients, "client uses", "clients use"), counted(proof.client_names, "name")
        yield f"{clients} {names} that {'its user' if proof.clients == 1 else 'their users'} may use"
    if proof.bridged and is_free_of_loops_and_duplicates(verdict):
        yield NO_LOOPS_OR_DUPLICATES
    if holds(verdict, Property.INTERNAL_ROUTING):
        yield f"no fault in {settings_inside(proof)}"


def _has_routed_pairs(report: Report) -> bool:
    return bool(report.proof.engines and report.proof.estates and report.summary.pairs)


def _property_names(verdict: Verdict) -> str:
    return joined([entry.name.replace("-", " ") for entry in verdict.properties if entry.state is State.HOLDS])


def settings_inside(proof: Proof) -> str:
    """Count the routing settings that were checked inside brokers."""
    return joined([counted(number, *setting) for setting, number in sorted(proof.inside.items()) if number])


def _also_proved(claims: Sequence[str]) -> list[str]:
    lines: list[str] = []
    for claim in claims:
        if lines and len(lines[-1]) + len(claim) < _LINE_LENGTH:
            lines[-1] += f" {claim[0].upper()}{claim[1:]}."
        else:
            lines.append(f"Also proved: {claim}.")
    return lines


def _scope(report: Report) -> Iterator[str]:
    """Yield the situations that the delivery claims cover, and the routes that are exempt in them."""
    scopes = _delivery_scopes(report) if holds(report.verdict, Property.DELIVERY) else {}
    remarks = [*_exemptions(report)]
    if holds(report.verdict, Property.INTERNAL_ROUTING) and not report.proof.reaching:
        scopes = scopes or {"unlinked": "routing inside brokers"}
        remarks.append("There are no links between brokers.")
    if len(set(scopes.values())) > 1:
        yield from (f"Scope of {kind} topologies: {scope}." for kind, scope in scopes.items())
        yield from remarks
    elif scopes:
        yield " ".join([f"Scope: {next(iter(scopes.values()))}.", *remarks])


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
    if proof.with_colours == proof.estates:
        parts = ["the one declared scenario" if scenarios == 1 else counted(scenarios, "failure scenario")]
    elif proof.with_colours:
        parts.append("every failure scenario")
    if proof.with_promise and proof.promise_kept == proof.with_promise:
        parts.append("every failure that `tolerate` covers")
    return joined(parts)


def _exemptions(report: Report) -> Iterator[str]:
    # The proof also counts the routes that have no entry, but counts a route only once if several topics use it.
    exempt = max(sum(requirement.exempt for requirement in report.verdict.requirements), report.proof.exempt_routes)
    if exempt == 1:
        yield "1 route is exempt in a scenario."
    elif exempt:
        yield f"{exempt:,} routes are exempt, counted once for each scenario."


def _unchecked_delivery(proof: Proof) -> Iterator[str]:
    if unchecked := proof.bridged - proof.with_delivery:
        is_partly = proof.with_delivery or proof.required_routes or proof.estates
        where = f" in {counted(unchecked, 'topology', 'topologies')}" if is_partly else ""
        yield f"Delivery was not checked{where}: declare it with `momlint init --requirements`."
    elif proof.reaching and not proof.requirements:
        yield "To prove delivery and failover too, run `momlint init`."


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
        elif condition == ACCEPTED_EXEMPTIONS:
            yield from (f"Exempt: {message}." for message in report.proof.accepted[:_MAX_ACCEPTED])
            if others := report.proof.accepted[_MAX_ACCEPTED:]:
                yield f"Exempt: routes in {counted(len(others), 'more scenario')}."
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
        yield f"Assumed: the {'clients' if is_plural else 'client'} {listed(names)} {joined(verbs)}."


def assumed_recovery(assumptions: Sequence[Assumption]) -> Iterator[str]:
    """Yield how routes were assumed to react to failures that have no recovery table."""
    if modes := [_RECOVERY_MODES[condition] for condition, _ in assumptions if condition in _RECOVERY_MODES]:
        yield f"Assumed: routes follow {joined(modes, 'or')}."


def _methods(proof: Proof) -> Iterator[str]:
    """Yield how much of a proof a solver confirmed, or else the methods that made it."""
    # Each engine that is not listed is the SMT solver, such as ``smt`` or ``smt by cvc5``.
    names = {engine: _ENGINES.get(engine, proof.solver) for engine in proof.engines}
    if proof.decided_twice:
        solvers = dict.fromkeys(name for engine, name in names.items() if engine not in ("graph", "ctl"))
        extent = "the result" if proof.decided_twice == proof.questions else "part of the result"
        yield f"{joined([*solvers])} confirmed {extent}."
    elif names:
        yield f"Checked by {joined([*dict.fromkeys(names.values())])}."
    if len(names) > 1 and (unconfirmed := [*dict.fromkeys(proof.unconfirmed)]):
        more = [f"{len(unconfirmed) - _MAX_UNCONFIRMED:,} more"] if len(unconfirmed) > _MAX_UNCONFIRMED else []
        yield f"Not cross-checked: {'; '.join(unconfirmed[:_MAX_UNCONFIRMED] + more)}."

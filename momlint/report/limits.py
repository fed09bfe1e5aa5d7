"""Words what a verdict does not cover."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from momlint.base.phrasing import listed
from momlint.findings.verdict import Limit, Verdict
from momlint.report.link_coverage import omitted_links

#: These words always begin a line.
NOT_COVERED: Final = "Not covered:"
#: A noun phrase for each limit, in the order of the verdict. ``{subjects}`` stands for `Limit.subjects`, and
#: ``{phrases}`` does so without backticks.
LIMITS: Final = {
    "messages-during-failover": "messages sent before the network has reacted to a failure (see `durable`)",
    "lost-broker": "messages that a lost broker had not yet forwarded, and consumers' positions",
    "designed-members": "the names, zones, sites and racks of members, which are not compared with the deployment",
    "written-members": "the members that the file declares, because the deployment decides them (see `design`)",
    "unknown-cluster-size": "the number of members or voters of {subjects}, which the files do not show",
    "unknown-copies": "the stated copies of {subjects}, where the files show no store or no number to compare",
    "deployed-standby": "whether a failover target already has the earlier messages",
    "network-partitions": "network partitions between members",
    "restarts-in-failures": "a restart while another broker is down",
    "failed-targets": "the clients of a broker that fails together with all its `takeover` targets",
    "empty-standby": "earlier messages at a failover target that gets no copy under the subscribed name ({subjects})",
    "outage-during-failure": "the outage of a link that is not `durable` during another failure",
    "replayed-backlogs": "duplicates from a backlog that a hub replays after a failover",
    "specifications-in-failures": "specifications in tolerated failures (the search exceeded its limit)",
    "specifications-in-domains": "specifications under {subjects}",
    "deduplication-in-specifications": "the effect of deduplication on specifications",
    "undeclared-loops": "loops of undeclared topics (the search exceeded its limit)",
    "picks-in-specifications": "specifications if a broker picks another link for each copy of a message",
    "never-yields": "the `never` of {subjects} on the routes that another entry or a subscription requires",
    "stores-of-subscriptions": "the stores that `subscriptions` need (use `topics`)",
    "other-replicas": "the other replicas that a link to {subjects} may reach",
    "built-in-topics": "the built-in filters of links, such as MirrorMaker's default exclusions, in the comparison",
    "unselected-rows": "{phrases} that no `where` selects",
    "further-standbys": "loops at some standby addresses, outside the declared failures",
}


def described_limit(limit: Limit) -> str:
    """Return the noun phrase for one limit."""
    return LIMITS[limit.name].format(
        subjects=listed(limit.subjects) if limit.subjects else "",
        phrases=listed(limit.subjects, plain=True) if limit.subjects else "",
    )


def not_covered(verdict: Verdict, *, has_claims: bool) -> Iterator[str]:
    """Yield one line for the limits and the omitted links, if there are any. A verdict without claims has no limits."""
    clauses = []
    if has_claims:
        order = list(LIMITS)
        for limit in sorted(verdict.limits, key=lambda limit: order.index(limit.name)):
            clauses.append(described_limit(limit))
    advice = ""
    if verdict.coverage.omitted:
        clauses.append(omitted_links(verdict.coverage))
        advice = " `momlint inspect` lists these links."
    if clauses:
        yield f"{NOT_COVERED} {'; '.join(clauses)}.{advice}"

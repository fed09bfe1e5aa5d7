"""Builds small designs with clusters, and checks them."""

import momlint
from momlint.findings import Finding, Report

SAFE = "replicas: 3, min_insync_replicas: 2"


def cluster(name: str, zones: str = "abc", keys: str = "") -> str:
    """Return a member for each letter, which is its zone. They are called ``name-1`` and so on."""
    rows = ", ".join(f"{{n: {number}, z: {zone}}}" for number, zone in enumerate(zones, 1))
    return f'"{name}-{{n}}": {{for_each: [{rows}], cluster: {name}, zone: "{{z}}", {keys}}}'


def design(
    *brokers: str,
    product: str | None = "kafka",
    links: str = "",
    ends: str = "main main",
    keys: str = "replicas: 3",
    topics: str = "",
    failures: str = "tolerate: {zones: 1}",
    more: str = "",
) -> str:
    """Return a file whose first broker is on line 3. The topic ``orders`` has the two `ends`, and further `keys`."""
    publishers, subscribers = ends.split()
    lines = ["momlint: 1", "brokers:", *(f"  {broker}" for broker in brokers), "topics:"]
    lines.append(f"  orders: {{publishers: [{publishers}], subscribers: [{subscribers}], {keys}}}")
    lines += [f"  {topics}", more]
    if product:
        lines.append(f"routing: {{product: {product}}}")
    if links:
        lines.append(f"links: [{links}]")
    if failures:
        lines.append(f"failures: {{{failures}}}")
    return "\n".join(lines) + "\n"


def check(text: str) -> Report:
    return momlint.check_text(text, "topology.yaml")


def faults(report: Report) -> list[Finding]:
    """Return the errors and warnings."""
    return [finding for finding in report.findings if finding.severity != "note"]


def outcome(text: str) -> str:
    """Return the codes of the errors and warnings, or the status if there is none."""
    report = check(text)
    return " ".join(sorted({finding.code for finding in faults(report)})) or report.verdict.status.value

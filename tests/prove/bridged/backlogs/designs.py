"""Builds the small designs that the tests of ``max_outage`` share."""

from __future__ import annotations

import subprocess

import momlint
from momlint.findings import Finding, Report
from tests.support.repositories import write

FLEET = """\
momlint: 1
routing: {product: mosquitto}
brokers:
  hq:
  hub:
  "shop-{n}": {for_each: {n: 01..20}}
links:
  - {from: "shop-*", to: hub, durable: true, backlog: {max_messages: 20000}}
  - {from: hub, to: hq, durable: true, backlog: {max_messages: 300000}}
topics:
  "sales/#": {publishers: ["shop-*"], subscribers: [hq], rate: 30/min, durable: true, max_outage: 8h}
"""


def design(links: list[str], topics: list[str], brokers: str = "[a, b, c]", product: str = "mosquitto") -> str:
    routing = f"product: {product}" if product else "protocol: relay, guard: {split_horizon: connection}"
    lines = ["momlint: 1", f"routing: {{{routing}}}", f"brokers: {brokers}", "links:"]
    return "\n".join([*lines, *(f"  - {link}" for link in links), "topics:", *(f"  {topic}" for topic in topics), ""])


def timed(name: str = "t", source: str = "a", goal: str = "b", rate: str = "1/s", outage: str = "100s") -> str:
    """Return a durable entry, which needs room for 100 messages by default."""
    keys = f"durable: true, duplicates: allow, max_outage: {outage}" + (f", rate: {rate}" if rate else "")
    return f'"{name}": {{publishers: [{source}], subscribers: [{goal}], {keys}}}'


def checked(text: str) -> Report:
    return momlint.check_text(text, "topology.yaml", ignore=["MOM501"])


def start_repository(files: dict[str, str]) -> None:
    """Make the working directory a repository whose first commit has some files."""
    write(files)
    git = "git", "-c", "user.name=test", "-c", "user.email=test@example.org"
    for arguments in ("init --initial-branch=main", "add --all", "commit --message start"):
        subprocess.run([*git, *arguments.split()], check=True, capture_output=True)


def only(report: Report, code: str) -> Finding:
    (finding,) = [finding for finding in report.findings if finding.severity != "note" or finding.code == "MOM816"]
    assert finding.code == code, finding
    return finding


def limits_to_set(report: Report) -> set[tuple[str, str, str]]:
    """Return the place, the name and the value of each limit under ``You must set``."""
    assert report.verdict.status == "proved", report.findings
    limits = set()
    for setting in report.verdict.settings:
        if setting.condition == "backlog-limits":
            places = [f"{name} at {at}" for name in setting.where.names for at in setting.where.at]
            limits.update((place, setting.name, setting.value) for place in places or setting.where.names)
    return limits

"""Runs Delzanno's model of clients and broker workers for any number of clients. The paper lists no verdicts."""

from __future__ import annotations

from collections.abc import Iterator

from bench.papers.examples import errors
from bench.papers.results import Result, Settings, compared

#: The examples that apply the paper's method to properties of our own.
CASES = {
    "live-list": "no late delivery, live list",
    "one-worker": "one leader, one worker",
    "two-workers": "one leader, two workers",
    "lock-for-any": "one leader after a release",
}


def reproduce(_settings: Settings) -> Iterator[Result]:
    """Yield a consequence of the paper's Notify rule, and then the verdict of each example."""
    is_late = any(error.code == "MOM851" for error in errors("protocols/clients/snapshot-race.yaml"))
    yield compared("2", "Notify reaches the subscribers in", "the snapshot", "the snapshot" if is_late else "the list")
    for example, subject in CASES.items():
        faults = errors(f"protocols/clients/{example}.yaml")
        if any(error.code != "MOM851" for error in faults):
            yield compared("3", subject, "decided", ", ".join(error.rule for error in faults))
            continue
        computed = f"fails with {faults[0].data['clients']} clients" if faults else "holds for any number of clients"
        yield Result("3", subject, "none", computed, None, "method only")

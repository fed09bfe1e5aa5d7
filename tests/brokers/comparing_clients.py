"""Compares what momlint says about a client with what a real broker lets it do."""

from __future__ import annotations

import subprocess
from collections import Counter
from collections.abc import Callable
from pathlib import Path

from momlint.findings.verdict import Standing
from momlint.model.facts.clients import ClientHop, Filters
from tests.brokers.processes import program
from tests.brokers.wire import Login, Refused, connect
from tests.readers.products.compose_clients import Checked

_WORDS = {False: "refused", True: "allowed", None: "unknown"}


def make_certificate(folder: Path) -> None:
    """Write the files ``cert`` and ``key``."""
    arguments = "req -x509 -newkey ed25519 -nodes -subj /CN=127.0.0.1 -keyout key -out cert"
    subprocess.run([program("openssl"), *arguments.split()], cwd=folder, check=True, capture_output=True)


def connects(login: Login) -> bool:
    try:
        with connect(login):
            return True
    except Refused:
        return False


class Tally(Counter):
    """Asserts that each definite answer is the broker's, and counts the answers by question."""

    def connection(self, checked: Checked, hop: ClientHop, is_admitted: bool) -> None:
        standings = {condition.standing for condition in hop.conditions}
        answer = None
        if Standing.BROKEN in standings:
            answer = False
        elif standings == {Standing.MET}:
            answer = True
        assert answer in (None, is_admitted), hop.conditions
        assert checked.count("MOM808", hop.client) == (answer is False), hop
        assert checked.count("MOM830", hop.client) == sum(name.standing is Standing.BROKEN for name in hop.names), hop
        self["connections", _WORDS[answer]] += 1

    def right(self, answer: bool | None, tried: list[str], passed: set[str], about: object) -> None:
        """Compare a right to a name with the matching topics that were tried, and with those that passed."""
        assert tried, about
        assert answer is None or passed == (set(tried) if answer else set()), (about, answer, sorted(passed))
        self["rights", _WORDS[answer]] += 1

    def filters(
        self, filters: Filters | None, matches: Callable[[str, str], bool], tried: list[str], passed: set[str]
    ) -> None:
        """Compare all that a user may read, or write, with the topics that passed."""
        if filters is not None:
            denials = {topic: [denies for text, denies in filters if matches(text, topic)] for topic in tried}
            assert {topic for topic in tried if denials[topic][:1] == [False]} == passed, filters
        self["topic sets", "unknown" if filters is None else "known"] += 1

    def finish(self) -> None:
        """Print the counts, and assert that the comparison was not vacuous."""
        print(*(f"{question} {answer}: {count}" for (question, answer), count in sorted(self.items())), sep="\n")
        for question in ("connections", "rights"):
            assert self[question, "refused"]
            assert self[question, "allowed"]
        assert self["rights", "unknown"] < self["rights", "refused"] + self["rights", "allowed"]

"""Test that a baseline still lists the findings about required clients. The release had no end nodes."""

from __future__ import annotations

import json
from functools import partialmethod
from pathlib import Path
from typing import Any

import pytest

from momlint.checking import Options, lint_bytes, merge
from momlint.findings import baseline
from momlint.model.facts.clients import ClientHop
from momlint.model.topology.resolution.resolve import Resolver
from tests.prove.bridged.requirements.client_hops import RUN, hop

RECORDS = (Path(__file__).parent / "releases/baselines/b13b6b82-clients.jsonl").read_text("utf-8").splitlines()
#: The number of false alarms in a record. Record 1 has MOM805 for both links of its writer's takeover target.
FALSE_ALARMS = {1: 2}


def recorded_hop(record: Any) -> ClientHop:
    rights = {key: None if record[key] is None else tuple(map(tuple, record[key])) for key in ("readable", "writable")}
    return hop(record["client"], record["broker"], connects=record["connects"], **rights)


@pytest.mark.parametrize("number", range(len(RECORDS)))
def test_every_entry_hides_a_finding_and_no_finding_is_new(
    number: int, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    record = json.loads(RECORDS[number])
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(Resolver, "run", partialmethod(RUN, client_hops=[*map(recorded_hop, record["hops"])]))
    Path("baseline.json").write_text(json.dumps(record["baseline"]), "utf-8")
    options = Options(engine="graph", finds_corrections=False, baseline=baseline.read("baseline.json"))
    report = merge([lint_bytes(json.dumps(record["topology"], indent=1).encode(), "t.yaml", options)], options)
    assert (report.findings, report.outdated) == ([], FALSE_ALARMS.get(number, 0))
    assert report.known

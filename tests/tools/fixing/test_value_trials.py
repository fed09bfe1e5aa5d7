"""Tests that independent corrections share their trials."""

from pathlib import Path

import pytest

from momlint.tools.fixing import trials
from tests.support.evidence import client, compose
from tests.support.repositories import run, write

pytestmark = pytest.mark.usefixtures("repository")


def project(addresses):
    clients = {f"app{number}": client(f"amqp://{address}", "AMQP_URL") for number, address in enumerate(addresses)}
    return compose(bus={"image": "rabbitmq:4"}, **clients)


def test_more_faults_need_no_more_trials(monkeypatch):
    groupings, units_of = [], trials.units_of
    monkeypatch.setattr(trials, "units_of", lambda *arguments: groupings.append(count) or units_of(*arguments))
    for count in (3, 12):
        write({"compose.yaml": project(f"bus:{6000 + number}" for number in range(count))})
        exit_code, output = run("fix")
        assert (exit_code, output.count("with `bus:5672`")) == (0, count)
        assert Path("compose.yaml").read_text() == project(["bus:5672"] * count)
    assert groupings.count(12) == groupings.count(3) > 0


def test_a_rejected_edit_does_not_stop_the_others():
    write({"compose.yaml": project(["bus:6000", "nobody:secret@bus:6001", "bus:6002", "bus:6003"])})
    assert run("fix")[0] == 1
    assert Path("compose.yaml").read_text() == project(["bus:5672", "nobody:secret@bus:6001", "bus:5672", "bus:5672"])

"""Tests that ``check --base`` takes a linear number of calls if the change breaks every service."""

import contextlib
import cProfile
import pstats
from pathlib import Path

import pytest

from tests.deployments.changes.effects.histories import commit, edit
from tests.deployments.changes.regressions.deployments import application, broker, check_edit
from tests.deployments.changes.regressions.large_changes import BROKEN_EVERYWHERE
from tests.support.evidence import compose
from tests.support.repositories import check

pytestmark = [pytest.mark.usefixtures("repository"), pytest.mark.slow]


def calls_of(shape, services):
    """Return the number of calls of each function of momlint."""
    folder = Path(f"size{services}")
    folder.mkdir()
    with contextlib.chdir(folder):
        base, edits = shape(services)
        edit(base)
        commit()
        edit(edits)
        with cProfile.Profile() as profile:
            report = check(base="HEAD")
    assert report.summary.errors
    assert not any(finding.code == "MOM902" for finding in report.findings)
    return {function: counts[1] for function, counts in pstats.Stats(profile).stats.items() if "momlint" in function[0]}


@pytest.mark.parametrize("shape", BROKEN_EVERYWHERE)
@pytest.mark.sample(2)
def test_no_function_is_called_for_each_pair_of_services(shape):
    few, many = calls_of(shape, 6), calls_of(shape, 24)
    # Four times the services give 16 times the pairs, and at least 276 of them.
    grown = {function: calls for function, calls in many.items() if calls > max(8 * few.get(function, 0), 270)}
    assert grown == {}


def test_only_the_touched_deployment_of_the_base_is_checked_and_only_once(monkeypatch):
    from momlint.deployments.changes.regressions import revisions

    checked, analyse_and_adjust = [], revisions.analyse_and_adjust

    def record(opened, options):
        checked.append(opened.deployment.files)
        return analyse_and_adjust(opened, options)

    monkeypatch.setattr(revisions, "analyse_and_adjust", record)
    shop = compose(bus=broker(image="acme/rabbitmq:4.1"), orders=application(), billing=application())
    faulty = shop.replace("5672", "5699")
    report = check_edit({"a/compose.yaml": shop, "b/compose.yaml": faulty}, {"a/compose.yaml": faulty})
    assert (report.summary.errors, report.summary.warnings) == (2, 2)
    assert checked == [("a/compose.yaml",)]

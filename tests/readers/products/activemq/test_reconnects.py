"""A connector follows a failover only if its transport does not reconnect by itself."""

import pytest

from tests.readers.products.activemq.failover_pair import FOLLOWS_FAILOVER, PAIR, files
from tests.support.repositories import check, codes, write

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("repository")]


@pytest.mark.parametrize(("uri", "follows"), FOLLOWS_FAILOVER.items())
def test_a_declared_failover(uri, follows):
    write(files(uri))
    report = check()
    assert codes(report) == ([] if follows else ["MOM811 error"])
    assert (report.verdict.status == "proved") == follows


@pytest.mark.parametrize(("options", "failures"), [("", ""), ("?maxReconnectAttempts=5", "colours: {lost: [main]}")])
def test_a_connector_that_may_keep_working_puts_its_requirement_in_doubt(options, failures):
    write(files(f"static:(failover:({PAIR}){options})", failures=failures))
    report = check()
    assert codes(report) == ["MOM811 error"]
    assert [entry.state for entry in report.verdict.requirements] == ["doubted"]

"""Tests what a series requires of ``render``, and which waiting messages it exempts. No broker runs."""

import re
from pathlib import Path

import pytest

from tests.brokers.trials import change_history
from tests.brokers.trials.change_history import History, RenderError
from tests.brokers.trials.change_series import render_series, written_series
from tests.brokers.trials.change_trial import is_kept
from tests.brokers.trials.promises import Promises
from tests.brokers.trials.trial import run_render

pytestmark = pytest.mark.slow

SALES = """
momlint: 1
routing: {product: mosquitto}
brokers: [shop, hub]
links: [{from: shop, to: hub, topics: [{filter: "sales/#"}], durable: true}]
topics:
  "sales/eu/#": {publishers: [shop], subscribers: [hub], durable: true}
"""
WIDER, OTHER = SALES.replace("sales/eu/#", "sales/#"), SALES.replace("sales/eu/#", "sales/us/#")
FLEETING = SALES.replace("[hub], durable: true", "[hub]")
RENAMING = SALES.replace('#"}', '#", add: "shop/"}').replace("[hub],", '[hub], arrives_as: "shop/sales/eu/#",')
OTHER_PRODUCT = FLEETING.replace("mosquitto", "rabbitmq").replace("/", ".")


def test_a_series_goes_on_after_a_refusal_and_accepts_a_loss_only_on_request(tmp_path):
    history = History(tmp_path)
    written_series(history, [SALES, OTHER_PRODUCT, f"# wider\n# not started{WIDER}", f"# other{OTHER}"])
    refused, wider, other = history.changes
    assert (bool(refused.refusal), wider, other) == (True, ("wider", "", False), ("other", "", True))
    assert [len(deployment.designs) for deployment in history.deployments] == [1, 2]


def test_the_series_in_the_readme_is_applied(tmp_path):
    readme = Path(__file__).with_name("README.md").read_text()
    (tmp_path / "series.yaml").write_text(re.search(r"(?s)```yaml\n(.*?)```", readme)[1])
    history = History(tmp_path)
    render_series(history, str(tmp_path / "series.yaml"), starts=0)
    assert history.changes == [("narrow the bridge", "", False)]


def accepts_each_loss(design, folder, *options):
    return run_render(design, folder, "--allow-loss")


def refuses_after_writing(design, folder, *options):
    return 1, run_render(design, folder, *options)[1]


def writes_another_file_each_time(design, folder, *options):
    (folder / f"{len(list(folder.iterdir()))}.txt").touch()
    return run_render(design, folder, *options)


@pytest.mark.parametrize(
    ("render", "design", "detail"),
    [
        (accepts_each_loss, OTHER, "ends without --allow-loss"),
        (refuses_after_writing, WIDER, "a refusal has changed the folder"),
        (writes_another_file_each_time, WIDER, "a second render changes"),
    ],
    ids=["silent-loss", "written-refusal", "unstable"],
)
def test_a_render_that_breaks_its_contract_is_a_fault(render, design, detail, tmp_path, monkeypatch):
    history = History(tmp_path)
    history.render(SALES)
    monkeypatch.setattr(change_history, "run_render", render)
    with pytest.raises(RenderError, match=detail):
        history.render(design)


@pytest.mark.parametrize(
    ("designs", "is_owed"),
    [([WIDER], True), ([OTHER], False), ([OTHER, SALES], False), ([FLEETING], False), ([RENAMING], False)],
    ids=["wider", "removed", "removed-and-restored", "not-durable", "renamed"],
)
def test_a_waiting_message_is_owed_while_each_design_stores_its_route(designs, is_owed, tmp_path):
    def promises_of(design):
        (tmp_path / "topology.yaml").write_text(design)
        return Promises(tmp_path / "topology.yaml")

    (flow,) = promises_of(SALES).flows
    assert is_kept(flow, "hub", map(promises_of, designs)) == is_owed

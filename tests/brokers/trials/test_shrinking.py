"""Tests the shrinker, with a stand-in for the brokers and with real ones."""

import pytest
import yaml

from tests.brokers.trials import designs, trial
from tests.brokers.trials.promises import Promises
from tests.brokers.trials.trial import Fault

DESIGN = """
momlint: 1
routing: {product: mosquitto}
brokers: [shop, hub, office]
links: [{from: shop, to: hub, durable: true}, {from: hub, to: office}]
topics:
  sales: {publishers: [shop], subscribers: [hub], durable: true}
  stock: {publishers: [shop], subscribers: [office]}
"""


@pytest.mark.slow
def test_the_shrunk_design_is_proved_and_has_only_what_its_fault_needs(tmp_path, monkeypatch):
    def lose_durable_messages(design, _):
        is_durable = any(flow.entry.durable and flow.entry.subscribers for flow in Promises(design).flows)
        return Fault("outage", "not durable", "") if is_durable else None

    monkeypatch.setattr(designs, "run_trial", lose_durable_messages)
    file = designs.write_design(yaml.safe_load(DESIGN), tmp_path)
    smallest = yaml.safe_load(designs.shrunk_design(file, "not durable", tmp_path).read_text())
    assert smallest["brokers"] == ["shop", "hub"]
    assert smallest["links"] == [{"from": "shop", "to": "hub", "durable": True}]
    assert smallest["topics"] == {"sales": {"publishers": ["shop"], "subscribers": ["hub"], "durable": True}}


@pytest.mark.slow
@pytest.mark.release
def test_real_brokers_lead_the_shrinker_to_a_planted_leak(tmp_path, monkeypatch):
    write_files = trial.write_files

    def widen_the_filter(design, folder):
        write_files(design, folder)
        for path in folder.glob("shop/*.conf"):
            path.write_text(path.read_text().replace("topic sales ", "topic # "))
        for path in folder.glob("*/acl"):
            path.write_text(path.read_text().replace("topic write sales\n", "topic write #\n"))

    monkeypatch.setattr(trial, "write_files", widen_the_filter)
    document = yaml.safe_load(DESIGN)
    document["links"][0]["topics"] = ["sales", "stock"]
    document["topics"]["cards"] = {"publishers": ["shop"], "never": ["hub"]}
    file = designs.write_design(document, tmp_path)
    smallest = yaml.safe_load(designs.shrunk_design(file, "leaked", tmp_path).read_text())
    assert smallest["brokers"] == ["shop", "hub"]
    assert smallest["links"] == [{"from": "shop", "to": "hub", "topics": ["sales"]}]
    assert smallest["topics"]["cards"] == document["topics"]["cards"]

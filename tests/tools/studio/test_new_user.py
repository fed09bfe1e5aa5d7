"""Build the README's small designs in a browser, with only the forms, in a small window."""

import re

import pytest
import yaml

import momlint
from tests.support.paths import CHECKOUT
from tests.tools.studio.pages import click, details, fill, put, save, says, settle, tabs
from tests.tools.view.browsers import find, text, until

pytestmark = pytest.mark.slow


def readme_design(name):
    readme = (CHECKOUT / "README.md").read_text()
    return yaml.safe_load(re.search(rf'```yaml title="{name}"\n(.*?)```', readme, re.S)[1])


def submit(browser, kind, **values):
    fill(browser, f"add-{kind}", **values)
    settle(browser)
    assert not find(browser, ".refusal"), text(browser, ".refusal")


def rename_first_broker(browser, name, **values):
    click(browser, '[data-broker="0"]')
    details(browser, "Change broker")
    put(browser, "#add-broker [name=name]", name)
    submit(browser, "broker", **values)


def test_the_kafka_cluster(browser, tmp_path):
    file = tmp_path / "kafka.yaml"
    with tabs(browser, file):
        submit(browser, "routing", product="kafka")
        rename_first_broker(browser, "kafka-a", cluster="main", zone="a")
        for zone in "bc":
            submit(browser, "broker", name=f"kafka-{zone}", cluster="main", zone=zone)
        ends = {"publishers": ["main"], "subscribers": ["main"]}
        submit(browser, "topic", name="orders", **ends, replicas="2", min_insync_replicas="2", durable="Yes")
        submit(browser, "tolerance", zones="1")
        assert "MOM504" in text(browser, "#findings")
        save(browser)
    assert yaml.safe_load(file.read_text()) == readme_design("kafka.yaml") | {"name": "kafka"}


def test_the_mesh_of_routers(browser, tmp_path):
    file, design = tmp_path / "topology.yaml", readme_design("topology.yaml")
    with tabs(browser, file):
        rename_first_broker(browser, "oslo")
        for name in ("bern", "riga", "rome"):
            submit(browser, "broker", name=name)
        for tail, head in design["links"]:
            submit(browser, "link", **{"from": tail, "to": head})
        submit(browser, "topic", name="prices", publishers=["oslo"], subscribers=["bern"])
        submit(browser, "colour", name="green")
        submit(browser, "colour", name="red", failed="oslo--bern, bern--rome")
        submit(browser, "tolerance", links="2")
        save(browser)
    built = yaml.safe_load(file.read_text())
    assert [*built["brokers"]] == design["brokers"]
    assert [link["between"] for link in built["links"]] == design["links"]
    assert (built["topics"], built["colours"]) == (design["topics"], design["colours"])
    assert built["failures"] == design["failures"]
    assert momlint.check_text(file.read_text(), engine="graph").verdict.status == "proved"


MISSPELT = """\
momlint: 1
routing: {product: mosquitto}
brokers: [a, b]
links:
  - {between: [a, b], topics: [sale/x]}
topics:
  sales/x: {publishers: [a], subscribers: [b]}
"""


def test_a_repair_a_refusal_and_the_bar_in_a_small_window(browser, tmp_path):
    file = tmp_path / "topology.yaml"
    file.write_text(MISSPELT)
    with tabs(browser, file):
        size = {"width": 1024, "height": 640, "deviceScaleFactor": 1, "mobile": False}
        browser.execute_cdp_cmd("Emulation.setDeviceMetricsOverride", size)
        find(browser, "#findings .apply")[0].click()
        says(browser, "Applied the repair")
        assert text(browser, "#verdict .outcome").startswith("Proved")

        click(browser, '[data-link="0"] .hit')
        details(browser, "Change link")
        fill(browser, "add-link", max_age="4 weeks")
        until(lambda: "takes a duration" in text(browser, "#add-link .refusal"))
        assert [field.get_attribute("name") for field in find(browser, "[aria-invalid]")] == ["max_age"]

        assert text(browser, "#line-numbers").split() == [str(row) for row in range(1, 9)]
        script = """arguments[0].scrollIntoView();
            return ["save", "undo", "says"].every((id) => {
              const node = document.getElementById(id), { x, y, width, height } = node.getBoundingClientRect();
              return document.elementFromPoint(x + width / 2, y + height / 2) === node;
            });"""
        assert all(browser.execute_script(script, node) for node in find(browser, "header, #text-area, footer"))
        save(browser)
    assert file.read_text() == MISSPELT.replace("sale/", "sales/")

"""With its files, a design keeps the entries and the listed settings that it has alone."""

import pytest

from tests.support.repositories import check, codes, mosquitto, write

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("repository")]

HEAD = "momlint: 1\ndeployment: deploy\ndesign: true\nrouting: {product: mosquitto}\n"
PAIR = HEAD + "brokers: [shop, hub]\nlinks: [{from: shop, to: hub, topics: ['sales/#'], LINK}]\ntopics:\n"


def checked(design, **brokers):
    write({f"deploy/{name}/mosquitto.conf": text for name, text in brokers.items()} | {"topology.yaml": design})
    return check()


def of_brokers(report):
    settings = (setting for setting in report.verdict.settings if setting.where.kind in ("broker", "link"))
    return {setting.name: setting.where.names for setting in settings}


@pytest.mark.parametrize(
    ("at_shop", "at_hub", "listed"),
    [
        ("", "", {"persistence": ("hub", "shop")}),
        ("persistence true\n", "", {"persistence": ("hub",)}),
        ("persistence true\n", "persistence true\n", {}),
    ],
)
def test_a_setting_is_listed_again_where_the_files_lack_it(at_shop, at_hub, listed):
    design = (
        PAIR.replace("LINK", "durable: true") + "  sales/#: {publishers: [shop], subscribers: [hub], durable: true}\n"
    )
    report = checked(design, shop=at_shop + mosquitto("hub", topic="sales/# out 1"), hub=at_hub + mosquitto())
    assert report.verdict.status == "proved"
    assert of_brokers(report) == listed | {"autosave_interval": ("hub", "shop")}


@pytest.mark.parametrize(("line", "expected"), [("sales/# out", []), ("sales/us/# out", ["MOM855 error"])])
def test_an_entry_without_publishers_gets_those_of_other_entries(line, expected):
    design = PAIR.replace("LINK", "") + "  sales/eu: {publishers: [shop]}\n  sales/#: {subscribers: [hub]}\n"
    report = checked(design, shop=mosquitto("hub", topic=line), hub=mosquitto())
    assert codes(report) == expected
    assert report.verdict.status == ("failed" if expected else "proved")


def test_overlapping_entries_share_their_publishers():
    design = HEAD + "brokers: [a, b]\ntopics:\n  t/#: {publishers: [a], subscribers: [a]}\n"
    design += "  t/x: {publishers: [b], subscribers: [b]}\n"
    assert "MOM803 error" in codes(checked(design, a=mosquitto(), b=mosquitto()))


@pytest.mark.parametrize(("allowed", "status"), [(", duplicates: allow", "proved"), ("", "failed")])
def test_a_diamond_may_repeat_the_topics_that_allow_it(allowed, status):
    links = ", ".join(f"{{from: {tail}, to: {head}, topics: ['t/#']}}" for tail, head in ("ab", "ac", "bd", "cd"))
    design = HEAD + f"brokers: [a, b, c, d]\nlinks: [{links}]\n"
    design += f"topics:\n  t/x: {{publishers: [a], subscribers: [d]{allowed}}}\n"
    report = checked(design, a=mosquitto("b", "c"), b=mosquitto("d"), c=mosquitto("d"), d=mosquitto())
    assert report.verdict.status == status

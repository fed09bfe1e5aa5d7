"""A fleet whose links keep no messages gets a finding for each shop, and the searches grow linearly."""

import pytest

import momlint
from momlint.model.bridged.topic_class import StateGraph
from momlint.prove.bridged.durability import outages

FLEET = """\
momlint: 1
routing: {{product: mosquitto}}
brokers:
  hq:
  hub:
  "shop-{{n}}": {{for_each: {{n: 1..{shops}}}}}
links:
  - {{between: [hq, hub], durable: true}}
  - {{between: ["shop-*", hub], durable: false}}
topics:
  news: {{{ends}, durable: true}}
"""
UPWARDS = 'publishers: ["shop-*"], subscribers: [hq]'
DOWNWARDS = 'publishers: [hq], subscribers: ["shop-*"]'


@pytest.mark.parametrize(
    ("ends", "owner", "visit"),
    [(UPWARDS, StateGraph, "take_moves"), (DOWNWARDS, outages, "sends")],
    ids=["upwards", "downwards"],
)
def test_twice_the_shops_take_twice_the_visits(ends, owner, visit, tmp_path, monkeypatch):
    visits = []
    original = getattr(owner, visit)

    def counted(*arguments):
        visits[-1] += 1
        return original(*arguments)

    monkeypatch.setattr(owner, visit, counted)
    for shops in (20, 40):
        visits.append(0)
        path = tmp_path / f"fleet-{shops}.yaml"
        path.write_text(FLEET.format(shops=shops, ends=ends), encoding="utf-8")
        assert [finding.code for finding in momlint.check(path).findings] == ["MOM820"] * shops
    fewer, more = visits
    assert more <= 2 * fewer

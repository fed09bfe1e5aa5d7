"""Writes topologies with many colours or service levels."""

import json

HUBS = 7
PLANTS = 28


def standbys(first_plant_has=3):
    """Each plant tries three hubs in turn, and each pair of hubs fails in one colour."""
    hubs = [f"hub-{number}" for number in range(HUBS)]
    links, topics = [{"from": "hub-*", "to": "office"}], {}
    for number in range(PLANTS):
        first, *others = (hubs[(number + step) % HUBS] for step in range(3 if number else first_plant_has))
        links.append({"from": f"plant-{number}", "to": first, "alternatives": {first: others}})
        topics[f"data/{number}"] = {"publishers": [f"plant-{number}"], "subscribers": ["office"]}
    sections = {
        "momlint": 1,
        "routing": {"product": "mosquitto"},
        "brokers": ["office", *hubs, *(f"plant-{number}" for number in range(PLANTS))],
        "links": links,
        "topics": topics,
        "colours": {f"{first}-{second}": [first, second] for first in hubs for second in hubs if first < second},
    }
    return "".join(f"{key}: {json.dumps(value)}\n" for key, value in sections.items())


def sites(routing, *, among="gw-{n}-*", single_site=None):
    """Each site reaches `hq` over two gateways, except the single site, which has no link to its second one."""
    arrow = "{{from: {}, to: {}}}" if routing else "[{}, {}]"
    links = [arrow.format('"gw-*"', "hq")]
    for number in range(1, 11):
        links.append(arrow.format(f"site-{number}", f'"gw-{number}-{"a" if number == single_site else "*"}"'))
    allow = "duplicates: allow, " if routing else ""
    return f"""momlint: 1
{routing}
brokers:
  hq:
  "gw-{{n}}-{{i}}": {{for_each: {{n: 1..10, i: [a, b]}}}}
  "site-{{n}}": {{for_each: {{n: 1..10}}}}
links: [{", ".join(links)}]
topics:
  "alarm/{{n}}":
    {{publishers: ["site-{{n}}"], subscribers: [hq], {allow}tolerate: {{brokers: 1, among: ["{among}"]}}}}
"""


BRIDGED = "routing: {product: mosquitto}"

"""A picture has the topics, queues and streams that ``render`` writes, and says of a stack only what is true."""

import json
import re
from itertools import count, islice

import pytest

from momlint.checking import Options
from momlint.plan.design import design_of, servers_of
from momlint.plan.nats.plan import NatsPlan
from momlint.tools.compose.printing import printed
from momlint.tools.folders.target import Numbers, Refused
from momlint.tools.view.gathering import PageOptions, gather
from momlint.tools.view.image import svg
from tests.deployments.designs.round_trip import design_text
from tests.support.budget import SCALE
from tests.support.paths import CHECKOUT

pytestmark = pytest.mark.slow


def gathered(text):
    looking = PageOptions(is_overview=True, is_one_case=True)
    return gather(["topology.yaml"], Options(engine="graph"), {"topology.yaml": text.encode()}, looking=looking)


def written_stores(design, files):
    """Yield the broker, the name and the replicas of each topic, queue or stream in the files of a design."""
    for number, broker in enumerate(design.topology.brokers):
        plan = files.get(f"{broker.id}/plan.txt", "")
        for name, replicas in re.findall(r"^topic (\S+) partitions=\d+ replicas=(\d+)", plan, re.MULTILINE):
            yield number, name, int(replicas)
        paths = (f"{folder}/definitions.json" for folder in (broker.id, servers_of(design, number)[0].host))
        for path in {*paths} & files.keys():
            for queue in json.loads(files[path]).get("queues", ()):
                yield number, queue["name"], queue["arguments"].get("x-quorum-initial-group-size", 1)
    if design.topology.product == "nats":
        # The file of a stream does not name its cluster.
        homes = {stream.name: stream.broker for stream in NatsPlan(design).layout.streams}
        for stream in (json.loads(text) for path, text in files.items() if re.fullmatch(r"streams/.*\.json", path)):
            yield homes[stream["name"]], stream["name"], stream.get("num_replicas", 1)


def drawn_stores(picture):
    """Yield the same for each part that a bar stands for, unless a broker or another party creates it."""
    for box in picture.part_boxes:
        for part in (picture.parts[member] for member in box.members):
            is_created = "each match" in part.note or part.id.startswith("federation: ")
            if part.shape != "member" and not (is_created or picture.brokers[part.broker].external):
                yield part.broker, part.id, int(re.match(r"×(\d+)", part.note)[1])


def rendered_designs(product, source):
    """Yield the seed, the picture, the design and the files of each random design that has files."""
    for seed in count():
        content = gathered(design_text(product, seed, source))
        if content.report.verdict.status != "proved":
            continue
        design = design_of(content.topologies[0], content.report.verdict.settings)
        try:
            yield seed, content.pictures[0], design, printed(design, Numbers()).files
        except Refused:
            continue


@pytest.mark.parametrize("source", ["plain", "varied"])
@pytest.mark.parametrize("product", ["kafka", "rabbitmq", "nats"])
@pytest.mark.sample(2)
def test_a_random_design_has_the_stores_of_its_files(product, source):
    seen = 0
    for seed, picture, design, files in islice(rendered_designs(product, source), 4 * SCALE):
        written = sorted(written_stores(design, files))
        assert sorted(drawn_stores(picture)) == written, seed
        seen += len(written)
    assert seen


def texts(text):
    """Return the lines of each box by its first, and the texts of the bars."""
    (picture,) = gathered(text).pictures
    boxes = {box.label[0].text: " ".join(line.text for line in box.label[1:]) for box in picture.boxes}
    return boxes, [box.label[0].text for box in picture.part_boxes if picture.parts[box.members[0]].shape != "member"]


def test_a_standby_has_the_mirror_and_no_pattern():
    _, bars = texts((CHECKOUT / "examples" / "designs" / "kafka-zones.yaml").read_text())
    assert bars == ["orders ×3", "orders ×3", "east.orders ×3"]


SHOPS = """\
momlint: 1
routing: {product: %s}
brokers:
  hub:
  "shop-{n}": {for_each: {n: 1..%d}}
links: [{from: "shop-*", to: hub}]
topics:
  sales: {publishers: ["shop-*"], subscribers: [hub]%s}
  returns: {publishers: [shop-1, shop-2], subscribers: [hub]%s}
"""


def test_a_stack_says_how_many_of_its_brokers_have_a_topic():
    boxes, bars = texts(SHOPS % ("kafka", 8, ', arrives_as: "*sales"', ', arrives_as: "*returns"'))
    assert boxes["shop-*"] == "8 Kafka brokers publish sales 2 of 8 publish returns"
    assert bars == ["{source}.sales ×1", "shop-1.returns ×1", "shop-2.returns ×1", "sales ×1", "returns ×1, in 2 of 8"]


def test_a_stack_of_routers_says_how_many_publish_a_topic():
    boxes, _ = texts(SHOPS.replace("routing: {product: %s}\n", "") % (80, "", ""))
    assert boxes["shop-*"] == "80 brokers publish sales 2 of 80 publish returns"


def test_a_line_says_how_many_of_its_links_have_a_filter():
    links = '{from: "shop-*", to: hub, topics: [sales], id: "s{n}"}, {from: shop-1, to: hub, topics: [returns], id: r}'
    text = (SHOPS % ("mosquitto", 8, "", "")).replace('{from: "shop-*", to: hub}', links.replace("*", "{n}"))
    (picture,) = gathered(text).pictures
    labels = [line.text for connector in picture.connectors for line in connector.label]
    assert labels == ["sales", "returns (1 of 8)"]


@pytest.mark.parametrize(
    ("entry", "line"),
    [
        ('pay: {publishers: [hub], never: ["shop-*"]}', "must never get pay"),
        ("pay: {publishers: [hub], never: [shop-3, shop-4]}", "2 of 8 must never get pay"),
        ('own: {publishers: ["shop-*"], subscribers: [hub], never: ["shop-*"]}', "must never get own (from others)"),
        (
            '"cmd/{n}": {publishers: [hub], subscribers: ["shop-{n}"], never_others: ["shop-*"]}',
            "must never get cmd/{n} (of the others)",
        ),
    ],
)
def test_a_never_is_drawn(entry, line):
    boxes, _ = texts(SHOPS % ("mosquitto", 8, "", "") + f"  {entry}\n")
    assert boxes["shop-*"].endswith(line)


def ring_of_sites(sites):
    names = [f"s{chr(97 + number // 26)}{chr(97 + number % 26)}" for number in range(sites)]
    rows = f"for_each: {{c: [{', '.join(names)}]"
    backbone = [(f"core-{name}", f"core-{names[number - 1]}") for number, name in enumerate(names)]
    text = f'momlint: 1\nbrokers:\n  "core-{{c}}": {{{rows}}}, site: "{{c}}"}}\n'
    text += f'  "edge-{{c}}-{{n}}": {{{rows}, n: 1..5}}, site: "{{c}}"}}\n'
    text += 'links:\n  - ["edge-{c}-*", "core-{c}"]\n' + "".join(f"  - [{tail}, {head}]\n" for tail, head in backbone)
    return names, backbone, text


@pytest.mark.parametrize("sites", [3, 6, 30])
def test_a_routed_design_shows_its_sites_and_its_backbone(sites):
    names, backbone, text = ring_of_sites(sites)
    (picture,) = gathered(text).pictures
    assert all(len({picture.brokers[member].site for member in box.members}) == 1 for box in picture.boxes)
    captions = {line.text.removeprefix("site ") for shape in (*picture.sites, *picture.boxes) for line in shape.label}
    assert captions >= set(names)
    lines = [connector.members for connector in picture.connectors if not connector.is_loop]
    assert {f"{tail}--{head}" for tail, head in backbone} <= {picture.links[line[0]].id for line in lines}


def test_the_box_of_a_site_counts_brokers_that_it_cannot_list():
    names, _, text = ring_of_sites(30)
    others = "".join(f"  {role}-{name}: {{site: {name}}}\n" for role in ("dns", "ntp", "log") for name in names[:1])
    links = "".join(f"  - [{role}-{names[0]}, core-{names[0]}]\n" for role in ("dns", "ntp", "log"))
    boxes, _ = texts(text.replace("links:\n", f"{others}links:\n{links}"))
    assert (boxes["site saa"], boxes["site sab"]) == ("9 brokers", "core-sab edge-sab-* ×5")


def test_the_name_of_a_stream_shows_no_secret_of_its_subject():
    text = "momlint: 1\nrouting: {product: nats}\nbrokers: {a: {cluster: hub}}\ntopics:\n"
    text += '  "amqp://user:hunter22@host": {publishers: [hub], subscribers: [hub], replicas: 1}\n'
    (picture,) = gathered(text).pictures
    assert [part.noun for part in picture.parts] == ["server", "stream"]
    assert "hunter22" not in svg(picture).lower()

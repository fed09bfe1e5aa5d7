"""A design is drawn as a reference architecture. Its layout is stable, and its marks follow the failure."""

import re
from collections import Counter
from xml.etree import ElementTree

import pytest

from momlint.checking import Options
from momlint.tools.view.gathering import gather
from momlint.tools.view.image import svg
from momlint.tools.view.page import page
from tests.reference.cluster_generator import PRODUCTS
from tests.reference.picture_series import disagreements, edited_design
from tests.support.budget import seeds
from tests.support.paths import CHECKOUT
from tests.tools.view.browsers import choose, find, links, needed, open_browser
from tests.tools.view.browsers import text as text_of
from tests.tools.view.designs import DESIGNS, REGIONS, RING, write_design
from tests.tools.view.legibility import HIDDEN, OVERLAPS

pytestmark = pytest.mark.slow

#: Return the names of what is down or red, the tags and the number of badges, from the page or from an SVG.
MARKS = """
const root = document.querySelector("#drawing svg") || document.documentElement;
const names = (selector) => [...root.querySelectorAll(selector)].map((node) => node.querySelector("text").textContent);
const selectors = [".zone.failed", ".broker.failed", ".part.failed", ".broker.fault", ".part.fault", ".tag"];
const missing = root.querySelectorAll(".link.missing:not(.legend *), .cable.missing").length;
return [...selectors.map(names), missing, root.querySelectorAll(".badge").length];
"""

#: Select a scenario, a source and a destination by their indices.
CHOOSE_PATH = """
["state", "from", "to"].forEach((id, position) => {
  momlint.$(id).value = arguments[position];
  momlint.$(id).dispatchEvent(new Event("change"));
});
"""


class Image:
    """The groups of an SVG, each under its first text."""

    def __init__(self, text):
        self.root = ElementTree.fromstring(text)

    def groups(self, *classes):
        return [node for node in self.root.iterfind(".//{*}g") if set(classes) <= set(node.get("class", "").split())]

    def names(self, *classes):
        return [group.findtext("{*}text") for group in self.groups(*classes)]

    def lines(self, name):
        (group,) = (group for group in self.groups("broker") if group.findtext("{*}text") == name)
        return [line.text for line in group.iterfind("{*}text")]

    def areas(self, *classes):
        """Return the left, top, right and bottom of each group. A server goes by its full name."""
        areas = {}
        for group in self.groups(*classes):
            left, top, width, height = (float(group.find("{*}rect").get(key)) for key in ("x", "y", "width", "height"))
            name = group.findtext("{*}title" if "member" in classes else "{*}text").partition(":")[0]
            areas[name] = left, top, left + width, top + height
        return areas

    def labels(self):
        return [line.text for group in self.groups("filters") for line in group.iterfind("{*}text")]

    def caption(self):
        return " ".join(node.text for node in self.root.iterfind("{*}text"))


def contains(outer, inner):
    return outer[0] <= inner[0] and outer[1] <= inner[1] and inner[2] <= outer[2] and inner[3] <= outer[3]


@pytest.fixture
def draw(run, tmp_path):
    """Return a function that draws a design, with a replacement in its text."""

    def drawn(name, *arguments, edit=("", ""), has_mistake=False):
        file = tmp_path / "topology.yaml"
        write_design(tmp_path, name, has_mistake=has_mistake)
        assert edit[0] in file.read_text()
        file.write_text(file.read_text().replace(*edit))
        code, out, err = run("view", "-q", "--svg", str(file), *arguments)
        assert (code, err) == (0, "")
        return Image(out)

    return drawn


@pytest.fixture(scope="module")
def browser():
    needed()
    browser = open_browser(1400, 900)
    yield browser
    log = browser.get_log("browser")
    browser.quit()
    assert log == []


def test_each_server_lies_in_its_cluster_its_zone_and_its_site(draw):
    image = draw("regions")
    frames, bands, servers = image.areas("zone"), image.areas("broker"), image.areas("member")
    assert len(servers) == 24
    for name, area in servers.items():
        region, tier, (zone, _) = name.split("-")
        around = {caption for caption, outer in (frames | bands).items() if contains(outer, area)}
        assert around == {f"site {region}", f"zone {region}-{zone}", f"{region}-{tier}"}
    assert image.lines("north-in")[1:] == ["Kafka cluster", "publishes fares", "clients fail over to south-in"]
    assert image.names("topic") == ["fares ×3"] * 4


def test_a_label_that_every_link_has_is_in_the_legend(draw):
    image = draw("regions")
    assert image.names("filters") == [None]
    assert "identity mirror: fares" in image.names("legend")


def test_a_stretched_cluster_crosses_its_sites_with_a_stack_in_each(draw):
    image = draw("stretched")
    sites, band = image.areas("site"), image.areas("broker")["ledger"]
    crossed = {name for name, area in sites.items() if area[0] < band[2] and band[0] < area[2]}
    assert crossed == {"site paris", "site lyon", "site lille"}
    assert image.names("member").count("5 brokers") == 3


def test_a_stack_is_down_only_with_its_last_server(draw):
    image = draw("stretched", "--fail", "k-lyon2", "--fail", "paris")
    assert image.names("member", "failed") == ["5 brokers"]
    assert "1 down" in image.names("tag")
    assert image.names("zone", "failed") == ["site paris"]


def test_alike_clusters_share_a_stack(draw):
    image = draw("plants", has_mistake=True)
    assert image.names("broker") == ["plant-*", "core"]
    assert image.lines("plant-*")[1] == "12 Kafka clusters in 12 sites"
    assert "36 brokers" in image.names("member")


def test_the_only_subscriber_among_alike_clusters_has_its_own_band(draw):
    image = draw("plants", edit=("subscribers: [core]", "subscribers: [core, plant-07]"))
    assert set(image.names("broker")) == {"plant-*", "plant-07", "core"}
    assert image.lines("plant-*")[1:] == ["11 Kafka clusters in 11 sites", "publish readings"]


def test_a_topic_lies_across_the_zones_of_its_cluster(draw):
    image = draw("nats")
    ((left, _, right, _),) = image.areas("topic").values()
    assert all(left < zone[2] and zone[0] < right for zone in image.areas("zone").values())


def test_links_name_the_broker_that_they_replace_and_the_topics_that_they_rename(draw):
    texts = set(draw("mosquitto").labels())
    assert texts == {"sales/#", "→ shops/{n}/sales/#", "prices/#", "instead of hub"}


def test_a_link_with_a_source_differs_from_a_plain_one(draw):
    plain, sourcing = draw("nats"), draw("nats", edit=("kind: leaf", "kind: leaf, durable: true"))
    assert "leaf" in plain.names("legend")
    assert "leaf with stream source" in sourcing.names("legend")


def test_a_standby_has_a_box_of_its_own(draw):
    image = draw("fleet")
    assert {"server-main", "server-backup", "control-main", "control-backup"} < set(image.names("broker"))
    assert image.lines("control-backup")[2:] == ["standby for control-main"]
    assert image.lines("pump-*")[1:] == ["8 Mosquitto brokers", "publish data/#", "subscribe to commands/#"]


def test_a_lost_zone_is_down_in_every_cluster_and_a_refused_write_is_no_loss(draw):
    image = draw("regions", has_mistake=True)
    assert image.names("zone", "failed") == ["zone north-a"]
    assert set(image.areas("member", "failed")) == {f"north-{tier}-a{n}" for tier in ("in", "out") for n in (1, 2)}
    assert image.names("broker", "fault") == ["north-in", "north-out"]
    assert image.names("tag") == ["refuses writes"] * 2
    assert "Clients do not fail over while their cluster is up." in image.caption()
    assert "Subscribers at north-out wait for the affected messages of fares." in image.caption()
    assert "not in use" in image.names("legend")


def test_a_wrong_standby_is_red_and_the_lost_site_is_down(draw):
    image = draw("regions", edit=("north-out: [south-out]", "north-out: [south-in]"))
    assert image.names("broker", "failed") == ["north-in", "north-out"]
    assert image.names("broker", "fault") == ["south-in"]
    assert "lacks history" in image.names("tag")


def test_the_tag_of_a_stack_has_a_count_unless_all_its_brokers_are_affected(draw):
    assert draw("mosquitto", has_mistake=True).names("tag") == ["down", "cut off", "cut off"]
    assert "1 down" in draw("mosquitto", "--fail", "shop-2").names("tag")


def test_a_message_stops_at_the_standby_that_it_reaches(draw):
    image = draw("fleet", has_mistake=True)
    (badge,) = (node for node in image.root.iterfind(".//{*}use") if node.get("class") == "badge stop")
    _, top, right, _ = image.areas("broker")["server-backup"]
    assert (float(badge.get("x")), float(badge.get("y"))) == pytest.approx((right, top), abs=0.2)
    assert "pump-1 → server-backup and stops there. No link forwards it towards office." in image.caption()


@pytest.mark.parametrize(
    ("name", "arguments", "edit"),
    [
        ("regions", ("--fail", "north"), ("", "")),
        ("regions", (), ('from: "*-in"', "from: north-in")),
        ("regions", (), ("topics: [fares]", "topics: [fares, refunds]")),
        ("fleet", (), ('"server-*", to: office', "server-main, to: office")),
        ("mosquitto", (), ("alternatives: {hub: [standby]}  ", "")),
    ],
)
@pytest.mark.sample(2)
def test_a_failure_or_an_edited_link_moves_no_box(draw, name, arguments, edit):
    before, after = draw(name), draw(name, *arguments, edit=edit)
    for kind in ("broker", "zone", "member"):
        assert after.areas(kind) == before.areas(kind)


def test_controllers_differ_from_brokers(draw):
    image = draw("tiebreaker")
    assert Counter(image.names("member")) == {"3 brokers": 2, "2 controllers": 2, "controller judge": 1}
    assert "quorum needs 3 of 5 controllers" in image.lines("main")
    assert {"broker of a cluster", "controller, holds no messages"} < set(image.names("legend"))
    assert "broker that is also a controller" in draw("regions").names("legend")


def test_a_lost_quorum_shows_the_controllers(draw):
    image = draw("tiebreaker", has_mistake=True)
    assert image.names("controller", "failed") == ["3 controllers"]
    assert image.names("member", "controller") == ["3 controllers", "2 controllers"]


def test_the_verdict_counts_controllers_apart_from_brokers(run, tmp_path):
    _, out, _ = run("check", write_design(tmp_path, "tiebreaker", has_mistake=False))
    assert "1 Kafka cluster (6 brokers and 5 controllers)" in out


def test_a_topic_skips_a_zone_without_brokers(draw):
    image = draw("tiebreaker")
    (bar,) = image.groups("topic")
    stretches = re.findall(r"M([\d.]+) [\d.]+H([\d.]+)V", bar.find("{*}path").get("d"))
    covered = []
    for name, (left, _, right, _) in image.areas("zone").items():
        covered += (name for start, end in stretches if float(start) < right and left < float(end))
    assert covered == ["zone a", "zone b"]


def test_alike_brokers_show_their_streams_and_sources_once(draw):
    seas = ("north", "baltic", "irish")
    origins = [f"log.{sea}.{{b}}.> ×1" for sea in seas]
    sources = [f"log.{sea}.{{b}}.> ×3, sourced copy" for sea in seas]
    assert draw("boats").names("topic") == sources + origins
    assert draw("boats", has_mistake=True).names("topic") == [f"log.{sea}.{{b}}.> ×3" for sea in seas]


def test_equal_links_all_show_the_filter_that_the_file_writes(draw):
    labels = draw("boats").labels()
    assert [text for text in labels if ">" in text] == [f"log.{sea}.{{b}}.>" for sea in ("north", "baltic", "irish")]


@pytest.mark.usefixtures("without_causes")
def test_a_link_that_denies_a_stored_subject_shows_its_written_filters(draw):
    image = draw("boats", edit=('["log.{sea}.{b}.>"]', '[{filter: "log.{sea}.{b}.crew", deny: true}, ">"]'))
    assert {text for text in image.labels() if "irish" in text or ">" in text} == {"not log.irish.{b}.crew", ">"}


def test_subscribers_use_the_name_under_which_a_topic_arrives(draw):
    image = draw("renamed")
    assert " ".join(image.lines("lake")[2:]) == "publishes orders/{m}/# (4 topics) subscribes to readings"
    own = "publish mills/{m}/# (each its own) subscribe to cmd/{m}/# (each its own)"
    assert " ".join(image.lines("mill-*")[2:]) == own


def test_a_mirrored_topic_has_its_new_name(run, tmp_path):
    text = REGIONS.replace(", kind: identity", "").replace('publishers: ["*-in"]', "publishers: [north-in]")
    text = text.replace("replicas: 3,", "arrives_as: north-in.fares, replicas: 3,").partition("failures:")[0]
    (tmp_path / "mirror.yaml").write_text(text)
    image = Image(run("view", "-q", "--svg", str(tmp_path / "mirror.yaml"))[1])
    assert image.names("topic") == ["fares ×3", "north-in.fares ×3"]


def test_a_subscription_keeps_its_filter_where_it_overlaps_a_topic(draw):
    image = draw("ring", edit=("subscribers: [third]}", 'subscribers: [third]}\n  "+/urgent": {subscribers: [second]}'))
    assert image.lines("first")[2:] == ["publishes news/#"]
    assert image.lines("second")[2:] == ["subscribes to +/urgent"]


def test_a_durable_link_names_its_backlog(draw):
    assert {"durable link", "backlog 5,000 messages"} < set(draw("renamed").labels())


def test_a_missing_link_has_a_mark_and_a_narrow_filter_has_none(draw):
    image = draw("ring", edit=("from: second, to: third", "from: third, to: second"))
    (line,) = (path for path in image.root.iterfind("{*}path") if path.get("class") == "link missing")
    x, y = map(float, line.get("d").rpartition("L")[2].split())
    assert contains(image.areas("broker")["third"], (x, y, x, y))
    assert "no path" in image.labels()
    assert "no path" not in draw("ring", edit=('third, topics: ["news/#"]', 'third, topics: ["other/#"]')).labels()


def test_the_regions_of_a_fleet_share_a_stack_if_their_hubs_do(run, tmp_path):
    (tmp_path / "fleet.yaml").write_text(
        "momlint: 1\nrouting: {product: mosquitto}\nbrokers:\n"
        '  "hub-{r}": {for_each: {r: [x, y, z]}}\n  "shop-{r}-{n}": {for_each: {r: [x, y, z], n: 1..9}}\n'
        'links: [["shop-{r}-*", "hub-{r}"]]\n'
    )
    image = Image(run("view", "-q", "--svg", str(tmp_path / "fleet.yaml"))[1])
    assert (image.names("broker"), image.labels()) == (["hub-*", "shop-*"], ["1 link per shop"])


def test_servers_that_routes_join_share_a_box(draw):
    image = draw("routes")
    assert set(image.names("broker")) == {"hub-amer-*", "hub-emea-*", "van-amer-*", "van-emea-*"}
    assert image.lines("hub-emea-*")[1:3] == ["3 NATS servers, joined by routes", "hub-emea-1 publishes fleet.firmware"]


@pytest.mark.parametrize("file", sorted((CHECKOUT / "examples" / "designs").glob("*.yaml")), ids=lambda file: file.stem)
def test_every_starter_has_this_style(file):
    assert gather([str(file)], Options(engine="graph")).pictures[0].is_design


@pytest.mark.parametrize(
    ("addition", "title"),
    [
        ("", "Topics in normal operation"),
        ("failures: {tolerate: {links: 1}}", "Topics against failures"),
        ("colours: {red: [second]}", "Topics against colours"),
    ],
)
def test_the_table_of_topics_names_only_what_the_file_has(browser, tmp_path, addition, title):
    (tmp_path / "topology.yaml").write_text(RING + addition)
    content = gather([str(tmp_path / "topology.yaml")], Options(engine="graph"))
    (tmp_path / "page.html").write_text(page(content, "ring"), encoding="utf-8")
    browser.get((tmp_path / "page.html").as_uri())
    titles = browser.execute_script("return ['cases-title', 'to-cases'].map((id) => momlint.$(id).textContent)")
    assert titles == [title, title]


def test_markup_in_a_name_stays_text(draw):
    image = draw("awkward-names", has_mistake=True)
    assert "site </svg><script>alert(1)</script>" in image.names("site")
    assert not image.root.findall(".//{*}script") + image.root.findall(".//{*}b")


def test_a_secret_in_the_name_of_a_site_is_masked(tmp_path):
    (tmp_path / "topology.yaml").write_text(REGIONS.replace('site: "', 'site: "amqp://user:hunter22@'))
    content = gather([str(tmp_path / "topology.yaml")], Options(engine="graph"))
    assert content.pictures[0].is_design
    assert "hunter22" not in svg(content.pictures[0]) + page(content, "design")


@pytest.mark.parametrize("has_mistake", [False, True], ids=["sound", "broken"])
@pytest.mark.parametrize("name", DESIGNS)
@pytest.mark.sample(3)
def test_nothing_overlaps_and_the_page_has_the_marks_of_the_image(browser, tmp_path, name, has_mistake):
    content = gather([write_design(tmp_path, name, has_mistake=has_mistake)], Options(engine="graph"))
    assert bool(content.report.summary.errors) == has_mistake
    assert content.pictures[0].is_design
    outputs = {"design.svg": svg(content.pictures[0])}
    if has_mistake:
        outputs["design.html"] = page(content, name)
    marks = []
    for file, text in outputs.items():
        (tmp_path / file).write_text(text, encoding="utf-8")
        browser.get((tmp_path / file).as_uri())
        assert browser.execute_script(OVERLAPS) == []
        marks.append(browser.execute_script(MARKS))
    assert marks[0] == marks[-1]
    assert any(marks[0]) == has_mistake


@pytest.mark.parametrize("product", PRODUCTS)
@pytest.mark.sample(1)
def test_the_marks_of_random_designs_agree_with_the_reference(product):
    seen = Counter()
    for seed in seeds(6, first=26):
        assert disagreements(edited_design(product, seed), seen) == [], seed
    assert seen["pictures"]


def test_a_subscribing_cluster_that_refuses_writes_stops_the_routes_through_it():
    seen = Counter()
    # This design is a chain of three clusters, of which the last two subscribe.
    assert disagreements(edited_design("kafka", 2023), seen) == []
    assert seen["failing routes"]


def open_example(browser, tmp_path, path, edit=("", "")):
    open_topology(browser, tmp_path, (CHECKOUT / "examples" / path).read_text().replace(*edit))


def open_topology(browser, tmp_path, text):
    (tmp_path / "topology.yaml").write_text(text)
    content = gather([str(tmp_path / "topology.yaml")], Options(engine="graph"))
    (tmp_path / "page.html").write_text(page(content, "example"), encoding="utf-8")
    browser.get((tmp_path / "page.html").as_uri())
    return content


def test_the_page_follows_a_mirror_that_has_no_subscriber_yet(browser, tmp_path):
    open_example(browser, tmp_path, "designs/kafka-zones.yaml")
    choose(browser, "from", "east")
    choose(browser, "to", "west")
    assert text_of(browser, "#hops .end") == (
        "orders reaches west as east.orders in normal operation. Its subscribers move there in a failover."
    )
    assert links(browser, "walk") == {0}


#: The hub has two leaves, and only one of them subscribes.
STAR = """\
momlint: 1
routing: {product: PRODUCT}
brokers: [hub, near, far]
links: [{from: hub, to: near, KEYS}, {from: hub, to: far, KEYS}]
topics:
  scans: {publishers: [hub], subscribers: [near]}
"""
ON_DEMAND = "From hub, it reaches near. It would reach a subscriber at far, but none is declared."


@pytest.mark.parametrize(
    ("product", "keys", "says", "carrying"),
    [
        ("nats", "kind: leaf", ON_DEMAND, 1),
        ("rabbitmq", "kind: federation", ON_DEMAND, 1),
        ("rabbitmq", "kind: shovel, topics: [scans]", "From hub, it reaches near and far.", 2),
        ("mosquitto", "topics: [scans]", "From hub, it reaches near and far.", 2),
    ],
)
def test_a_link_on_demand_carries_a_topic_only_to_a_subscriber(browser, tmp_path, product, keys, says, carrying):
    text = STAR.replace("PRODUCT", product).replace("KEYS", keys)
    if product == "nats":
        text = re.sub(r"from: hub, to: (\w+)", r"between: [\1, hub]", text)
    open_topology(browser, tmp_path, text)
    find(browser, "#typed")[0].send_keys("scans")
    assert text_of(browser, "#flow") == says
    assert len(links(browser, "carries")) == carrying
    assert text_of(browser, ".broker.subscribes text.title") == "near"


def test_the_scans_of_the_nats_starter_reach_no_depot(browser, tmp_path):
    open_example(browser, tmp_path, "designs/nats-zones.yaml")
    choose(browser, "from", "depot-1")
    find(browser, "#typed")[0].send_keys("scans.parcel")
    assert text_of(browser, "#flow").startswith("From depot-1, it reaches hub. It would reach a subscriber at depot-2")
    choose(browser, "to", "depot-2")
    assert "would reach a subscriber at depot-2" in text_of(browser, "#hops .end")


#: Thirty routers in three sites. In `red`, the prices for `us` take a detour of 166 ms.
BACKBONE = """\
momlint: 1
brokers:
  "core-{r}-{s}": {for_each: {r: [eu, us, ap], s: [a, b]}, site: "{r}"}
  "edge-{r}-{n}": {for_each: {r: [eu, us, ap], n: 1..8}, site: "{r}", transit: false}
links:
  - {between: ["core-{r}-a", "core-{r}-b"], latency_ms: 1}
  - {between: ["edge-{r}-*", "core-{r}-*"], latency_ms: 3}
  - {between: ["core-eu-{s}", "core-us-{s}"], latency_ms: 40}
  - {between: ["core-us-{s}", "core-ap-{s}"], latency_ms: 70}
  - {between: ["core-ap-{s}", "core-eu-{s}"], latency_ms: 90}
topics:
  prices: {publishers: [edge-eu-1], subscribers: ["edge-*"], max_latency_ms: BUDGET}
colours: {green: [], red: [core-eu-a--core-us-a, core-eu-b--core-us-b]}
"""


@pytest.mark.parametrize("budget", ["100", "1000"], ids=["tags", "frames"])
def test_nothing_hides_a_hop_or_a_site_among_thirty_routers(browser, tmp_path, budget):
    (picture,) = open_topology(browser, tmp_path, BACKBONE.replace("BUDGET", budget)).pictures
    captions = sorted(frame.label[0].text for frame in picture.sites)
    assert budget == "100" or captions == ["site ap", "site eu", "site us"]
    pairs = [pair for pair in picture.pairs if pair.topics and picture.brokers[pair.head].id.endswith("-3")]
    cases = [(state, pair) for state in (0, 1) for pair in pairs]
    assert len(cases) == 6
    for state, pair in cases:
        browser.execute_script(CHOOSE_PATH, state, pair.tail, pair.head)
        assert browser.execute_script(HIDDEN) == []
        assert sorted(node.text for node in find(browser, ".zone text")) == captions
    for state, pair in cases:
        image = svg(picture, state, picture.ways[pair.others.get(state, pair.usual).ways[0]])
        assert sorted(Image(image).names("zone")) == captions
        (tmp_path / "image.svg").write_text(image, encoding="utf-8")
        browser.get((tmp_path / "image.svg").as_uri())
        assert browser.execute_script(HIDDEN) == []


@pytest.mark.parametrize(("latency", "colour"), [(5, "2: 1--2 failed"), (25, "3: 1--3 failed")])
@pytest.mark.sample(1)
def test_the_worst_failure_of_the_triangle_has_its_longest_route(browser, tmp_path, latency, colour):
    """Each detour has two hops, so the latency decides. Only the detour around 1--3 takes the link 1--2."""
    open_example(browser, tmp_path, "topologies/triangle/topology.yaml", ("latency_ms: 5,", f"latency_ms: {latency},"))
    assert text_of(browser, "#case-table td:last-child").splitlines()[-2:] == ["2 of 3 hops", colour]

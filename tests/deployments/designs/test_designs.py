"""Compares small deployments with what their topology files state."""

import subprocess
from pathlib import Path

import pytest
import yaml

from tests.support.repositories import check, codes, mosquitto, run, verdict, write

pytestmark = [pytest.mark.usefixtures("repository"), pytest.mark.slow]

HEAD = "momlint: 1\ndeployment: deploy\n"
DESIGN = f"{HEAD}design: true\n"
CHAIN = {"a.conf": mosquitto("b:1883"), "b.conf": mosquitto("c:1883"), "c.conf": mosquitto()}
REQUIRED = 'topics: {"t/#": {publishers: [a], subscribers: [c]}}\n'


def link(tail, head, more="", topic="t/#"):
    return f'  - {{from: {tail}, to: {head}, topics: [{{filter: "{topic}"}}], {more}}}\n'


def design(more="", brokers="[a, b, c]"):
    return f"{DESIGN}{REQUIRED}brokers: {brokers}\nlinks:\n{link('a', 'b', more)}{link('b', 'c')}"


def checked(topology, files=CHAIN, **options):
    write(files, "deploy")
    write({"topology.yaml": topology})
    return check(**options)


def messages(report):
    return [finding.message for finding in report.findings]


def assert_proved(report, clause="deployment matches its design"):
    assert messages(report) == []
    assert report.verdict.status == "proved"
    assert clause in verdict(report)


@pytest.mark.parametrize(
    ("stated", "bridge", "clause"),
    [
        ("", mosquitto(), "is not deployed"),
        ("", mosquitto("c:1883"), "connects to `c` instead of `b`"),
        ("", mosquitto("b:1883", topic="t/+/# out"), "does not pass `t`"),
        ("", mosquitto("b:1883", topic="u/# out"), "passes `u/x` instead of `t/x`"),
        ("", mosquitto("b:1883", topic='t/# out 1 "" p/'), "passes `t/x` as `p/t/x` instead of `t/x`"),
        ("", mosquitto("b:1883", more="topic $app/# out"), "also passes `$app/x`"),
        ("alternatives: {b: [c]}", CHAIN["a.conf"], "lacks the standby `c`"),
        ("max_hops: 2", CHAIN["a.conf"], "has no `max_hops` instead of `max_hops: 2`"),
        ("durable: true", CHAIN["a.conf"], "is not durable"),
    ],
)
def test_a_different_link_is_one_error(stated, bridge, clause):
    report = checked(design(stated), CHAIN | {"a.conf": bridge})
    assert codes(report) == ["MOM855 error"]
    assert f"the link from `a` to `b` {clause}" in report.findings[0].message


def test_a_difference_names_only_the_requirements_that_it_breaks():
    topology = design().replace("topics: {", "topics: {u: {publishers: [c], subscribers: [b]}, ")
    report = checked(topology, CHAIN | {"a.conf": mosquitto()})
    assert codes(report) == ["MOM803 error", "MOM855 error"]
    assert [finding.affected.topics for finding in report.findings if finding.code == "MOM855"] == [("t/#",)]


def test_an_ignored_difference_leaves_its_consequence():
    assert codes(checked(design(), CHAIN | {"a.conf": mosquitto()}, ignore=["MOM855"])) == ["MOM803 error"]


@pytest.mark.parametrize(
    "bridge", [mosquitto() + "include_dir /absent\n", mosquitto("${HUB}:1883"), mosquitto("b:1883", topic="${T}/# out")]
)
def test_unread_input_leaves_the_comparison_incomplete(bridge):
    report = checked(design().replace(REQUIRED, ""), CHAIN | {"a.conf": bridge})
    assert "MOM855 error" not in codes(report)
    assert report.verdict.status == "incomplete"


def test_a_mistake_in_the_design_is_no_difference():
    assert codes(checked(design().replace("from: a", "from: aa").replace(REQUIRED, ""))) == ["MOM104 error"]


@pytest.mark.parametrize("key", ["design: true\n", ""])
def test_the_verdict_names_assumed_and_external_links(key):
    topology = design("assumed: true", "{a: , b: , c: , x: {external: true}}") + link("x", "c")
    topology = topology.replace("design: true\n", key) + link("a", "c", topic="u")
    report = checked(topology, CHAIN | {"a.conf": mosquitto("c:1883", topic="u out")})
    assert_proved(report, "work as written: the link from `a` to `b` and the link from `x` to `c`.")


def test_hosts_match_a_broker_with_another_name():
    topology = design(brokers="{a: , hub: {hosts: [b]}, c: }").replace(": b,", ": hub,")
    assert_proved(checked(topology))


def test_listed_files_can_have_a_design():
    brokers = "{a: {config: deploy/a.conf}, b: {config: deploy/b.conf}, c: {config: deploy/c.conf}}"
    assert_proved(checked(design(brokers=brokers).replace("deployment: deploy\n", "")))


def test_a_scenario_fails_the_deployed_link_with_a_designed_id():
    report = checked(design("id: uplink") + "colours: {normal: [], cut: [uplink]}\n")
    assert report.verdict.status != "proved"
    assert all("`cut`" in message for message in messages(report))


def test_only_a_broker_that_forwards_contradicts_transit():
    report = checked(design(brokers="{a: {transit: false}, b: {transit: false}, c: {transit: false}}"))
    assert messages(report) == ["the broker `b` forwards `t` from `a` to `c`, despite `transit: false`"]
    assert [entry.state for entry in report.verdict.requirements] == ["holds"]


def router(name, peer=None, cost=1):
    text = f"router {{\n mode: interior\n id: {name}\n}}\nlistener {{\n port: 55672\n role: inter-router\n}}\n"
    return text + (
        f"connector {{\n host: {peer}\n port: 55672\n role: inter-router\n cost: {cost}\n}}\n" if peer else ""
    )


@pytest.mark.parametrize(
    ("cost", "budget", "expected"), [(5, 7, []), (4, 7, ["MOM855 error"]), (5, 6, ["MOM601 error"])]
)
def test_routers_get_the_designed_latencies(cost, budget, expected):
    topology = (
        f"{DESIGN}brokers: [a, b]\nlinks: [{{between: [b, a], cost: 5, latency_ms: {{a->b: 7, b->a: 30}}}}]\n"
        f"topics: {{t: {{publishers: [a], subscribers: [b], max_latency_ms: {budget}}}}}\n"
    )
    assert (
        codes(checked(topology, {"a.conf": router("a", "b", cost), "b.conf": router("b")}, ignore=["MOM501"]))
        == expected
    )


def test_a_column_of_names_with_capitals_is_one_error():
    write({"shops.csv": "name\nLeeds\nCork\n"})
    topology = (
        f'{DESIGN}brokers: {{hub: , "shop-{{name}}": {{for_each: shops.csv}}}}\nlinks: [["shop-*", hub]]\n'
        'topics: {prices: {publishers: [hub], subscribers: ["shop-*"]}}\n'
    )
    files = {f"{name}.conf": router(name, "hub") for name in ("shop-leeds", "shop-cork")}
    report = checked(topology, {**files, "hub.conf": router("hub")}, ignore=["MOM309", "MOM501"])
    assert messages(report) == ["the broker `shop-Leeds` is not deployed"]


def test_a_missing_link_between_routers_is_one_error():
    topology = f"{DESIGN}{REQUIRED}brokers: [a, b, c]\nlinks: [[a, b], [b, c]]\n"
    report = checked(topology, {"a.conf": router("a", "b"), "b.conf": router("b"), "c.conf": router("c")})
    assert messages(report) == ["the link from `b` to `c` is not deployed"]


def test_a_design_omits_the_topics_that_mirrormaker_handles_by_itself():
    mirror = "clusters = a, b\na.bootstrap.servers = a:9092\nb.bootstrap.servers = b:9092\n"
    mirror += "a->b.enabled = true\na->b.topics = orders.*\n"
    topology = f'{DESIGN}brokers: [a, b]\nlinks: [{{from: a, to: b, topics: [{{filter: "orders*", add: a.}}]}}]\n'
    assert_proved(checked(topology, {"mm2.properties": mirror}))


def test_a_written_link_that_the_files_have_counts_once():
    report = checked(f"{HEAD}{REQUIRED}links:\n{link('a', 'b')}")
    assert_proved(report, "no duplicates")
    assert report.summary.links == 2


@pytest.mark.parametrize(
    "written",
    [
        f"links:\n{link('c', 'a', topic='u')}topics: {{u: {{publishers: [c], subscribers: [a]}}}}",
        "links: [{from: a, to: b}]\ntopics: {u: {publishers: [a], subscribers: [b]}}",
        'brokers: {b: {transit: false}}\ntopics: {"t/#": {publishers: [a], subscribers: [b], never: [c]}}',
        'routing: {guard: {hops: 1}}\ntopics: {"t/#": {publishers: [a], subscribers: [b], never: [c]}}',
    ],
)
def test_what_the_files_lack_takes_effect_but_prevents_a_proof(written):
    report = checked(HEAD + written)
    assert codes(report) == ["MOM856 error"]
    assert report.verdict.status == "failed"


def test_an_assumed_setting_is_named():
    topology = (
        f"{HEAD}brokers: {{b: {{transit: false, assumed: true}}}}\ntopics: {{t: {{publishers: [a], never: [c]}}}}"
    )
    assert_proved(checked(topology), "work as written: the broker `b`.")


CLUSTER = "cluster {name: hub, port: 6222, routes: [nats://n1:6222, nats://n2:6222]}\nleafnodes {port: 7422}\n"
LEAF = 'leafnodes {remotes: [{url: "nats://n1:7422"}]}\n'
BLOCKS = {"n1": CLUSTER, "n2": CLUSTER, "e": LEAF, "f": LEAF}
NATS = {f"{name}.conf": f"server_name: {name}\nport: 4222\n{block}" for name, block in BLOCKS.items()}


@pytest.mark.parametrize(("brokers", "end"), [("hub", "hub"), ("n1, n2", "n2")])
def test_a_design_names_a_cluster_or_its_servers(brokers, end):
    assert_proved(checked(f"{DESIGN}brokers: [e, f, {brokers}]\nlinks: [[e, {end}], [f, {end}]]\n", NATS))


@pytest.mark.parametrize(("leaf", "peer"), [("e", "f"), ("f", "e")])
def test_an_extra_leaf_connection_is_an_error_although_it_never_stays_up(leaf, peer):
    files = {name: text.replace("{remotes", "{port: 7422, remotes") for name, text in NATS.items()}
    files[f"{leaf}.conf"] = files[f"{leaf}.conf"].replace("}]", f'}},\n{{url: "nats://{peer}:7422"}}]')
    report = checked(f"{DESIGN}brokers: [e, f, hub]\nlinks: [[e, hub], [f, hub]]\n", files)
    assert messages(report) == [f"the link from `{leaf}` to `{peer}` is not in the design"]


@pytest.mark.parametrize(
    ("tolerate", "expected"),
    [
        ("brokers: 1, among: [a, f]", []),
        ("brokers: 1, among: [b, f]", ["MOM502 error"]),
        ("sites: 1", ["MOM502 error"]),
        ("brokers: 1, among: [n1]", []),
    ],
)
def test_among_and_sites_work_beside_two_products(tolerate, expected):
    topics = REQUIRED.replace("topics: {", "topics: {u: {publishers: [e], subscribers: [n2]}, ")
    topology = f"{HEAD}{topics}brokers: {{b: {{site: west}}}}\nfailures: {{tolerate: {{{tolerate}}}}}\n"
    assert codes(checked(topology, CHAIN | NATS)) == expected


@pytest.mark.parametrize("is_hook", [False, True])
def test_a_change_of_one_file_is_annotated_there(is_hook):
    assert_proved(checked(design()))
    for command in ("init", "add .", "-c user.name=test -c user.email=test@example.invalid commit -m base"):
        subprocess.run(["git", *command.split()], check=True, capture_output=True)
    write({"deploy/a.conf": mosquitto("b:1883", more="topic u out")})
    hook = yaml.safe_load((Path(__file__).parents[3] / ".pre-commit-hooks.yaml").read_text())[0]["entry"]
    arguments = [*hook.split()[1:], "deploy/a.conf"] if is_hook else ["check", ".", "--base", "HEAD"]
    code, output = run(*arguments, "--format", "github")
    assert code == 1
    assert output.count("::error ") == 1
    assert "::error file=deploy/a.conf,line=5" in output
    assert "also passes `u`" in output

"""What the links of a NATS design let its streams and consumers carry."""

import pytest

import momlint

RECIPES = '[{filter: "line.recipe.>", deny: true}, ">"]'
LINE = '"line.>": {publishers: [plant], subscribers: [plant], replicas: 1}'
KPI = '"line.kpi.>": {publishers: [plant], subscribers: [hub]}'


def design(*topics, links=f"{{between: [plant, hub], kind: leaf, topics: {RECIPES}}}", more=""):
    lines = ["momlint: 1", "routing: {product: nats}", "brokers: {hub-1: {cluster: hub}, plant-1: {cluster: plant}}"]
    return "\n".join([*lines, f"links: [{links}]", "topics:", *(f"  {topic}" for topic in topics), more])


def check(*topics, **keys):
    return momlint.check_text(design(*topics, **keys))


def limits(report):
    assert report.verdict.status == "proved", [finding.message for finding in report.findings]
    assert all(finding.severity == "note" for finding in report.findings)
    return {limit.name: limit.subjects for limit in report.verdict.limits}


def test_a_link_that_denies_a_stored_subject_is_narrowed():
    report = check(LINE, KPI)
    assert limits(report)["narrowed-links"] == ("plant--hub",)
    assert [each.where.names for each in report.verdict.settings if each.name == "permissions"] == [("plant--hub",)]


def test_why_explains_that_the_link_is_narrowed(run, tmp_path):
    (tmp_path / "topology.yaml").write_text(design(LINE, KPI))
    ran = run("why", str(tmp_path / "topology.yaml"), "--topic", "other", "--from", "plant", "--to", "hub")
    assert "the link denies a stored subject, so it allows only" in " ".join(ran.out.split())


def test_a_link_that_denies_a_core_subject_is_not_narrowed():
    stored = '"stock.>": {publishers: [plant], subscribers: [plant], replicas: 1}'
    assert "narrowed-links" not in limits(check(stored, KPI))


def test_a_denial_between_two_origins_narrows_nothing():
    both = '"line.>": {publishers: [plant, hub], subscribers: [hub], replicas: 1, durable: true}'
    assert "narrowed-links" not in limits(check(both, links="{between: [plant, hub], kind: leaf, durable: true}"))


def test_a_specification_sees_the_narrowed_link():
    alarm = "alarm: {publishers: [plant], subscribers: [plant]}"
    specs = """specs: [{ltl: 'src = plant & topic = "alarm" -> F loc = hub'}]"""
    core = LINE.replace(", replicas: 1", "")
    assert check(core, KPI, alarm, more=specs).verdict.status == "proved"
    assert [finding.code for finding in check(LINE, KPI, alarm, more=specs).findings] == ["MOM701"]


def test_a_subscription_keeps_its_topics_on_the_narrowed_link():
    alarm = "alarm.fire: {publishers: [plant], subscribers: [plant]}"
    assert "narrowed-links" in limits(check(LINE, alarm, more='subscriptions: [{at: hub, filter: "alarm.>"}]'))


def test_a_failover_target_keeps_its_topics_on_the_narrowed_link():
    text = """\
momlint: 1
routing: {product: nats}
brokers: {hub-1: {cluster: hub}, a: , b: }
links:
  - {between: [a, hub], kind: leaf}
  - {between: [b, hub], kind: leaf, topics: [{filter: "secret.>", deny: true}, ">"]}
topics:
  "secret.>": {publishers: [hub], subscribers: [hub], replicas: 1}
  clock: {publishers: [hub], subscribers: [a]}
failures: {tolerate: {brokers: 1, among: [a]}, takeover: {a: [b]}}
"""
    assert limits(momlint.check_text(text))["narrowed-links"] == ("b--hub",)


CONFLICTS = {
    "link-denies-jetstream": (
        ['"line.>": {publishers: [plant], subscribers: [hub], replicas: 1, durable: true}'],
        '{between: [plant, hub], kind: leaf, durable: true, topics: [{filter: "$JS.>", deny: true}, ">"]}',
    ),
    "consumer-ignores-link": (
        ['"line.>": {publishers: [plant], subscribers: [plant], replicas: 1, placement: hub}'],
        '{from: plant, to: hub, connection: c, topics: ["line.>"]}, {from: hub, to: plant, connection: c, topics: [x]}',
    ),
    "consumers-overlap": (
        [
            '"q.*.eu": {publishers: [plant], subscribers: [plant], replicas: 1}',
            '"q.paid.*": {publishers: [plant], subscribers: [plant], replicas: 1}',
            '"q.>": {subscribers: [hub]}',
        ],
        '{between: [plant, hub], kind: leaf, durable: true, topics: ["q.*.eu", "q.paid.*"]}',
    ),
}


@pytest.mark.parametrize("reason", CONFLICTS)
def test_a_route_that_no_plan_can_serve_gets_no_proof(reason):
    topics, links = CONFLICTS[reason]
    report = check(*topics, links=links)
    assert report.verdict.status == "incomplete"
    assert [finding.reason for finding in report.findings if finding.code == "MOM816"] == [reason]


def test_a_denial_of_the_local_api_leaves_the_domains_open():
    links = '{between: [plant, hub], kind: leaf, durable: true, topics: [{filter: "$JS.API.>", deny: true}, ">"]}'
    assert check(*CONFLICTS["link-denies-jetstream"][0], links=links).verdict.status == "proved"

"""The JetStream streams of a design: where they lie, what a route needs of them, and what the findings advise."""

import pytest

from tests.prove.stores.designs import check, faults, outcome
from tests.prove.stores.stream_designs import (
    AT_US,
    GATEWAYS,
    LEAVES,
    SITE,
    SOURCES,
    STRETCHED,
    US_TO_EU,
    design,
    stretched,
    with_depots,
)

SCANS = '"scans.>": {publishers: ["depot-*"], subscribers: [us], replicas: 3%s}'
RESULTS = {
    "placed over three sites": (stretched(US_TO_EU % ", placement: xr"), "proved"),
    "placed in a lost cluster": (stretched(US_TO_EU % ", placement: ap"), "MOM504"),
    "lost with its publishers": (stretched(US_TO_EU % ""), "MOM504"),
    "a source takes no publisher": (
        design(US_TO_EU % "", links=GATEWAYS.replace("gateway", "gateway, durable: true"), failures=SITE),
        "MOM504",
    ),
    "its loss is accepted": (stretched(US_TO_EU % ", placement: ap", failures=f"{SITE}, unprotected: [ap]"), "proved"),
    "any publisher's cluster": (
        design(
            '"stock.>": {publishers: [us, ap], subscribers: [eu], replicas: 3}',
            failures="colours: {down: [ap-1, ap-2]}",
        ),
        "MOM504",
    ),
    "a remote reader has no replica": (design(US_TO_EU % "", failures="colours: {down: [eu-1, eu-2]}"), "proved"),
    "a source needs its replicas": (
        design(US_TO_EU % "", links=SOURCES, failures="colours: {down: [eu-1, eu-2]}"),
        "MOM504",
    ),
    "a standby behind a leaf link has an origin": (
        design(
            f'"stock.>": {{{AT_US}, replicas: 3, durable: true}}',
            links=SOURCES,
            failures="tolerate: {sites: 1}, takeover: {us: [eu]}",
        ),
        "proved",
    ),
    "cut off from the origin": (
        design(f'"stock.>": {{{AT_US}, replicas: 3, placement: eu}}', failures="tolerate: {links: 1}"),
        "MOM504",
    ),
    "not linked to the origin": (
        design(f'"stock.>": {{{AT_US}, replicas: 3, placement: ap}}', links="{between: [us, eu], kind: gateway}"),
        "MOM504",
    ),
    "a filter before the origin": (
        design(
            f'"stock.>": {{{AT_US}, replicas: 3, placement: eu}}',
            '"news.>": {publishers: [us], subscribers: [eu, ap]}',
            links=LEAVES.replace("leaf", 'leaf, topics: ["news.>"]'),
        ),
        "MOM504",
    ),
    "a durable reader across a gateway": (design(US_TO_EU % ", durable: true"), "proved"),
    "a durable publisher across a gateway": (design(US_TO_EU % ", durable: true, placement: eu"), "MOM820"),
    "durable publishers in two clusters": (
        design('"stock.>": {publishers: [us, eu], subscribers: [eu], replicas: 3, durable: true}'),
        "MOM820",
    ),
    "restarts": (
        design(f"orders: {{{AT_US}, replicas: 3, durable: true}}", failures="tolerate: {restarts: 1}"),
        "proved",
    ),
    "an overlap within a depot needs its link": (
        with_depots(
            '"orders.>": {publishers: [us], subscribers: [depot-1], replicas: 3, durable: true}\n'
            "  orders.paid: {publishers: [depot-1], subscribers: [depot-1]}",
            ", durable: true",
        ),
        "MOM820",
    ),
    "any cluster": (stretched(US_TO_EU % ", placement: xr", failures=SITE.replace("sites", "clusters")), "MOM504"),
    "durable depots": (with_depots(SCANS % ", durable: true", ", durable: true"), "proved"),
    "a depot that reads itself needs its link": (
        with_depots(
            "scans: {publishers: [depot-5], subscribers: [depot-5], replicas: 3, placement: us}",
            failures="tolerate: {links: 1}",
        ),
        "MOM504",
    ),
    "inside a wider stream": (
        design(f'"orders.>": {{{AT_US}, replicas: 3}}', f"orders.paid: {{{AT_US}, durable: true}}"),
        "proved",
    ),
    "inside a stream with one replica": (
        design(f'"orders.>": {{{AT_US}, replicas: 1, tolerate: none}}', f"orders.paid: {{{AT_US}}}"),
        "MOM504",
    ),
    "around a narrower stream": (
        design(f'"orders.>": {{{AT_US}}}', f"orders.paid: {{{AT_US}, replicas: 1, tolerate: none}}"),
        "proved",
    ),
    "crossing subjects": (
        design(f'"q.*.eu": {{{AT_US}, replicas: 3}}', f'"q.paid.*": {{{AT_US}, replicas: 3}}'),
        "proved",
    ),
    "their cover takes in a third": (
        design(
            f'"q.*.eu": {{{AT_US}, replicas: 3}}',
            f'"q.paid.*": {{{AT_US}, replicas: 3}}',
            f"q.new.us: {{{AT_US}, replicas: 1, tolerate: none}}",
        ),
        "MOM206",
    ),
    "two placements": (
        design(
            f'"orders.>": {{{AT_US}, replicas: 3, placement: us}}',
            f"orders.paid: {{{AT_US}, replicas: 3, placement: eu}}",
        ),
        "MOM206",
    ),
    "other replicas in another supercluster": (
        design(
            f'"orders.>": {{{AT_US}, replicas: 3}}',
            "orders.eu: {publishers: [eu], subscribers: [eu], replicas: 2}",
            links=LEAVES,
            failures="",
        ),
        "proved",
    ),
    "a reader conflicts with none": (
        design(US_TO_EU % "", '">": {subscribers: [ap], replicas: 1, tolerate: none}'),
        "proved",
    ),
    "a reader's replicas count": (design(US_TO_EU % "", '">": {subscribers: [ap], replicas: 1}'), "MOM504"),
    "a reader of core NATS": (
        design(f"news: {{{AT_US}}}", '">": {subscribers: [ap], replicas: 3}'),
        "incomplete",
    ),
    "a subscription uses the stream": (
        design(
            f'"stock.>": {{{AT_US}, replicas: 1, tolerate: none}}',
            more='subscriptions: [{at: eu, filter: "stock.*"}]',
        ),
        "MOM504",
    ),
    "all subjects": (design(f'">": {{{AT_US}, replicas: 3}}'), "MOM206"),
    "the first token is a wildcard": (design(f'"*.a.b.c": {{{AT_US}, replicas: 3}}'), "MOM206"),
    "a budget on the way": (design(US_TO_EU % ", max_hops: 1, placement: eu"), "proved"),
    "a budget through a detour": (design(US_TO_EU % ", max_hops: 1, placement: ap"), "incomplete"),
    "core NATS across a link that must deny": (
        design(
            '"orders.>": {publishers: [us], subscribers: [eu]}',
            "orders.paid: {publishers: [us, eu], subscribers: [eu], replicas: 3}",
            links=SOURCES,
        ),
        "incomplete",
    ),
    "a placement for each region": (
        design(
            '"stock.{r}": {for_each: {r: [us, eu]}, publishers: [ap], subscribers: [ap], replicas: 3, placement: "{r}"}'
        ),
        "proved",
    ),
}


@pytest.mark.parametrize("name", RESULTS)
@pytest.mark.sample(16)
def test_the_result_of_a_design(name: str) -> None:
    text, expected = RESULTS[name]
    assert outcome(text) == expected


DURABLE_AT_XR = '"stock.>": {publishers: [xr], subscribers: [eu], replicas: 3, durable: true, placement: xr}'
#: A faulty design, the start of its help, and the design that follows that help.
ADVICE = {
    "no cluster survives": (
        design(US_TO_EU % "", failures=SITE),
        "add a cluster with one server in each of 3 sites and a gateway to `us`, and name it in `placement`;",
        design(
            US_TO_EU % ", placement: xr",
            brokers=STRETCHED,
            links=f"{GATEWAYS}, {{between: [xr, us], kind: gateway}}",
            failures=SITE,
        ),
    ),
    "a cluster survives": (
        stretched(US_TO_EU % ", placement: us"),
        "set `placement: xr`;",
        stretched(US_TO_EU % ", placement: xr"),
    ),
    "durable publishers move too": (
        stretched(US_TO_EU % ", durable: true"),
        "set `placement: xr`, and move the publishers to `xr`;",
        stretched(DURABLE_AT_XR, failures="tolerate: {sites: 1}, takeover: {eu: [ap]}"),
    ),
    "no standby": (
        design(f'"stock.>": {{{AT_US}, replicas: 3}}', failures="tolerate: {sites: 1}"),
        "spread the ",
        stretched('"stock.>": {publishers: [xr], subscribers: [xr], replicas: 3}', failures="tolerate: {sites: 1}"),
    ),
    "remote durable publishers": (
        design(US_TO_EU % ", durable: true, placement: eu"),
        "move the publishers to `eu`",
        design('"stock.>": {publishers: [eu], subscribers: [eu], replicas: 3, durable: true, placement: eu}'),
    ),
    "an empty standby": (
        design(
            f'"stock.>": {{{AT_US}, replicas: 3, durable: true}}',
            links=LEAVES,
            failures="tolerate: {sites: 1}, takeover: {us: [eu]}",
        ),
        "give `eu` a JetStream source of the stream at `us`",
        RESULTS["a standby behind a leaf link has an origin"][0],
    ),
    "two numbers": (
        design(
            f'"orders.>": {{{AT_US}, replicas: 1, tolerate: none}}',
            f"orders.paid: {{{AT_US}, replicas: 3, tolerate: none}}",
        ),
        "set `replicas: 3` here too",
        design(f'"orders.>": {{{AT_US}, replicas: 3}}', f"orders.paid: {{{AT_US}, replicas: 3}}"),
    ),
}


@pytest.mark.parametrize("name", ADVICE)
def test_the_first_help_repairs_the_design(name: str) -> None:
    faulty, advice, repaired = ADVICE[name]
    (finding,) = faults(check(faulty))
    assert finding.help.startswith(advice)
    assert outcome(repaired) == "proved"


@pytest.mark.parametrize(
    ("old", "new", "advice"),
    [
        ("placement: xr", "placement: xr-us", "write `placement: xr`"),
        ("placement: xr", "placement: XR", "write `placement: xr`"),
        ("placement: xr", "placement: {cluster: xr}", "write it like `placement: east`"),
        ("placement: xr", "cluster: xr", "name the cluster of its stream with `placement`"),
        ("replicas: 3, ", "", "add `replicas: 3`"),
        (
            "[xr, [us, eu, ap]], kind: gateway",
            "[xr, us], kind: source",
            "write `leaf` or `gateway`, and `durable: true`",
        ),
    ],
)
def test_a_guess_leads_to_the_right_form(old: str, new: str, advice: str) -> None:
    (finding,) = faults(check(stretched(US_TO_EU % ", placement: xr").replace(old, new)))
    assert (finding.code, finding.help[: len(advice)]) == ("MOM102", advice)


def settings_of(text: str, kind: str) -> set[str]:
    """Return the settings of one kind, each as the brokers or links to which it applies, its name and its value."""
    verdict = check(text).verdict
    assert verdict.status == "proved"
    of_kind = (setting for setting in verdict.settings if setting.where.kind == kind)
    is_named = kind in ("broker", "link")
    return {
        f"{' '.join(each.where.names if is_named else each.where.at)}: {each.name}={each.value}" for each in of_kind
    }


def test_two_origins_need_a_separate_source_and_a_link_that_denies_the_subject() -> None:
    text = design('"orders.>": {publishers: [us, eu], subscribers: [eu], replicas: 3, durable: true}', links=SOURCES)
    assert settings_of(text, "stream") == {
        "eu: subjects=orders.>",
        "us: subjects=orders.>",
        "eu: sources=ORDERS_us",
        "eu: num_replicas=3",
        "eu: external.api=$JS.us.API",
    }
    assert settings_of(text, "link") == {"us--eu: deny_exports=orders.>", "us--eu: deny_imports=orders.>"}
    assert {"eu: stream=ORDERS_eu", "eu: stream=ORDERS_us_eu"} <= settings_of(text, "consumer")


def test_a_reader_across_a_leaf_link_needs_the_domain_of_its_stream() -> None:
    text = design(US_TO_EU % ", placement: us", links=LEAVES)
    assert settings_of(text, "broker") == {"us: jetstream=enabled", "us: jetstream.domain=us"}
    assert settings_of(text, "consumer") == {
        "eu: stream=STOCK_us",
        "eu: domain=us",
        ": durable_name=",
        ": ack_policy=explicit",
        ": num_replicas=3",
    }


def test_each_depot_of_a_fleet_has_its_own_origin() -> None:
    depots = [f"depot-{number}" for number in range(1, 6)]
    streams = settings_of(RESULTS["durable depots"][0], "stream")
    for depot in depots:
        assert {f"{depot}: subjects=scans.>", f"us: sources=SCANS_{depot}"} <= streams


def test_crossing_subjects_get_one_stream_that_covers_both() -> None:
    assert settings_of(RESULTS["crossing subjects"][0], "stream") == {"us: placement.cluster=us", "us: subjects=q.*.*"}

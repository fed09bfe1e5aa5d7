"""Runs NATS designs whose streams span clusters, and shows that each fails without one of its listed settings."""

import pytest

from tests.brokers.trials.cases import Case, Edit, omitting, side_by_side

pytestmark = [pytest.mark.slow, pytest.mark.release]

SUBJECT = "shop.>"
BOTH = ["east", "west"]


def cluster(name, zones="abc", **keys):
    return {f"{name}-{number}": {"cluster": name, "zone": zone, **keys} for number, zone in enumerate(zones, 1)}


def stretched(name):
    return {f"{name}-{site}": {"cluster": name, "site": site} for site in ("east", "north", "west")}


def link(leaf, hub, kind="leaf", **keys):
    return {"id": f"{leaf}-{hub}", "between": [leaf, hub], "kind": kind, **keys}


def design(brokers, links, entry, failures=None):
    document = {"momlint": 1, "routing": {"product": "nats"}, "brokers": brokers, "links": links}
    return document | {"topics": {SUBJECT: entry | {"replicas": 3}}, "failures": failures or {"tolerate": {"zones": 1}}}


EAST_FAILS_OVER = {"tolerate": {"sites": 1}, "takeover": {"east": ["west"]}}


def moved_publisher(standby, durable_leaves):
    """Return a hub over three sites with two leaves. The publishers move from `east` to `west`, which has no origin."""
    return design(
        stretched("hub") | cluster("east", site="east") | standby,
        [link(leaf, "hub", durable=leaf in durable_leaves) for leaf in BOTH],
        {"publishers": ["east"], "subscribers": ["hub"], "placement": "hub", "durable": bool(durable_leaves)},
        EAST_FAILS_OVER,
    )


BOTH_SIDES = design(
    cluster("east") | cluster("west"),
    [link("east", "west", durable=True)],
    {"publishers": BOTH, "subscribers": BOTH, "durable": True},
)
REMOTE_READER = design(
    cluster("east") | cluster("north") | {"shop": {}},
    [link("east", "north", "gateway"), link("shop", "north", topics=[SUBJECT])],
    {"publishers": ["east", "shop"], "subscribers": ["shop"]},
)
FILTERED_SOURCE = design(
    cluster("east") | {"shop": {}},
    [link("shop", "east", topics=[SUBJECT], durable=True)],
    {"publishers": ["shop"], "subscribers": ["east"], "durable": True},
)
RACKS = design(
    {name: server | {"rack": server["zone"]} for name, server in cluster("east", "aabbcc").items()},
    [],
    {"publishers": ["east"], "subscribers": ["east"]},
)
PLACED = design(
    cluster("east", site="east") | cluster("west", site="west") | stretched("xr"),
    [link("east", "west", "gateway"), link("xr", "west", "gateway")],
    {"publishers": ["east"], "subscribers": ["xr"], "placement": "xr"},
    EAST_FAILS_OVER,
)
SOUND = {
    "both-sides": BOTH_SIDES,
    "remote-reader": REMOTE_READER,
    "filtered-source": FILTERED_SOURCE,
    "racks": RACKS,
    "placed": PLACED,
    "moved-over-core-links": moved_publisher(cluster("west", site="west"), []),
    "moved-durable-entry": moved_publisher(cluster("west", site="west"), ["east"]),
    "moved-to-plain-standby": moved_publisher({"west": {"site": "west"}}, ["east"]),
    "moved-over-durable-links": moved_publisher(cluster("west", site="west"), BOTH),
}


def without(files, pattern):
    return Edit(files, pattern, "")


#: The start would otherwise wait for a source that cannot copy.
UNAWAITED = without("links.txt", "source .*")
#: A design without one listed setting, and the kind of its fault.
OMISSIONS = {
    "subjects": (Case(BOTH_SIDES, without("streams/*", r'"subjects": [^]]*],')), "undelivered"),
    "sources": (Case(BOTH_SIDES, [without("streams/*", r'"sources": [^]]*],'), UNAWAITED]), "undelivered"),
    "num_replicas": (
        Case(BOTH_SIDES, Edit("streams/SHOP_*_*", '"num_replicas": 3', '"num_replicas": 1'), every=True),
        "undelivered",
    ),
    "external.api": (Case(BOTH_SIDES, [without("streams/*", r',\s*"external": [^}]*}'), UNAWAITED]), "undelivered"),
    "deny_exports": (Case(BOTH_SIDES, without("servers/*", "deny_exports.*")), "duplicated"),
    "deny_imports": (Case(BOTH_SIDES, without("servers/*", "deny_imports.*")), "duplicated"),
    "consumer-stream": (Case(BOTH_SIDES, client_kind=omitting("stream")), "undelivered"),
    "jetstream.domain": (Case(REMOTE_READER, without("servers/*", "domain:.*")), "undelivered"),
    "accounts": (Case(REMOTE_READER, without("servers/*", "accounts {.*")), "no start"),
    "system_account": (Case(REMOTE_READER, without("servers/*", "system_account:.*")), "no start"),
    "consumer-domain": (Case(REMOTE_READER, client_kind=omitting("domain")), "undelivered"),
    "permissions": (Case(REMOTE_READER, without("servers/*", r'"(\$JS|_INBOX)\..*')), "undelivered"),
    "jetstream": (Case(RACKS, without("servers/*", r"jetstream {[^}]*}")), "no start"),
    "server_tags": (Case(RACKS, without("servers/*", "server_tags.*")), "no start"),
    # A stream without a placement lies in the cluster of the client that creates it.
    "placement.cluster": (
        Case(
            PLACED, [without("streams/*", r'"placement": [^}]*},'), Edit("streams.txt", r"nats://\S*", "nats://east-1")]
        ),
        "undelivered",
    ),
}


@pytest.fixture(scope="module")
def trials(request):
    cases = {name: Case(document) for name, document in SOUND.items()}
    cases |= {name: case for name, (case, _) in OMISSIONS.items()}
    with side_by_side(request, cases) as started:
        yield started


@pytest.mark.parametrize("name", SOUND)
def test_the_files_of_a_design_keep_its_promises(name, trials):
    assert trials[name].result() is None


@pytest.mark.parametrize("name", OMISSIONS)
def test_a_design_fails_without_a_listed_setting(name, trials):
    fault = trials[name].result()
    assert fault is not None
    assert fault.kind == OMISSIONS[name][1], fault

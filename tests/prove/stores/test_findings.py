"""Tests what MOM504 reports, and which stores a requirement needs."""

from __future__ import annotations

import pickle
from dataclasses import replace

import pytest

from momlint.model.facts.stores import StoreSetting
from momlint.model.topology.tolerated import Tolerate
from momlint.prove.bridged.stores import availability
from momlint.prove.bridged.stores.stalled_routes import StalledRouteSearch
from momlint.prove.stores.outages import choices
from momlint.run.workers.bridged_jobs import CheckTrials
from tests.prove.stores.networks import Network, cluster, location, store, topic

ONE, TWO = Tolerate(brokers=1), Tolerate(brokers=2)


def alone(own, tolerate=ONE, queue="q", **fields) -> Network:
    """Return a requirement within the cluster ``a``."""
    return Network([], [own], "a", "a", queue, tolerate, **fields)


def findings(network: Network):
    return network.check(engine="graph")[0]


def stores_of(network: Network) -> list[str]:
    return [draft.data["store"] for draft in findings(network)]


@pytest.mark.slow
def test_the_finding_names_the_members_and_points_to_the_setting() -> None:
    queue = store("q", 3)
    (draft,), outcome = alone(cluster("a", 5, queue), TWO).check()
    assert draft.message == (
        "if brokers `a-0` and `a-1` fail, the queue `q` of `a` may not be writable: "
        "it has 3 replicas, and a write needs 2"
    )
    assert draft.witness.cut == draft.data["failed"] == ("a-0", "a-1")
    assert (draft.place.setting, draft.help) == (queue.copies_setting.location, "set the copies to 5")
    assert [related.place.path for related in draft.related] == [("topics", "orders")]
    assert outcome.proof.requirements[0].violated == {"MOM504"}


def test_a_proof_counts_the_stores_and_states_what_their_cluster_assumes() -> None:
    own = cluster("a", 3, store("q", 3), store("unused", 1), own_stores=(store("meta", 3),), assumes=("acks-all",))
    drafts, outcome = alone(own).check()
    assert not drafts
    assert {claim.many: count for claim, count in outcome.proof.claims.items()} == {
        "required topics, queues or streams stay writable": 2
    }
    assert [*outcome.proof.assumed] == ["acks-all"]


def test_a_single_broker_is_exempt_and_adds_no_claim() -> None:
    drafts, outcome = alone(cluster("a", 1, store("q", 1))).check()
    assert not drafts
    assert not outcome.proof.claims


@pytest.mark.parametrize(
    ("queue", "why"),
    [
        (topic("q", 1, 2), "it has 1 replica, and a write needs 2"),
        (store("q", 5), "it asks for 5 replicas, and 3 brokers can hold one"),
        (store("q", 0, requested_copies=4), "it asks for 4 replicas, and 3 brokers can hold one"),
    ],
)
def test_a_store_can_fail_in_normal_operation(queue, why) -> None:
    (draft,) = findings(alone(cluster("a", 3, queue), None))
    assert draft.message.reason == "store-never-writable"
    assert draft.message.endswith(why)


@pytest.mark.parametrize(
    ("size", "queue", "tolerate", "advice"),
    [
        (3, topic("q", 3, 3), ONE, "set the minimum to 2"),
        (3, topic("q", 2, 2), ONE, "set the copies to 3"),
        (4, topic("q", 3, 3), TWO, "set the copies to 4; set the minimum to 2"),
        (3, topic("q", 1, 1, requested_needs=2), ONE, "set the copies to 3"),
        (
            2,
            store("q", 2),
            ONE,
            "the cluster needs more brokers: 3 must be able to hold a replica, and only 2 can; add",
        ),
        (2, topic("q", 2, 2), ONE, "set the minimum to 1, but acknowledged messages can then be lost"),
        (9, store("q", 5, max_copies=5), Tolerate(brokers=3), "these need 7 replicas, and at most 5 are allowed"),
        (
            3,
            store("q", 1, copies_setting=StoreSetting(location(), "use {count}", "it needs a new queue")),
            ONE,
            "3; it needs",
        ),
    ],
)
def test_advice(size, queue, tolerate, advice) -> None:
    (draft,) = findings(alone(cluster("a", size, queue), tolerate))
    assert advice in draft.help


def test_a_shared_setting_has_one_finding_whose_number_suits_every_store() -> None:
    default = StoreSetting(location(), "set the default to {count}")
    topics = [topic(f"t{number}", 1, 1, requested_needs=1 + number % 2, copies_setting=default) for number in range(99)]
    (draft,), outcome = alone(cluster("a", 5, *topics), queue=None, key="t*").check()
    assert (draft.help, draft.label) == ("set the default to 3", "also applies to 98 other topics")
    assert outcome.proof.questions == outcome.proof.decided_twice < 10


@pytest.mark.parametrize(
    ("key", "expected"),
    [("a1", ["a1"]), ("a2", ["a*"]), ("b", ["b"]), ("a*", ["a1", "a*"]), ("*", ["a1", "c", "a*", "*"])],
)
def test_a_topic_has_its_own_store_or_that_of_a_glob_or_the_default(key, expected) -> None:
    own = cluster("a", 3, *(topic(name, 1, 1) for name in ("a1", "c", "a*")), default_topic=topic("", 1, 1))
    assert stores_of(alone(own, queue=None, key=key)) == expected


def test_a_colour_and_a_group_name_their_members() -> None:
    own, rack = cluster("a", 3, store("q", 3)), {"rack": ["a-1", "a-2"]}
    (in_colour,) = findings(alone(own, None, colours=rack))
    assert (in_colour.witness.colour, in_colour.witness.cut) == ("rack", ("a-1", "a-2"))
    (in_group,) = findings(alone(own, Tolerate(groups=1), groups=rack))
    assert in_group.message.startswith("if brokers `a-1` and `a-2` (with group `rack`) fail")
    assert not findings(alone(own, None, colours={"all": ["a"]}))


def test_a_store_with_one_copy_in_each_zone_survives_the_loss_of_a_zone() -> None:
    zones = ("a-0", "a-1"), ("a-2", "a-3"), ("a-4", "a-5")
    groups = {f"zone{number}": [*zone] for number, zone in enumerate(zones)}
    assert not findings(alone(cluster("a", 6, store("q", 3, zones=zones)), Tolerate(groups=1), groups=groups))
    assert findings(alone(cluster("a", 6, store("q", 3)), Tolerate(groups=1), groups=groups))


@pytest.mark.parametrize(
    "own",
    [cluster("a", 3, store("q", None)), cluster("a", 3), cluster("a", 1, store("q", 3), is_size_known=False)],
    ids=["copies", "no store", "size"],
)
def test_an_unknown_fact_matters_only_if_a_member_can_fail(own) -> None:
    (draft,), outcome = alone(own).check(engine="graph")
    assert draft.code == "MOM816"
    assert outcome.proof.requirements[0].unchecked == "it is unknown whether the queue `q` of `a` stays writable"
    assert not findings(alone(own, Tolerate(links=1)))


def test_the_store_of_a_takeover_target_must_survive_the_rest_of_the_budget() -> None:
    network = Network(
        ["p>home", "p>a"], [cluster("a", 3, store("q", 1))], "p", "home", "q", ONE, takeover={"home": "a"}
    )
    assert not findings(network)
    (draft,) = findings(replace(network, tolerate=TWO))
    assert draft.witness.cut == ("a-0", "home")


def relayed(*links: str, copies: int | None = 1, tolerate: Tolerate = ONE) -> Network:
    """Return a requirement from ``p`` to ``s``, with a weak backlog on the link ``a>s``."""
    return Network(
        ["p>a", "a>s", *links], [cluster("a", 3, store("q", copies, links=("a>s",)))], "p", "s", None, tolerate
    )


def test_a_store_on_the_way_fails_a_requirement_only_without_another_path() -> None:
    (draft,) = findings(relayed())
    assert "which stops the link `a>s`" in draft.message
    assert not findings(relayed("p>s"))
    (draft,) = findings(relayed("p>s", tolerate=Tolerate(links=1, brokers=1)))
    assert draft.witness.cut == ("a-0", "p>s")


def test_an_unknown_store_on_the_way_matters_only_without_another_path() -> None:
    assert [draft.code for draft in findings(relayed(copies=None))] == ["MOM816"]
    assert not findings(relayed("p>s", copies=None))


def test_an_address_that_names_one_member_stops_its_link() -> None:
    setting = StoreSetting(location(), "list every member")
    address = store("a-1", 1, holders=("a-1",), links=("a>s",), holds_nothing=True, copies_setting=setting)
    (draft,) = findings(replace(relayed(), clusters=[cluster("a", 3, address._replace(noun="address"))]))
    assert draft.message.startswith("if broker `a-1` fails, the link `a>s` stops: the address `a-1` of `a`")
    assert draft.help == "list every member"


def test_each_weak_store_on_a_path_has_a_finding() -> None:
    stores = store("in", 1, links=("p>a",)), store("idle", 1, links=("a>x",)), store("out", 1, links=("a>s",))
    assert stores_of(Network(["p>a", "a>x", "a>s"], [cluster("a", 3, *stores)], "p", "s", None, ONE)) == ["in", "out"]


def test_a_topic_on_the_way_stops_only_its_own_messages() -> None:
    own = cluster("a", 3, topic("orders", 3, 2), topic("logs", 1, 1, links=("a>s",)))
    network = Network(["p>a", "a>s"], [own], "p", "s", None, ONE)
    assert not findings(network)
    assert stores_of(replace(network, key="logs")) == ["logs"]


def test_routes_are_searched_only_if_a_store_can_stop_and_once_for_members_that_are_alike(monkeypatch) -> None:
    searches, lost = [], StalledRouteSearch.lost
    monkeypatch.setattr(StalledRouteSearch, "lost", lambda *arguments: searches.append(None) or lost(*arguments))
    assert not findings(relayed(copies=3))
    assert not searches
    large = cluster("a", 30, store("q", 3, links=("a>s",)))
    assert not findings(replace(relayed("p>s", tolerate=TWO), clusters=[large]))
    assert len(searches) == 1
    assert [*choices([["a", "b", "c"], ["d"]], 2)] == [("a", "b"), ("a", "d")]


def test_a_disagreement_with_the_solver_is_a_bug(monkeypatch) -> None:
    monkeypatch.setattr(availability, "stopping_failure", lambda *_: None)
    network = alone(cluster("a", 3, store("q", 2)))
    assert [draft.code for draft in network.check()[1].verdicts] == ["MOM902"]
    assert not network.check(engine="graph")[1].verdicts


@pytest.mark.parametrize("links", [1, 2])
@pytest.mark.slow
def test_workers_give_the_same_result(links: int) -> None:
    class Workers:
        jobs = 0

        def search(self, *_):
            return None

        def risks(self, *_):
            return None

        def topics(self, *_):
            return None

        def trials(self, previews, _seconds):
            work = pickle.loads(pickle.dumps(CheckTrials(previews)))
            self.jobs += 1
            return [work.run(unit) for unit in range(work.units)]

    network, workers = relayed("p>s", "p>b", "b>s", tolerate=Tolerate(links=links, brokers=1)), Workers()
    network.clusters.append(cluster("b", 2))
    assert network.check(spread=workers) == network.check()
    assert workers.jobs == 1

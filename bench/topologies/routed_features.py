"""The features of the routed fleet. See `bench.topologies.fleets`."""

from __future__ import annotations

from bench.topologies import fleets
from bench.topologies.fleets import FIRST_SHOP, HUB, HUBS, REGIONS, SHOP, STANDBY, Fleet


def plain(fleet: Fleet) -> None:
    """Change nothing. The mistake omits the second uplink."""
    fleet.uplink["between"] = [SHOP, fleet.either(HUBS, HUB)]


def costs(fleet: Fleet) -> None:
    """Give each direction its own link and cost."""
    fleet.file["links"][1:] = [
        {"from": SHOP, "to": HUBS, "cost": 2},
        {"from": fleet.either(HUBS, HUB), "to": SHOP, "cost": 3},
    ]


def own_topics(fleet: Fleet) -> None:
    """Give each shop but one a topic with a budget."""
    fleet.file["topics"]["orders of {r}-{n}"] = {
        "for_each": SHOP,
        "except": [FIRST_SHOP],
        "topic": "orders/{r}/{n}",
        "publishers": ["hq"],
        "subscribers": [SHOP],
        "max_hops": fleet.either(2, 1),
    }


def takeover(fleet: Fleet) -> None:
    """Tolerate the loss of the head office. A reserve takes it over."""
    fleet.file["brokers"]["reserve"] = {}
    fleet.file["links"].append({"between": ["reserve", fleet.either("hub-*", "hub-amer-*")]})
    fleet.failures["tolerate"]["among"].append("hq")
    fleet.failures["takeover"] = {"hq": "reserve"}


def links(fleet: Fleet) -> None:
    """Tolerate the loss of any link."""
    plain(fleet)
    fleet.failures["tolerate"] = {"links": 1}


def unprotected(fleet: Fleet) -> None:
    """Tolerate the loss of any link, which may cut off a shop."""
    fleet.uplink["between"] = [SHOP, HUB]
    fleet.file["links"].append({"between": [HUB, STANDBY]})
    fleet.failures.update(tolerate={"links": 1}, unprotected=[fleet.either("shop-*", "shop-amer-*")])


def two_failures(fleet: Fleet) -> None:
    """Tolerate the loss of a link together with one of the three hubs in a region."""
    fleet.file["brokers"]["hub-{r}-{i}"]["for_each"]["i"] = fleet.either(["a", "b", "c"], ["a", "b"])
    fleet.failures["tolerate"]["links"] = 1


def recovery(fleet: Fleet) -> None:
    """Route with recovery tables, which use the second hubs while the first have failed."""
    tables = {"hq": []}
    for region in REGIONS:
        shops, first, second = f"shop-{region}-*", f"hub-{region}-a", f"hub-{region}-b"
        for broker, destination in (("hq", shops), (shops, "hq")):
            tables.setdefault(broker, []).append({"to": destination, "via": first, "colours": ["green"]})
            tables[broker].append({"to": destination, "via": fleet.either(second, first), "except": ["green"]})
        direct = ({"to": destination, "via": destination, "except": []} for destination in ("hq", shops))
        tables[f"hub-{region}-*"] = [*direct]
    fleet.file["failures"] = {"colours": {"green": [], "red": ["hub-*-a"]}, "recovery": tables}


def linear_time(fleet: Fleet) -> None:
    """Require in LTL that each message of the head office arrives."""
    fleet.file["specs"] = [{"name": "arrives", "ltl": f"src = hq -> {fleet.either('F', 'X')} loc = dest"}]


FEATURES = (
    plain,
    *fleets.SHARED_FEATURES,
    linear_time,
    fleets.stays_within,
    costs,
    own_topics,
    takeover,
    links,
    unprotected,
    two_failures,
    recovery,
)

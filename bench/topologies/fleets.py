"""Builds the plain fleets of the benchmark `features`, and the features that both kinds of topology have.

A fleet has a head office, two hubs in each of three regions, and any number of shops. A *feature* is a function that
edits a fleet. The result is sound, unless the fleet `has_mistake`. One line is then wrong.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any, TypeAlias, TypeVar

T = TypeVar("T")
Entry: TypeAlias = dict[str, Any]

REGIONS = ["amer", "emea", "apac"]
SHOP, SHOPS, HUB, STANDBY, HUBS = "shop-{r}-{n}", "shop-{r}-*", "hub-{r}-a", "hub-{r}-b", "hub-{r}-*"
FIRST_SHOP = "shop-amer-0001"


@dataclass
class Fleet:
    """A topology `file` with its custom `rules`. `sales` go from the shops to the head office, and `prices` back."""

    file: Entry
    sales: Entry
    prices: Entry
    has_mistake: bool
    rules: list[Entry] = field(default_factory=list)

    @property
    def backbone(self) -> Entry:
        """Return the entry that links the head office to the hubs."""
        return self.file["links"][0]

    @property
    def uplink(self) -> Entry:
        """Return the first entry that links the shops to their hubs."""
        return self.file["links"][1]

    @property
    def failures(self) -> Entry:
        """Return the section ``failures``."""
        return self.file["failures"]

    def either(self, right: T, wrong: T) -> T:
        """Return the value of the line that may have the mistake."""
        return wrong if self.has_mistake else right

    def add_rule(self, check: str, parameters: Entry) -> None:
        """Add a custom rule."""
        words = {"id": check, "title": "A message breaks the policy", "why": "It is the policy.", "remedy": "Fix it."}
        self.rules.append({"code": "ACME1", **words, "severity": "error", "check": check, "with": parameters})


Feature: TypeAlias = Callable[[Fleet], None]


def _fleet(brokers: int, uplink: Entry, topics: tuple[str, str], *, has_mistake: bool) -> Fleet:
    sales = {"publishers": ["shop-*"], "subscribers": ["hq"]}
    prices = {"publishers": ["hq"], "subscribers": ["shop-*"]}
    shops = max(1, brokers // len(REGIONS))
    file = {
        "momlint": 1,
        "brokers": {
            "hq": {},
            "hub-{r}-{i}": {"for_each": {"r": REGIONS, "i": ["a", "b"]}},
            SHOP: {"for_each": {"r": REGIONS, "n": f"0001..{shops:04}"}},
        },
        "links": [{"between": ["hq", "hub-*"]}, uplink],
        "topics": dict(zip(topics, (sales, prices), strict=True)),
        "failures": {"tolerate": {"brokers": 1, "among": ["hub-*"]}},
    }
    return Fleet(file, sales, prices, has_mistake)


def bridged_fleet(brokers: int, *, has_mistake: bool) -> Fleet:
    """Return about that many Mosquitto brokers. Each shop has one bridge with a standby address."""
    uplink = {"between": [SHOP, HUB], "alternatives": {HUB: [STANDBY]}}
    fleet = _fleet(brokers, uplink, ("sales/#", "prices/#"), has_mistake=has_mistake)
    fleet.file["routing"] = {"product": "mosquitto"}
    return fleet


def routed_fleet(brokers: int, *, has_mistake: bool) -> Fleet:
    """Return about that many routers. Each shop has a link to both hubs of its region, and relays nothing."""
    fleet = _fleet(brokers, {"between": [SHOP, HUBS]}, ("sales", "prices"), has_mistake=has_mistake)
    fleet.file["brokers"][SHOP]["transit"] = False
    return fleet


def labels(fleet: Fleet) -> None:
    """Add the keys that describe links and topics."""
    fleet.file["links"][0] = {
        "between": ["hq", "hub-{r}-{i}"],
        "id": "line-{r}-{i}",
        "for_each": {"r": REGIONS, "i": ["a", "b"]},
        "assumed": True,
    }
    fleet.uplink["availability"] = 0.99
    fleet.sales.update(tags=["takings"], min_matches=fleet.either(3, 1_000_000))


def latency(fleet: Fleet) -> None:
    """Give the prices a latency budget."""
    fleet.backbone["latency_ms"] = 40
    fleet.uplink["latency_ms"] = fleet.either(5, 15)
    fleet.prices["max_latency_ms"] = 50


def hops(fleet: Fleet) -> None:
    """Give the sales a hop budget."""
    fleet.sales["max_hops"] = fleet.either(2, 1)


def colours(fleet: Fleet) -> None:
    """Name the failure of each first hub. The mistake fails both hubs of a region."""
    fleet.failures["colours"] = {f"{region}-down": [f"hub-{region}-a"] for region in REGIONS}
    fleet.failures["colours"]["amer-down"] = fleet.either(["hub-amer-a"], ["hub-amer-*"])


def scenarios(fleet: Fleet) -> None:
    """Name a failure for each of the first 99 shops of a region."""
    failed = fleet.either(HUB, HUBS)
    fleet.failures["scenarios"] = {"closed-{r}-{n}": ["shop-{r}-00{n}"], "down-{r}": [failed]}


def groups(fleet: Fleet) -> None:
    """Tolerate the loss of a rack, which holds one hub of each region."""
    fleet.file["groups"] = {"left": ["hub-*-a"], "right": fleet.either(["hub-*-b"], ["hub-*"])}
    fleet.failures["tolerate"] = {"groups": 1}


def sites(fleet: Fleet) -> None:
    """Tolerate the loss of a site, which holds one hub of each region."""
    fleet.file["brokers"]["hub-{r}-{i}"]["site"] = fleet.either("hall-{i}", "hall-{r}")
    fleet.failures["tolerate"] = {"sites": 1}


def service_levels(fleet: Fleet) -> None:
    """Tolerate a failed hub only for the prices. The mistake asks the sales to survive two."""
    fleet.prices["tolerate"] = fleet.failures["tolerate"]
    fleet.sales["tolerate"] = fleet.either("none", {"brokers": 2, "among": ["hub-*"]})


def specification(fleet: Fleet) -> None:
    """Require in CTL that the sales can reach the head office."""
    subject = 'topic = "sales/#"' if "routing" in fleet.file else "dest = hq"
    fleet.file["specs"] = [{"name": "arrives", "ctl": f"{subject} -> {fleet.either('EF', 'EX')} loc = hq"}]


def stays_within(fleet: Fleet) -> None:
    """Keep a topic of one region inside it with a custom rule."""
    fleet.file["topics"]["staff"] = {"publishers": ["shop-emea-*"], "subscribers": ["hq"], "tags": ["personal"]}
    allowed = fleet.either(["hq", "*-emea-*"], ["hq", "shop-emea-*", "hub-emea-a"])
    fleet.add_rule("stays-within", {"topics": {"tags": ["personal"]}, "brokers": {"names": allowed}})


def hops_within(fleet: Fleet) -> None:
    """Limit the hops of all topics with a custom rule."""
    fleet.add_rule("hops-within", {"at_most": fleet.either(2, 1)})


def survives(fleet: Fleet) -> None:
    """Require with a custom rule that the topics survive the loss of a rack."""
    groups(fleet)
    fleet.failures["tolerate"] = "none"
    fleet.add_rule("survives", {"groups": 1})


SHARED_FEATURES = (
    labels,
    latency,
    hops,
    colours,
    scenarios,
    groups,
    sites,
    service_levels,
    specification,
    hops_within,
    survives,
)

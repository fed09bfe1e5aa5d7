"""Random topologies with ranges and selectors, and an expansion of them that uses nothing from momlint."""

import itertools
import json
import re
from random import Random

ENDS = [
    ["hq", {"tag": "relay"}],
    ["hub-*", "hub-*"],
    ["hub-{r}-*", "hub-{r}-*"],
    ["hub-*-{i}", "hub-*-{i}"],
    ["shop-{r}-{n}", "hub-{r}-1"],
    ["shop-{r}-*", {"site": "{r}"}],
    ["hub-{r}-1", "shop-{r}-{n}"],
    [["hq", "hub-*-1"], "shop-*"],
    ["*-{r}-1", ["hq", "hub-{r}-2"]],
]
SELECTORS = ["hq", "hub-*", "shop-*", "*-eu-*", "shop-{z}-0*", {"tag": "relay"}, {"site": "eu"}]


def short_file(rng: Random, *, is_bridged: bool) -> dict:
    regions = ["eu", "us"][: rng.randint(1, 2)]
    brokers = [
        ("hq", None),
        ("hub-{r}-{i}", {"for_each": {"r": regions, "i": "1..2"}, "site": "{r}", "tags": ["relay"]}),
        ("shop-{r}-{n}", {"for_each": {"n": f"09..{rng.randint(9, 10)}", "r": regions}, "transit": rng.random() < 0.5}),
    ]
    rng.shuffle(brokers)
    links = [_link(rng, ends, is_bridged=is_bridged) for ends in rng.sample(ENDS, rng.randint(2, 4))]
    own = {"for_each": "shop-{r}-{n}", "publishers": ["hq"], "subscribers": [rng.choice(["shop-{r}-{n}", "hub-{r}-*"])]}
    if rng.random() < 0.3:
        own["except"] = ["shop-us-*"] if len(regions) > 1 else []
    if is_bridged:
        own[rng.choice(["never", "never_others"])] = [rng.choice(["shop-*", {"tag": "relay"}])]
    elif rng.random() < 0.5:
        own["max_hops"] = rng.randint(1, 3)
    publishers, subscribers = rng.sample(SELECTORS, 2)
    topics = {"all": {"publishers": [publishers], "subscribers": [subscribers]}, "own/{r}/{n}": own}
    failures = {"colours": {"green": [], "{r}-down": ["hub-{r}-1"], "red": [rng.choice(SELECTORS[1:])]}}
    if rng.random() < 0.5:
        failures["takeover"] = {"hub-{r}-*": ["hub-{r}-*"], "hub-eu-2": "hq"}
    document = {"momlint": 1, "brokers": dict(brokers), "links": links, "topics": topics, "failures": failures}
    if rng.random() < 0.3:
        document["groups"] = {"rack-{i}": ["hub-*-{i}"]}
        failures["colours"]["blue"] = ["rack-1"]
    if is_bridged:
        document["routing"] = {"protocol": "relay", "guard": {"split_horizon": "connection", "hops": 3}}
    return document


def _link(rng: Random, ends: list, *, is_bridged: bool) -> dict | list:
    link = {"between": ends} if rng.random() < 0.6 else {"from": ends[0], "to": ends[1]}
    if not is_bridged:
        return ends if rng.random() < 0.3 else link | {"cost": rng.randint(1, 3)}
    if "shop-{r}-{n}" in ends:
        link |= {"connection": "c-{r}-{n}", "topics": [{"filter": rng.choice(["own/{r}/{n}", "own/{r}/#", "#"])}]}
        if rng.random() < 0.5:
            link["alternatives"] = {"hub-{r}-1": ["hub-{r}-*"]}
    return link


def filled(value, values: dict):
    return json.loads(re.sub(r"\{(\w+)\}", lambda found: values.get(found[1], found[0]), json.dumps(value)))


def _values(values: list | str) -> list[str]:
    if isinstance(values, list):
        return values
    first, last = values.split("..")
    return [str(number).zfill(len(first)) for number in range(int(first), int(last) + 1)]


def _select(brokers: dict, selector, values: dict) -> list[tuple[str, dict]]:
    """Return the matching brokers in their order, each with `values` and those that the selector binds."""
    matches = []
    for name, attributes in brokers.items():
        for item in filled(selector if isinstance(selector, list) else [selector], values):
            if isinstance(item, dict):
                is_match = (
                    item["tag"] in attributes.get("tags", ()) if "tag" in item else item.items() <= attributes.items()
                )
                bound = {} if is_match else None
            else:
                match = re.fullmatch(re.sub(r"\{(\w+)\}", r"(?P<\1>[^/]+?)", item.replace("*", ".*?")), name)
                bound = match and match.groupdict()
            if bound is not None:
                matches.append((name, values | bound))
                break
    return matches


def long_file(short: dict) -> dict:
    """Return a topology with every broker, link, topic and failure written out."""
    brokers = {}
    for key, entry in short["brokers"].items():
        attributes = dict(entry or {})
        variables = attributes.pop("for_each", {})
        for row in itertools.product(*map(_values, variables.values())):
            values = dict(zip(variables, row, strict=True))
            brokers[filled(key, values)] = filled(attributes, values)

    def names(selectors, values, without=()):
        return [name for name, _ in _select(brokers, selectors, values) if name not in without]

    def listed(selectors, values):
        # The subscribers of one `*` pattern share a finding, so the long form keeps such a pattern.
        items = filled(selectors, values)
        return names(items, {}) if "{" in json.dumps(items) else items

    def failing(section):
        expanded = {}
        for key, items in section.items():
            rows = [values for _, values in _select(brokers, items, {})] if "{" in key else [{}]
            expanded |= {filled(key, values): names(items, values) or items for values in rows}
        return expanded

    links, meshed = [], {}
    for entry in short["links"]:
        attributes = {"between": entry} if isinstance(entry, list) else dict(entry)
        is_two_way = "between" in attributes
        first, second = attributes.pop("between", None) or (attributes.pop("from"), attributes.pop("to"))
        done = set()
        for tail, tail_values in _select(brokers, first, {}):
            for head, values in _select(brokers, second, tail_values):
                if tail == head or (is_two_way and (head, tail) in done):
                    continue
                done.add((tail, head))
                if is_two_way and first == second and attributes.keys().isdisjoint(("id", "alternatives")):
                    # Overlapping meshes share a link if they give it the same attributes.
                    own = filled(attributes, values)
                    mesh, earlier = meshed.setdefault(frozenset((tail, head)), (first, own))
                    if mesh != first and earlier == own:
                        continue
                link = filled(attributes, values) | (
                    {"between": [tail, head]} if is_two_way else {"from": tail, "to": head}
                )
                if "alternatives" in link:
                    link["alternatives"] = {end: names(to, {}, [end]) for end, to in link["alternatives"].items()}
                links.append(link)
    topics = {}
    for key, entry in short["topics"].items():
        rows = _select(brokers, entry["for_each"], {}) if "for_each" in entry else [("", {})]
        for broker, values in rows:
            if broker in names(entry.get("except", []), {}):
                continue
            topic = {
                role: listed(entry[role], values) for role in ("publishers", "subscribers", "never") if role in entry
            }
            if others := names(entry.get("never_others", []), values, names(entry["subscribers"], values)):
                topic["never"] = others
            if "max_hops" in entry:
                topic["max_hops"] = entry["max_hops"]
            topics[filled(key, values)] = topic
    failures = {"colours": failing(short["failures"]["colours"])}
    for key, targets in short["failures"].get("takeover", {}).items():  # The exact key comes last, and so wins.
        for broker, values in _select(brokers, key, {}):
            failures.setdefault("takeover", {})[broker] = names(targets, values, [broker])
    long = short | {"brokers": brokers, "links": links, "topics": topics, "failures": failures}
    return long | {"groups": failing(short["groups"])} if "groups" in short else long

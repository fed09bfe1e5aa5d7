"""Compares the specifications of fleets with the reference. The edges are alike, except for one property of one.

python -m tests.reference.bridged_twins FIRST COUNT

A formula is about every publisher, and the reference decides it for each of them alone.
"""

import random
import sys
from collections import Counter

from momlint.model.bridged.network import net_of
from momlint.model.formulas.systems import SpecUndecided
from momlint.prove.bridged.confirm import CrossCheck, Engines, Queries
from momlint.prove.bridged.specifications.checking import SpecViolation, decide
from momlint.prove.bridged.specifications.paths import PathModel
from tests.prove.bridged.engines import topology_of
from tests.reference.bridged import Reference
from tests.reference.bridged_comparison import text_of
from tests.reference.bridged_flow import TooLarge, ends_of
from tests.reference.bridged_generator import add_twin
from tests.reference.bridged_networks import NETWORK_EDITS, PROPERTY_EDITS, add_link, skeleton
from tests.reference.bridged_specs import BODIES, FLEET_BODIES
from tests.support.reductions import forced_reductions

TWINS = "edge4", "edge5", "edge6"
FORMULAS = 6


def _further_link(document, rng):
    ends = [*document["brokers"], "hub2"]
    add_link(document, **dict(zip(("from", "to"), rng.sample(ends, 2), strict=True)))


def _shared_site(document, rng):
    (broker,) = document["brokers"].values()
    broker.update(site="site1", guard={"visited": "site"})


def _shared_connection(document, rng):
    rng.choice(document["links"])["connection"] = "shared"


def _add_own_levels(document, rng):
    """Let each twin add a level to its topics. The filters of other links may mention one of these levels."""
    for twin, level in zip(TWINS, rng.sample(["s1", "s2", "s3", "s4", "a", "p"], len(TWINS)), strict=True):
        for link in document["links"]:
            if link.get("from") == twin:
                link["topics"] = [{"filter": "#", "add": f"{level}/"}]
                link.pop("syntax", None)


def fleet(rng):
    """Return a network with four alike edges, of which one usually has another property."""
    document = skeleton(rng)
    for edit, share in NETWORK_EDITS:
        if rng.random() < share * 0.7:
            edit(document, rng)
    for link in document["links"]:
        link.pop("returns", None)
    for twin in TWINS:
        add_twin(document, "edge1", twin)
    if rng.random() < 0.3:
        _add_own_levels(document, rng)
    odd = rng.choice(TWINS)
    links = [link for link in document["links"] if odd in ends_of(link)]
    part = {"routing": {**document["routing"], "guard": {}}, "brokers": {odd: document["brokers"][odd]}, "links": links}
    edit = rng.choice([*PROPERTY_EDITS, _further_link, _shared_site, _shared_connection])
    if edit is _further_link:
        part["links"] = document["links"]
    edit(part, rng)
    if edit is _shared_connection:
        document["links"][0]["connection"] = "shared"
    if edit is _shared_site:
        document["brokers"]["hub2"].update(site="site1", guard={"visited": "site"})
    if any("demand_hops" in link for link in document["links"]):
        subscribing = rng.sample([*document["brokers"]], 3)
        document["subscriptions"] = [{"at": broker, "filter": rng.choice(["a/#", "#"])} for broker in subscribing]
    if rng.random() < 0.3:
        document["failures"] = {"colours": {"down": [rng.choice(["hub1", "hub2", rng.choice(links)["id"]])]}}
    return document


def _specification(premise, body):
    return {"ltl" if body[0] in "FGX" else "ctl": f"{premise} -> {body}"}


def _violating(document, topic, body):
    """Return the sources for which the reference refutes a formula. Raises `TooLarge`."""
    specs = [
        _specification(f'src = {name} & topic = "{topic}"', body.replace("src", name)) for name in document["brokers"]
    ]
    return {fault.publisher for fault in Reference(document | {"specs": specs})._false_specifications()}


def outcomes(seed):
    """Yield ``holds``, ``fails``, ``odd`` or a disagreement for each formula. With ``odd``, only some twins fail."""
    rng = random.Random(f"fleet {seed}")
    document, alike = fleet(rng), ["edge1", *TWINS]
    specs, expected = [], []
    for _ in range(FORMULAS):
        broker = rng.choice([*document["brokers"], "src", "src"])
        topic, body = rng.choice(["a/x", "b/x"]), rng.choice([*BODIES, *FLEET_BODIES, *FLEET_BODIES]).format(broker)
        try:
            violating = _violating(document, topic, body)
        except TooLarge:
            continue
        yield {0: "holds", len(alike): "fails"}.get(len(violating.intersection(alike)), "odd")
        # Other violations must not hide that of a twin, so the premise leaves them out.
        passing = [name for name in document["brokers"] if name not in violating]
        for failing in ([], sorted(violating.intersection(alike))[-1:]):
            if sources := [*passing, *failing]:
                specs.append(_specification(f'src in {{{", ".join(sources)}}} & topic = "{topic}"', body))
                expected.append(failing)
    model = PathModel(net_of(topology_of(text_of(document | {"specs": specs}))))
    for (spec, formula), failing in zip(model.formulas, expected, strict=True):
        result = decide(model, spec, formula, CrossCheck(Engines(), Queries()))
        found = [model.net.names[result.message.source]] if isinstance(result, SpecViolation) else []
        if found != failing and not isinstance(result, SpecUndecided):
            yield f"{seed}: `{spec.text}` fails from {found}, but the reference says {failing}"


def series(seeds):
    """Count the outcomes of some seeds, with the reductions forced."""
    with forced_reductions():
        return Counter(outcome for seed in seeds for outcome in outcomes(seed))


if __name__ == "__main__":
    first, count = map(int, sys.argv[1:])
    results = series(range(first, first + count))
    print(*(f"{number} {outcome}" for outcome, number in results.most_common()), sep="\n")
    sys.exit(int(bool(results.keys() - {"holds", "fails", "odd"})))

"""Compares specifications in tolerated failures with the references, and with the same failures as colours.

python -m tests.reference.tolerated_specs --count 3000

The seeds take turns between routed files, bridged files and bridged fleets with one odd edge. Every file tolerates
failures, and its specifications hold in all its colours. Each is checked with and without the reductions.
"""

import sys
from contextlib import suppress
from copy import deepcopy
from random import Random

from tests.reference import bridged_comparison
from tests.reference.bridged import Reference, Scenario
from tests.reference.bridged_flow import TooLarge, connection_of
from tests.reference.bridged_generator import generate
from tests.reference.bridged_networks import add_standbys
from tests.reference.bridged_specs import BODIES, FLEET_BODIES, Specification
from tests.reference.bridged_twins import TWINS, fleet
from tests.reference.routed import RoutedNetwork
from tests.reference.routed_series import Outcome, checked, run_series, topology_with_policies
from tests.reference.routed_specs import exempting_failures, formula_of, random_spec, spec_result

SPECS = 4
_TRIES = 14
_LEVELS = {"links": 1}, {"brokers": 1}, [{"links": 1}, {"brokers": 1}], {"brokers": 2}, {"links": 2}


class Routed:
    """A routed file. `fragile` names the specifications that the reference refutes."""

    def __init__(self, seed):
        rng = Random(f"tolerated {seed}")
        self.document = deepcopy(topology_with_policies(seed, has_levels=seed % 7 == 0))
        self.document.pop("rules", None)
        failures = self.document["failures"]
        failures.pop("planned", None)
        failures.pop("recovery", None)
        if not RoutedNetwork(self.document).tolerated:
            failures["tolerate"] = rng.choice(_LEVELS)
        self._network = RoutedNetwork(self.document)
        specs = [random_spec(rng, self._network, f"spec{number}") for number in range(_TRIES)]
        arrives = ("F", ("same", "loc", "dest"))
        specs.insert(0, {"name": "arrives", "ctl": ("->", ("!", ("normal",)), arrives)})
        self.document["specs"] = []
        for spec in specs:
            is_needed = len(self.document["specs"]) < SPECS
            if is_needed and spec_result(self._network, formula_of(spec), with_tolerated=False) == "holds":
                self.document["specs"].append(spec)
        results = {spec["name"]: spec_result(self._network, formula_of(spec)) for spec in self.document["specs"]}
        self.fragile = {name for name, result in results.items() if result != "holds"}

    @staticmethod
    def check(document, *, reduced):
        return checked(document, is_reduced=reduced)

    def plain_failures(self, spec):
        """Return the tolerated failures that have no colour, and that exempt no message of a specification."""
        network = self._network
        failures = network.tolerated - {*network.colours.values()} - exempting_failures(network, formula_of(spec))
        return sorted(map(sorted, failures))

    @staticmethod
    def items_of(names):
        return list(names)


class Bridged:
    """The same for a bridged file."""

    def __init__(self, seed):
        rng = Random(f"tolerated {seed}")
        self.document = self._network(seed, rng)
        self.document.pop("rules", None)
        self._add_failures(rng)
        #: For each specification, one with a single source for each of its sources.
        self._parts = {}
        self.fragile = set()
        self.document["specs"] = []
        for number in range(_TRIES):
            if len(self._parts) < SPECS:
                with suppress(TooLarge):
                    self._add_spec(rng, f"spec{number}")

    def _network(self, seed, rng):
        return deepcopy(generate(2 * seed))

    def _sources(self, rng):
        return [rng.choice(Reference(self.document | {"specs": []}).publishers).home]

    def _add_failures(self, rng):
        brokers = [*self.document["brokers"]]
        failures = self.document.setdefault("failures", {})
        failures.setdefault("tolerate", rng.choice(_LEVELS))
        if rng.random() < 0.3:
            failures.setdefault("unprotected", rng.sample(brokers, 2))
        if rng.random() < 0.4:
            home, target = rng.sample(brokers, 2)
            failures.setdefault("takeover", {home: [target]})
        if rng.random() < 0.5:
            add_standbys(self.document, rng)

    def _condition(self, rng):
        colours = ["normal", *self.document["failures"].get("colours", ())]
        return f" & colour != {rng.choice(colours)}" if rng.random() < 0.15 else ""

    def _add_spec(self, rng, name):
        sources, condition = self._sources(rng), self._condition(rng)
        body = rng.choice([*BODIES, *FLEET_BODIES, *["EF loc = {}"] * 4]).format(
            rng.choice([*self.document["brokers"]])
        )
        logic = "ltl" if body[0] in "FGX" else "ctl"
        items = [{logic: f"src = {source}{condition} -> {body}"} for source in sources]
        reference = Reference(self.document | {"specs": items})
        parts = [part for part in map(Specification, items) if not any(reference.violations_in_colours(part))]
        if not parts:
            return
        if any(any(reference.violations_when_tolerated(part)) for part in parts):
            self.fragile.add(name)
        self._parts[name] = parts
        premise = f"src in {{{', '.join(part.source for part in parts)}}}{condition}"
        self.document["specs"].append({"name": name, logic: f"{premise} -> {body}"})

    check = staticmethod(bridged_comparison.check)

    def plain_failures(self, spec):
        reference, failures = Reference(self.document | {"specs": []}), []
        for failed in filter(None, reference.tolerated()):
            scenarios = [Scenario(reference, failed, placed=placed) for placed in reference.places]
            is_excused = any(scenario.excuses(part) for scenario in scenarios for part in self._parts[spec["name"]])
            if not is_excused and failed not in reference.colours:
                failures.append(self.items_of(sorted(failed)))
        return failures

    def items_of(self, names):
        """Return the items of a colour that stops some elements. It names a connection by one of its links."""
        links = {connection_of(link): link["id"] for link in self.document["links"]}
        return [links.get(name, name) for name in names]


class Fleet(Bridged):
    """A bridged file whose specifications are about all of several twins, or about a hub that sends to them."""

    def _network(self, seed, rng):
        return fleet(rng)

    def _sources(self, rng):
        return rng.choice([["edge1", *TWINS], ["edge1", *TWINS], ["hub1"]])

    def _condition(self, rng):
        return f' & topic = "{rng.choice(["a/x", "b/x"])}"'


KINDS = Routed, Bridged, Fleet


def _file_of(seed):
    return KINDS[seed % len(KINDS)](seed // len(KINDS))


def _violated(report):
    return {finding.data["specification"]: finding for finding in report.findings if finding.code == "MOM701"}


def _is_decided(report):
    has_limit = any(limit.name == "specifications-in-failures" for limit in report.verdict.limits)
    return not has_limit and not any(finding.code.startswith(("MOM1", "MOM901")) for finding in report.findings)


def _as_colours(file, spec, finding):
    """Yield a line unless the same failures as colours give the same result. `finding` is None if the formula holds."""
    failures = file.plain_failures(spec) if finding is None else [file.items_of(finding.data["failed"])]
    if not failures:
        return
    document = deepcopy(file.document) | {"specs": [spec]}
    colours = document["failures"].setdefault("colours", {})
    colours.update((f"failure{number}", items) for number, items in enumerate(failures))
    report = file.check(document, reduced=False)
    is_violated = any("failed" not in violation.data for violation in _violated(report).values())
    if _is_decided(report) and is_violated != (finding is not None):
        yield f"{spec['name']} {'fails' if is_violated else 'holds'} only if its failures are colours"


def compare(seed):
    """Check one random file. Return its kind and whether a specification fails, and the answers that differ."""
    file = _file_of(seed)
    kind, wrong = type(file).__name__.lower(), []
    if not file.document["specs"]:
        return Outcome(f"{kind}, no specification", [])
    for reduced in (True, False):
        report = file.check(file.document, reduced=reduced)
        violated = _violated(report)
        wrong += [f"failure: {failure}" for failure in report.failures]
        wrong += [finding.message for finding in report.findings if finding.code == "MOM902"]
        wrong += [f"false alarm about {name}" for name in sorted(violated.keys() - file.fragile)]
        wrong += [f"{name} fails in a colour" for name, finding in violated.items() if "failed" not in finding.data]
        if not _is_decided(report):
            return Outcome(f"{kind}, invalid or undecided", wrong)
        wrong += [f"missed {name}{' with reductions' * reduced}" for name in sorted(file.fragile - violated.keys())]
    if not wrong:
        spec = Random(seed).choice(file.document["specs"])
        wrong += _as_colours(file, spec, violated.get(spec["name"]))
    return Outcome(f"{kind}, {'violated' if file.fragile else 'holds'}", wrong)


if __name__ == "__main__":
    sys.exit(run_series(compare, __doc__.splitlines()[0], lambda seed: _file_of(seed).document))

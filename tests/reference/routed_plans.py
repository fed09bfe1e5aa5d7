"""Runs `plan --in-place` on random proved topologies. It must give a proved file, or refuse and change nothing.

python -m tests.reference.routed_plans --count 500 [--levels]
"""

import sys
from itertools import count
from pathlib import Path
from random import Random
from tempfile import TemporaryDirectory

import yaml

import momlint
from tests.reference.routed import RoutedNetwork
from tests.reference.routed_generator import features_of, sound_topology
from tests.reference.routed_levels import with_levels
from tests.reference.routed_series import Outcome, checked, command, run_series, text_of
from tests.reference.routed_specs import random_spec


def proved_topology(seed, *, has_levels=False):
    """Return a topology that `check` proves, and that has a failure to plan for."""
    for attempt in count():
        topology = sound_topology(Random(f"plans {seed} {attempt}"))
        if has_levels:
            topology = with_levels(Random(f"planned levels {seed} {attempt}"), topology)
        network = RoutedNetwork(topology)
        if not network.is_sound():
            continue
        if seed % 3 == 0:
            topology["specs"] = [random_spec(Random(f"planned specs {seed} {attempt}"), network, "spec")]
        if (network.colours or network.tolerated) and checked(topology).verdict.status == "proved":
            return topology
    raise AssertionError


def compare(seed, *, has_levels=False):
    """Plan one topology. Return whether `plan` refuses it, and what is wrong with the result."""
    topology = proved_topology(seed, has_levels=has_levels)
    with TemporaryDirectory() as folder:
        file = Path(folder, "topology.yaml")
        file.write_text(before := text_of(topology))
        result = command("plan", "--in-place", file)
        after = file.read_text()
        if result.code:
            is_explained = result.code == 2 and "with the plan it would not be: MOM" in result.err
            wrong = [] if after == before and is_explained else [f"plan stops badly: {result.err}"]
            return Outcome(f"refused for {result.err.partition('would not be: ')[2][:6]}", wrong, features_of(topology))
        status = momlint.check(file, engine="auto" if seed % 4 == 0 else "graph").verdict.status
    wrong = [] if status == "proved" else [f"the planned file is {status}"]
    if not RoutedNetwork(yaml.load(after, yaml.CSafeLoader)).is_sound():
        wrong.append("the reference finds the planned file faulty")
    return Outcome("planned", wrong, features_of(topology))


if __name__ == "__main__":
    sys.exit(run_series(compare, __doc__.splitlines()[0], proved_topology, offers_levels=True))

"""Test that blocks of destinations, which heal their own next hops, give the report of one process."""

from random import Random

import pytest

from bench.topologies.large_shapes import write_shape
from momlint.checking import FleetServices, Options, merge
from momlint.prove.routed.budgets import lengths
from momlint.rules.routed import stages
from momlint.run.workers.divided import Parts
from momlint.run.workers.files import check_on_worker
from momlint.solvers.routed import specifications
from tests.reference.routed_answers import set_budgets
from tests.reference.routed_exports import with_specs
from tests.reference.routed_generator import sound_topology
from tests.reference.routed_series import text_of
from tests.run.workers.gated import Copying
from tests.run.workers.reports import rendered
from tests.support.budget import seeds

pytestmark = pytest.mark.slow

OPTIONS = Options(engine="graph")


@pytest.fixture
def compare(tmp_path, monkeypatch):
    """Return a function that compares both reports of a file's text, and returns the codes of its findings."""
    monkeypatch.setattr(stages, "MANY_BROKERS", 0)
    monkeypatch.setattr(specifications, "_MAX_BROKERS", 0)
    file = tmp_path / "topology.yaml"

    def codes_of(text, runner):
        file.write_text(text)
        expected = check_on_worker(str(file), OPTIONS, FleetServices())
        result = check_on_worker(str(file), OPTIONS, FleetServices(Parts(runner, min_seconds=0.0)))
        codes = {finding.code for finding in expected.findings}
        assert result.findings == expected.findings, text  # These include the hidden ones.
        assert rendered(merge([result], OPTIONS)) == rendered(merge([expected], OPTIONS)), text
        return codes

    return codes_of


def test_random_specifications(compare):
    codes = set()
    for seed in seeds(15):
        runner = Copying(2)
        found = compare(text_of(with_specs(seed)), runner)
        if runner.units["CheckDestinations"]:
            codes |= found
    assert "MOM701" in codes


@pytest.mark.parametrize(("has_mistake", "failing"), [(False, None), (True, None), (True, "CheckDestinations")])
def test_the_transient_loops_of_a_backbone(compare, tmp_path, has_mistake, failing):
    runner = Copying(2, failing)
    codes = compare(write_shape("specs", tmp_path, 0.06, has_mistake=has_mistake).read_text(), runner)
    assert codes == ({"MOM407", "MOM701"} if has_mistake else {"MOM407"})
    assert runner.units["CheckDestinations"] > 2
    assert bool(runner.units["SweepParts"]) == bool(failing)


def test_latencies_of_dense_routes(compare, monkeypatch):
    monkeypatch.setattr(lengths, "_DENSE_ROUTES", 0)
    monkeypatch.setattr(lengths, "_FEW_TWINS", float("inf"))
    codes = set()
    for seed in seeds(10):
        rng, runner = Random(seed), Copying(3)
        topology = sound_topology(rng, topics=True, shared_topics=False, one_uplink=False, recovery=False)
        set_budgets(topology, rng)
        for topic in topology["topics"].values():
            topic.pop("max_hops", None)
        found = compare(text_of(topology), runner)
        if runner.units["TimeParts"] > 1:
            codes |= found
    assert "MOM601" in codes

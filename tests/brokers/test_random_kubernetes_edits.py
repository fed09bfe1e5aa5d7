"""Compare momlint with a control plane after edits of a broker's workload, Services and budget."""

import pytest

from tests.brokers.edits.comparison import check
from tests.brokers.edits.kubernetes import CLIENT_PORTS, deployment, observe_on, working
from tests.brokers.edits.kubernetes_comparison import MANIFEST_FAULTS, ManifestResult, manifest_result
from tests.readers.formats.kubernetes.admission_cases import REFUSED, UNPROVED, edited
from tests.support.budget import seeds

pytestmark = pytest.mark.slow


@pytest.mark.parametrize("base", CLIENT_PORTS)
def test_the_unedited_manifests_work(plane, base):
    unedited = working(base)
    assert manifest_result(unedited, observe_on(plane, unedited), check(unedited)) is ManifestResult.PROVED


@pytest.mark.parametrize("case", REFUSED)
def test_the_api_server_refuses(plane, case):
    assert "accept" in observe_on(plane, edited(*case[:3])).failed


@pytest.mark.parametrize("case", UNPROVED)
def test_a_requirement_fails(plane, case):
    assert {"start", "connect", "join", "zones", "drains"}.intersection(observe_on(plane, edited(*case[:3])).failed)


@pytest.mark.parametrize("seed", seeds(8))
@pytest.mark.sample(3)
def test_a_random_edit(plane, seed):
    changed = deployment(seed)
    observation = observe_on(plane, changed)
    assert manifest_result(changed, observation, check(changed)) not in MANIFEST_FAULTS, (changed.edit, observation)

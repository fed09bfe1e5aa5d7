"""A further uplink or replica that breaks nothing never fails a run. The reference judges what it breaks."""

import pytest
from hypothesis import Phase, assume, given, settings
from hypothesis import strategies as st

from momlint.cli.checking.check import exit_code
from tests.reference.safer_designs import KINDS, violations
from tests.support.budget import SCALE


@pytest.mark.parametrize("name", KINDS)
@settings(max_examples=8 * SCALE, phases=[Phase.generate])  # A smaller seed gives no smaller file.
@given(seed=st.integers(0, 9999), rng=st.randoms(use_true_random=True))
@pytest.mark.sample(2)
def test_a_harmless_addition_never_fails_a_run(name, seed, rng):
    result = violations(KINDS[name], seed, rng)
    assume(result is not None)
    safer, errors = result
    assert not errors, KINDS[name].text_of(safer)


@pytest.mark.parametrize(
    "failures",
    [
        {"tolerate": {"brokers": 1}, "takeover": {"east": ["west"]}},
        {"tolerate": {"brokers": 1}, "unprotected": ["east"]},
        {"colours": {"amber": ["east-1"]}, "takeover": {"east": ["west"]}},
        {"colours": {"amber": ["east-1"]}, "unprotected": ["east"]},
    ],
)
def test_a_cluster_that_outgrows_its_fallback_gets_a_note(failures):
    kind = KINDS["kafka"]
    design = {
        "momlint": 1,
        "routing": {"product": "kafka"},
        "brokers": {f"{name}-{number}": {"cluster": name} for name in ("east", "west") for number in (1, 2, 3)},
        "links": [{"id": "mirror", "from": "east", "to": "west"}],
        "topics": {"orders": {"publishers": ["east"], "subscribers": ["east"], "replicas": 3}},
        "failures": failures,
    }
    assert not kind.has_fault(design)
    report = kind.check(design)
    assert (report.verdict.status, exit_code(report, "error")) == ("proved", 0)
    assert [finding.severity for finding in report.findings if finding.code == "MOM205"] == ["note"]

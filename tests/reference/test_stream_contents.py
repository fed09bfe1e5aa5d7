"""Compares `check` with the reference for the links and the streams of NATS designs."""

import pytest
import yaml

import momlint
from tests.reference.stream_contents import StreamContents, random_design
from tests.support.budget import seeds

KINDS = {"MOM803": "loss", "MOM819": "leak", "MOM820": "overflow"}


@pytest.mark.parametrize("seed", seeds(24))
@pytest.mark.sample(9)
def test_check_finds_the_faults_of_the_reference(seed):
    design = random_design(seed)
    report = momlint.check_text(yaml.safe_dump(design))
    found = {KINDS[finding.code] for finding in report.findings if finding.code in KINDS}
    expected = StreamContents(design).faults()
    # The reference counts the backlogs only of a design that delivers.
    assert (found - {"overflow"} if expected & {"loss", "leak"} else found) == expected
    assert (report.verdict.status == "proved") == (not expected)

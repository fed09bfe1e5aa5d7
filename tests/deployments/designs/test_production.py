"""The written files of each starter stay proved with TLS and real logins, with other names, and in other folders."""

import pytest

from momlint.cli.drafting.starters import starter
from tests.deployments.designs.production import EDITS
from tests.deployments.designs.round_trip import COMPARED, check, findings_beyond, lost_promises, round_trip
from tests.support.repositories import write

pytestmark = pytest.mark.slow


def listed(report):
    """Return the settings without their values, which may be the names of streams."""
    return {(setting.where, setting.name) for setting in report.verdict.settings}


@pytest.mark.parametrize("product", EDITS)
@pytest.mark.sample(2)
def test_a_starter_stays_proved_after_each_edit_for_production(product, tmp_path):
    files = round_trip(starter(product), tmp_path / "written").files
    before = check(tmp_path / "written")
    for edit in EDITS[product]:
        files, folder = edit(files), tmp_path / edit.__name__
        write(files, folder / "deploy")
        write({"topology.yaml": starter(product) + COMPARED}, folder)
        after = check(folder)
        assert [*findings_beyond(before, after)] == [], edit.__name__
        assert after.verdict.status == "proved", edit.__name__
        assert listed(after) == listed(before), edit.__name__
        assert lost_promises(before.verdict._replace(settings=()), after.verdict, {}) == [], edit.__name__

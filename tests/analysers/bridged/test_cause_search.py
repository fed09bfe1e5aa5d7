"""Tests that the search for the cause of a lost message does little work in a fleet whose bridges add prefixes."""

from momlint.analysers.bridged.deliveries.repairs import RepairSearch
from tests.lint.deployments import OPEN, topology
from tests.support.repositories import check, write

SITES = 14


def test_the_search_takes_no_detour_through_other_sites(tmp_path, monkeypatch):
    expanded = []
    steps = RepairSearch._steps

    def counted(search, state, skipped):
        expanded.append(state)
        assert len(expanded) < 100 * SITES
        return steps(search, state, skipped)

    monkeypatch.setattr(RepairSearch, "_steps", counted)
    monkeypatch.setenv("MOMLINT_DEBUG", "1")
    monkeypatch.setattr("momlint.lint.corrections._MAX_TRIALS", 0)
    files = {"hub.conf": OPEN} | topology(
        '"data/#": {publishers: ["site*"], subscribers: [hub], arrives_as: "s/+/data/#"}'
    )
    for site in range(SITES):
        lines = f'topic dtaa/# out 1 "" s/{site}/\ntopic cmd/# in 1 "" s/{site}/\n'
        files[f"site{site}.conf"] = f"{OPEN}connection up{site}\naddress hub:1883\n{lines}"
    write(files, tmp_path)
    assert check(str(tmp_path)).verdict.status == "failed"
    assert expanded

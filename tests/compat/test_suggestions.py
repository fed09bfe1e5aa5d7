"""A baseline accepts a finding although the suggested name has changed."""

import json

import pytest

from tests.support.repositories import run, write


@pytest.mark.usefixtures("repository")
@pytest.mark.parametrize(("key", "is_accepted"), [("direction", True), ("directed", False)])
def test_a_released_baseline_with_a_withdrawn_suggestion(key, is_accepted):
    about = "unknown field `direction` in link 1; did you mean `connection`?"  # written by 0.5.0
    baseline = {"version": 1, "findings": [{"file": "topology.yaml", "code": "MOM102", "about": about}]}
    topology = f"momlint: 1\nrouting: {{protocol: relay}}\nbrokers: [a, b]\nlinks: [{{from: a, to: b, {key}: out}}]\n"
    write({"topology.yaml": topology, "baseline.json": json.dumps(baseline)})
    _, text = run("check", "topology.yaml", "--baseline", "baseline.json", "--format", "json")
    assert [finding["code"] for finding in json.loads(text)["findings"]] == ([] if is_accepted else ["MOM102"])

"""The check of the written files leaves out the searches that cannot change its result."""

from dataclasses import replace

import pytest
import yaml

from bench.topologies.trees import LINK_KINDS, tree_design
from momlint.cli import main
from momlint.cli.converting import folders
from momlint.cli.drafting.starters import starter
from momlint.deployments.designs import checking
from momlint.deployments.designs.required_settings import settings_of_design
from momlint.readers.inputs import deployment
from momlint.tools.folders.confirming import check_files


@pytest.mark.parametrize("product", LINK_KINDS)
def test_the_files_are_checked_once_and_without_advice(monkeypatch, tmp_path, product):
    confirmations, opened = [], []
    open_parts = deployment._open

    def recorded_check(*arguments, **options):
        confirmations.append(check_files(*arguments, **options))
        return confirmations[-1]

    def recorded_open(unit, *arguments):
        opened.append(unit)
        return open_parts(unit, *arguments)

    monkeypatch.setattr(folders, "check_files", recorded_check)
    monkeypatch.setattr(deployment, "_open", recorded_open)
    monkeypatch.chdir(tmp_path)
    (tmp_path / "topology.yaml").write_text(yaml.safe_dump(tree_design(product, 4)))
    assert main(["render", "topology.yaml", "--to", "compose", "-o", "deploy"]) == 0
    (confirmation,) = confirmations
    assert confirmation.is_proved
    assert "MOM501" not in {finding.code for finding in confirmation.report.findings}
    assert [unit.is_supplement for unit in opened] == [False]


@pytest.mark.slow
@pytest.mark.parametrize("product", LINK_KINDS)
def test_the_check_reuses_the_settings_that_a_second_proof_would_list(monkeypatch, tmp_path, product):
    reused, proved_again = [], []

    def recorded_settings(sides, options):
        reused.append({*options.design_settings})
        proved_again.append({*settings_of_design(sides, replace(options, design_settings=None))})
        return settings_of_design(sides, options)

    monkeypatch.setattr(checking, "settings_of_design", recorded_settings)
    monkeypatch.chdir(tmp_path)
    (tmp_path / "topology.yaml").write_text(starter(product))
    assert main(["render", "topology.yaml", "--to", "compose", "-o", "deploy"]) == 0
    assert reused == proved_again
    assert any(reused)

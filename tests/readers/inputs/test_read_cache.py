"""Tests that a run reads and parses each file once, and that caching never changes a result."""

import os
import random
from collections import Counter
from unittest.mock import patch

import pytest

from bench.deployments.edge_fleets import SHAPES, write_fleet
from momlint.base import read_cache
from momlint.base.access import read_start
from momlint.checking import lint_units
from momlint.checking.reading import open_unit
from momlint.readers.formats.compose import projects
from momlint.readers.products.mqtt import mosquitto as reader
from momlint.run.checking import Run
from momlint.run.options import Arguments
from tests.support.paths import CHECKOUT
from tests.support.repositories import check, codes, mosquitto, write

REPOSITORIES = sorted(path for path in (CHECKOUT / "tests/readers/inputs/repositories").iterdir() if path.is_dir())


@pytest.mark.parametrize("shape", SHAPES)
def test_each_file_is_opened_and_parsed_once(repository, shape):
    write_fleet(repository, 3, shape)
    write({"app.py": "print(1)\n", "app.js": ""})
    with patch("os.open", wraps=os.open) as opening, patch.object(reader, "read", wraps=reader.read) as parsing:
        assert check().summary.complete
    opened = Counter(os.path.basename(call.args[0]) for call in opening.call_args_list)
    assert opened == dict.fromkeys({*os.listdir()} - {"app.js"}, 1)
    assert parsing.call_count == 6


def test_a_project_is_parsed_once():
    with patch.object(projects, "read", wraps=projects.read) as parsing:
        assert check(CHECKOUT / "examples/formats/compose").summary.deployments == 1
    assert parsing.call_count == 1


def test_a_second_check_sees_an_edit(repository):
    write({"edge.conf": mosquitto("hub"), "hub.conf": mosquitto()})
    run = Run(Arguments(["."], engine="graph"))
    assert codes(run.check()) == []
    write({"hub.conf": mosquitto("edge")})
    assert codes(run.check()) == ["MOM801 error"]


def test_trial_contents_replace_a_parsed_file(repository):
    write({"edge.conf": mosquitto("hub"), "hub.conf": mosquitto()})
    run = Run(Arguments(["."]))
    with run.inputs.reading():
        (unit,) = run.inputs.units()
        trials = [{"edge.conf": mosquitto().encode()}, {}, {}, {"edge.conf": mosquitto("hub", "hub").encode()}]
        topologies = [open_unit(unit, run.options.workspace(trial)).topologies[0].topology for trial in trials]
    assert [len(topology.links) for topology in topologies] == [0, 1, 1, 2]


def test_files_are_read_again_if_the_cache_is_full(repository, monkeypatch):
    monkeypatch.setattr(read_cache, "MAX_BYTES", 60)
    write({"edge.conf": mosquitto("hub"), "hub.conf": mosquitto("edge")})
    assert codes(check()) == ["MOM801 error"]


def test_real_paths_agree_with_the_standard_library(repository):
    write({"a/b/file": ""})
    for link, target in {"folder": "a/b", "a/link": "b/file", "broken": "gone", "self": "self"}.items():
        os.symlink(target, link)
    paths = ["", "/", "a/", "folder/file", "folder/..", "folder/../link", "gone/../a/link", "broken", "self/x"]
    with read_cache.ReadCache().active():
        assert [*map(read_cache.real_path, paths)] == [*map(os.path.realpath, paths)]


@pytest.mark.slow
@pytest.mark.parametrize("folder", REPOSITORIES, ids=lambda path: path.name)
@pytest.mark.sample(20)
def test_a_worker_without_the_cache_reports_the_same(folder):
    run = Run(Arguments([str(folder)], engine="graph"))
    assert run.check().findings == lint_units(run.inputs.units(), run.options).findings


@pytest.mark.parametrize("size", [0, 100, 512, 65_536, 1_200_001])
@pytest.mark.parametrize("most", [101, 70_000, 2_000_000])
def test_a_folder_entry_is_read_up_to_the_limit(repository, size, most):
    data = random.Random(0).randbytes(size)
    write({"file": data})
    (entry,) = os.scandir()
    assert read_start(entry, most) == data[:most]

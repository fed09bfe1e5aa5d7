"""Every program in ``bench/`` imports, and the files that it lists exist."""

from importlib import import_module

import pytest

from bench.mutants.scope import SCOPES
from tests.support.paths import CHECKOUT

PROGRAMS = sorted(
    ".".join(path.relative_to(CHECKOUT).with_suffix("").parts)
    for path in (CHECKOUT / "bench").rglob("*.py")
    if '__name__ == "__main__"' in path.read_text(encoding="utf-8")
)


def test_both_kinds_of_program_are_found():
    assert {"bench.topologies.bench_estates", "bench.mistakes.__main__"} <= set(PROGRAMS)


@pytest.mark.slow
@pytest.mark.parametrize("name", PROGRAMS)
def test_a_program_imports_and_states_its_method(name):
    assert import_module(name).__doc__


def test_the_files_of_the_mutation_run_exist():
    files = [file for scope in SCOPES.values() for file in (*scope.modules, *scope.tests)]
    assert [file for file in files if not (CHECKOUT / file).exists()] == []

"""The benchmark of changes makes the changes that it names, and scores a report by its line."""

import subprocess
import sys
from difflib import SequenceMatcher

import pytest

from bench.mistakes.changes import DEPLOYED, FORGOTTEN, HARMLESS, Change, Edit, Plan, read_estates
from bench.mistakes.checking import Run
from bench.mistakes.gate import ELSEWHERE, FAILS, PASSES, Outcome, main
from tests.support.paths import CHECKOUT
from tests.support.timing import HANG_SECONDS


@pytest.fixture(scope="module")
def factory():
    return read_estates()["factory"]


def test_the_place_of_a_mistake_follows_new_lines_and_renamed_files(factory):
    wrong = Edit("standby.conf", 5, 1, ("address iot.provider.example:1838",))
    change = factory.changed([wrong, Edit("standby.conf", 2, 0, ("# new",))], ("standby", "reserve"), wrong)
    assert change.places == (("reserve.conf", 6),)
    assert change.files["reserve.conf"].splitlines()[4:6] == ["connection reserve-cloud", *wrong.lines]
    assert "standby.conf" not in change.files


def test_a_mistake_stands_among_other_hunks(factory):
    change = factory.change(Plan("factory", DEPLOYED, "typo", 0), seed=1)
    hunks = 0
    for file in change.files.keys() & factory.files.keys():
        matcher = SequenceMatcher(None, factory.files[file].splitlines(), change.files[file].splitlines())
        hunks += sum(tag != "equal" for tag, *_ in matcher.get_opcodes())
    assert hunks >= 3


def test_an_incomplete_rename_leaves_the_old_name_only_at_its_place(factory):
    change = factory.change(Plan("factory", FORGOTTEN, "rename", 0), seed=1)
    left = []
    for file, text in change.files.items():
        left += [(file, number) for number, line in enumerate(text.splitlines(), 1) if "standby" in line]
    assert left == list(change.places)


@pytest.mark.every_case
@pytest.mark.parametrize(
    ("group", "exit_code", "lines", "miss"),
    [
        (DEPLOYED, 1, [4], None),
        (DEPLOYED, 1, [5], ELSEWHERE),
        (DEPLOYED, 1, [4, 9], ELSEWHERE),
        (DEPLOYED, 0, [4], PASSES),
        (HARMLESS, 0, [], None),
        (HARMLESS, 1, [4], FAILS),
    ],
)
def test_a_good_run_has_the_right_exit_code_and_one_block_at_the_line(group, exit_code, lines, miss):
    github = "".join(f"::error file=hub.conf,line={line},col=1::wrong\n" for line in lines)
    run = Run(exit_code, "error[MOM201] wrong\n" * len(lines), github, is_proved=False, cpu_seconds=1)
    assert Outcome(Plan("factory", group, "typo", 0), Change({}, (("hub.conf", 4),)), run).miss == miss


@pytest.mark.slow
def test_a_change_is_written_as_a_repository(tmp_path, capsys):
    main(["--write", "factory/deployed/keyword/0", str(tmp_path / "miss")])
    file, line, description = capsys.readouterr().out.strip().split(":", 2)
    old, new = description.strip().split(" => ")
    assert (tmp_path / "miss" / file).read_text().splitlines()[int(line) - 1] == new
    assert f"\n-{old}\n" in subprocess.check_output(["git", "diff", "HEAD"], cwd=tmp_path / "miss", text=True)


@pytest.mark.release
def test_a_run_prints_each_row():
    # The benchmark forks, which is not safe among the threads of a test process.
    command = [sys.executable, "-m", "bench.mistakes.gate", "--estate", "factory", "--count", "4"]
    output = subprocess.check_output(command, cwd=CHECKOUT, text=True, timeout=HANG_SECONDS)
    assert "| With `--base`, in 4 changes |" in output
    assert "| A harmless change that keeps the proof fails | 0 of 1 (0%) |" in output
    assert output.count(" of 3 (") >= 1
    assert "| CPU time of a failing run, to a passing one | median " in output

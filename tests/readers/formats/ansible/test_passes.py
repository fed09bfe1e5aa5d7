"""A playbook runs again only if it has skipped something that affects a broker."""

from pathlib import Path

import pytest
import yaml

from momlint.readers.formats.ansible.projects import InventoryPlaybooks
from tests.readers.formats.ansible.evaluation import MAIN, copy, installed

BRIDGE = "connection up\naddress b:1883\ntopic t/# out\n"


@pytest.fixture
def play(tmp_path, monkeypatch):
    """Return a function that evaluates tasks on one host. It returns the broker's files and the number of runs."""
    monkeypatch.chdir(tmp_path)
    runs, run = [], InventoryPlaybooks._run
    monkeypatch.setattr(InventoryPlaybooks, "_run", lambda *arguments: runs.append(1) or run(*arguments))

    def evaluate(*tasks):
        Path("hosts").write_text("a\n")
        Path("site.yml").write_text(yaml.safe_dump([{"hosts": "all", "tasks": list(tasks)}]))
        return installed("site.yml", "hosts")["a"], len(runs)

    return evaluate


def test_a_chain_of_assignments_takes_one_more_pass(play):
    chain = [{"set_fact": {f"v{number + 1}": f"{{{{ v{number} }}}}"}} for number in range(5)]
    files, runs = play({"set_fact": {"v0": "1883"}}, *chain, copy(MAIN, "listener {{ v5 }}\n"))
    assert files == {MAIN: "listener 1883\n"}
    assert runs == 2


def test_installing_a_config_takes_one_pass(play):
    assert play(copy(MAIN, BRIDGE)) == ({MAIN: BRIDGE}, 1)


def test_an_edit_of_an_included_file_before_the_main_file_is_installed(play):
    edit = {"lineinfile": {"path": "/srv/links/up.conf", "line": "topic u/# out", "create": True}}
    files, _ = play(edit, copy(MAIN, "include_dir /srv/links\n"))
    assert files["/srv/links/up.conf"].strip() == "topic u/# out"


@pytest.mark.parametrize(
    ("path", "content", "is_installed"),
    [
        ("/etc/nrpe.d/check_mosquitto.cfg", "command[check]=/bin/true\n", False),
        ("/etc/mosquitto.d/log.conf", "log_type all\n", True),
        ("/etc/bridges.d/up.conf", BRIDGE, True),
    ],
)
def test_a_drop_in_folder_belongs_to_the_program_that_it_names(play, path, content, is_installed):
    files, _ = play(copy(MAIN, "listener 1883\n"), copy(path, content))
    assert (path in files) == is_installed

"""Tests that `render --to compose` loses no edit in its folder."""

import errno
import itertools
import json
import os
import shutil
from pathlib import Path

import pytest
import yaml

from momlint.base import writing
from tests.tools.compose.designs import contents, render, shops

SHOP = Path("deploy/shop-2/mosquitto.conf")
LIST = Path("deploy/momlint-files.json")


def edit(path):
    path.write_text(path.read_text() + "# mine\n")


def test_a_second_run_touches_no_file(run):
    assert render(run, shops()).code == 0
    before, stamp = contents(), SHOP.stat()
    assert render(run).code == 0
    assert contents() == before
    assert (SHOP.stat().st_ino, SHOP.stat().st_mtime_ns) == (stamp.st_ino, stamp.st_mtime_ns)


@pytest.mark.slow
def test_an_added_broker_changes_no_other_brokers_file_or_port(run):
    render(run, shops())
    before = contents()
    design = shops().replace("  hub:\n", "  shop-0:\n  hub:\n")
    assert render(run, design).code == 0
    after = contents()
    changed = {path for path in after if after[path] != before.get(path)}
    assert {path for path in changed if not (path.startswith("secrets/") and "shop-0" in path)} == {
        "bridges.txt",
        "compose.yaml",
        "hub/acl",
        "momlint-files.json",
        "secrets/settings.json",
        "shop-0/acl",
        "shop-0/mosquitto.conf",
    }
    old, new = (yaml.safe_load(files["compose.yaml"]) for files in (before, after))
    assert new["name"] == old["name"]
    del old["services"]["wait-for-links"]
    assert new["services"]["ready"]["depends_on"].pop("shop-0") == {"condition": "service_healthy"}
    assert old["services"]["hub"].pop("labels") != new["services"]["hub"].pop("labels")
    assert old["services"].items() < new["services"].items()


def test_an_edited_file_that_must_change_stops_the_run(run):
    render(run, shops())
    edit(SHOP)
    before = contents()
    code, _, error = render(run, shops(prefix="orders"))
    assert code == 2
    assert f"your edits in {SHOP}:\n{len(SHOP.read_text().splitlines()):>6} + # mine\nmove your settings to " in error
    assert contents() == before


@pytest.mark.slow
def test_an_edited_file_that_need_not_change_stays(run):
    render(run, shops())
    edit(SHOP)
    code, output, _ = render(run, shops(3))
    assert code == 0
    assert "Kept your edits in `shop-2/mosquitto.conf`" in output
    assert SHOP.read_text().endswith("# mine\n")
    assert render(run, shops(3, prefix="orders")).code == 2


def test_a_file_that_momlint_did_not_write_is_never_replaced(run):
    Path("deploy").mkdir()
    Path("deploy/compose.yaml").write_text("services: {}\n")
    assert render(run, shops()).code == 2
    assert contents() == {"compose.yaml": b"services: {}\n"}


@pytest.mark.slow
def test_a_removed_broker_loses_only_its_written_files(run):
    render(run, shops(4))
    edit(SHOP)
    Path("deploy/shop-3/notes.txt").write_text("mine")
    code, output, _ = render(run, shops(1))
    assert code == 0
    assert {path for path in contents() if path.startswith("shop")} == {
        "shop-1/acl",
        "shop-1/mosquitto.conf",
        "shop-2/mosquitto.conf",
        "shop-3/notes.txt",
    }
    assert not Path("deploy/shop-4").exists()
    assert "Kept your edits in `shop-2/mosquitto.conf`, which the design no longer needs" in output


@pytest.mark.every_case
@pytest.mark.parametrize("linked", ["shop-2", "shop-2/mosquitto.conf", "momlint-files.json"])
@pytest.mark.parametrize("later", [shops(prefix="orders"), shops(1)], ids=["changed", "removed"])
def test_no_symbolic_link_is_followed(run, linked, later):
    render(run, shops())
    Path("outside").mkdir()
    target = Path(shutil.move(Path("deploy", linked), "outside")).resolve()
    Path("deploy", linked).symlink_to(target)
    before = contents("outside")
    code = render(run, later).code
    assert code == (0 if later == shops(1) and linked.startswith("shop") else 2)
    assert contents("outside") == before
    assert Path("deploy", linked).is_symlink()


@pytest.mark.every_case
@pytest.mark.parametrize(
    ("change", "reason"),
    [
        ({"files": {"../topology.yaml": "0"}}, "not a file in its folder"),
        ({"version": 3}, "a later release"),
        ({"plan": {}}, "it has no `plan`"),
        ({"numbers": {"ports": {"hub": "first"}}}, "`numbers` is not valid"),
    ],
)
def test_an_invalid_list_stops_the_run(run, change, reason):
    render(run, shops())
    LIST.write_text(json.dumps(json.loads(LIST.read_text()) | change))
    before = contents()
    code, _, error = render(run, shops(3))
    assert (code, contents()) == (2, before)
    assert reason in error


def failing_at(call_number, function, error):
    """Return a function that raises `error` in one call, and otherwise calls `function`."""
    calls = itertools.count(1)

    def call(*arguments, **options):
        if next(calls) == call_number:
            raise error
        return function(*arguments, **options)

    return call


@pytest.mark.slow
@pytest.mark.parametrize("failing_write", [1, 2, 4, 5])
@pytest.mark.sample(2)
def test_a_full_disk_leaves_whole_files_and_the_run_can_be_repeated(run, monkeypatch, failing_write):
    render(run, shops(3))
    old = contents()
    shutil.copytree("deploy", "undisturbed")
    render(run, shops(prefix="orders"), folder="undisturbed")
    new = contents("undisturbed")
    with monkeypatch.context() as patch:
        full = OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))
        patch.setattr(writing, "open", failing_at(failing_write, open, full), raising=False)
        code, _, error = render(run)
    assert code == 2
    assert "no space left on device" in error.lower()
    for path, content in contents().items():
        assert path == LIST.name or content in (old.get(path), new.get(path))
    assert render(run).code == 0
    assert contents() == new


@pytest.mark.slow
@pytest.mark.parametrize("interrupted_rename", [2, 3, 1, 4, 5])
@pytest.mark.sample(2)
def test_an_interrupted_run_can_be_followed_by_one_for_another_design(run, monkeypatch, interrupted_rename):
    render(run, shops(3))
    shutil.copytree("deploy", "undisturbed")
    with monkeypatch.context() as patch:
        patch.setattr(os, "replace", failing_at(interrupted_rename, os.replace, KeyboardInterrupt()))
        assert render(run, shops(prefix="orders")).code == 130
    assert render(run, shops(1, prefix="refunds")).code == 0
    render(run, folder="undisturbed")
    interrupted, undisturbed = contents(), contents("undisturbed")
    # The interrupted run has recorded its plan, because the owner may have deployed a part of it.
    lists = [json.loads(files.pop(LIST.name)) | {"plan": None} for files in (interrupted, undisturbed)]
    assert lists[0] == lists[1]
    assert interrupted == undisturbed


def test_the_refusal_shows_the_owners_lines_and_not_those_of_the_design(run):
    render(run, shops())
    SHOP.write_text("log_type debug\nremote_password sesame-42\n" + SHOP.read_text())
    error = render(run, shops(prefix="orders")).err
    assert f"your edits in {SHOP}:\n     1 + log_type debug\n     2 + remote_password " in error
    assert "sesame-42" not in error
    assert "sales" not in error


def test_the_refusal_shows_both_changes_of_one_line(run):
    render(run, shops())
    SHOP.write_text(SHOP.read_text().replace("sales/# out 0", "sales/# out 1"))
    error = render(run, shops(prefix="orders")).err
    assert "your edits and the changes of the design" in error
    assert "+ topic sales/# out 1\n       - topic orders/# out 0\n" in error


@pytest.mark.slow
def test_an_edit_of_the_services_belongs_in_the_override_file(run):
    render(run, shops())
    edit(Path("deploy/compose.yaml"))
    assert "move your settings to deploy/compose.override.yaml" in render(run, shops(3)).err


@pytest.mark.slow
def test_a_kept_edit_that_breaks_a_promise_is_an_error_at_its_line(run):
    render(run, shops())
    SHOP.write_text(SHOP.read_text().replace("topic sales/#", "topic sale/#"))
    before = contents()
    code, output, _ = render(run, shops(3))
    assert (code, contents()) == (1, before)
    assert f"{SHOP}:{SHOP.read_text().partition('topic sale/#')[0].count(chr(10)) + 1}:" in output
    assert "your settings in `deploy` break it" in output
    assert "written-files" not in output


@pytest.mark.slow
def test_an_override_that_breaks_a_promise_stops_the_run(run):
    render(run, shops())
    Path("deploy/empty.conf").write_text("listener 1883\n")
    Path("deploy/compose.override.yaml").write_text(
        "services:\n  shop-2:\n    volumes: [./empty.conf:/mosquitto/config/mosquitto.conf]\n"
    )
    before = contents()
    code, output, _ = render(run, shops(3))
    assert (code, contents()) == (1, before)
    assert "your settings in `deploy` break it" in output


@pytest.mark.slow
def test_a_checkout_with_crlf_is_no_edit(run):
    render(run, shops())
    SHOP.write_bytes(SHOP.read_bytes().replace(b"\n", b"\r\n"))
    assert render(run, shops(prefix="orders")).code == 0
    assert b"\r" not in SHOP.read_bytes()


@pytest.mark.slow
def test_a_run_opens_the_files_that_a_checkout_has_closed(run):
    render(run, shops())
    SHOP.chmod(0o600)
    SHOP.parent.chmod(0o700)
    render(run)
    assert (SHOP.stat().st_mode & 0o777, SHOP.parent.stat().st_mode & 0o777) == (0o644, 0o755)


@pytest.mark.parametrize("other", ["other.yaml", "topology.yaml"], ids=["another file", "another document"])
def test_the_folder_of_another_design_is_refused(run, other):
    east, west = f"name: east\n{shops()}", f"name: west\n{shops(3)}"
    render(run, east)
    before = contents()
    Path(other).write_text(west if other == "other.yaml" else f"{east}---\n{west}")
    code, _, error = render(run, None, other, "--topology", "west")
    assert (code, contents()) == (2, before)
    assert "deploy has the files of the design `east` in topology.yaml" in error


@pytest.mark.slow
@pytest.mark.parametrize("file", ["topology.yaml", "renamed.yaml"])
def test_a_renamed_design_keeps_its_folder_and_its_project(run, file):
    render(run, f"name: east\n{shops()}")
    Path("topology.yaml").unlink()
    Path(file).write_text(f"name: west\n{shops()}")
    assert render(run).code == 0
    assert yaml.safe_load(contents()["compose.yaml"])["name"].startswith("east-")
    assert json.loads(LIST.read_text())["design"] == f"../{file}"


def test_the_folder_of_another_compose_project_is_refused(run):
    Path("deploy").mkdir()
    Path("deploy/docker-compose.yml").write_text("services: {web: {image: nginx}}\n")
    code, _, error = render(run, shops())
    assert (code, [*contents()]) == (2, ["docker-compose.yml"])
    assert "deploy/docker-compose.yml is another Compose project" in error


@pytest.mark.slow
def test_the_folder_may_be_that_of_the_design(run):
    assert render(run, shops(), folder=".").code == 0
    assert "and checked them" in render(run, shops(3), "topology.yaml", folder=".").out


@pytest.mark.slow
def test_an_override_may_mount_a_file_from_outside_the_folder(run):
    render(run, shops())
    shutil.copy(SHOP, "shop.conf")
    mount = "services:\n  shop-2:\n    volumes: [../shop.conf:/mosquitto/config/mosquitto.conf]\n"
    Path("deploy/compose.override.yaml").write_text(mount)
    assert "and checked them" in render(run).out
    Path("shop.conf").write_text(SHOP.read_text().replace("topic sales/#", "topic sale/#"))
    code, output, _ = render(run)
    assert code == 1
    assert " shop.conf:" in output


@pytest.mark.parametrize(
    ("override", "code", "text"),
    [
        ("services:\n  shop-2:\n    ports: [9001\n", 2, "deploy/compose.override.yaml:4 is not valid YAML"),
        ("services:\n  shop-2:\n    ports: [9001]\n", 1, "deploy/compose.override.yaml:2:3"),
    ],
    ids=["invalid", "removed service"],
)
def test_an_override_that_compose_refuses_stops_the_run(run, override, code, text):
    render(run, shops())
    Path("deploy/compose.override.yaml").write_text(override)
    ran = render(run, shops(1))
    assert ran.code == code
    assert text in ran.out + ran.err
    assert SHOP.exists()


@pytest.mark.slow
def test_the_error_is_at_the_one_line_of_the_owner_that_breaks_a_promise(run):
    render(run, shops())
    Path("deploy/compose.override.yaml").write_text(
        "services:\n  shop-1:\n    mem_limit: 1g\n  hub:\n    network_mode: none\n  shop-2:\n    mem_limit: 1g\n"
    )
    Path("deploy/overrides/mosquitto/log.conf").write_text("log_type warning\n")
    code, output, _ = render(run)
    assert code == 1
    assert "--> deploy/compose.override.yaml:5:" in output

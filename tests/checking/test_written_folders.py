"""Tests that `check` compares each written folder with the design that its list names."""

import json
import shutil
import subprocess
from pathlib import Path

import pytest

from momlint.cli.drafting.starters import starter
from tests.tools.compose.designs import render, shops

pytestmark = pytest.mark.usefixtures("empty_folder")

LIST = Path("deploy/momlint-files.json")
BRIDGE = "deploy/shop-1/mosquitto.conf"
KEYS = "deployment: deploy\ndesign: true\n"
OUTDATED = "this design has changed since its files were written"
ZONES = """\
momlint: 1
routing: {product: kafka}
brokers:
  kafka-a: {cluster: main, zone: a}
  kafka-b: {cluster: main, zone: b}
  kafka-c: {cluster: main, zone: c}
topics:
  orders: {publishers: [main], subscribers: [main], replicas: 3, min_insync_replicas: 2}
failures: {tolerate: {zones: 1}}
"""


def check(run, *arguments):
    """Return the exit code, and the code, file and message of each error or warning."""
    code, output, _ = run("check", "--format", "json", *arguments)
    serious = [finding for finding in json.loads(output)["findings"] if finding["severity"] != "note"]
    return code, [(finding["code"], finding["file"], finding["message"]) for finding in serious]


def edit(file, old, new):
    text = Path(file).read_text()
    assert old in text
    Path(file).write_text(text.replace(old, new))


def forget_the_digest():
    """Give the list the keys of 0.11."""
    listed = json.loads(LIST.read_text())
    del listed["design_digest"]
    LIST.write_text(json.dumps(listed))


@pytest.mark.slow
@pytest.mark.parametrize(
    "arguments", [(), ("topology.yaml",), ("deploy",), ("--changed", "topology.yaml"), ("--changed", BRIDGE)]
)
@pytest.mark.sample(2)
def test_an_edited_file_fails_without_any_key(run, arguments):
    render(run, shops())
    assert check(run, *arguments) == (0, [])
    edit(BRIDGE, "topic sales/#", "topic stock/#")
    code, [(rule, file, _)] = check(run, *arguments)
    assert (code, rule, file) == (1, "MOM855", BRIDGE)


@pytest.mark.slow
@pytest.mark.parametrize("folder", ["out/prod", ".written", "designs/deploy"])
def test_a_named_design_finds_its_folder(run, folder):
    Path("designs").mkdir()
    Path("designs/shops.yaml").write_text(shops())
    render(run, None, "designs/shops.yaml", folder=folder)
    assert check(run, "designs/shops.yaml") == (0, [])
    edit(f"{folder}/shop-1/mosquitto.conf", "topic sales/#", "topic stock/#")
    assert [file for _, file, _ in check(run, "designs/shops.yaml")[1]] == [f"{folder}/shop-1/mosquitto.conf"]


@pytest.mark.slow
def test_each_folder_is_compared_beside_a_deployment(run):
    render(run, shops(more=KEYS))
    render(run, folder="staging")
    assert check(run) == (0, [])
    edit("staging/shop-2/mosquitto.conf", "topic sales/#", "topic stock/#")
    assert [file for _, file, _ in check(run)[1]] == ["staging/shop-2/mosquitto.conf"]


@pytest.mark.slow
def test_the_list_chooses_among_several_documents(run):
    Path("topology.yaml").write_text(shops(more="name: first\n---\n") + shops(3, more="name: second\n"))
    render(run, None, "--topology", "second")
    assert check(run) == (0, [])
    edit("topology.yaml", "1..2", "1..4")
    assert check(run) == (0, [])
    edit("topology.yaml", "1..3", "1..5")
    assert "--topology second`" in run("check").out


@pytest.mark.slow
@pytest.mark.parametrize("keys", ["", KEYS], ids=["no keys", "keys"])
@pytest.mark.parametrize("has_digest", [True, False])
@pytest.mark.sample(2)
def test_a_changed_design_gets_one_error_until_it_is_rendered(run, keys, has_digest):
    render(run, shops(more=keys))
    if not has_digest:
        forget_the_digest()
    assert check(run) == (0, [])
    Path("topology.yaml").write_text(shops(5, prefix="orders", more=keys))
    code, [(rule, file, message)] = check(run)
    assert (code, rule, file) == (1, "MOM855", "topology.yaml")
    assert OUTDATED in message
    assert "run `momlint render topology.yaml --to compose -o deploy`" in run("check").out
    render(run)
    assert check(run) == (0, [])


def test_an_edited_file_of_an_earlier_list_is_no_changed_design(run):
    render(run, shops())
    forget_the_digest()
    edit(BRIDGE, "topic sales/#", "topic stock/#")
    assert [file for _, file, _ in check(run)[1]] == [BRIDGE]


@pytest.mark.slow
def test_the_form_of_a_design_is_no_change(run):
    render(run, shops())
    first, *others = shops(more=KEYS).replace('"sales/#"', "'sales/#'").splitlines()
    Path("topology.yaml").write_bytes("\r\n".join(["\ufeff# Shops", *others, first, ""]).encode())
    assert check(run) == (0, [])


def test_a_changed_table_is_a_changed_design(run):
    Path("shops.csv").write_text("n\n1\n2\n")
    render(run, shops().replace("{n: 1..2}", "shops.csv"))
    Path("shops.csv").write_bytes(b"\xef\xbb\xbfn\r\n1\r\n2\r\n\r\n")
    assert check(run) == (0, [])
    Path("shops.csv").write_text("n\n1\n2\n3\n")
    [(_, _, message)] = check(run)[1]
    assert OUTDATED in message


@pytest.mark.parametrize("keys", ["", KEYS], ids=["no keys", "keys"])
def test_the_faults_of_the_design_come_first(run, keys):
    render(run, shops(more=keys))
    edit("topology.yaml", 'topics: ["sales/#"]', 'topics: ["sale/#"]')
    code, output, _ = run("check")
    assert code == 1
    assert "change `sale` to `sales`" in output
    assert "MOM855" not in output


def test_an_accepted_fault_of_the_design_hides_no_outdated_folder(run):
    render(run, shops())
    edit("topology.yaml", 'topics: ["sales/#"]', 'topics: ["sale/#"]')
    code, [(_, _, message)] = check(run, "--ignore", "MOM803,MOM805")
    assert code == 1
    assert OUTDATED in message


def test_a_missing_design_is_reported_at_its_list(run):
    render(run, shops())
    Path("topology.yaml").unlink()
    code, [(rule, file, message)] = check(run)
    assert (code, rule, file) == (0, "MOM856", LIST.as_posix())
    assert "`../topology.yaml`, which is missing" in message


@pytest.mark.parametrize("arguments", [(), ("topology.yaml",)])
@pytest.mark.parametrize("damaged", [LIST.as_posix(), "deploy/compose.yaml"])
def test_a_folder_that_cannot_be_compared_fails(run, damaged, arguments):
    render(run, shops())
    Path(damaged).write_text("<<<<<<< HEAD\n")
    assert check(run, *arguments)[0] == 1


def test_a_list_names_no_design_above_the_work_tree(run, monkeypatch):
    render(run, shops())
    subprocess.run(["git", "init", "--quiet", "deploy"], check=True)
    monkeypatch.chdir("deploy")
    assert [rule for rule, _, _ in check(run)[1]] == ["MOM856"]


@pytest.mark.slow
def test_an_excluded_or_removed_folder_is_not_compared(run):
    render(run, shops())
    edit("topology.yaml", "1..2", "1..3")
    assert check(run, "--exclude", "deploy") == (0, [])
    assert check(run)[0] == 1
    shutil.rmtree("deploy")
    assert check(run) == (0, [])


def commit_the_base():
    for words in ("init --quiet", "add --all", "-c user.name=a -c user.email=a@example.org commit --quiet -m base"):
        subprocess.run(["git", *words.split()], check=True)


@pytest.mark.slow
def test_a_change_that_breaks_a_written_design_is_reported_at_its_line(run):
    render(run, ZONES)
    commit_the_base()
    edit("topology.yaml", "replicas: 3", "partitions: 2, replicas: 3")
    outdated = run("check", "--base", "HEAD").out
    assert OUTDATED in outdated
    assert "--> topology.yaml:1:" in outdated

    edit("topology.yaml", "zone: c", "zone: b")
    code, output, _ = run("check", "--base", "HEAD")
    assert (code, output.count("error["), OUTDATED in output) == (1, 1, False)
    assert "--> topology.yaml:6:" in output
    assert "the change causes this" in output


@pytest.mark.slow
def test_a_change_that_deletes_the_list_drops_the_comparison(run):
    render(run, shops())
    commit_the_base()
    assert check(run, "--base", "HEAD") == (0, [])
    LIST.unlink()
    output = run("check", "--base", "HEAD").out
    assert "MOM857" in output
    assert "`deploy` has lost its list" in output


@pytest.mark.slow
def test_an_edited_job_invents_no_broker_and_is_not_proved(run):
    """Only the written program is known, so the edited one has calls with unknown servers."""
    render(run, starter("nats"))
    edit("deploy/create-streams.sh", "set -e\n", "set -e\necho start\n")
    assert check(run) == (3, [])


@pytest.mark.slow
def test_a_script_that_names_a_further_server_differs_from_the_design(run):
    render(run, starter("nats"))
    Path("deploy/more.sh").write_text(
        "#!/bin/sh\nnats --server nats://other:4222 stream add X --subjects x --defaults\n"
    )
    assert check(run) == (1, [("MOM855", "deploy/more.sh", "the broker `other` is not in the design")])

"""Tests that an input cannot make momlint show a private file. All secrets are made up."""

import json
import subprocess
from pathlib import Path

import pytest

pytestmark = pytest.mark.usefixtures("empty_folder")

SECRET = "Zq7heronMoss"
FORMATS = ("text", "json", "markdown", "sarif", "gitlab", "junit", "github")
BRIDGED = "momlint: 1\nrouting: {product: mosquitto}\nbrokers: [a, b]\nlinks: [{from: a, to: b, topics: [x]}]\n"
#: Each way in which an input names the file `FILE`.
NAMING = {
    "table": (
        "topology.yaml",
        BRIDGED + 'topics:\n  t: {for_each: FILE, topic: "{x}", publishers: [a], subscribers: [b]}\n',
    ),
    "include": ("topology.yaml", BRIDGED + "include: [FILE]\n"),
    "config": ("topology.yaml", "momlint: 1\nbrokers: {a: {config: FILE, kind: mosquitto}}\n"),
    "nats": ("nats.conf", "port: 4222\nleafnodes { port: 7422 }\ninclude FILE\n"),
    "compose": (
        "compose.yaml",
        "services:\n  a:\n    image: eclipse-mosquitto:2.0\n    volumes: [./FILE:/mosquitto/config/mosquitto.conf]\n",
    ),
}


def everything(run, *arguments):
    results = [run("check", "--no-cache", "--format", form, *arguments) for form in FORMATS]
    return "".join(result.out + result.err for result in results)


@pytest.mark.parametrize("is_linked", [True, False])
@pytest.mark.parametrize("way", NAMING)
def test_nothing_is_read_in_the_git_folder(run, way, is_linked):
    subprocess.run(["git", "init", "--quiet"], check=True)
    Path(".git/private.txt").write_text(f"x\nconnection {SECRET}\naddress {SECRET}\ntopic a/#/{SECRET} out\n")
    Path("names.txt").symlink_to(".git/private.txt")
    file, text = NAMING[way]
    Path(file).write_text(text.replace("FILE", "names.txt" if is_linked else ".git/private.txt"))
    output = everything(run, file)
    assert SECRET not in output
    assert "`.git`" in output or "outside" in output


def test_only_the_option_widens_the_root_beyond_the_work_tree(run, monkeypatch):
    Path("momlint.toml").write_text("")
    Path("staff.csv").write_text(f"id\n{SECRET}\n")
    subprocess.run(["git", "init", "--quiet", "checkout"], check=True)
    monkeypatch.chdir("checkout")
    Path("topology.yaml").write_text(
        'momlint: 1\nbrokers: [a]\nlinks: [{for_each: ../staff.csv, between: [a, "{id}"]}]\n'
    )
    assert SECRET not in everything(run) + run("render", "--to", "yaml").err + run("inspect").out
    assert SECRET in run("check", "--root", "..").out


@pytest.mark.parametrize(
    "private", [f"HOST=db\nSTRIPE={SECRET}\n", f"machine a\nlogin {SECRET}: [x\n", f"{SECRET}: {{pay: {SECRET}}}\n"]
)
@pytest.mark.parametrize("way", ["include", "link", "argument"])
def test_a_file_that_is_no_topology_is_not_quoted(run, way, private):
    Path("private").write_text(private)
    if way == "link":
        Path("topology.yaml").symlink_to("private")
    else:
        Path("topology.yaml").write_text(BRIDGED + "include: [private]\n")
    file = "private" if way == "argument" else "topology.yaml"
    output = everything(run, file)
    assert "MOM10" in output or "skipped" in output
    assert SECRET not in output


def test_an_include_with_a_misspelt_key_is_still_quoted(run):
    Path("part.yaml").write_text("brokrs: [Wokingham]\n")
    Path("topology.yaml").write_text(BRIDGED + "include: [part.yaml]\n")
    assert "brokrs: [Wokingham]" in run("check", "topology.yaml").out


@pytest.mark.parametrize("line", ["remote_password {}", "bridge_unknown_code {}"])
def test_no_fingerprint_depends_on_a_secret(run, line):
    fingerprints = []
    for secret in (SECRET, "winter31Kestrel9"):
        Path("mosquitto.conf").write_text(
            f"connection up\naddress hub:1883\ntopic a/#/b out 1\n{line.format(secret)}\n"
        )
        results = json.loads(run("check", "--format", "sarif").out)["runs"][0]["results"]
        fingerprints.append([result["partialFingerprints"] for result in results])
    assert fingerprints[0] == fingerprints[1] != []


@pytest.mark.parametrize(
    "entry", ["{{external: true, password {}, hosts: [mq]}}", "\n    api_token {}\n    external: true"]
)
def test_a_secret_whose_key_lacks_its_colon_is_masked(run, entry):
    Path("topology.yaml").write_text(f"momlint: 1\nbrokers:\n  cloud: {entry.format(SECRET)}\n")
    assert run("check").code == 1
    assert SECRET not in everything(run)

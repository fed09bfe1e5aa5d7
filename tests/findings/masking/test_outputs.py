"""Test that a planted password appears in no output, for every product, format and command."""

from __future__ import annotations

import json
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Any
from urllib.request import ProxyHandler, Request, build_opener

import pytest

from momlint.cli import main
from momlint.readers.products import registry
from momlint.report import FORMATS
from tests.findings.masking.deployments import BROKERS, HALVES, PASSWORD, PRODUCTS, deployment
from tests.tools.studio.serving import needed, studio

Run = Callable[..., str]


@pytest.fixture
def run(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]) -> Run:
    """Return a function that runs a command, checks both streams for the password and returns standard output."""
    monkeypatch.chdir(tmp_path)
    write({"momlint.toml": 'engine = "graph"\n'})

    def call(*arguments: str) -> str:
        main(arguments)
        out, err = capsys.readouterr()
        assert_masked(out + err, arguments)
        return out

    return call


def assert_masked(text: str, origin: object) -> None:
    for half in HALVES:
        at = text.find(half)
        assert at < 0, f"{origin}: {text[max(0, at - 150) : at + 50]}"


def write(files: Mapping[str, str]) -> list[str]:
    for name, text in files.items():
        Path(name).write_text(text, encoding="utf-8")
    return [name for name in files if name != ".env"]


def test_every_product_has_a_deployment() -> None:
    assert set(BROKERS) == set(registry.PRODUCTS)


@pytest.mark.slow
def test_no_format_shows_a_password_in_the_name_of_an_affected_topic(run: Run) -> None:
    topics = {f"amqp://user:{PASSWORD}@host/orders": {"publishers": ["a"], "subscribers": ["c"]}}
    topology = {"momlint": 1, "brokers": ["a", "b", "c"], "links": [{"between": ["a", "b"]}], "topics": topics}
    write({"topology.yaml": json.dumps(topology, indent=1)})
    outputs = {name: run("check", "topology.yaml", "--format", name) for name in FORMATS}
    assert "affects: topic amqp://***@host/orders" in outputs["text"]


@pytest.mark.parametrize("product", PRODUCTS)
@pytest.mark.slow
@pytest.mark.sample(3)
def test_no_format_shows_the_password(run: Run, product: str) -> None:
    write(deployment(product))
    outputs = {name: run("check", ".", "--format", name) for name in FORMATS}
    assert json.loads(outputs["json"])["summary"]["brokers"] >= 2
    assert "east" in run("view", ".")


@pytest.mark.slow
@pytest.mark.parametrize("product", PRODUCTS)
@pytest.mark.sample(4)
def test_no_command_shows_the_password(run: Run, product: str) -> None:
    files = write(deployment(product))
    assert "east" in run("inspect", ".")
    assert json.loads(run("inspect", ".", "--format", "json"))["deployments"]
    if product in BROKERS:
        assert "brokers:" in run("import", *files)
        assert "brokers:" in run("init", "--from", product, *files)
    for command in ("trace", "why"):
        run(command, files[0], "--from", "east", "--to", "west")
        run(command, ".", "--from", "east", "--to", "west", "--topic", "a")
    run("view", ".", "--format", "svg")
    run("diff", files[0], files[-1])
    run("render", files[0])
    run("plan", files[0])
    run("fix", ".")
    assert "***" not in Path(files[0]).read_text(encoding="utf-8")


@pytest.mark.slow
@pytest.mark.parametrize("product", PRODUCTS)
@pytest.mark.parametrize(
    "character", [" ", '"', "'", "\\", "@", "/", "#", ":", ": ", "<", "&", "{", "}", ",", "?", "`", "$", "=", ";", ")"]
)
@pytest.mark.sample(5)
def test_a_password_that_breaks_the_syntax_is_masked(run: Run, product: str, character: str) -> None:
    files = write(deployment(product, character.join(HALVES)))
    assert json.loads(run("check", *files, "--format", "json"))["summary"]["files"]
    run("view", *files)
    run("inspect", *files)
    run("import", *files)


@pytest.mark.parametrize("product", ["mosquitto", "nats"])
@pytest.mark.slow
def test_a_baseline_has_no_password_and_still_matches(run: Run, product: str) -> None:
    write(deployment(product, " ".join(HALVES)))
    assert run("check", ".", "--format", "concise")
    run("baseline", "write", ".")
    assert_masked(Path("momlint-baseline.json").read_text(encoding="utf-8"), "baseline")
    assert not run("check", ".", "--format", "concise", "--baseline", "momlint-baseline.json")


def test_configured_variables_are_masked(run: Run) -> None:
    write({"momlint.toml": f'[vars]\nHUB_PASSWORD = "{PASSWORD}"\nHUB = "amqp://fed:{PASSWORD}@hub"\n'})
    assert "HUB_PASSWORD" in run("config", "show")
    assert "HUB_PASSWORD" in run("config", "show", "--format", "json")


def test_a_broker_keeps_its_name_if_that_is_also_its_password(run: Run) -> None:
    write(deployment("mosquitto", "east"))
    findings = json.loads(run("check", ".", "--format", "json"))["findings"]
    assert "`east`" in next(finding["message"] for finding in findings if finding["code"] == "MOM801")


@pytest.mark.slow
def test_the_studio_hides_the_password_and_saves_it_unchanged(tmp_path: Path) -> None:
    needed()
    file, original = tmp_path / "topology.yaml", deployment("topology")["topology.yaml"]
    file.write_text(original, encoding="utf-8")
    with studio(file) as server:

        def send(path: str, **body: object) -> Any:
            headers = {"Content-Type": "application/json", "X-Momlint-Token": server.token}
            request = Request(
                f"http://127.0.0.1:{server.port}{path}", json.dumps(body).encode() if body else None, headers
            )
            with build_opener(ProxyHandler({})).open(request) as response:
                text = response.read().decode()
            assert_masked(text, path)
            return json.loads(text)["studio"]

        state = send("/data")
        send("/text", revision=0, file=state["file"], text="# edited\n" + state["texts"][state["file"]])
        form = {**state["forms"][0]["brokers"][0], "site": "leeds"}
        send("/change", revision=1, do="change-broker", old="east", **form)
        send("/save", revision=2)
    assert file.read_text(encoding="utf-8") == "# edited\n" + original.replace('@east"', '@east", site: leeds')

"""Test that files written by earlier releases still work. See ``releases/README.md`` for their origin."""

from __future__ import annotations

import json
import shutil
from collections.abc import Iterator
from pathlib import Path

import pytest

import momlint
from momlint.findings.stored_addresses import normalise_addresses
from momlint.model.recovery.read import read_recovery
from momlint.prove.certificates.routed import form
from momlint.prove.routed.recovery.colours import FailedElements
from tests.prove.routed.recovery.topologies import expand, oracle_tables, triangle
from tests.support.commands import Run

RELEASES = Path(__file__).parent / "releases"
only_f68b5ad = pytest.mark.parametrize("release", ["f68b5ad"], indirect=True)
only_bb19cf7 = pytest.mark.parametrize("release", ["bb19cf7"], indirect=True)


@pytest.fixture(params=["f68b5ad", "bb19cf7"])
def release(request: pytest.FixtureRequest, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> str:
    """Change to a folder that holds the inputs and one release's output."""
    for name in ("inputs", request.param):
        shutil.copytree(RELEASES / name, tmp_path, dirs_exist_ok=True)
    monkeypatch.chdir(tmp_path)
    return str(request.param)


@pytest.mark.parametrize("name", ["plain", "tolerate", "colours", "one-failure", "static", "planned"])
def test_certificates_verify(release: str, name: str, run: Run) -> None:
    result = run("verify", f"{name}.cert")
    assert result.code == 0, result.out
    uncovered = {"tolerate": "3 tolerated states", "one-failure": "1 tolerated state"}
    if release == "f68b5ad" and name in uncovered:
        assert f"not covered: {uncovered[name]}" in result.out
    else:
        assert "not covered" not in result.out


@only_bb19cf7
def test_a_client_certificate_verifies(release: str, run: Run) -> None:
    assert run("verify", "clients.cert").code == 0


def test_a_certificate_verifies_although_its_release_missed_a_link(run: Run) -> None:
    result = run("verify", str(RELEASES / "certificates/pipeline/491d104.cert"))
    assert result.code == 0, result.out
    assert "no message loops among 2 brokers and 1 link" in result.out


@pytest.mark.slow
def test_a_certificate_verifies_although_its_release_split_the_kafka_clusters(run: Run) -> None:
    result = run("verify", str(RELEASES / "certificates/clusters/b13b6b82.cert"))
    assert result.code == 0, result.out
    assert result.out.count("1 required route delivers") == 2


@pytest.mark.slow
@pytest.mark.parametrize("product", ["kafka", "nats"])
def test_a_certificate_of_a_design_verifies(product: str, run: Run) -> None:
    result = run("verify", str(RELEASES / f"certificates/{product}-design/c3e3acc61.cert"))
    assert result.code == 0, result.out
    assert "required routes deliver" in result.out


@only_f68b5ad
def test_a_certificate_that_assumes_static_routes_heal_is_refused(release: str, run: Run) -> None:
    """The static route from a to b uses the failed link, so messages are lost."""
    result = run("verify", "static-failure.cert")
    assert result.code == 1
    assert "earlier release" in result.out


@pytest.mark.parametrize("claim", form.LEGACY_CLAIMS)
def test_a_false_claim_is_refused(release: str, claim: str, run: Run) -> None:
    (record,) = form.read(Path("plain.cert").read_bytes())
    record["claims"][claim] += 1
    Path("plain.cert").write_bytes(form.write([form.dump(record)]).encode())
    result = run("verify", "plain.cert")
    assert result.code == 1
    assert f"for `{claim}`" in result.out


@pytest.mark.parametrize("file", ["tables.csv", "tables.parquet"])
def test_tables_are_read_unchanged(release: str, file: str) -> None:
    found = read_recovery(file, ["=1+1", "new york", "'c"], ["1", "2", "3", "4"])
    assert found.problems == []
    expected = oracle_tables(
        triangle(), [FailedElements(), FailedElements((0,)), FailedElements((1,)), FailedElements((2,))]
    )
    assert {key: hop for key, [(_, hop)] in expand(found.table).items()} == expected


@only_bb19cf7
@pytest.mark.slow
def test_the_baseline_matches(release: str) -> None:
    """The baseline has keys of data, of messages, of a long message's digest and of a URL with a password."""
    report = momlint.check(["faults.yaml", "mqtt", "nats"], baseline="baseline.json", jobs=1)
    assert report.findings == []
    assert len(report.known) == len(json.loads(Path("baseline.json").read_bytes())["findings"])


@pytest.mark.parametrize(
    ("stored", "expected"),
    [
        ("nats://user:p@ss?word@hub:7422", "nats://hub:7422"),
        ("user:password@hub:7422", "hub:7422"),
        ("`tcp://hub:61616?jms.password=a@b` is unknown", "`tcp://hub:61616` is unknown"),
        ("amqp://hub/vhost", "amqp://hub/vhost"),
        ("rabbit@hub", "rabbit@hub"),
    ],
)
def test_baseline_keys_omit_credentials(stored: str, expected: str) -> None:
    assert normalise_addresses(stored) == expected
    assert normalise_addresses({"brokers": (stored,), "hops": 2}) == {"brokers": [expected], "hops": 2}


@pytest.mark.slow
def test_sarif_fingerprints_are_unchanged(release: str, run: Run) -> None:
    def fingerprints(text: str) -> list[str]:
        return sorted(result["partialFingerprints"]["momlint/v1"] for result in json.loads(text)["runs"][0]["results"])

    paths = ["faults.yaml"] if release == "f68b5ad" else ["faults.yaml", "mqtt"]
    assert fingerprints(run("check", *paths, "-f", "sarif").out) == fingerprints(
        Path("report.sarif").read_text("utf-8")
    )


@only_bb19cf7
@pytest.mark.parametrize(
    ("paths", "file"), [(["faults.yaml", "mqtt"], "gitlab.json"), (["imported.yaml"], "imported-gitlab.json")]
)
def test_gitlab_fingerprints_are_unchanged(release: str, paths: list[str], file: str, run: Run) -> None:
    def fingerprints(text: str) -> list[str]:
        return sorted(issue["fingerprint"] for issue in json.loads(text))

    assert fingerprints(run("check", *paths, "-f", "gitlab").out) == fingerprints(Path(file).read_text("utf-8"))


@only_bb19cf7
def test_an_imported_ignore_entry_applies(release: str) -> None:
    text = Path("imported.yaml").read_text("utf-8")
    for source, reported in ((text, False), (text.partition("\nignore:")[0], True)):
        assert any("bridge_shape" in finding.message for finding in momlint.check_text(source).findings) == reported


@only_bb19cf7
def test_an_ignore_entry_matches_the_released_wording(release: str) -> None:
    text = Path("plain.yaml").read_text("utf-8") + "failures: {recovery: {file: tables.csv}}\n"
    ignore = "ignore: [{code: MOM102, about: the estate declares none}]\n"
    assert [finding.code for finding in momlint.check_text(text).findings] == ["MOM102"]
    assert momlint.check_text(text + ignore).findings == []


def key_paths(value: object, path: str = "") -> Iterator[str]:
    """Yield the dotted path of every key in a JSON value."""
    if isinstance(value, list):
        for item in value:
            yield from key_paths(item, path)
    elif isinstance(value, dict):
        for key, item in value.items():
            yield f"{path}.{key}"
            yield from key_paths(item, f"{path}.{key}")


def test_the_json_report_keeps_its_keys(release: str, run: Run) -> None:
    today = json.loads(run("check", "faults.yaml", "-f", "json").out)
    assert set(key_paths(json.loads(Path("report.json").read_bytes()))) <= set(key_paths(today))

"""Time and size limits of the search and of reading."""

import base64
import random
from pkgutil import resolve_name

import pytest

from momlint.readers.formats import unread
from momlint.readers.formats.kubernetes import without_blobs
from momlint.readers.inputs.packagings import known_products
from momlint.source.workspace import ReadTimeout
from tests.support.repositories import check, codes, mosquitto, run, verdict, write
from tests.support.timing import scaled, spin

pytestmark = pytest.mark.usefixtures("repository")

RING = {"a.conf": mosquitto("b"), "b.conf": mosquitto("a") + "# the larger file\n"}
BROKER = "services:\n  hub:\n    image: eclipse-mosquitto:2\n"


@pytest.mark.parametrize("has_option", [False, True])
@pytest.mark.parametrize(
    ("step", "files"),
    [
        ("discovery.discover.classify", ["."]),
        ("reading.brokers.read_config", [*RING]),
        ("deployment.open_deployment", ["a.conf"]),
    ],
)
@pytest.mark.slow
def test_the_timeout_bounds_each_step(step, files, has_option, monkeypatch):
    write(RING)
    check()  # An import is never interrupted, so load the readers first.
    monkeypatch.setattr("momlint.source.workspace._MIN_READ_SECONDS", 0)
    monkeypatch.setattr("momlint.source.workspace._DEFAULT_SECONDS", scaled(0.2))
    calls = []
    monkeypatch.setattr(f"momlint.readers.inputs.{step}", lambda *_: (calls.append(step), spin()))
    report = check(timeout=scaled(0.2) if has_option else None)
    assert (codes(report), report.summary.complete) == (["MOM901 error"] * len(files), False)
    assert (len(calls), [finding.file for finding in report.findings]) == (len(files), files)


@pytest.mark.parametrize(
    ("reader", "name", "text"),
    [
        ("reading.brokers.read_config", "mosquitto.conf", "listener 1883\n"),
        ("reading.packages.read_projects", "compose.yaml", BROKER),
        ("reading.packages._read_piece", "main.tf", 'resource "aws_sqs_queue" "jobs" {}\n'),
    ],
)
def test_a_slow_deployment_does_not_lose_the_results_of_the_others(reader, name, text, monkeypatch):
    write({f"slow/{name}": text, f"other/{name}": text, **{f"ring/{file}": own for file, own in RING.items()}})
    before = codes(check())
    assert "MOM801 error" in before
    read = resolve_name(f"momlint.readers.inputs.{reader}")

    def read_slowly(*arguments):
        if f"slow/{name}" in repr(arguments[1]):
            raise ReadTimeout("too slow")
        return read(*arguments)

    monkeypatch.setattr(f"momlint.readers.inputs.{reader}", read_slowly)
    report = check()
    assert codes(report) == [*before, "MOM901 error"]
    assert (report.findings[-1].file, report.summary.complete) == (f"slow/{name}", False)


@pytest.mark.slow
def test_a_timeout_while_grouping_stops_other_commands(monkeypatch, capsys):
    write(RING)
    monkeypatch.setattr("momlint.source.workspace._MIN_READ_SECONDS", 0)
    monkeypatch.setattr("momlint.source.workspace._DEFAULT_SECONDS", scaled(0.2))
    monkeypatch.setattr("momlint.readers.inputs.reading.brokers.read_config", lambda *_: spin())
    assert run("inspect")[0] == 2
    assert f"takes longer than {scaled(0.2):g} s" in capsys.readouterr().err


@pytest.mark.slow
def test_a_large_environment_file_is_a_gap():
    write({"compose.yaml": BROKER, ".env": "NAME=value\n" * 100_000})
    report = check()
    assert [(finding.file, finding.code) for finding in report.findings] == [(".env", "MOM816")]
    assert "at most 1,000,000 characters" in report.findings[0].message


def test_a_large_variable_file_is_refused(capsys):
    write({"a.conf": mosquitto("b"), "values.txt": "NAME=value\n" * 100_000})
    assert run("check", "--var-file", "values.txt")[0] == 2
    assert "values.txt: an environment file may have at most" in capsys.readouterr().err


@pytest.mark.parametrize(("ports", "is_gap"), [("1-65535", True), ("1801-1900", False)])
def test_a_wide_port_range_is_a_gap_if_a_link_may_use_it(ports, is_gap):
    edge = "  edge:\n    image: eclipse-mosquitto:2\n    volumes: [./edge.conf:/mosquitto/config/mosquitto.conf]\n"
    compose = f'{BROKER}    ports: ["{ports}:{ports}"]\n{edge}'
    write({"compose.yaml": compose, "edge.conf": mosquitto("host.docker.internal:1883")})
    assert ("too-many-ports" in {finding.reason for finding in check().findings}) == is_gap


def test_a_wide_port_range_is_no_gap_without_links():
    write({"compose.yaml": f'{BROKER}    ports: ["1-65535:1-65535"]\n'})
    assert verdict(check()).startswith("Nothing to prove")


@pytest.mark.parametrize("is_text", [True, False])
def test_a_large_secret_is_searched_only_if_it_holds_text(is_text):
    filler = b"# comment\n" * 12_000 if is_text else random.Random(0).randbytes(120_000)
    value = base64.b64encode(filler + b"\n" + mosquitto("c").encode()).decode()
    secret = f"apiVersion: v1\nkind: Secret\nmetadata:\n  name: s\ndata:\n  bridge: {value}\n"
    assert len(unread.find("secret.yaml", secret.encode(), known_products())) == is_text


def test_only_the_blobs_of_a_manifest_are_left_out_of_searches():
    blob = base64.b64encode(random.Random(0).randbytes(120_000)).decode().rstrip("=")
    rest = f"\n  ca.crt: {blob[:3_000]}\nimage: eclipse-mosquitto\n"
    assert without_blobs(f"data:\n  a: {blob}{rest}") == f"data:\n  a: {rest}"

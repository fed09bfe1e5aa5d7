"""The measurement in `bench.accuracy.ordinary` edits copies of a checkout, and counts only new findings."""

import subprocess
import sys

import pytest
import yaml

from bench.accuracy.ordinary.__main__ import main
from bench.accuracy.ordinary.checking import applied, compare
from bench.accuracy.ordinary.edits import BREAKING, HARMLESS, choose_edits
from bench.accuracy.ordinary.lines import lines_in
from bench.accuracy.ordinary.places import Places
from tests.support.paths import CHECKOUT

COMPOSE = """\
services:
  rabbitmq:
    image: rabbitmq:4
    environment:
      RABBITMQ_DEFAULT_USER: shop
      RABBITMQ_DEFAULT_PASS: shop
  api:
    image: shop/api
    depends_on: [rabbitmq]
    environment:
      - AMQP_URL=amqp://shop:shop@rabbitmq:5672  # the broker
"""
MANIFESTS = """\
kind: Deployment
spec:
  replicas: 1
  template:
    spec:
      containers:
      - image: apache/kafka:3.9.0
        env:
        - name: KAFKA_ADVERTISED_LISTENERS
          value: PLAINTEXT://kafka:9092
---
kind: Service
metadata:
  name: kafka
spec:
  selector:
    app: kafka
  ports:
  - port: 9092
"""


@pytest.fixture
def checkout(tmp_path):
    folder = tmp_path / "shop"
    folder.mkdir()
    (folder / "compose.yaml").write_text(COMPOSE)
    return folder


def edits_in(checkout):
    return {edit.name: edit for edit in choose_edits(Places(lines_in(checkout)), "seed", count=100)}


def test_every_kind_is_found_in_plain_text(checkout):
    (checkout / "kafka.yaml").write_text(MANIFESTS)
    (checkout / "app.ini").write_text("bus = kafka:9092\nin_topic = orders\nout_topic = orders\n# old = kafka:9092\n")
    edits = edits_in(checkout)
    assert {edit.kind for edit in edits.values()} == {*BREAKING, *HARMLESS}
    assert [*edits["host/localhost app.ini:1"].changes.values()] == ["bus = localhost:9092"]
    assert "listener/advertised-host kafka.yaml:10" in edits
    assert "host/localhost app.ini:4" not in edits


def test_a_full_rename_changes_each_reference_but_not_the_image(checkout):
    with applied(edits_in(checkout)["full-rename/broker compose.yaml:2"], checkout):
        services = yaml.safe_load((checkout / "compose.yaml").read_text())["services"]
    assert services["message-bus"]["image"] == "rabbitmq:4"
    assert services["api"]["depends_on"] == ["message-bus"]
    assert services["api"]["environment"] == ["AMQP_URL=amqp://shop:shop@message-bus:5672"]


def test_each_edit_is_undone_byte_for_byte(checkout):
    file, data = checkout / "compose.yaml", COMPOSE.replace("\n", "\r\n").encode() + b"# caf\xe9"
    file.write_bytes(data)
    edits = edits_in(checkout)
    assert edits
    for edit in edits.values():
        with applied(edit, checkout):
            assert file.read_bytes() != data
        assert file.read_bytes() == data


def test_a_symbolic_link_is_never_edited(checkout):
    (checkout / "link.yaml").symlink_to(checkout / "compose.yaml")
    assert {line.file for line in lines_in(checkout)} == {"compose.yaml"}


def test_only_a_new_error_is_a_catch():
    error = {"severity": "error", "code": "MOM808", "file": "a", "span": {"start": {"line": 1}}, "message": "old"}
    warning = error | {"severity": "warning"}
    assert compare([error], [error | {"message": "renamed"}]).outcome == "passes"
    assert compare([error], [error, warning]).outcome == "warns"
    assert compare([warning], [error]).outcome == "fails"
    assert compare([], None).outcome == "no report"


def test_the_list_shows_both_texts(checkout, capsys):
    main([str(checkout), "--list"])
    assert "compose.yaml:2: 'rabbitmq:' -> 'message-bus:'" in capsys.readouterr().out


def test_a_label_without_an_edit_is_refused(checkout, tmp_path, capsys):
    (tmp_path / "labels.tsv").write_text("repository\tedit\tlabel\nshop\tport/client gone.yaml:1\tkeep\n")
    with pytest.raises(SystemExit):
        main([str(checkout), "--labels", str(tmp_path / "labels.tsv")])
    assert "has no edit `port/client gone.yaml:1`" in capsys.readouterr().err


@pytest.mark.release
def test_a_run_counts_the_kept_edits_and_leaves_the_checkout(checkout, tmp_path):
    labels = tmp_path / "labels.tsv"
    labels.write_text(
        "repository\tedit\tlabel\n"
        "shop\tport/client compose.yaml:11\tkeep\n"
        "shop\thost/typo compose.yaml:11\tdiscard\n"
        "shop\tboth-sides/password compose.yaml:6\tkeep\n"
    )
    before = {file: file.stat().st_mtime_ns for file in checkout.iterdir()}
    command = [sys.executable, "-m", "bench.accuracy.ordinary", checkout, "--labels", labels, "--count", "9"]
    output = subprocess.check_output(command, cwd=CHECKOUT, text=True).splitlines()
    assert {"all breaking\t1\t0\t0\t0", "all harmless\t0\t0\t1\t0"} <= {*output}
    assert {file: file.stat().st_mtime_ns for file in checkout.iterdir()} == before

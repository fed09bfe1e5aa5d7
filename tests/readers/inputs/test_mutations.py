"""Damaged packaging files cause findings, never internal errors."""

import os
import random
import re
from functools import cache
from pathlib import Path

import pytest

from momlint.base.read_cache import ReadCache
from momlint.checking import Options
from momlint.readers.inputs.discovery.discover import discover
from tests.readers.inputs.packagings import PRODUCTS
from tests.readers.inputs.packagings.common import Link
from tests.support.budget import seeds
from tests.support.checking import lint_files
from tests.support.paths import CHECKOUT
from tests.support.repositories import check, write

PER_BLOCK = 80
REPOSITORIES = Path(__file__).parent / "repositories"
EXAMPLES = CHECKOUT / "examples"
FOLDERS = [
    REPOSITORIES / "rabbitmq-static-shovel",
    EXAMPLES / "products/emqx",
    EXAMPLES / "formats/ansible",
    EXAMPLES / "products/nats-chart",
]
WORDS = [
    *"{}[]()<>\"'`$\\:,=#|&*!%;-.\n\t\0é²\U0001f600",
    *("", "null", "true", "[]", "{}", "[[]]", "{a: b}", '""', "-1", "0", "1e999", "9" * 5_000, "../..", "\\ud800"),
    *("${X}", "$(x)", "{{ x }}", "{% if x %}", "<<EOF", "*x", "\n---\n", "\r", "://["),
]


@cache
def samples():
    network = {
        "alder": [Link("alder-birch", "birch", "orders", True, 1)],
        "birch": [Link("birch-alder", "alder", "alarms", False, 2)],
    }
    found = [
        dict(files)
        for packagings in PRODUCTS.values()
        for name, files in packagings(network).items()
        # These packagings are the same for every product.
        if name not in ("files", "compose", "configmap", "secret", "helm", "kustomize")
        or (packagings is PRODUCTS["mosquitto"] and name not in ("files", "compose"))
    ]
    for folder in FOLDERS:
        paths = sorted(path for path in folder.rglob("*") if path.is_file())
        found.append({str(path.relative_to(folder)): path.read_text(encoding="utf-8") for path in paths})
    return found


def mutate(text, rng):
    unit = rng.choice([r"(?s).", r"\w+", r"\w+", r".*\n", r"(?<=[:=] )[^\n,]+", r'"[^"\n]*"'])
    spans = [match.span() for match in re.finditer(unit, text)] or [(0, 0)]
    start, end = rng.choice(spans)
    other = text[slice(*rng.choice(spans))]
    word = rng.choice(WORDS)
    middle = rng.choice(["", other, text[start:end] * 2, word, word, word + text[start:end]])
    return text[:start] + middle + (text[end:] if rng.random() > 0.03 else "")


@pytest.mark.slow
@pytest.mark.parametrize("block", seeds(1))
def test_mutations_cause_no_internal_error(block, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("MOMLINT_DEBUG", "1")
    for number, files in enumerate(samples()):
        write(files, str(number))
    for seed in range(block * PER_BLOCK, (block + 1) * PER_BLOCK):
        check_mutation(seed)


def check_mutation(seed):
    rng = random.Random(seed)
    number = seed % len(samples())
    folder, files = str(number), samples()[number]
    (name,) = rng.choices([*files], [len(text) for text in files.values()])
    text = files[name]
    for _ in range(rng.choice([1, 1, 2, 3])):
        text = mutate(text, rng)
    write({name: text}, folder)
    try:
        with ReadCache().active():
            report = lint_files(discover([folder]).files, Options(engine="graph", folders=(folder,)))
    finally:
        write({name: files[name]}, folder)
    assert report.failures == [], (seed, report.failures)
    assert all(finding.code != "MOM902" and os.path.isfile(finding.file) for finding in report.findings), (
        seed,
        report.findings,
    )


def test_a_host_name_that_looks_like_a_path_keeps_its_real_location(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    write(PRODUCTS["mosquitto"]({})["ansible"] | {"inventory.ini": "[brokers]\na//b\n"})
    assert [finding.file for finding in check().findings] == ["roles/broker/templates/mosquitto.conf.j2"]

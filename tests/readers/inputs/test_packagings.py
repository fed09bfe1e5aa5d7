"""One random network gives the same findings in every packaging that can express it."""

import os
import random
import shutil

import pytest

from tests.readers.inputs.packagings import PRODUCTS
from tests.readers.inputs.packagings.common import random_network
from tests.support.budget import seeds
from tests.support.repositories import check, codes, verdict, write

RENDERED = ("helm", "kustomize")


def result(folder, files):
    write(files, folder)
    report = check(folder, render=folder in RENDERED)
    assert report.failures == []
    for finding in report.findings:
        lines = files[os.path.relpath(finding.file, folder).replace(os.sep, "/")].splitlines()
        assert lines[finding.span.start.line - 1].strip()
    return codes(report), report.summary.brokers, report.summary.links, verdict(report).partition(".")[0]


@pytest.mark.slow
@pytest.mark.parametrize("seed", seeds(1))
@pytest.mark.parametrize("product", PRODUCTS)
@pytest.mark.sample(2)
def test_findings_do_not_depend_on_the_packaging(product, seed, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    network = random_network(random.Random(f"{product} {seed}"))
    results = {
        name: result(name, files)
        for name, files in PRODUCTS[product](network).items()
        if name not in RENDERED or shutil.which(name) or os.environ.get("MOMLINT_TEST_RENDER") == "1"
    }
    assert results["files"][1] == len(network)
    assert results == dict.fromkeys(results, results["files"])

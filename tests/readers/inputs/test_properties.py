"""The four properties of grouping, on seeded random repositories of every product."""

import json
import os
import re
import subprocess
import sys
from pathlib import Path
from random import Random

import pytest

from momlint.checking import Options
from momlint.cli.topologies import open_all
from momlint.readers.products import registry
from momlint.run.checking import Run
from momlint.run.options import Arguments, ReadingOptions
from momlint.tools.fixing.fixer import Fixer
from momlint.tools.lsp.folder import Folder
from momlint.tools.view.gathering import gather
from tests.readers.inputs.environments import PRODUCTS, environment
from tests.support.budget import seeds
from tests.support.repositories import check, codes, inspect, mosquitto, run, write

pytestmark = pytest.mark.usefixtures("repository")
every_product = pytest.mark.parametrize(
    "kind", [kind for kind in registry.LINKING_KINDS if not registry.PRODUCTS[kind].family.is_client]
)
seeded = pytest.mark.parametrize("seed", seeds(1))


def findings_in(folder, findings):
    """Return the findings below a folder, independent of the folder's name."""
    located = ((os.path.relpath(finding.file, folder), finding) for finding in findings)
    return sorted(
        (file, finding.code, finding.span, finding.message) for file, finding in located if not file.startswith("..")
    )


@seeded
@every_product
@pytest.mark.slow
def test_a_copied_environment_repeats_every_finding(kind, seed):
    files = environment(kind, Random(f"copy {kind} {seed}"))
    write(files, "prod")
    before = check()
    assert {finding.code for finding in before.findings} & (
        {"MOM808"} if kind == "qpid" else {"MOM801", "MOM802", "MOM804"}
    )
    write(files, "staging")
    after = check()
    assert findings_in("prod", after.findings) == findings_in("prod", before.findings)
    assert findings_in("staging", after.findings) == findings_in("prod", before.findings)
    assert after.summary.deployments == 2 * before.summary.deployments


@seeded
@every_product
@pytest.mark.slow
@pytest.mark.sample(4)
def test_an_unrelated_deployment_changes_no_finding(kind, seed):
    random = Random(f"unrelated {kind} {seed}")
    write(environment(kind, random), "prod")
    before = findings_in("prod", check().findings)
    write(environment(kind, random, "m"), "other")
    # Broker names may repeat. The same Kafka bootstrap server, however, is the same cluster.
    write(environment(random.choice([product for product in PRODUCTS if product != "mm2"]), random), "deep/below")
    assert findings_in("prod", check().findings) == before


@seeded
@every_product
@pytest.mark.slow
@pytest.mark.sample(3)
def test_every_command_sees_the_same_deployments(kind, seed, repository):
    random = Random(f"commands {kind} {seed}")
    files = environment(kind, random)
    write(files, "prod")
    write(environment(kind, random, "m"), "staging")
    expected = check().findings
    brokers = [[broker["name"] for broker in deployment["brokers"]] for deployment in inspect()]
    assert len(brokers) == 2
    current = Run(Arguments(["."], engine="graph"))

    assert gather(current.inputs.files, current.options).report.findings == expected
    # `trace`, `why` and `diff` open their input with this function.
    opened = open_all(["."], ReadingOptions())
    assert [[broker.id for broker in opened_unit.topologies[0].topology.brokers] for opened_unit in opened] == brokers
    fixes = Fixer(current.options, safe=True).fix(current.inputs.files)
    assert len(fixes) == 2
    assert {finding.code for fix in fixes for finding in fix.gone + fix.left} >= {
        finding.code for finding in expected if finding.severity != "note"
    }

    changed = f"prod/{random.choice(sorted(files))}"
    hook = Run(Arguments([changed], engine="graph", changed=True)).check()
    assert hook.findings == [finding for finding in expected if finding.file.startswith("prod/")]
    editor = Folder(lambda _: Options(engine="graph"))
    editor.roots = [str(repository)]
    (unit,) = editor.units(str(repository / changed))
    assert findings_in("prod", editor.report(unit).findings) == findings_in("prod", expected)


@pytest.mark.slow
@pytest.mark.parametrize(
    "runner",
    [["--jobs", "2"], pytest.param(["--runner", "spark", "--spark", "local[2]"], marks=pytest.mark.release)],
    ids=["jobs", "spark"],
)
def test_workers_see_the_same_deployments(runner):
    if "spark" in runner and not os.environ.get("MOMLINT_TEST_SPARK"):
        pytest.skip("needs Spark")
    for kind in PRODUCTS:
        write(environment(kind, Random(kind)), f"{kind}-site")
    expected = run("check", "--format", "json")
    assert json.loads(expected[1])["summary"]["deployments"] == len(PRODUCTS)
    command = [sys.executable, "-m", "momlint", "check", "--format", "json", *runner]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    assert (done.returncode, done.stdout) == expected


@seeded
@every_product
@pytest.mark.slow
def test_the_host_environment_and_dns_are_not_used(kind, seed, monkeypatch):
    files = environment(kind, Random(f"host {kind} {seed}"))
    hidden = next(iter(files)).partition("/")[0]
    address = rf"(?<=address ){hidden}|(?<=host: ){hidden}|(?<=//){hidden}|{hidden}(?=:1883|\.kafka)"
    write({name: re.sub(address, "${PEER}", text) for name, text in files.items()})
    before = check()
    assert not before.summary.complete
    monkeypatch.setenv("PEER", hidden)
    monkeypatch.setenv("COMPOSE_FILE", "other.yaml")
    for function in ("getaddrinfo", "gethostbyname", "gethostname"):
        monkeypatch.setattr(f"socket.{function}", lambda *_: pytest.fail("the host was asked"))
    assert check().findings == before.findings


def test_an_absolute_include_reads_the_repository_and_not_the_host(repository):
    host = repository.parent / "etc"
    main = f"listener 1883\ninclude_dir {host}/conf.d\n"
    write({"mosquitto.conf": main, "conf.d/x.conf": "connection broken\n"}, host)
    write({"a/mosquitto.conf": main, "b/mosquitto.conf": mosquitto("a")})
    assert codes(check(root="/")) == ["MOM816 note"]
    write({"a/conf.d/x.conf": "connection up\naddress b\ntopic t/# out\n"})
    assert codes(check(root="/")) == ["MOM801 error"]
    assert {Path(finding.file).name for finding in check(host / "mosquitto.conf").findings} == {"x.conf"}


def test_the_hook_follows_an_acl_file():
    write({"a.conf": "acl_file rights\n" + mosquitto("b"), "b.conf": mosquitto("a"), "rights": "pattern readwrite #\n"})
    assert "MOM801 error" in codes(Run(Arguments(["rights"], engine="graph", changed=True)).check())

"""Check the exact edits of ``momlint fix`` for each field case.

`FIXES` holds the fix from the case description or the finding's help, or the reason why the user must decide.
"""

from __future__ import annotations

import shutil
import subprocess
from collections.abc import Mapping
from pathlib import Path
from types import MappingProxyType
from typing import NamedTuple

import pytest

from momlint.checking import Options
from momlint.findings import Severity
from momlint.tools.fixing.fixer import Fixer
from tests.readers.products.field_cases import CASES, EXPECTED
from tests.support.checking import lint_files
from tests.tools.fixing.field_cases import WANTED


class ExpectedFix(NamedTuple):
    """The expected fix for a case.

    `named` is the fix that case.md suggests. `diff` holds the removed and added lines by file. `why` explains a missing
    fix.
    """

    named: str
    diff: Mapping[str, str] = MappingProxyType({})
    why: str = ""


FIXES: dict[str, ExpectedFix] = {
    "01-mosq-mutual-both-loop": ExpectedFix(
        "none; one connection of the two is enough",
        {"south.conf": "-\n-connection to-north\n-address north.example:1883\n-notifications false\n-topic # both 0"},
    ),
    "03-mosq-triangle-both-loop": ExpectedFix(
        "none; as in case 13",
        {
            "a.conf": "-address b.example:1883\n+address b.example:1883 c.example:1883\n"
            "-\n-connection a-c\n-address c.example:1883\n-notifications false\n-topic # both 0"
        },
    ),
    "05-mosq-mutual-out-prefix-growth-loop": ExpectedFix("none", why="a narrower filter would drop messages"),
    "07-mosq-prefix-missing-slash-invalid": ExpectedFix(
        "none; the finding's help: end the prefix with a slash",
        {"a.conf": "-topic # in 0 /line/one /shop/two\n+topic # in 0 /line/one/ /shop/two/"},
    ),
    "09-mosq-address-space-instead-of-colon": ExpectedFix(
        "host and port belong together",
        {"edge.conf": "-address hub.example 1883\n+address hub.example:1883"},
    ),
    "11-mosq-hub-does-not-relay-between-out-only-edges": ExpectedFix(
        "none; there is no finding without declared subscriptions"
    ),
    "13-mosq-dual-homed-edge-loop": ExpectedFix(
        "one connection with two addresses, primary and fallback",
        {
            "edge.conf": "-address hub1.example:1883\n+address hub1.example:1883 hub2.example:1883\n"
            "-\n-connection up2\n-address hub2.example:1883\n-notifications false\n-topic # both 0"
        },
    ),
    "15-mosq-shadowed-mapping": ExpectedFix(
        "none", why="moving the filter takes messages from p1/, and removing it leaves p2/ empty"
    ),
    "17-vernemq-mutual-out-loop": ExpectedFix(
        "none", why="removing a direction drops commands, and a prefix changes their topics"
    ),
    "23-rmq-mesh-max-hops-2-duplicate": ExpectedFix(
        "max-hops 1 in a full mesh",
        {f"{broker}.definitions.json": "\n".join(['-    "max-hops": 2\n+    "max-hops": 1'] * 2) for broker in "abc"},
    ),
    "25-rmq-two-vhosts-hops-same-cluster": ExpectedFix("RabbitMQ 3.8.9 or later", why="the broker needs an upgrade"),
    "27-rmq-ttl-only-dead-letter-cycle-drops": ExpectedFix(
        "none", why="whether messages are to be retried for ever, rejected or dropped"
    ),
    "29-rmq-alternate-exchange-direct-never-matches": ExpectedFix(
        "fanout, or a binding with `#`",
        {"broker.definitions.json": '-   "type": "direct",\n+   "type": "fanout",'},
    ),
    "31-rmq-policy-names-missing-upstream-set": ExpectedFix("none", why="which upstreams the set is to have"),
    "43-nats-leaf-triangle-loop-rejected": ExpectedFix(
        "leaf nodes must be a tree",
        {"c.conf": '-    { url: "nats-leaf://b.example:7422" }'},
    ),
    "45-nats-leaf-clusters-with-same-name": ExpectedFix(
        "distinct cluster names",
        {"site2.conf": '-  name: "edge"\n+  name: "edge-2"'},
    ),
    "47-nats-gateway-name-not-cluster-name": ExpectedFix(
        "gateway name and cluster name must be equal",
        {"e1.conf": '-  name: "gw-east"\n+  name: "east"'},
    ),
    "49-nats-stream-import-cycle": ExpectedFix(
        "an import that is renamed outside of the exported subject is no cycle",
        {
            "server.conf": '-  B { users: [{user: b, password: b}], exports: [{stream: "t.>"}], '
            'imports: [{stream: {account: A, subject: "t.>"}}] }\n'
            '+  B { users: [{user: b, password: b}], exports: [{stream: "t.>"}], '
            'imports: [{stream: {account: A, subject: "t.>"}, prefix: "A"}] }'
        },
    ),
}


def test_every_faulty_case_has_an_expected_fix() -> None:
    assert set(FIXES) == {case for case in EXPECTED if "-fine-" not in case}


def diff(before: str, after: str) -> str:
    """Return the removed and added lines without context."""
    import difflib

    lines = difflib.ndiff(before.splitlines(), after.splitlines())
    return "\n".join(line[0] + line[2:] for line in lines if line[0] in "+-")


@pytest.mark.parametrize("case", FIXES)
@pytest.mark.sample(6)
def test_fix_makes_the_expected_edits(case: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    expected = FIXES[case]
    for file in (CASES / case).iterdir():
        if file.name != "case.md":
            shutil.copy(file, tmp_path)
    monkeypatch.chdir(tmp_path)
    files = sorted(path.name for path in tmp_path.iterdir())
    before = {file: Path(file).read_text() for file in files}
    fixer = Fixer(Options())
    results = fixer.fix(files)
    # Case 31's policy selects no upstream, so nothing links its brokers and each is a deployment.
    assert len(results) == (len(files) if case.startswith("31-") else 1)
    (fixed,) = [result for result in results if result.contents or result.left] or results
    found = {file: diff(before[file], data.decode()) for file, data in fixed.contents.items()}
    assert found == dict(expected.diff)
    assert bool(expected.diff) == bool(fixed.gone)
    if not EXPECTED[case]:
        return
    assert bool(expected.why) == bool(fixed.left)
    if expected.why:
        assert [finding.code for finding in fixed.left if finding.code != "MOM816"] == [
            code for code, *_ in EXPECTED[case]
        ]
        return
    for file, data in fixed.contents.items():
        Path(file).write_bytes(data)
    for engine in ("graph", "smt"):
        report = lint_files(files, Options(engine=engine))  # type: ignore[arg-type]
        assert [finding.code for finding in report.findings if finding.severity is not Severity.NOTE] == []
    (again,) = Fixer(Options()).fix(files)
    assert again.contents == {}


@pytest.mark.parametrize("case", ["43", "45", "47", "49"])
def test_nats_server_accepts_the_fixed_files(case: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Validate each file with `nats-server -t`."""
    server = shutil.which("nats-server")
    if server is None:
        pytest.skip("nats-server is not installed")
    (folder,) = CASES.glob(f"{case}-*")
    for file in folder.glob("*.conf"):
        shutil.copy(file, tmp_path)
    monkeypatch.chdir(tmp_path)

    def refused() -> list[str]:
        files = sorted(map(str, Path().glob("*.conf")))
        asked = [subprocess.run([server, "-t", "-c", file], check=False, capture_output=True) for file in files]
        return [file for file, ran in zip(files, asked, strict=True) if ran.returncode]

    before = refused()
    assert bool(before) == (case == "49")
    (fixed,) = Fixer(Options()).fix(sorted(map(str, Path().glob("*.conf"))))
    for file, data in fixed.contents.items():
        Path(file).write_bytes(data)
    assert refused() == []


@pytest.mark.parametrize("case", WANTED)
@pytest.mark.slow
def test_declared_subscriptions_enable_a_fix(case: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """A manifest's subscriptions determine which deliveries the fix must provide."""
    manifest, expected = WANTED[case]
    for file in (CASES / case).iterdir():
        if file.name != "case.md":
            shutil.copy(file, tmp_path)
    monkeypatch.chdir(tmp_path)
    Path("topology.yaml").write_text(f"momlint: 1\n{manifest}")
    assert [
        finding.severity.name
        for finding in lint_files(["topology.yaml"], Options()).findings
        if finding.code != "MOM501"
    ]
    (fixed,) = Fixer(Options()).fix(["topology.yaml"])
    found = {file: diff(Path(file).read_text(), data.decode()) for file, data in fixed.contents.items()}
    assert found == expected
    for file, data in fixed.contents.items():
        Path(file).write_bytes(data)
    assert [finding.code for finding in lint_files(["topology.yaml"], Options(ignore=("MOM501",))).findings] == []

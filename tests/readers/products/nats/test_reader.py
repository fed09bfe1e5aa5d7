"""Tests the nats-server parser and reader. A real nats-server confirms the refusals."""

from __future__ import annotations

import subprocess
from pathlib import Path

import pytest

from momlint.checking import Options
from momlint.findings import Report
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.config_tree import ConfigScalar, Items, Map, Value
from momlint.readers.products.context import ReaderContext
from momlint.readers.products.nats.server import NatsServer
from momlint.readers.products.nats.subjects import collide, covers, renaming
from momlint.readers.products.nats.syntax import read_conf
from momlint.readers.products.reading import read_config
from momlint.readers.products.text import read_text
from momlint.source.files import File
from tests.brokers.processes import program
from tests.readers.products.judging import copies, net_of_files
from tests.readers.products.memory_files import MemoryFiles, read_bytes
from tests.support.checking import lint_files
from tests.support.repositories import check, codes, verdict, write
from tests.support.timing import HANG_SECONDS


def read(text: str) -> BrokerBuilder:
    return read_bytes("nats", text.encode(), "n.conf")


def plain(text: str) -> object:
    content, _, _ = read_text(text.encode(), "n.conf")
    native = BrokerBuilder("nats", [("n.conf", content)])
    root, _ = read_conf(native, None)
    assert native.problems == []
    return _plain(root)


def _plain(value: Value) -> object:
    if isinstance(value, ConfigScalar):
        return value.text
    if isinstance(value, Items):
        return [_plain(element) for element in value.values]
    assert isinstance(value, Map)
    return {entry.key: _plain(entry.value) for entry in value.entries}


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("port: 4222", {"port": "4222"}),
        ("port = 4222 # c\nhost 'a b'", {"port": "4222", "host": "a b"}),
        ('a: "x\\ty\\x41"', {"a": "x\tyA"}),
        ("a { b: [1, 2\n3] }, c: d", {"a": {"b": ["1", "2", "3"]}, "c": "d"}),
        ("routes = [ nats://a:6222, nats://b:6222 // why\n]", {"routes": ["nats://a:6222", "nats://b:6222"]}),
        ("P: 1\nx: { q: $P }", {"P": "1", "x": {"q": "1"}}),
        ("P: 1\nx: { P: 2, y { q: $P } }", {"P": "1", "x": {"P": "2", "y": {"q": "2"}}}),
        ('"quoted key": v; k2 v2', {"quoted key": "v", "k2": "v2"}),
        ("text (\n a: b }\n)\nport: 1", {"text": "\n a: b }\n", "port": "1"}),
        ("{ a: b }", {"a": "b"}),
    ],
)
def test_grammar(text: str, expected: object) -> None:
    assert plain(text) == expected


def account(a: str, b: str) -> str:
    return f"accounts {{\n A {{ {a} }}\n B {{ {b} }}\n}}\n"


IMPORT_B = 'imports: [{stream: {account: B, subject: "t.>"}}]'
IMPORT_A = 'imports: [{stream: {account: A, subject: "t.>"}}]'
EXPORT = 'exports: [{stream: "t.>"}]'


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        (account(f"{EXPORT}, {IMPORT_B}", f"{EXPORT}, {IMPORT_A}"), [("MOM813", 3)]),
        (account(f"{EXPORT}, {IMPORT_B[:-2]}, prefix: x}}]", f"{EXPORT}, {IMPORT_A}"), []),
        (account(f"{EXPORT}, {IMPORT_B[:-2]}, prefix: t}}]", f"{EXPORT}, {IMPORT_A}"), [("MOM813", 3)]),
        (account(IMPORT_B, "users: [{user: a, password: b}]"), [("MOM808", 2)]),
        (account(IMPORT_B.replace("B", "Z"), ""), [("MOM808", 2)]),
        (account(IMPORT_B, 'exports: [{stream: "t.a"}]'), [("MOM808", 2)]),
        (account(IMPORT_B.replace("t.>", "t.a"), EXPORT), []),
        (
            account(
                'exports: [{service: "t.a"}], imports: [{service: {account: B, subject: "t.a"}}]',
                'exports: [{service: "t.a"}], imports: [{service: {account: A, subject: "t.a"}}]',
            ),
            [("MOM813", 3)],
        ),
        (account("exports: [{service: t}], imports: [{service: {account: A, subject: t}}]", ""), []),
        (
            account(
                "exports: [{stream: a}], imports: [{stream: {account: B, subject: b}, to: x}]",
                "exports: [{stream: b}], imports: [{stream: {account: A, subject: a}, to: x}]",
            ),
            [],
        ),
        ("leafnodes {\n port: 1\n", [("MOM101", 1)]),
        ("a: }\n", [("MOM101", 1)]),
        ("leafnodes: [{]\n", [("MOM101", 1)]),
        ("P: 4222\nport: $P\n", []),
        ("server_name: a # b\n// c\nport: 4222 // there\n", []),
        ("cluster { name: x, routes = [ nats-route://a:6222, nats-route://b:6222 ] }\n", []),
        ('{"port": 4222}\n', []),
        ("accounts: [A, B]\n", []),
        ("foo: bar\nport: 4222\n", [("MOM813", 1)]),
    ],
)
def test_refusals_match_the_server(text: str, expected: list[tuple[str, int]], tmp_path: Path) -> None:
    native = read(text)
    assert [(problem.code, problem.span.start.line) for problem in native.problems] == expected
    server = program("nats-server")
    path = tmp_path / "n.conf"
    path.write_text(text)
    ran = subprocess.run(
        [server, "-t", "-c", str(path)], capture_output=True, text=True, check=False, timeout=HANG_SECONDS
    )
    assert (ran.returncode != 0) == bool(expected), ran.stderr


@pytest.mark.parametrize(
    ("source", "target", "expected"),
    [
        ("a.*", "b.*", ("a.", "b.")),
        ("a.foo", "c.foo", ("a.", "c.")),
        ("t.>", "x.t.>", ("", "x.")),
        ("a", "b", ("a", "b")),
        ("a.*", "b.$1", ("a.", "b.")),
        ("a.*.*", "b.$2.$1", None),
        ("*.a", "*.b", None),
    ],
)
def test_renaming(source: str, target: str, expected: tuple[str, str] | None) -> None:
    assert renaming(source, target) == expected


def test_subjects() -> None:
    assert covers("a.>", "a.b.c")
    assert not covers("a.>", "a")
    assert not covers("a.*", "a.>")
    assert covers("*.b", "a.b")
    assert collide("a.*", "*.b")
    assert collide("a.>", "a.*.c")
    assert not collide("a", "a.>")
    assert not collide("a.b", "a.c")


@pytest.mark.parametrize(
    "data",
    [
        b"{" * 100_000,
        b"a: [" * 50_000,
        b"a: " + b"x" * 3_000_000,
        b"\0\0\0",
        b"\xff\xfe\xfd",
        b"a: $a\nb: $c\nc: $b\n",
        b"include \n",
        b"include x\n" * 500,
        b"cluster: 3\ngateway: []\naccounts: {A: 1, B: []}\nleafnodes: {remotes: {url: [{}]}}\n",
        b"accounts { A { imports: [{stream: {account: [], subject: {}}}] exports: 3 users: x } }\n",
        b'a: "' + b"\\" * 100_001,
        b"(" * 1000,
    ],
)
def test_nothing_raises(data: bytes) -> None:
    files = MemoryFiles({"x": "include x\ninclude x\n"})
    native = read_config("nats", File("n.conf", data), ReaderContext("n.conf", files, {}))
    assert isinstance(native.settings, NatsServer)
    assert all(problem.code in ("MOM101", "MOM808", "MOM813", "MOM814", "MOM816") for problem in native.problems)


@pytest.mark.parametrize(
    ("denied", "subscribed", "goes_up"),
    [
        # Observed on nats-server 2.9.10: a leaf node's `deny_imports`, its clients' subscriptions, and which of
        # the subjects a.b, a.c and b reach the hub.
        ('["a.b"]', ["a.b", "a.c"], {"a.b", "a.c", "b"}),
        ('["a.b"]', ["a.>"], {"a.c", "b"}),
        ('["a.b"]', ["a.*"], {"a.c", "b"}),
        ('["a.b"]', ["*.*"], {"a.c", "b"}),
        ('["*.b"]', ["a.>"], {"a.b", "a.c", "b"}),
        ('["*.b"]', [">"], {"a.c", "b"}),
        ('["a.b", "b"]', ["a.>"], {"a.c"}),
        ('["a.>"]', ["a.>"], {"a.b", "a.c", "b"}),
        ('["a.*"]', ["a.>"], {"a.b", "a.c", "b"}),
        ('["*"]', [">"], {"a.b", "a.c", "b"}),
        ('["a.b"]', [], {"a.b", "a.c", "b"}),
    ],
)
def test_deny_imports_can_also_block_exports(
    denied: str, subscribed: list[str], goes_up: set[str], tmp_path: Path
) -> None:
    (tmp_path / "hub.conf").write_text('server_name: hub\nleafnodes { listen: "0.0.0.0:7422" }\n')
    remote = f'{{ url: "nats-leaf://hub.example", deny_imports: {denied} }}'
    (tmp_path / "spoke.conf").write_text(f"server_name: spoke\nleafnodes {{ remotes: [ {remote} ] }}\n")
    wanted = [f'{{at: spoke, filter: "{subject}"}}' for subject in subscribed]
    wanted += [f"{{at: hub, filter: {subject}}}" for subject in ("a.b", "a.c", "b")]
    published = [f"{{at: spoke, filter: {subject}}}" for subject in ("a.b", "a.c", "b")]
    manifest = tmp_path / "manifest.yaml"
    manifest.write_text(
        "momlint: 1\nbrokers: {hub: {config: hub.conf}, spoke: {config: spoke.conf, version: 2.9.10}}\n"
        f"subscriptions: [{', '.join(wanted)}]\npublications: [{', '.join(published)}]\n"
    )
    missed = {
        finding.witness.topic
        for finding in lint_files([str(manifest)], Options()).findings
        if finding.code == "MOM803" and finding.witness is not None and finding.witness.destination == "hub"
    }
    assert {"a.b", "a.c", "b"} - missed == goes_up


def test_a_closed_manifest_checks_every_url_of_a_remote(tmp_path: Path) -> None:
    urls = '["nats://hub.example:7422", "nats://else.example:7422"]'
    (tmp_path / "edge.conf").write_text(f"server_name: edge\nleafnodes {{ remotes: [ {{ urls: {urls} }} ] }}\n")
    (tmp_path / "hub.conf").write_text('server_name: hub\nleafnodes { listen: "0.0.0.0:7422" }\n')
    manifest = tmp_path / "estate.mom.yaml"
    manifest.write_text("momlint: 1\nclosed: true\nbrokers: {edge: {config: edge.conf}, hub: {config: hub.conf}}\n")
    found = [
        (finding.code, Path(finding.file).name, finding.span.start.line)
        for finding in lint_files([str(manifest)], Options()).findings
    ]
    assert found == [("MOM808", "edge.conf", 2)]
    manifest.write_text(manifest.read_text().replace("closed: true\n", ""))
    assert lint_files([str(manifest)], Options()).findings == []


@pytest.mark.parametrize("origin", ["one", "two"])
def test_a_cluster_imports_once_and_does_not_chain_imports(origin: str) -> None:
    """The expected deliveries were observed on nats-server 2.9.10."""
    accounts = f"accounts {{ A {{ {EXPORT} }}, B {{ {EXPORT}, {IMPORT_A} }}, C {{ {IMPORT_B} }} }}"
    text = f"cluster {{ port: 6222, routes: [nats://one:6222] }}\n{accounts}"
    _, arrived = copies(net_of_files({"one.conf": text, "two.conf": text}, "nats"), f"{origin}/A", "t.a")
    assert arrived == {(name, "t.a"): 1 for name in ("one/A", "two/A", "one/B", "two/B") if name != f"{origin}/A"}


def importing_cluster(imports: dict[str, str], manifest: str, folder: Path) -> Report:
    """Check a cluster whose servers have these imports in account B."""
    routes = ", ".join(f'"nats://{name}:6222"' for name in imports)
    exports = 'exports: [{stream: "t.>"}, {service: "t.>"}]'
    files = {
        f"{name}.conf": f"server_name: {name}\ncluster {{name: c, port: 6222, routes: [{routes}]}}\n"
        f"accounts {{A {{{exports}}}, B {{{text}}}}}\n"
        for name, text in imports.items()
    }
    write({**files, "topology.yaml": f"momlint: 1\ndeployment: .\n{manifest}"}, folder)
    return check(str(folder))


@pytest.mark.parametrize(("kind", "publisher", "subscriber"), [("stream", "A", "B"), ("service", "B", "A")])
def test_an_import_needs_no_third_server(kind: str, publisher: str, subscriber: str, tmp_path: Path) -> None:
    manifest = f"topics: {{t.>: {{publishers: [n2/{publisher}], subscribers: [n3/{subscriber}]}}}}\n"
    imports = dict.fromkeys(("n1", "n2", "n3"), IMPORT_A.replace("stream", kind))
    report = importing_cluster(imports, manifest + "failures: {tolerate: {brokers: 1}}", tmp_path)
    assert codes(report) == []
    assert verdict(report).startswith("Proved")


@pytest.mark.parametrize(
    ("kind", "declared_at", "expected"),
    [("stream", "n1", ["MOM803"]), ("stream", "n2", []), ("service", "n1", []), ("service", "n2", ["MOM803"])],
)
def test_only_one_server_applies_an_import(kind: str, declared_at: str, expected: list[str], tmp_path: Path) -> None:
    """`tests/brokers/test_nats_imports.py` confirms which server that is."""
    publisher, subscriber = "AB" if kind == "stream" else "BA"
    manifest = f"topics: {{t.>: {{publishers: [n1/{publisher}], subscribers: [n2/{subscriber}]}}}}"
    report = importing_cluster({"n1": "", "n2": "", declared_at: IMPORT_A.replace("stream", kind)}, manifest, tmp_path)
    assert [finding.code for finding in report.findings] == expected


@pytest.mark.parametrize(("subject", "expected"), [("t.a", 0), ("u.a", 2)])
def test_an_unused_import_is_reported_once_in_each_file(subject: str, expected: int, tmp_path: Path) -> None:
    manifest = f"publications: [{{at: n1/A, filter: {subject}}}]"
    report = importing_cluster(dict.fromkeys(("n1", "n2"), IMPORT_A), manifest, tmp_path)
    assert [finding.code for finding in report.findings].count("MOM805") == expected

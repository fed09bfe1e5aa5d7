"""Checks small real-world topologies for the expected rule and line, also after edits that keep their meaning."""

from __future__ import annotations

import re
import shutil
from pathlib import Path

import pytest

from momlint.checking import Options
from momlint.findings import Report, Severity
from tests.readers.products.field_cases import CASES, EXPECTED
from tests.support.checking import lint_files


def found(report: Report) -> list[tuple[str, str, int]]:
    assert report.failures == []
    return sorted(
        (finding.code, Path(finding.file).name, finding.span.start.line)
        for finding in report.findings
        if finding.severity is not Severity.NOTE
    )


@pytest.mark.parametrize("case", sorted(EXPECTED))
def test_verdict(case: str) -> None:
    files = [str(path) for path in sorted((CASES / case).iterdir())]
    assert found(lint_files(files, Options())) == EXPECTED[case]


def _crlf(text: str) -> str:
    return text.replace("\n", "\r\n")


def _commented(text: str) -> str:
    """Add comments without moving any setting. Mosquitto has no trailing comments."""
    return f"{text}\n\n" if text.startswith("{") else f"{text}\n# the end\n"


def _busy(text: str) -> str:
    if text.startswith("{"):
        users = '"users": [{"name": "u", "tags": ""}], "permissions": [], "topic_permissions": []'
        return f"{text.rstrip()[:-1].rstrip()}, {users}}}\n"
    if "vmq_bridge" in text:
        return text + "\nlog.console.level = info\nvmq_bridge.tcp.br0.restart_timeout = 10\n"
    if "listener" in text:
        return text + "\npersistence false\nmax_queued_messages 100\n"
    return text + "\nmax_payload: 100000\ndebug: false\n"


@pytest.mark.parametrize("change", [_crlf, _commented, _busy], ids=lambda change: change.__name__.strip("_"))
@pytest.mark.parametrize("case", sorted(EXPECTED))
@pytest.mark.sample(24)
def test_equivalent_files_give_the_same_findings(case: str, change: object, tmp_path: Path) -> None:
    for path in (CASES / case).iterdir():
        text = change(path.read_text())  # type: ignore[operator]
        (tmp_path / path.name).write_text(text, newline="")
    files = [str(path) for path in sorted(tmp_path.iterdir(), reverse=True)]
    assert found(lint_files(files, Options())) == EXPECTED[case]


@pytest.mark.parametrize("case", sorted(EXPECTED))
def test_an_added_line_moves_findings_by_one(case: str, tmp_path: Path) -> None:
    """The added line is a comment, or a blank line if the format has no comments."""
    for path in (CASES / case).iterdir():
        text = path.read_text()
        (tmp_path / path.name).write_text("\n" + text if text.startswith("{") else "# Broker of site 7.\n" + text)
    files = [str(path) for path in sorted(tmp_path.iterdir())]
    moved = [(code, file, line + 1) for code, file, line in EXPECTED[case]]
    assert found(lint_files(files, Options())) == moved


@pytest.mark.parametrize("case", sorted(EXPECTED))
def test_renamed_brokers_give_the_same_findings(case: str, tmp_path: Path) -> None:
    """Every file and address is renamed, in the same sort order."""
    files = {path.name: path.read_text() for path in sorted((CASES / case).iterdir())}
    names = {name.partition(".")[0]: f"k-{number}" for number, name in enumerate(files)}
    hosts = re.compile(rf"\b({'|'.join(map(re.escape, names))})(?=\.example)")
    called = {name: names[name.partition(".")[0]] + name[len(name.partition(".")[0]) :] for name in files}
    for name, text in files.items():
        changed = hosts.sub(lambda match: names[match[1]], text)
        changed = re.sub(
            r"^(server_name: )(\S+)",
            lambda match: match[1] + names.get(match[2], match[2]),
            changed,
            flags=re.MULTILINE,
        )
        (tmp_path / called[name]).write_text(changed)
    expected = sorted((code, called[file], line) for code, file, line in EXPECTED[case])
    assert found(lint_files([str(path) for path in sorted(tmp_path.iterdir())], Options())) == expected


def test_folders_give_names_to_brokers(tmp_path: Path) -> None:
    """A ``mosquitto.conf`` takes its broker's name from its folder."""
    for name in ("north", "south"):
        (tmp_path / name).mkdir()
        shutil.copy(CASES / "01-mosq-mutual-both-loop" / f"{name}.conf", tmp_path / name / "mosquitto.conf")
    files = [str(tmp_path / name / "mosquitto.conf") for name in ("south", "north")]
    report = lint_files(files, Options())
    assert [(finding.code, finding.file) for finding in report.findings if finding.severity is Severity.ERROR] == [
        ("MOM801", files[0])
    ]
    (finding,) = report.findings
    assert finding.witness is not None
    assert finding.witness.walk == ("north", "south", "north")


def test_a_fault_in_one_bridge_leaves_the_others(tmp_path: Path) -> None:
    for path in (CASES / "01-mosq-mutual-both-loop").iterdir():
        (tmp_path / path.name).write_text(path.read_text() + "connection odd\naddress else.example\ntopic # sideways\n")
    files = [str(path) for path in sorted(tmp_path.iterdir())]
    assert found(lint_files(files, Options())) == [
        ("MOM801", "south.conf", 7),
        ("MOM813", "north.conf", 10),
        ("MOM813", "south.conf", 10),
    ]


def test_an_ignore_comment_suppresses_a_finding(tmp_path: Path) -> None:
    for path in (CASES / "01-mosq-mutual-both-loop").iterdir():
        text = re.sub("^topic", "# momlint: ignore[MOM801] on purpose\ntopic", path.read_text(), flags=re.MULTILINE)
        (tmp_path / path.name).write_text(text)
    files = [str(path) for path in sorted(tmp_path.iterdir())]
    report = lint_files(files, Options())
    # The loop is reported in one file, so the comment in the other is unused.
    assert [(finding.code, Path(finding.file).name, finding.span.start.line) for finding in report.findings] == [
        ("MOM109", "north.conf", 7)
    ]


def test_files_in_a_manifest_are_not_checked_separately(tmp_path: Path) -> None:
    """A file that a manifest lists is checked only as part of it, under the manifest's broker name."""
    for path in (CASES / "01-mosq-mutual-both-loop").iterdir():
        shutil.copy(path, tmp_path / path.name)
    manifest = tmp_path / "manifest.yaml"
    manifest.write_text(
        "momlint: 1\nclosed: true\nbrokers:\n"
        "  one: {config: north.conf, kind: mosquitto, hosts: [north.example]}\n"
        '  two: {config: south.conf, hosts: ["south.example:1883"]}\n'
    )
    files = [str(tmp_path / name) for name in ("north.conf", "south.conf", "manifest.yaml")]
    report = lint_files(files, Options())
    (finding,) = report.findings
    assert (finding.code, Path(finding.file).name, finding.span.start.line) == ("MOM801", "south.conf", 7)
    assert finding.witness is not None
    assert finding.witness.walk == ("one", "two", "one")


def test_a_closed_manifest_rejects_unknown_addresses(tmp_path: Path) -> None:
    shutil.copy(CASES / "01-mosq-mutual-both-loop" / "north.conf", tmp_path / "edge.conf")
    manifest = tmp_path / "manifest.yaml"
    manifest.write_text("momlint: 1\nclosed: true\nbrokers: {edge: {config: edge.conf}}\n")
    assert ("MOM808", "edge.conf", 5) in found(lint_files([str(manifest)], Options()))


def test_a_manifest_with_a_missing_file(tmp_path: Path) -> None:
    manifest = tmp_path / "manifest.yaml"
    manifest.write_text("momlint: 1\nbrokers:\n  a: {config: gone.conf}\n  b: {config: ../../etc/passwd}\n")
    assert found(lint_files([str(manifest)], Options()))[:2] == [
        ("MOM102", "manifest.yaml", 3),
        ("MOM102", "manifest.yaml", 4),
    ]


@pytest.mark.parametrize("case", sorted(EXPECTED))
def test_import_gives_the_same_codes(case: str, tmp_path: Path) -> None:
    from momlint.cli.converting.importing import import_files

    files = [str(path) for path in sorted((CASES / case).iterdir())]
    topology = tmp_path / "imported.yaml"
    import_files(files, None, None, str(topology), force=True)
    assert [code for code, _, _ in found(lint_files([str(topology)], Options()))] == [
        expected[0] for expected in EXPECTED[case]
    ]
    # The imported topology names each source file, and the line of each finding that no link shows.
    told_by_files = {"MOM808", "MOM810", "MOM811", "MOM813"}
    for code, file, line in EXPECTED[case]:
        assert (f"{file}:{line}:" if code in told_by_files else f"{file}:") in topology.read_text()


def test_import_keeps_findings_that_span_files(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    from momlint.cli.converting.importing import import_files

    (tmp_path / "hub.conf").write_text("listener 1883\n")
    for name in ("a", "b"):
        (tmp_path / f"{name}.conf").write_text(
            f"listener 1883\nconnection {name}\naddress hub.example\nremote_clientid same\ntopic {name} out\n"
        )
    import_files([str(tmp_path / f"{name}.conf") for name in ("a", "b", "hub")], None, None, None)
    captured = capsys.readouterr()
    assert re.search(r'\{code: MOM809, at: ".*b\.conf:4:17", message: ', captured.out)
    assert "b.conf:4:17: MOM809" in captured.err


@pytest.mark.slow
def test_fleet_gives_the_same_findings(tmp_path: Path) -> None:
    from momlint.run.workers.pool import Serial
    from tests.support.checking import check_files

    paths = [
        str(path)
        for case in ("01-mosq-mutual-both-loop", "45-nats-leaf-clusters-with-same-name")
        for path in sorted((CASES / case).iterdir())
    ]
    alone = lint_files(paths, Options())
    spread = check_files(paths, Options(), Serial())
    assert spread.findings == alone.findings
    assert spread.summary == alone.summary


@pytest.mark.parametrize(
    ("entry", "is_told"),
    [
        ("{code: MOM801}", False),
        ("{code: MOM8, file: south.conf}", False),
        ("{code: MOM801, file: north.conf}", True),
        ("{code: MOM802}", True),
        ('{code: MOM801, file: ./south.conf, about: "# both"}', False),
        ("{code: MOM801, about: elsewhere}", True),
    ],
)
def test_a_manifest_can_ignore_findings(entry: str, is_told: bool, tmp_path: Path) -> None:
    for path in (CASES / "01-mosq-mutual-both-loop").iterdir():
        shutil.copy(path, tmp_path / path.name)
    manifest = tmp_path / "manifest.yaml"
    brokers = "{north: {config: north.conf}, south: {config: south.conf}}"
    manifest.write_text(f"momlint: 1\nbrokers: {brokers}\nignore: [{entry}]\n")
    assert bool(found(lint_files([str(manifest)], Options()))) == is_told


@pytest.mark.parametrize("family", ["mosquitto", "nats"])
@pytest.mark.slow
def test_further_addresses_are_alternatives(family: str, tmp_path: Path) -> None:
    """A failover address causes no duplicates and removes the single point of failure."""
    if family == "mosquitto":
        first, second = "address hub-1.example", "address hub-1.example hub-2.example:1883"
        (tmp_path / "edge.conf").write_text(f"listener 1883\nconnection up\n{second}\ntopic # both 1\n")
        for name in ("hub-1", "hub-2"):
            (tmp_path / f"{name}.conf").write_text(
                "listener 1883\nconnection cloud\naddress cloud.example\ntopic # both 1\n"
            )
        (tmp_path / "cloud.conf").write_text("listener 1883\n")
    else:
        first, second = (
            'urls: ["nats://hub-1.example:7422"]',
            'urls: ["nats://hub-1.example:7422", "nats://hub-2.example"]',
        )
        (tmp_path / "edge.conf").write_text(f"server_name: edge\nleafnodes {{ remotes: [ {{ {second} }} ] }}\n")
        for name in ("hub-1", "hub-2"):
            remote = '{ url: "nats://cloud.example" }'
            (tmp_path / f"{name}.conf").write_text(
                f'server_name: {name}\nleafnodes {{ listen: "0.0.0.0:7422", remotes: [ {remote} ] }}\n'
            )
        (tmp_path / "cloud.conf").write_text('server_name: cloud\nleafnodes { listen: "0.0.0.0:7422" }\n')
    names = ("cloud", "edge", "hub-1", "hub-2")
    brokers = ", ".join(f"{name}: {{config: {name}.conf}}" for name in names)
    manifest = tmp_path / "manifest.yaml"
    manifest.write_text(
        f"momlint: 1\nbrokers: {{{brokers}}}\npublications: [{{at: edge, filter: x}}]\n"
        "subscriptions: [{at: cloud, filter: x}]\nfailures: {tolerate: {brokers: 1}}\n"
    )
    assert [code for code, *_ in found(lint_files([str(manifest)], Options()))] == []
    edge = tmp_path / "edge.conf"
    edge.write_text(edge.read_text().replace(second, first))
    report = lint_files([str(manifest)], Options())
    assert [code for code, *_ in found(report)] == ["MOM502"]
    assert [finding.witness.cut for finding in report.findings if finding.code == "MOM502" and finding.witness] == [
        ("hub-1",)
    ]


def test_a_closed_manifest_rejects_unknown_failover_addresses(tmp_path: Path) -> None:
    (tmp_path / "edge.conf").write_text("listener 1883\nconnection up\naddress hub.example else.example\ntopic # out\n")
    (tmp_path / "hub.conf").write_text("listener 1883\n")
    manifest = tmp_path / "manifest.yaml"
    manifest.write_text("momlint: 1\nclosed: true\nbrokers: {edge: {config: edge.conf}, hub: {config: hub.conf}}\n")
    assert found(lint_files([str(manifest)], Options())) == [("MOM808", "edge.conf", 3)]

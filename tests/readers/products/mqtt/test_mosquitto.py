"""Tests the links and errors of the Mosquitto reader. A real Mosquitto confirms the refusals."""

from __future__ import annotations

from pathlib import Path

import pytest

from momlint.model.network.broker import Broker, BrokerView
from momlint.model.network.model import Filter
from momlint.readers.products.context import ReaderContext
from momlint.readers.products.reading import read_config
from momlint.source.files import File
from tests.brokers.processes import program, refusal
from tests.readers.products.memory_files import MemoryFiles, read_bytes
from tests.support.ports import free_ports


def read(text: str) -> Broker:
    return read_bytes("mosquitto", text.encode(), "edge/mosquitto.conf")


def passes(broker: BrokerView) -> list[tuple[str, list[tuple[str, str, str]]]]:
    return [(link.id, [entry[:3] for entry in link.filters]) for link in broker.routes]


def codes(broker: BrokerView) -> list[tuple[str, int, int]]:
    return [(problem.code, problem.span.start.line, problem.span.start.column) for problem in broker.problems]


def test_direction_both_gives_two_links() -> None:
    broker = read("connection up\naddress hub.example\ntopic sensors/# both 1 local/ remote/\n")
    assert passes(broker) == [
        ("up.out", [("local/sensors/#", "local/", "remote/")]),
        ("up.in", [("remote/sensors/#", "remote/", "local/")]),
    ]
    assert {
        (link.remote.addresses[0].host, link.remote.addresses[0].port, link.connection) for link in broker.routes
    } == {("hub.example", 1883, "up")}
    assert broker.problems == ()


def test_default_direction_is_out_and_two_quotes_are_empty() -> None:
    broker = read('connection up\naddress hub.example\ntopic a/b\ntopic "" out 0 here there\ntopic c out 0 "" p/\n')
    assert passes(broker) == [("up.out", [("here", "here", "there"), ("c", "", "p/"), ("a/b", "", "")])]


def test_lines_that_rename_go_first_and_keep_their_order() -> None:
    broker = read("connection up\naddress h\ntopic # out\ntopic a/# out 0 p/ q/\ntopic a/b out 0 r/ s/\n")
    assert [entry[0] for entry in passes(broker)[0][1]] == ["p/a/#", "r/a/b", "#"]
    assert isinstance(broker.routes[0].filters[0], Filter)
    # The link is located at its first line in the file.
    assert broker.routes[0].at.span.start.line == 3


def test_columns_count_characters() -> None:
    broker = read("# grüße\r\nconnection bäh\r\n  address hub.example:1883\r\n  topic ü/# in 2 # comment\r\n")
    link = broker.routes[0]
    assert (link.at.line, link.at.column, link.at.end_column) == (3, 2, 16)
    assert (link.remote.addresses[0].at.line, link.remote.addresses[0].at.column) == (2, 10)


@pytest.mark.parametrize(
    ("lines", "expected"),
    [
        ("topic # out", [("MOM813", 3, 1)]),
        ("connection x\ntopic # out", [("MOM813", 3, 1)]),
        ("connection x\naddress a:1", [("MOM813", 3, 1)]),
        ("connection\naddress a:1\ntopic # out", [("MOM813", 3, 1)]),
        ("connection x\naddress a:1\ntopic # up", [("MOM813", 5, 9)]),
        ("connection x\naddress a:1\ntopic # out 3", [("MOM813", 5, 13)]),
        ('connection x\naddress a:1\ntopic "" out', [("MOM813", 5, 1)]),
        ('connection x\naddress a:1\ntopic "" out 0 "" b', [("MOM813", 5, 1)]),
        ("connection x\naddress a:1\ntopic a out 0 p+/ q/", [("MOM813", 5, 1)]),
        ("connection x\naddress a:1\ntopic # out 0 p q/", [("MOM813", 5, 1)]),
        ("connection x\naddress a:1\ntopic # in 0 p/ q", [("MOM813", 5, 1)]),
        ("connection x\naddress a:99999\ntopic #", [("MOM813", 4, 9)]),
        ("connection x\naddress a:b\ntopic #", [("MOM813", 4, 9)]),
        ("connection x\naddress a:1\naddress b:1\ntopic #", [("MOM813", 5, 1)]),
        ("connection x\naddress a:1\ntopic #\nconnection x\naddress b:1\ntopic a", [("MOM813", 6, 1)]),
        (
            "connection x\naddress a:1\ntopic #\nremote_clientid m\n"
            "connection y\naddress b:1\ntopic a\nremote_clientid m",
            [("MOM813", 10, 17)],
        ),
        ("connection x\naddress a:1\ntopic #\nbridge_foo 1", [("MOM814", 6, 1)]),
        ("connection x\naddress a:1\ntopic #\nbridge_protocol_version mqttv5", [("MOM813", 6, 25)]),
        ("connection x\naddress a:1\ntopic #\ntry_private no", [("MOM813", 6, 13)]),
        ("connection x\naddress a:1\ntopic #\nstart_type manual", [("MOM813", 6, 12)]),
        ("connection x\naddress a:1, b:2;\ntopic #", []),
        ("remote_username x", [("MOM813", 3, 1)]),
        ("connection x\naddress a:1 # see: wiki\ntopic #", []),
        ("connection x\naddress a:1 b:2\ntopic # BOTH 0", []),
        ("connection x\naddresses a:1\ntopic # out # why not\ntopic a in 0 # so", []),
        ("connection x\naddress [::1]:1883\ntopic # out 0 a/ b/ c/", []),
        ("  connection x\n  address a:1\n  topic #", []),
        ("connection x y\naddress a:1\ntopic a/+/b out 0 p q/", []),
    ],
)
@pytest.mark.slow
def test_refusals_match_mosquitto(lines: str, expected: list[tuple[str, int, int]], tmp_path: Path) -> None:
    """The real broker gets loopback addresses, so that it needs no DNS."""
    (port,) = free_ports(1)
    head = f"listener {port} 127.0.0.1\nallow_anonymous true\n"
    assert codes(read(head + lines + "\n")) == expected
    mosquitto = program("mosquitto")
    asked = lines.replace(" a:", " 127.0.0.1:").replace(" b:", " 127.0.0.2:")
    said = refusal([mosquitto, "-c"], head + asked + "\n", tmp_path)
    refused = said is not None and "Error" in said
    assert refused == bool(expected), said


def test_one_fault_leaves_the_other_bridges() -> None:
    broker = read("connection a\naddress x\ntopic # out 9\ntopic b out\nconnection c\naddress y\ntopic # in\n")
    assert codes(broker) == [("MOM813", 3, 13)]
    assert passes(broker) == [("a.out", [("b", "", "")]), ("c.in", [("#", "", "")])]


def test_a_port_after_a_space_is_a_host() -> None:
    broker = read("connection up\naddress hub.example 1883\ntopic # out\n")
    assert codes(broker) == [("MOM808", 2, 21)]
    assert [address.host for address in broker.routes[0].remote.addresses] == ["hub.example"]


def test_included_folder_is_part_of_the_broker() -> None:
    files = MemoryFiles({"/etc/conf.d/up.conf": "connection up\naddress hub\ntopic # out\n"})
    main = File("m.conf", b"listener 1884 10.0.0.7\ninclude_dir /etc/conf.d\n")
    broker = read_config("mosquitto", main, ReaderContext("m.conf", files, {}))
    assert [(link.id, link.at.text, link.at.line) for link in broker.routes] == [("up.out", 1, 2)]
    assert (broker.ports, broker.nodes[0].hosts) == ({1884}, {"10.0.0.7"})


@pytest.mark.parametrize(
    "data",
    [
        b"",
        b"\0" * 100,
        b"\xff\xfe\xfd connection x",
        b"connection " + b"x" * 5_000_000 + b"\naddress a\ntopic # out\n",
        b"connection x\naddress " + b"a:1 " * 300_000 + b"\ntopic #\n",
        b"topic\nconnection\naddress\nlistener\nremote_clientid\n" * 2000,
        "connection \ud800\n".encode("utf-8", "surrogatepass"),
        b"connection x\naddress h\ntopic " + b"a/" * 200_000 + b"# out\n",
        b"listener 99999999999999999999999999\nport x\nlistener \xc2\xb2\n",
    ],
)
@pytest.mark.slow
@pytest.mark.sample(2)
def test_nothing_raises(data: bytes) -> None:
    broker = read_bytes("mosquitto", data, "x.conf")
    assert all(problem.code in ("MOM101", "MOM808", "MOM813", "MOM814") for problem in broker.problems)


@pytest.mark.parametrize("line", ["topic a/#  sideways", "  topic   a/# out  7 ", 'topic "a b" out 7 # note'])
def test_a_word_has_the_same_location_in_a_plain_file_and_a_template(line: str) -> None:
    text = f"connection up\naddress hub:1883\n{line}\n"
    plain, template = (read(text + last) for last in ("", "remote_password ${SECRET}\n"))
    assert plain.problems
    assert [problem.span for problem in plain.problems] == [problem.span for problem in template.problems]

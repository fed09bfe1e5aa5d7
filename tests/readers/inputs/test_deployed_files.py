"""Tests which files count as brokers: vendored copies, symbolic links, alternatives and unloaded files."""

from itertools import product
from pathlib import Path

import pytest
import yaml

from momlint.cli import main
from tests.support.repositories import check, codes, inspect, mosquitto, verdict, write

pytestmark = pytest.mark.usefixtures("repository")

PAIR = {"edge/mosquitto.conf": mosquitto("hub"), "hub/mosquitto.conf": mosquitto()}
BRIDGE = "connection up\naddress cloud.example\ntry_private false\ntopic t/# both\n"


@pytest.mark.parametrize(
    ("folder", "marker", "expected"),
    [
        ("vendor", "go.mod", "Proved"),
        ("app/vendor", "app/vendor/autoload.php", "Proved"),
        ("deps", "mix.exs", "Proved"),
        ("target", "Cargo.toml", "Proved"),
        ("out/target", "out/target/.rustc_info.json", "Proved"),
        ("target", "source/README", "Incomplete"),
        ("bower_components", "README", "Proved"),
        ("vendor", "README", "Incomplete"),
        ("deps", "go.mod", "Incomplete"),
    ],
)
def test_a_search_skips_the_copies_of_a_package_manager(folder, marker, expected):
    write({**PAIR, marker: "", f"{folder}/lib/mosquitto.conf": mosquitto("${PEER}")})
    assert verdict(check()).startswith(expected)
    assert verdict(check(folder)).startswith("Incomplete")


@pytest.mark.parametrize("target", ["../outside", "/nonexistent/file"])
def test_a_yaml_link_out_of_the_root_is_a_gap_that_fails_no_broker_file(target):
    write({**PAIR, "../outside": mosquitto("edge")})
    Path("values.yaml").symlink_to(target)
    assert main(["check", "--engine", "graph"]) == 0
    assert main(["check", "--strict", "--engine", "graph"]) == 3


@pytest.mark.parametrize(
    ("name", "target"),
    [
        *product(["settings.json", "nightly.cfg", "run.sh"], ["../outside", "missing", "/nonexistent/file"]),
        ("values.yaml", "missing"),
    ],
)
def test_an_unrelated_link_is_silent(name, target, capsys):
    write({**PAIR, "../outside": mosquitto("edge")})
    Path(name).symlink_to(target)
    assert main(["check", "--strict", "--engine", "graph"]) == 0
    assert capsys.readouterr().err == ""


@pytest.mark.parametrize("name", ["hub.conf", "site/mosquitto.conf", "edge/conf.d/more.conf"])
def test_a_link_that_a_broker_uses_is_a_gap(name):
    edge = "include_dir conf.d\n" + mosquitto("hub")
    write({"edge/mosquitto.conf": edge, "edge/conf.d/empty.conf": "", "site/README": "", "../outside": BRIDGE})
    Path(name).symlink_to(Path("../outside").resolve())
    report = check()
    assert (codes(report), report.failures, verdict(report)[:10]) == (["MOM816 note"], [], "Incomplete")


def nats(port, peer, more="", host="127.0.0.1"):
    routes = f"routes: [nats-route://127.0.0.1:{peer}]"
    return f"listen: {host}:{port - 2000}\ncluster {{\n name: c\n listen: {host}:{port}\n {more}\n {routes}\n}}\n"


TLS = 'tls { cert_file: "a.pem", key_file: "a.key" }'


@pytest.mark.parametrize("host", ["127.0.0.1", "0.0.0.0"])
@pytest.mark.parametrize(
    "names", [("a", "a_tls", "a_quota", "b", "b_tls"), ("plain", "locked", "limited", "second", "second-secure")]
)
@pytest.mark.slow
def test_files_that_bind_one_port_are_alternatives(names, host):
    settings = [(6311, 6312, ""), (6311, 6312, TLS), (6311, 6312, ""), (6312, 6311, ""), (6312, 6311, TLS)]
    write({f"{name}.conf": nats(*own, host=host) for name, own in zip(names, settings, strict=True)})
    assert codes(check()) == []
    groups = [{broker["name"] for broker in deployment["brokers"]} for deployment in inspect()]
    assert {len(group) for group in groups} == {2}
    assert len({file["file"] for deployment in inspect() for file in deployment["inputs"]}) == len(names)


def test_a_fault_between_matching_alternatives_is_reported():
    write({"a.conf": nats(6311, 6312), "a_quota.conf": nats(6311, 6312), "b.conf": nats(6312, 6311, TLS)})
    assert "MOM808 warning" in codes(check())


@pytest.mark.parametrize(("host", "expected"), [("127.0.0.1", ["MOM809 error"]), ("10.0.0.5", [])])
def test_each_machine_has_its_own_loopback_address(host, expected):
    text = f"listener 1883 {host}\nconnection up\naddress hub\nclientid same\ntopic t/# out\n"
    write({"barn.conf": text, "shed.conf": text.replace("t/#", "u/#"), "hub.conf": mosquitto()})
    assert [code for code in codes(check()) if code.startswith("MOM809")] == expected


def compose(*volumes, **more):
    return yaml.safe_dump({"services": {"kiosk": {"image": "eclipse-mosquitto:2", "volumes": [*volumes], **more}}})


def test_a_fragment_that_nothing_includes_is_no_broker():
    write({"compose.yaml": compose("./conf:/mosquitto/config"), "conf/mosquitto.conf": mosquitto()})
    write({"conf/conf.d/up.conf": "# uplink\n" + BRIDGE})
    report = check()
    (finding,) = report.findings
    assert (finding.code, finding.file, finding.span.start.line) == ("MOM805", "conf/conf.d/up.conf", 2)
    assert (report.summary.brokers, report.summary.links) == (1, 0)
    write({"conf/mosquitto.conf": "include_dir /mosquitto/config/conf.d\n" + mosquitto()})
    assert codes(check()) == ["MOM804 warning"]


def test_an_embedded_fragment_that_nothing_includes_is_reported():
    mounts = [{"source": "up", "target": "/mosquitto/config/conf.d/up.conf"}]
    project = compose("./mosquitto.conf:/mosquitto/config/mosquitto.conf", configs=mounts)
    write({"compose.yaml": project + yaml.safe_dump({"configs": {"up": {"content": BRIDGE}}})})
    write({"mosquitto.conf": mosquitto()})
    assert [(finding.code, finding.file) for finding in check().findings] == [("MOM805", "compose.yaml")]


def test_a_fragment_that_a_start_script_may_load_gets_no_warning():
    write({"compose.yaml": compose("./conf:/mosquitto/config", entrypoint=["/start.sh"])})
    write({"conf/mosquitto.conf": mosquitto(), "conf/conf.d/up.conf": BRIDGE})
    assert "MOM805 warning" not in codes(check())


def test_linked_files_in_a_mounted_folder_remain_brokers():
    write({"compose.yaml": compose("./conf:/mosquitto/config"), "conf/mosquitto.conf": mosquitto()})
    write({"conf/left.conf": mosquitto("right"), "conf/right.conf": mosquitto("left")})
    assert codes(check()) == ["MOM801 error"]


def test_a_complete_file_with_an_unknown_address_remains_a_broker():
    write({"compose.yaml": compose("./conf:/mosquitto/config"), "conf/mosquitto.conf": mosquitto()})
    write({"conf/laptop.conf": mosquitto("${HUB}")})
    assert codes(check()) == ["MOM816 note"]

"""Mosquitto exits on a faulty line of its ACL file. A real broker confirms each line."""

import pytest

from momlint import Status
from tests.brokers.edits.comparison import alarms, check_texts
from tests.brokers.processes import program, refusal, running
from tests.support.ports import free_ports

REFUSED = {
    "topic wirte doors/#": "wirte",
    "pattern Read doors/%u": "Read",
    "topic front doors/#": "front",
    "topic heat/# # the boiler": "heat/#",
    "topic read heat/# # the boiler": "heat/# # the boiler",
    "topic read doors/#/open": "doors/#/open",
    "topic": "topic",
    "user": "user",
    "topic\tread doors": "topic\tread",
    "  # doors": "#",
}
ACCEPTED = (
    "topic doors/#",
    "topic write front doors/#",
    "  topic  deny  doors",
    "user a b",
    "# topic x y",
    "topic read",
)
SHARED = "listener 1883\nallow_anonymous true\nacl_file /mosquitto/config/acl\n"
PER_LISTENER = (
    "per_listener_settings true\nlistener 1883\nallow_anonymous true\nlistener 1884\nacl_file /mosquitto/config/acl\n"
)


def report_with(line, config=SHARED, version="2.0.11", first_line="topic readwrite heat/#"):
    volumes = "volumes: ['./{}:/mosquitto/config']"
    return check_texts(
        {
            "compose.yaml": "services:\n"
            f"  plant: {{image: 'eclipse-mosquitto:{version}', {volumes.format('plant')}}}\n"
            f"  boiler: {{image: 'eclipse-mosquitto:2.0.11', {volumes.format('boiler')}}}\n",
            "plant/mosquitto.conf": config,
            "plant/acl": f"{first_line}\n{line}\n",
            "boiler/mosquitto.conf": "listener 1883\nconnection up\naddress plant:1883\ntopic heat/# out 1\n",
            "topology.yaml": "momlint: 1\ndeployment: .\n"
            "topics:\n  heat/#: {publishers: [boiler], subscribers: [plant]}\n",
        }
    )


@pytest.mark.parametrize("config", [SHARED, PER_LISTENER], ids=["shared", "per-listener"])
@pytest.mark.parametrize("line", REFUSED)
def test_a_refused_line_is_one_error_at_its_word(line, config):
    report = report_with(line, config)
    (finding,) = alarms(report)
    start, end = finding.span
    assert (finding.file.rpartition("/")[2], start.line) == ("acl", 2)
    assert "Mosquitto exits" in finding.message
    assert line[start.column - 1 : end.column - 1] == REFUSED[line]
    assert report.verdict.status is Status.FAILED


@pytest.mark.parametrize("line", ACCEPTED)
def test_an_accepted_line_is_proved(line):
    report = report_with(line)
    assert (report.verdict.status, alarms(report)) == (Status.PROVED, [])


def test_a_misspelt_line_that_a_bridge_needs_is_one_error():
    assert [finding.code for finding in alarms(report_with("topic wirte heat/#", first_line=""))] == ["MOM835"]


def test_deny_needs_version_2():
    (finding,) = alarms(report_with("topic deny doors", version="1.6.15"))
    assert "`deny` needs Mosquitto 2" in finding.message


def test_a_placeholder_may_be_an_access_type():
    assert "MOM835" not in {finding.code for finding in report_with("topic ${ACCESS} doors").findings}


@pytest.mark.slow
@pytest.mark.parametrize("line", [*REFUSED, "\n".join(ACCEPTED)])
def test_a_real_broker_agrees(line, tmp_path):
    (port,) = free_ports(1)
    (tmp_path / "acl").write_text(f"{line}\n")
    config = f"user root\nlistener {port} 127.0.0.1\nacl_file {tmp_path}/acl\n"
    command = [program("mosquitto"), "-c"]
    if line in REFUSED:
        assert "Error opening acl file" in refusal(command, config, tmp_path, seconds=30)
        return
    with running(command, {"plant": config}, {"plant": port}, tmp_path) as logs:
        assert "Error" not in logs["plant"].read_text()

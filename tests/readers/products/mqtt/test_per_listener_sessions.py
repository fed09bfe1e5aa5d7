"""With ``per_listener_settings true``, Mosquitto 2.0.12 to 2.0.22 queues nothing for a disconnected client.

`tests/brokers/test_mosquitto_outages.py` compares the installed release with momlint.
"""

import pytest

from momlint import Status
from tests.brokers.edits.comparison import alarms, check_texts

LISTENER = "listener 1883\nallow_anonymous true\n"
BRIDGE = "connection up\nremote_clientid lodge-1\naddress tower:1883\ntopic bell in 1\ntopic knock out 1\n"
PULLED = "bell: {publishers: [tower], subscribers: [lodge], durable: true}"
PUSHED = "knock: {publishers: [lodge], subscribers: [tower], durable: true}"
SUBSCRIBED = "knock: {publishers: [lodge], subscribers: [{client: porter}], durable: true}"


def report_on(requirement, version, value="true"):
    broker = "{{image: 'eclipse-mosquitto:{}', volumes: ['./{}.conf:/mosquitto/config/mosquitto.conf']}}"
    switch = f"per_listener_settings {value}\n"
    return check_texts(
        {
            "compose.yaml": "services:\n"
            f"  tower: {broker.format(version, 'tower')}\n"
            f"  lodge: {broker.format(version, 'lodge')}\n"
            "  porter: {image: porter, environment: {MQTT_URL: 'mqtt://tower:1883', MQTT_CLEAN_SESSION: 'false'}}\n",
            "tower.conf": switch + LISTENER,
            "lodge.conf": switch + LISTENER + BRIDGE,
            "topology.yaml": f"momlint: 1\ndeployment: .\ntopics:\n  {requirement}\n",
        }
    )


@pytest.mark.parametrize("version", ["2.0.12", "2.0.22-openssl"])
@pytest.mark.parametrize("requirement", [PULLED, SUBSCRIBED], ids=["bridge", "client"])
def test_an_affected_release_loses_the_messages_of_an_absent_client(requirement, version):
    (finding,) = alarms(report_on(requirement, version))
    assert (finding.code, finding.file.rpartition("/")[2], finding.span.start.line) == ("MOM820", "tower.conf", 1)


@pytest.mark.parametrize(
    ("requirement", "version", "value"),
    [
        (PULLED, "2.0.11", "true"),
        (PULLED, "2.0.23", "true"),
        (PULLED, "2", "true"),
        (PULLED, "1.6", "true"),
        (PULLED, "2.0.20", "false"),
        (PUSHED, "2.0.20", "true"),
        (SUBSCRIBED, "2.1.2", "true"),
    ],
)
def test_other_releases_and_the_backlog_of_a_bridge_keep_messages(requirement, version, value):
    report = report_on(requirement, version, value)
    assert (report.verdict.status, alarms(report)) == (Status.PROVED, [])


def test_a_tag_without_a_patch_release_leaves_a_bridge_open():
    assert report_on(PULLED, "2.0").verdict.status is Status.INCOMPLETE


@pytest.mark.parametrize(("version", "is_assumed"), [("2.0", True), ("2.1", False)])
def test_a_tag_without_a_patch_release_makes_the_session_of_a_client_an_assumption(version, is_assumed):
    verdict = report_on(SUBSCRIBED, version).verdict
    assert (verdict.status, "client-session" in dict(verdict.assumptions)) == (Status.PROVED, is_assumed)


@pytest.mark.slow
@pytest.mark.parametrize(
    "requirement", ["bell: {publishers: [tower]", "knock: {publishers: [lodge]"], ids=["in", "own"]
)
@pytest.mark.parametrize(
    ("version", "status"), [("2.0.20", Status.FAILED), ("2.0", Status.INCOMPLETE), ("2.1.2", Status.PROVED)]
)
def test_a_restart_disconnects_the_subscribers(requirement, version, status):
    """Mosquitto 2.0.20 delivered none of five messages that its bridge fetched before the subscriber returned."""
    stored = "persistence true\npersistence_location /mosquitto/data/\n"
    volumes = "['./{0}.conf:/mosquitto/config/mosquitto.conf', './{0}:/mosquitto/data']"
    services = "".join(
        f"  {name}: {{image: 'eclipse-mosquitto:{version}', hostname: {name}, volumes: {volumes.format(name)}}}\n"
        for name in ("tower", "lodge")
    )
    topics = f"topics:\n  {requirement}, subscribers: [lodge], durable: true}}\n"
    report = check_texts(
        {
            "compose.yaml": f"services:\n{services}",
            "tower.conf": stored + LISTENER,
            "lodge.conf": f"per_listener_settings true\n{stored}{LISTENER}{BRIDGE}",
            "topology.yaml": f"momlint: 1\ndeployment: .\n{topics}failures: {{tolerate: {{restarts: 1}}}}\n",
        }
    )
    assert report.verdict.status is status
    assert [finding.code for finding in alarms(report)] == ["MOM836"] * (status is Status.FAILED)

"""Compares the warnings about refused bridges with whether a real Mosquitto bridge connects."""

import re
import subprocess
import time

import pytest
import yaml

from tests.brokers.mosquitto import installed_version
from tests.brokers.processes import program, running
from tests.readers.products.reported_faults import CERTAINLY_REFUSED, compose, found
from tests.support.ports import free_ports
from tests.support.timing import stretched

pytestmark = pytest.mark.slow
OPEN = "allow_anonymous true\n"
TLS = OPEN + "cafile {0}/cert\ncertfile {0}/cert\nkeyfile {0}/key\n"
TRUST = "bridge_cafile {0}/cert\nbridge_insecure true\n"
NO_RETAIN = OPEN + "retain_available false\n"
USERS = "password_file {0}/passwd\n"
LOGIN = "remote_username {}\nremote_password {}\n"
MQTT_5 = "bridge_protocol_version mqttv50\n"


@pytest.fixture(scope="module")
def keys(tmp_path_factory):
    folder = tmp_path_factory.mktemp("keys")
    arguments = "req -x509 -newkey ed25519 -nodes -subj /CN=127.0.0.1 -keyout key -out cert"
    subprocess.run([program("openssl"), *arguments.split()], cwd=folder, check=True, capture_output=True)
    (folder / "passwd").touch()
    for user, algorithm in (("old", "sha512"), ("new", "sha512-pbkdf2")):
        command = [program("mosquitto_passwd"), "-H", algorithm, "-b", "passwd", user, "two  words"]
        subprocess.run(command, cwd=folder, check=True, capture_output=True)
    return folder


def findings(configs, keys):
    """Return the findings for containers that mount the password file. The other files are external."""
    files = compose(f"eclipse-mosquitto:{installed_version()}", "/mosquitto/config/mosquitto.conf", configs)
    project = yaml.safe_load(files["compose.yaml"])
    for service in project["services"].values():
        service["volumes"] += [f"./{name}:{keys}/{name}" for name in ("cert", "key", "passwd")]
    return found({**files, "compose.yaml": yaml.safe_dump(project), "passwd": (keys / "passwd").read_text()})


def connects(listener, bridge, folder):
    hub, edge = free_ports(2)
    start, command = "user root\nlog_type all\nlistener {} 127.0.0.1\n", [program("mosquitto"), "-c"]
    bridge = f"connection up\naddress 127.0.0.1:{hub}\ntopic a in\nrestart_timeout 1 2\n{bridge}"
    with (
        running(command, {"hub": start.format(hub) + listener}, {"hub": hub}, folder),
        running(command, {"edge": start.format(edge) + bridge}, {"edge": edge}, folder) as logs,
    ):
        deadline = time.monotonic() + stretched(20)
        attempts = 2 if MQTT_5 in bridge else 1  # An MQTT 5 bridge adapts to a refusal, and tries again.
        while "Received SUBACK" not in (log := logs["edge"].read_text()):
            if len(re.findall(r"Client local\..* (?:closed|discon)|Error creating|Bad socket", log)) >= attempts:
                return False
            assert time.monotonic() < deadline, log
            time.sleep(0.02)
    return True


@pytest.mark.parametrize(
    ("listener", "bridge"),
    [
        (OPEN, ""),
        ("", ""),
        ("allow_anonymous false\n", ""),
        (TLS, ""),
        (TLS, TRUST),
        (OPEN, TRUST),
        (TLS + "require_certificate true\n", TRUST),
        (TLS + "require_certificate true\n", TRUST + "bridge_certfile {0}/cert\nbridge_keyfile {0}/key\n"),
        (NO_RETAIN, ""),
        (NO_RETAIN, "notifications false\n"),
        (NO_RETAIN, "notifications_local_only true\n"),
        (NO_RETAIN, "bridge_outgoing_retain false\n"),
        (NO_RETAIN, MQTT_5),
        (OPEN + "max_qos 0\n", ""),
        (OPEN + "max_qos 0\n", "notifications_local_only true\n"),
        (OPEN + "max_keepalive 10\n", ""),
        (OPEN + "use_username_as_clientid true\n", ""),
        (TLS + "use_identity_as_username true\n", TRUST),
        (TLS, "bridge_cafile /missing/cert\n"),
        (OPEN, "remote_password secret\n"),
        (OPEN, LOGIN.format("anybody", "secret")),
        ("", LOGIN.format("anybody", "secret")),
        (USERS, LOGIN.format("old", "two  words")),
        (USERS, LOGIN.format("new", "two  words")),
        (USERS, LOGIN.format("old", "two words")),
        (USERS, LOGIN.format("new", "two  words # comment")),
        (USERS, "remote_username new\n"),
        (USERS + OPEN, ""),
        (USERS + OPEN, LOGIN.format("other", "two  words")),
    ],
)
def test_warning_matches_the_broker(listener, bridge, keys, tmp_path_factory, monkeypatch):
    listener, bridge = listener.format(keys), bridge.format(keys)
    expected = [] if connects(listener, bridge, tmp_path_factory.mktemp("brokers")) else CERTAINLY_REFUSED
    monkeypatch.chdir(tmp_path_factory.mktemp("repository"))
    configs = {"hub": f"listener 1883\n{listener}", "edge": f"connection up\naddress hub\ntopic a in\n{bridge}"}
    assert findings(configs, keys) == expected


@pytest.mark.parametrize(
    "settings",
    [
        "password_file /missing\n",
        "acl_file /missing\n",
        "include_dir /missing\n",
        "plugin /missing.so\n",
        "certfile /missing\nkeyfile {0}/key\n",
        "certfile {0}/cert\nkeyfile /missing\n",
        TLS + "crlfile /missing\n",
        TLS + "dhparamfile /missing\n",
    ],
)
def test_broker_exits_without_a_needed_file(settings, keys, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (port,) = free_ports(1)
    config = f"user root\nlistener {port} 127.0.0.1\n{settings.format(keys)}"
    assert findings({"hub": config}, keys) == ["MOM835 error"]
    run = subprocess.run(
        [program("mosquitto"), "-c", "hub.cfg"], capture_output=True, timeout=stretched(20), check=False
    )
    assert run.returncode > 0

"""Test that a secret stays masked where a reader takes it for a name, and that real names stay readable."""

import base64

import pytest

import momlint
from momlint.findings.masking import mask, mask_lines
from tests.support.repositories import run, write

pytestmark = pytest.mark.usefixtures("empty_folder")

SECRET = "Kq7wombatZ"
BRIDGE = "listener 1883\nconnection up\naddress {address}\nremote_password {password}\ntopic {topic}/# out 1\n"
MOSQUITTO_PAIR = """\
services:
  quokka: {image: "eclipse-mosquitto:2", volumes: ["./quokka.conf:/mosquitto/config/mosquitto.conf"]}
  Numbat: {image: own-broker}
"""


def write_fleet(password=SECRET, address="hub:1883", topic="milk", use="{{ bridge_pw }}"):
    bridge = BRIDGE.format(address=address, password=use, topic=topic)
    write(
        {
            "site.yml": "- hosts: all\n  tasks:\n    - template: {src: m.j2, dest: /etc/mosquitto/mosquitto.conf}\n",
            "hosts.ini": "[hubs]\nhub\n[farms]\nfarm\n",
            "group_vars/farms.yml": f"bridge_pw: '{password}'\n",
            "templates/m.j2": "{% if 'farms' in group_names %}\n" + bridge + "{% else %}\nlistener 1883\n{% endif %}\n",
        }
    )


def outputs():
    return "".join(run(*command, ".")[1] for command in (["check", "--verbose"], ["inspect"], ["import"], ["view"]))


@pytest.mark.slow
@pytest.mark.parametrize("use", ["{{ bridge_pw }}", "other"])
@pytest.mark.parametrize("address", ["hub:{{ bridge_pw }}", "{{ bridge_pw }}:1883", "{{ bridge_pw }}.farms.net:1883"])
def test_a_secret_is_masked_in_an_address(address, use):
    write_fleet(address=address, use=use)
    output = outputs()
    assert "***" in output
    assert SECRET.lower() not in output.lower()


@pytest.mark.slow
def test_the_pieces_of_a_split_secret_are_masked():
    write_fleet(password="Kq7wombatZ:heron9Xy", address="{{ bridge_pw }}")
    output = outputs().lower()
    assert ("kq7wombatz" in output, "heron9xy" in output) == (False, False)


@pytest.mark.slow
@pytest.mark.parametrize("options", [(), ("--jobs", "2")])
@pytest.mark.sample(1)
def test_a_later_check_masks_the_secret_too(options):
    write_fleet(address="hub:{{ bridge_pw }}")
    for _ in range(2):
        assert "`hub:***` has no valid port" in run("check", ".", *options)[1]


def test_a_report_in_python_masks_the_secret_and_leaves_no_trace():
    write_fleet(address="hub:{{ bridge_pw }}")
    messages = [finding.message for finding in momlint.check(".").findings]
    assert messages == ["`hub:***` has no valid port; the broker refuses this file"]
    assert mask(SECRET) == SECRET


@pytest.mark.slow
def test_a_name_that_equals_a_password_stays_readable():
    write_fleet(password="yoghurt", topic="yoghurt")
    assert "yoghurt/#" in run("import", ".")[1]


@pytest.mark.slow
def test_an_encoded_secret_is_masked_in_a_route():
    pod = {
        "bus.yaml": f"""\
apiVersion: v1
kind: Secret
metadata: {{name: login}}
data: {{code: {base64.b64encode(SECRET.encode()).decode()}}}
---
apiVersion: v1
kind: Pod
metadata: {{name: bus}}
spec:
  containers:
    - name: bus
      image: nats:2
      args: ["--cluster", "nats://0.0.0.0:6222", "--routes", "nats://$(CODE):6222"]
      env: [{{name: CODE, valueFrom: {{secretKeyRef: {{name: login, key: code}}}}}}]
"""
    }
    write(pod)
    output = outputs()
    assert "***" in output
    assert SECRET.lower() not in output.lower()


@pytest.mark.parametrize(
    ("line", "shown"),
    [
        ("topic a/# out 1 remote_password sesame", "topic a/# out 1 remote_password ******"),
        ("topic # bothpassword sesame", "topic # bothpassword ******"),
        ("topic reset/password out", "topic reset/password out"),
        ("remote_password {{ bridge_pw }}", "remote_password {{ bridge_pw }}"),
        ("password: {{ .Values.code | quote }}", "password: {{ .Values.code | quote }}"),
        ("password: {{ code | default('x') }}", "password: *************************"),
        ('  command: "--pass !password -m 8222"', '  command: "--pass ********* -m 8222"'),
        ('  command: sh -c "PASSWORD=!password nats pub a"', '  command: sh -c "PASSWORD=********* nats pub a"'),
        ("  command: app -Dpassword=!password serve", "  command: app -Dpassword=********* serve"),
        ('  command: app -e "PASSWORD=two words" serve', '  command: app -e "PASSWORD=*********" serve'),
        ('  command: ["--pass=two words"]', '  command: ["--pass=*********"]'),
    ],
)
@pytest.mark.every_case
def test_only_the_secret_of_a_line_is_masked(line, shown):
    assert mask_lines([line])[0] == shown


def test_a_host_with_capitals_stays_readable_in_its_help():
    write(
        {
            "compose.yaml": MOSQUITTO_PAIR,
            "quokka.conf": "listener 1883\nconnection up\naddresses far.example:1883 Numbat:1883\ntopic a out\n",
        }
    )
    assert 'hosts: ["Numbat:1883"]' in run("check", ".", "--notes=full")[1]

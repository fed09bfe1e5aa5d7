"""Proved inputs for the tests of lost proofs and changed lines, and helpers that change them."""

import re
from pathlib import Path

from momlint.report import render
from tests.deployments.changes.effects.histories import commit, edit
from tests.support.repositories import check

MIRRORS = {
    "topology.yaml": """\
momlint: 1
routing: {product: kafka}
brokers: [shop, depot, office, archive]
links:
  - {from: shop, to: depot, kind: identity}
  - {from: shop, to: office, kind: identity}
  - {from: office, to: archive, kind: identity}
topics:
  orders: {publishers: [shop], subscribers: [depot, office]}
  bills: {publishers: [office], subscribers: [archive]}
"""
}
#: With this link, `office` gets every order twice.
SECOND_PATH = "  - {from: depot, to: office, kind: identity}\n"

VINEYARDS = {
    "site.yml": "- hosts: all\n  tasks:\n"
    "    - ansible.builtin.template: {src: mosquitto.conf.j2, dest: /etc/mosquitto/mosquitto.conf}\n",
    "hosts.ini": "[cellars]\ncellar\n\n[vineyards]\nslope1\nslope2\n",
    "group_vars/vineyards.yml": "uplink_host: cellar\nuplink_topic: soil/#\nkeepalive: 30\n",
    "templates/mosquitto.conf.j2": """\
listener 1883
allow_anonymous true
{% if 'vineyards' in group_names %}
connection {{ inventory_hostname }}
address {{ uplink_host }}:1883
keepalive_interval {{ keepalive }}
topic {{ uplink_topic }} out 1
{% endif %}
""",
    "topology.yaml": "momlint: 1\ndeployment: .\ntopics:\n"
    '  "soil/#": {publishers: ["slope*"], subscribers: [cellar]}\n',
}


def _service(name):
    volume = f"./{name}.conf:/mosquitto/config/mosquitto.conf"
    return f"  {name}:\n    image: eclipse-mosquitto:2\n    volumes: [{volume}]\n"


def _pump(name):
    return f"listener 1883\nallow_anonymous true\nconnection {name}\naddress works:1883\ntopic flow/{name}/# out 1\n"


PUMPS = {
    "compose.yaml": "services:\n" + "".join(map(_service, ("works", "east", "west"))),
    "works.conf": "listener 1883\nallow_anonymous true\n",
    "east.conf": _pump("east"),
    "west.conf": _pump("west"),
    "topology.yaml": """\
momlint: 1
deployment: .
topics:
  "flow/east/#": {publishers: [east], subscribers: [works]}
  "flow/west/#": {publishers: [west], subscribers: [works]}
""",
}


def start_from(files):
    edit(files)
    commit()


def change(file, old, new):
    """Replace every occurrence of a text in a file."""
    text = Path(file).read_text()
    assert old in text
    Path(file).write_text(text.replace(old, new))


def append(file, text):
    Path(file).write_text(Path(file).read_text() + text)


def add_second_path(comment=""):
    change("topology.yaml", "topics:\n", SECOND_PATH.replace("\n", f"{comment}\n") + "topics:\n")


def compared(**options):
    return check(base="HEAD", **options)


def errors(report):
    return sorted({finding.code for finding in report.findings if finding.severity == "error"})


def text_of(report):
    return render("text", report).text


def blocks(report):
    """Return the file and line of each error and warning in the text."""
    return re.findall(r"^(?:error|warning)\[.*\n *--> (.+?:\d+):", text_of(report), re.MULTILINE)

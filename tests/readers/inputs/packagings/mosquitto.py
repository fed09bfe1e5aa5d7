"""Packages a network of Mosquitto bridges."""

from tests.readers.inputs.packagings.common import containers, dump

PATH = "/mosquitto/config/mosquitto.conf"
ENTRYPOINT = """#!/bin/sh
set -eu
config=/tmp/generated.conf
add_bridge() {
  cat >> "$config" <<EOF
connection $NAME-$1
address $1:1883
topic ${2%:*}/# ${2#*:}
EOF
}
echo "listener 1883" > "$config"
echo "allow_anonymous true" >> "$config"
for link in $LINKS; do
  add_bridge "${link%%:*}" "${link#*:}"
done
exec mosquitto -c "$config"
"""
JINJA = """listener {{ port }}
allow_anonymous true
{% for link in links %}
connection {{ inventory_hostname }}-{{ link.peer }}
address {{ link.peer }}:{{ port }}
topic {{ link.topic }}/# {{ 'both' if link.variant else 'out' }}
{% endfor %}
"""


def _direction(link):
    return "both" if link.variant else "out"


def packagings(network):
    configs, started, substituted, templates, hosts = {}, {}, {}, {}, {}
    for name, links in network.items():
        bridges = (f"connection {x.name}\naddress {x.peer}:1883\ntopic {x.topic}/# {_direction(x)}\n" for x in links)
        configs[name] = "listener 1883\nallow_anonymous true\n" + "".join(bridges)
        started[name] = {
            "image": "eclipse-mosquitto",
            "entrypoint": "/start.sh",
            "volumes": ["./start.sh:/start.sh"],
            "environment": {"NAME": name, "LINKS": " ".join(f"{x.peer}:{x.topic}:{_direction(x)}" for x in links)},
        }
        templates[f"{name}.conf.template"] = configs[name].replace("1883", "${PORT}")
        substituted[name] = {
            "image": "eclipse-mosquitto",
            "command": ["sh", "-c", f"envsubst < /template > {PATH} && exec mosquitto -c {PATH}"],
            "volumes": [f"./{name}.conf.template:/template"],
            "environment": {"PORT": 1883},
        }
        hosts[f"host_vars/{name}.yml"] = dump({"links": [link._asdict() for link in links]})
    task = {"name": "Configure", "template": {"src": "mosquitto.conf.j2", "dest": "/etc/mosquitto/mosquitto.conf"}}
    ansible = {
        "inventory.ini": "\n".join(["[brokers]", *network, ""]),
        "site.yml": dump([{"hosts": "brokers", "roles": ["broker"]}]),
        "roles/broker/defaults/main.yml": "port: 1883\n",
        "roles/broker/tasks/main.yml": dump([task]),
        "roles/broker/templates/mosquitto.conf.j2": JINJA,
    }
    return containers(configs, "eclipse-mosquitto", PATH, 1883) | {
        "entrypoint": {"start.sh": ENTRYPOINT, "compose.yaml": dump({"services": started})},
        "envsubst": templates | {"compose.yaml": dump({"services": substituted})},
        "template": templates | {".env": "PORT=1883\n"},
        "ansible": ansible | hosts,
    }

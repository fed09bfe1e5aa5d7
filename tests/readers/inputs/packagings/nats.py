"""Packages a network of NATS leaf nodes."""

import json

from tests.readers.inputs.packagings.common import containers, dump

PATH = "/etc/nats/nats-server.conf"


def packagings(network):
    configs, values, dependencies = {}, {}, []
    for name, links in network.items():
        remotes = [{"url": f"nats-leaf://{link.peer}:7422"} for link in links]
        configs[name] = f"server_name: {name}\nleafnodes {{\n  port: 7422\n  remotes: {json.dumps(remotes)}\n}}\n"
        leaves = {"enabled": True, "merge": {"remotes": remotes}}
        values[name] = {"fullnameOverride": name, "config": {"leafnodes": leaves}}
        repository = "https://nats-io.github.io/k8s/helm/charts/"
        dependencies.append({"name": "nats", "alias": name, "version": "1.3.x", "repository": repository})
    chart = {"apiVersion": "v2", "name": "bus", "version": "1.0.0", "dependencies": dependencies}
    found = containers(configs, "nats", PATH, 7422, ["-c", PATH])
    script = f"""#!/bin/bash
docker network create bus
for name in {" ".join(network)}; do
  docker run -d --name "$name" --network bus -v "$PWD/$name:/etc/nats" nats -c {PATH}
done
"""
    return found | {
        "chart values": {"Chart.yaml": dump(chart), "values.yaml": dump(values)},
        "docker run": found["files"] | {"start.sh": script},
    }

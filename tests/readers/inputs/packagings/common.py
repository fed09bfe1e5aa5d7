"""Random networks, and the packagings that work for any broker with a configuration file."""

import base64
from typing import NamedTuple

import yaml


class Link(NamedTuple):
    name: str
    peer: str
    topic: str
    #: Selects between two kinds of link, such as shovel and federation.
    variant: bool
    hops: int


def random_network(rng):
    """Return the links of each broker in a connected network."""
    names = ["alder", "birch", "cedar", "maple"][: rng.randint(2, 4)]
    pairs = [(name, rng.choice(names[:number])) for number, name in enumerate(names) if number]
    pairs += [tuple(rng.sample(names, 2)) for _ in range(rng.randint(0, 4))]
    network = {name: [] for name in names}
    for name, peer in dict.fromkeys(pairs):
        topic = rng.choice(["orders", "orders", "orders", "alarms"])
        network[name].append(Link(f"{name}-{peer}", peer, topic, rng.random() < 0.5, rng.randint(1, 3)))
    return network


class _Dumper(yaml.SafeDumper):
    def represent_scalar(self, tag, value, style=None):
        return super().represent_scalar(tag, value, "|" if "\n" in value else style)


def dump(*documents):
    return yaml.dump_all(documents, Dumper=_Dumper, sort_keys=False, width=1_000)


def resource(api, kind, name, **fields):
    return {"apiVersion": api, "kind": kind, "metadata": {"name": name}, **fields}


def containers(configs, image, path, port, arguments=()):
    """Package one configuration file per broker as plain files, for Compose and for Kubernetes."""
    folder, _, file = path.rpartition("/")
    plain = {f"{name}/{file}": text for name, text in configs.items()}
    command = {"command": [*arguments]} if arguments else {}
    services = {name: {"image": image, "volumes": [f"./{name}/{file}:{path}"], **command} for name in configs}

    def workload(name, volume):
        mounts = [{"name": "config", "mountPath": folder}]
        container = {"name": "broker", "image": image, "args": [*arguments], "volumeMounts": mounts}
        pod = {"containers": [container], "volumes": [{"name": "config", **volume}]}
        template = {"metadata": {"labels": {"app": name}}, "spec": pod}
        yield resource("apps/v1", "Deployment", name, spec={"template": template})
        yield resource("v1", "Service", name, spec={"selector": {"app": name}, "ports": [{"port": port}]})

    maps, secrets, workloads = {}, {}, {}
    for name, text in configs.items():
        workloads[f"{name}.yaml"] = dump(*workload(name, {"configMap": {"name": name}}))
        maps[f"{name}-config.yaml"] = dump(resource("v1", "ConfigMap", name, data={file: text}))
        secret = resource("v1", "Secret", name, data={file: base64.b64encode(text.encode()).decode()})
        secrets[f"{name}.yaml"] = dump(secret, *workload(name, {"secret": {"secretName": name}}))
    generators = [{"name": name, "files": [f"{name}/{file}"]} for name in configs]
    kustomization = {"resources": [*workloads], "configMapGenerator": generators, "commonAnnotations": {"team": "a"}}
    chart = {
        "Chart.yaml": dump({"apiVersion": "v2", "name": "brokers", "version": "1.0.0"}),
        "values.yaml": dump({"image": image}),
    }
    for name, text in (maps | workloads).items():
        chart[f"templates/{name}"] = text.replace(f"image: {image}", "image: {{ .Values.image }}")
    return {
        "files": plain,
        "compose": plain | {"compose.yaml": dump({"services": services})},
        "configmap": maps | workloads,
        "secret": secrets,
        "kustomize": plain | workloads | {"kustomization.yaml": dump(kustomization)},
        "helm": chart,
    }

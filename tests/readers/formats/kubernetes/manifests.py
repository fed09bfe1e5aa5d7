"""Builds Kubernetes manifests for tests."""

import yaml

from tests.support.repositories import inspect, mosquitto

LOOP = ["MOM801 error"]
GAP = ["MOM816 note"]


class Dumper(yaml.SafeDumper):
    def ignore_aliases(self, data):
        return True


Dumper.add_representer(
    str, lambda dumper, text: dumper.represent_scalar("tag:yaml.org,2002:str", text, "|" if "\n" in text else None)
)


def dump(*objects, namespace=None):
    placed = [
        manifest | {"metadata": manifest["metadata"] | {"namespace": namespace}} if namespace else manifest
        for manifest in objects
    ]
    return yaml.dump_all(placed, Dumper=Dumper, sort_keys=False)


def resource(kind, name, **fields):
    version = "apps/v1" if kind.endswith(("Set", "Deployment")) else "v1"
    return {"apiVersion": version, "kind": kind, "metadata": {"name": name}, **fields}


def config_map(name, *addresses, **options):
    return resource("ConfigMap", f"{name}-config", data={"mosquitto.conf": mosquitto(*addresses, **options)})


def workload(name, kind="Deployment", volume=None, mount=None, pod=None, container=None, **spec):
    mounts = [{"name": "config", "mountPath": "/mosquitto/config", **(mount or {})}]
    containers = [{"name": "main", "image": "eclipse-mosquitto:2", "volumeMounts": mounts, **(container or {})}]
    volumes = [{"name": "config", **(volume or {"configMap": {"name": f"{name}-config"}})}]
    template = {"metadata": {"name": name, "labels": {"app": name}}}
    template["spec"] = {"containers": containers, "volumes": volumes, **(pod or {})}
    if kind == "Pod":
        return resource(kind, name) | template
    spec["template"] = template
    return resource(kind, name, spec={"jobTemplate": {"spec": spec}} if kind == "CronJob" else spec)


def service(name, app=None, **spec):
    return resource("Service", name, spec={"selector": {"app": app or name}, "ports": [{"port": 1883}], **spec})


def broker(name, *addresses, **options):
    return [config_map(name, *addresses, **options), workload(name), service(name)]


def links(*arguments):
    """Return the links of each deployment."""
    return sorted(
        sorted(f"{link['from']}>{link['to']}" for link in deployment["links"]) for deployment in inspect(*arguments)
    )


def marked(report):
    """Return the file and the source text of each place of the first finding."""
    places = [report.findings[0], *report.findings[0].related]
    return {
        (place.file, report.sources[place.file][place.span.start.line - 1][place.span.start.column - 1 :])
        for place in places
    }


def manifest(version, kind, name, **fields):
    metadata = {"name": name, "namespace": "shop"}
    return "---\n" + yaml.safe_dump({"apiVersion": version, "kind": kind, "metadata": metadata, **fields})

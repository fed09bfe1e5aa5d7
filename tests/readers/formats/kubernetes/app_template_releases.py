"""Builds releases of the app-template chart."""

from tests.readers.formats.kubernetes.manifests import resource
from tests.support.repositories import mosquitto

LOGIN = "remote_username bridge\nremote_password hunter2x\n"
MOUNTS = [{"path": "/mosquitto/config/mosquitto.conf", "subPath": "mosquitto.conf"}]


def values(peer="edge", **volume):
    container = {"image": {"repository": "eclipse-mosquitto", "tag": "2.0.22"}, "env": {"TZ": "UTC"}}
    return {
        "controllers": {"main": {"containers": {"app": container}}},
        "service": {"app": {"controller": "main", "ports": {"mqtt": {"port": 1883}}}},
        "configMaps": {"config": {"data": {"mosquitto.conf": mosquitto(peer) + LOGIN}}},
        "persistence": {"file": {"type": "configMap", **(volume or {"identifier": "config", "globalMounts": MOUNTS})}},
    }


def flux(given, name="mosquitto", **spec):
    return resource("HelmRelease", name, spec={"chartRef": {"name": name}, "values": given, **spec})

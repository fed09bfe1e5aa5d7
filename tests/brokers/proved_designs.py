"""Gives a deployer what the owner of a proved design has: the keys of the file, and the settings of its verdict.

The deployers in ``deployed_*.py`` choose only addresses, names, folders, memory and timeouts. They read the long form
of a design, without ``for_each`` and selectors.
"""

from __future__ import annotations

import copy
import json
from typing import Any, NamedTuple

import yaml

import momlint
from momlint.report import render


class DesignedLink(NamedTuple):
    """One direction of a link. `keys` is its entry."""

    id: str
    source: str
    target: str
    keys: dict[str, Any]


class ProvedDesign:
    """A topology file that momlint proves. `settings` is ``verdict.settings`` of the JSON report."""

    def __init__(self, text: str) -> None:
        report = momlint.check_text(text, "topology.yaml")
        assert report.verdict.status == "proved", render("text", report).text
        self.settings: list[dict[str, Any]] = json.loads(render("json", report).text)["verdict"]["settings"]
        keys = yaml.safe_load(text)
        brokers = keys["brokers"] if isinstance(keys["brokers"], dict) else dict.fromkeys(keys["brokers"])
        #: The keys of each server.
        self.servers: dict[str, dict[str, Any]] = {name: own or {} for name, own in brokers.items()}
        self.topics: dict[str, dict[str, Any]] = keys["topics"]
        self.takeover: dict[str, list[str]] = keys.get("failures", {}).get("takeover", {})
        self.links = [
            DesignedLink(link.get("id", f"{link['from']}->{link['to']}"), link["from"], link["to"], link)
            for link in keys.get("links", ())
        ]

    @property
    def clusters(self) -> dict[str, list[str]]:
        """Return the servers of each cluster. A plain broker is a cluster of its own."""
        clusters: dict[str, list[str]] = {}
        for name, keys in self.servers.items():
            clusters.setdefault(keys.get("cluster", name), []).append(name)
        return clusters

    def servers_with(self, key: str, value: str) -> list[str]:
        """Return the servers of a zone or a site."""
        return [name for name, keys in self.servers.items() if keys.get(key) == value]

    def subscribed(self, topic: str) -> str:
        """Return the filter that the subscribers of an entry read."""
        return self.topics[topic].get("arrives_as", topic)

    def values(self, kind: str, name: str, at: str | None = None) -> dict[str, str]:
        """Return the listed settings of one broker, link, topic or queue, or of the clients of one topic."""
        values = {}
        for setting in self.settings:
            where = setting["where"]
            if where["kind"] == kind and name in where["names"] and (at is None or at in where["at"]):
                assert values.setdefault(setting["name"], setting["value"]) == setting["value"], setting
        return values

    def names_at(self, kind: str, at: str) -> set[str]:
        """Return the topics or queues that have a setting at one broker."""
        scopes = [setting["where"] for setting in self.settings]
        return {name for where in scopes if where["kind"] == kind and at in where["at"] for name in where["names"]}

    def changed_defaults(self) -> set[tuple[str, str]]:
        """Return the kind and the name of each setting that differs from its default."""
        changed = (setting for setting in self.settings if setting["value"] != setting["default"])
        return {(setting["where"]["kind"], setting["name"]) for setting in changed}

    def without(self, kind: str, name: str, only: str | None = None) -> ProvedDesign:
        """Return the design of an owner who has left out a listed setting, everywhere or for `only` one name."""
        careless = copy.copy(self)
        careless.settings = copy.deepcopy(self.settings)
        for setting in careless.settings:
            where = setting["where"]
            if (where["kind"], setting["name"]) == (kind, name):
                where["names"] = [other for other in where["names"] if only not in (None, other)]
        assert careless.settings != self.settings, f"the verdict does not list {name}"
        return careless

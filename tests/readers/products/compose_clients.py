"""Checks a Compose project with one broker and its clients."""

from __future__ import annotations

import contextlib
import json
from pathlib import Path
from typing import NamedTuple

from momlint.base.access import Access
from momlint.checking.reading import open_bytes
from momlint.model.facts.clients import ClientHop
from tests.support.repositories import check


class Checked(NamedTuple):
    """The findings of ``check`` about clients, and the hop of each client."""

    findings: list
    hops: dict[str, ClientHop]

    def count(self, code: str, client: str) -> int:
        """Count the faults of a client. One finding stands for all the clients that the same setting refuses."""
        faults = (fault for finding in self.findings for fault in (finding, *finding.repeats))
        return sum(fault.code == code and fault.data["client"] == client for fault in faults)


def check_compose(folder: Path, broker: dict, clients: dict[str, dict[str, str]], topology: str = "") -> Checked:
    """Write the service ``broker``, and a service with these variables for each client. `topology` has further keys."""
    services = {name: {"image": "example/app", "environment": variables} for name, variables in clients.items()}
    (folder / "compose.yaml").write_text(json.dumps({"services": {"broker": broker, **services}}, indent=1))
    with contextlib.chdir(folder):
        findings = [finding for finding in check().findings if "client" in finding.data]
        manifest = f"momlint: 1\ndeployment: .\n{topology}".encode()
        loaded = open_bytes(manifest, "facts.yaml", Access.of("facts.yaml")).topologies[0]
    return Checked(findings, {hop.client: hop for hop in loaded.topology.client_hops})

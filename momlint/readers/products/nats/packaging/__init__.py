"""Reads NATS servers and streams from the Helm chart, NACK resources, Terraform and the ``nats`` tool.

This module registers the readers with the packaging formats. Start with `api`, which defines the stream requests that
`cli`, `nack` and `terraform` produce. `chart` builds the servers of the Helm chart.
"""

from __future__ import annotations

import re

from momlint.readers.formats.packaging import (
    Ansible,
    HostInstallation,
    ImageLayout,
    Images,
    Kubernetes,
    Operator,
    Packaging,
    Provider,
    Scripts,
    ServerProgram,
    Terraform,
    Unread,
    ValuesChart,
)
from momlint.readers.products.nats.packaging.signatures import SIGNATURES

#: What follows the word ``nats`` in a script that creates a stream. A variable may hold the start of the command.
_STREAM_COMMAND = r"(?s:.{0,2000}?)[ \"'](?:stream|str|s)[\s\"',-]+(?:add|create|new|edit|update)\b"

#: The SHA-256 of ``create-streams.sh`` in each release that has written it as a fixed program.
_WRITTEN_JOBS = ("ac95a76dbfd8ab7ef1b9bbdc4d66e81b18b11e2d8f3ecea64296c28e3d5bfe6c",)


def _has_chart_values(name: str, data: bytes) -> bool:
    """Return whether a file may hold values of the official Helm chart."""
    is_related = b"nats" in data or b"leafnodes" in data or b"jetstream" in data or "nats" in name
    # A file that never mentions NATS must have the chart's `config` section, with `merge` or `cluster`.
    if not is_related and not (b"config:" in data and (b"merge:" in data or b"  cluster:" in data)):
        return False
    # A key of the chart, such as `config:` or `"nats":`, that is indented by at most eight spaces.
    has_section = re.search(rb"(?m)(?:^|[\r{,]) {0,8}['\"]?(?:nats|config|cluster|leafnodes|gateway)['\"]? *:", data)
    return has_section is not None and re.search(rb"(?m)^(?:apiVersion:|Resources:)", data) is None


PACKAGING = Packaging(
    rank=3,
    images=Images(
        layouts={"nats": ImageLayout("nats", "/etc/nats/nats-server.conf")},
        entrypoints={
            "nats": ("/usr/local/bin/docker-entrypoint.sh", "nats-server --config /etc/nats/nats-server.conf")
        },
        ignore_environment="nats",
        separate="nats",
    ),
    scripts=Scripts(
        keywords=((b"nats", rb"-(?:streaming-)?server|d\b"), (b"nats", _STREAM_COMMAND.encode())),
        programs="nats-server|gnatsd",
        servers=dict.fromkeys(("nats-server", "gnatsd", "nats-streaming-server"), ServerProgram("nats")),
        tools={"nats": f"{__name__}.cli:translate"},
        tool_presets={"nats": f"{__name__}.cli:Contexts"},
        tool_mentions={"nats": f"nats{_STREAM_COMMAND}"},
        written_programs=dict.fromkeys(_WRITTEN_JOBS, f"{__name__}.written_job:apply_listed_streams"),
        queries=r"\bnats\b.* (?:stream|str|s) (?:info|ls|list)\b",
        succeeding=r"(?:command -v|which|type|hash) nats|nc .*\b4222\b|(?:curl|wget) .*:8222\b"
        r"|nats .*\b(?:server (?:check|ping)|account info|rtt|stream (?:ls|list))\b",
        link_flags="routes|cluster",
    ),
    kubernetes=Kubernetes(
        keywords=(b"leafnodes",),
        settings=r"nats\.conf|nats-server|gnatsd|leafnodes|nats-route:"
        r"|\bnats .{0,300}?\b(?:stream|str) +(?:add|create)",
        operators=(
            Operator(("HelmRelease", "Application"), f"{__name__}.chart.releases:read", rank=5),
            Operator(("Stream", "Account"), f"{__name__}.nack:read", "jetstream.nats.io/"),
        ),
        links={"(?<![a-z])g?nats": r"leaf|gateway|routes|cluster\W*[{:]|--cluster|mappings|imports|mirror|sources"},
        values_charts=(
            ValuesChart("nats", "github.com/nats-io/k8s", _has_chart_values, f"{__name__}.chart.projects:read"),
        ),
    ),
    terraform=Terraform(
        providers=(Provider("jetstream", "JetStream", f"{__name__}.terraform:setups_of"),),
        allow_lists=(__name__,),
    ),
    ansible=Ansible(
        words="(?<![a-z])g?nats",
        installations={
            "nats": HostInstallation(
                "nats", "/etc/nats", "nats-server -c {}", names=r"(?:nats(?:-server)?|gnatsd)\.conf"
            )
        },
    ),
    unread=Unread(
        SIGNATURES,
        programs="nats|gnatsd",
        configs=r"nats(?:-server)?\.conf",
        keywords=(b"nats",),
        kinds="NatsCluster",
        groups=r"nats\.io",
        group_keywords=(b"nats.io/v",),
    ),
)

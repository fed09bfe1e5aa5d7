"""Reads the streams and domains from the NATS files of release 0.11, whose list has no plan."""

from __future__ import annotations

import json
import re
from collections import defaultdict
from collections.abc import Iterator, Mapping

from momlint.base.phrasing import listed
from momlint.deployments.plans.items import NEW_FOLDER
from momlint.deployments.plans.nats_items import server_values, stream_values
from momlint.model.facts.nats_settings import SYSTEM_ACCOUNT_NAME
from momlint.model.recorded_plan import RecordedPlan, Values
from momlint.plan.design import Design, Refusal, servers_of
from momlint.plan.nats.plan import NatsPlan
from momlint.plan.nats.streams import DOMAIN, STREAM
from momlint.tools.compose.numbers import Numbers
from momlint.tools.compose.project import Refused


def plan_of_files(design: Design, files: Mapping[str, str], _: Numbers) -> RecordedPlan:
    """Return the items of a folder's unedited `files`. Raises `Refused` and `TooLarge`."""
    brokers = range(len(design.topology.brokers))
    broker_of = {server.host: broker for broker in brokers for server in servers_of(design, broker)}
    compose = files["compose.yaml"]
    with_volume = re.findall(r"(?m)^      - \"?(\S+)-data:/data", compose)
    creations = re.findall(r"nats://([^:,]+):\S+ stream add --config (\S+)", files.get("create-streams.sh", ""))
    needed = [*(f"servers/{host}.conf" for host in with_volume), *(path for _, path in creations)]
    if "./create-streams.sh:" in compose:
        needed.append("create-streams.sh")
    if missing := [path for path in needed if path not in files]:
        reason = f"only the unedited {listed(missing)} of the last run can show what the servers store"
        raise Refused([Refusal(design.topology.place, reason, f"restore what you have changed, or {NEW_FOLDER}")])
    streams = {}
    for host, path in creations:
        definition = json.loads(files[path])
        streams[definition["name"]] = stream_values(design.net.names[broker_of[host]], definition)
    configurations = {host: files[f"servers/{host}.conf"] for host in sorted(with_volume)}
    record = {STREAM: streams, DOMAIN: dict(_domains(NatsPlan(design), configurations, broker_of))}
    _require_all_streams(NatsPlan(design.after(record)))
    return record


def _domains(
    plan: NatsPlan, configurations: Mapping[str, str], broker_of: Mapping[str, int]
) -> Iterator[tuple[str, Values]]:
    """Yield the domain of each supercluster. One without a leaf connection had none, and gets that of a new folder."""
    groups: dict[frozenset[str], dict[str, Values]] = defaultdict(dict)
    for host, text in configurations.items():
        cluster = _string(r"^cluster \{\n  name: ", text)
        # Each server has the name of its own cluster, and of every other in its supercluster.
        clusters = frozenset(re.findall(r'(?m)^ +\{?name: ("(?:[^"\\]|\\.)*")', text) or [host])
        groups[clusters][host] = server_values(_string("^server_name: ", text), cluster, _string(r"_tags: \[", text))
    for servers in groups.values():
        first = next(iter(servers))
        brokers = sorted({plan.names[broker_of[host]] for host in servers})
        name = _string("^  domain: ", configurations[first]) or plan.domains[broker_of[first]]
        account = "SYS" if "\nsystem_account: SYS\n" in configurations[first] else SYSTEM_ACCOUNT_NAME
        yield name, {"brokers": brokers, "servers": servers, "founders": len(servers), "system_account": account}


def _string(before: str, text: str) -> str:
    """Return the quoted text that follows a pattern, or an empty one."""
    match = re.search(rf'(?m){before}("(?:[^"\\]|\\.)*")', text)
    return json.loads(match[1]) if match else ""


def _require_all_streams(plan: NatsPlan) -> None:
    """Refuse a design that has lost a stream. The files do not say whether a durable route needs its messages."""
    planned = {stream.name for stream in plan.layout.streams}
    if lost := [name for name in plan.earlier.streams if name not in planned]:
        topology = plan.design.topology
        reason = f"the design has lost the stream `{lost[0]}`, and the list of 0.11 does not say who reads it"
        advice = "render the design that wrote these files first, and change it afterwards"
        raise Refused([Refusal(topology.section_places.get("topics", topology.place).key, reason, advice)])

"""Compares Strimzi's resources with their folder, writes them, and tells the user how to apply them."""

from __future__ import annotations

import posixpath
import re
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Final

from momlint.base.phrasing import joined, listed
from momlint.checking.options import Options
from momlint.deployments.plans import strimzi
from momlint.model.written_files import OVERLAYS, STRIMZI, FileList
from momlint.plan.design import Design
from momlint.plan.kafka.plan import flow_login
from momlint.plan.kafka.records import PlannedCluster, PlannedFlow
from momlint.readers.formats.kubernetes import KUSTOMIZATIONS
from momlint.tools.folders.changes import change_sentences, promise_items, promise_kinds
from momlint.tools.folders.folder import Folder
from momlint.tools.folders.owner import OwnerLayout, owner_contents
from momlint.tools.folders.target import Account, Numbers, Refused, Rendering, Target, encoded, rendering_in
from momlint.tools.strimzi import names
from momlint.tools.strimzi.printing import Resources, printed
from momlint.tools.strimzi.refusals import deployed_elsewhere

_MOMENT: Final = "after the operator has applied it"


def _is_kustomization(path: str) -> bool:
    return posixpath.basename(path) in KUSTOMIZATIONS


_OWNER_LAYOUT: Final = OwnerLayout("Kustomize", _is_kustomization, OVERLAYS)


def _rendering_of(design: Design, folder: Folder, options: Options, allows_loss: bool) -> Rendering[Resources]:
    numbers = Numbers(folder.list.numbers)
    design = design.after(folder.list.plan, allows_loss=allows_loss)
    resources = printed(design, numbers)
    if refusals := [*deployed_elsewhere(design, resources.plan.clusters, folder, options)]:
        raise Refused(refusals)
    written = encoded(resources.files)
    replaced = {*written, *folder.unedited_files()}.difference(folder.kept_edits(written))
    of_owner = owner_contents(folder, _OWNER_LAYOUT, replaced, design.loaded, options.max_bytes)
    overlays = {path: text for path, text in resources.owner_files.items() if not _has_other_overlay(path, of_owner)}
    resources = replace(
        resources,
        owner_files=overlays,
        items=[*resources.items, *promise_items(design.topology, _MOMENT)],
        kinds=[*resources.kinds, *promise_kinds(design.topology, _MOMENT)],
    )
    return rendering_in(folder, design, resources, of_owner, FileList(target=STRIMZI, numbers=numbers.series))


def _has_other_overlay(path: str, of_owner: Mapping[str, bytes]) -> bool:
    """Return whether the owner has moved the overlay of a site. A second one would deploy its clusters twice."""
    return path not in of_owner and _overlay_folder(path.split("/")[1], of_owner) is not None


def _overlay_folder(site: str, files: Mapping[str, bytes]) -> str | None:
    """Return the folder of the overlay that names the base of a site."""
    if names.overlay_of(site) in files:
        return posixpath.dirname(names.overlay_of(site))
    base = re.compile(rf"{re.escape(names.base_of(site))}(?![\w-])".encode())
    overlays = (path for path in sorted(files) if _is_kustomization(path) and base.search(files[path]))
    return next(map(posixpath.dirname, overlays), None)


def _write(_design: Design, folder: Folder, rendering: Rendering[Resources]) -> Account:
    rendering.write_to(folder)
    resources, future, is_first = rendering.printout, rendering.future, not folder.list.plan
    plan = resources.plan
    added = {(change.noun, change.difference.name) for change in rendering.changes if not change.difference.old}
    sites = map(names.site_of, plan.clusters)
    overlays = {site: f"{folder.path.rstrip('/')}/{_overlay_folder(site, future)}" for site in sites}
    sentences = [*resources.notes]
    if not is_first:
        sentences += change_sentences(rendering.changes, "This run", "This run changes nothing on the brokers.")
    if is_first or any(noun == strimzi.SERVER.noun for noun, _ in added):
        sentences.append(f"{'They' if is_first else 'The servers'} need {_needs(resources)}.")
    new_overlays = [f"`{path}`" for site, path in overlays.items() if _is_new_overlay(site, rendering)]
    setting = f"Set the namespace and the storage in {joined(new_overlays)}" if new_overlays else ""
    if len(new_overlays) == len(overlays):
        sentences.append(f"{setting}, and apply {'each' if new_overlays[1:] else 'it'} with `kubectl apply -k`.")
    else:
        sentences += [f"{setting}."] if new_overlays else []
        sentences.append(_applying(overlays, plan.flows))
    if clusters := [each for each in plan.clusters if is_first or (strimzi.CLUSTER.noun, each.name) in added]:
        sentences += _for_new_clusters(clusters)
    added |= {(change.noun, change.difference.name) for change in rendering.changes if change.field == "addresses"}
    sentences += _connections([flow for flow in plan.flows if is_first or (strimzi.FLOW.noun, flow.name) in added])
    return Account(len(resources.files) + len(new_overlays), (), sentences)


def _is_new_overlay(site: str, rendering: Rendering[Resources]) -> bool:
    path = names.overlay_of(site)
    return path in rendering.printout.owner_files and path not in rendering.of_owner


def _needs(resources: Resources) -> str:
    """Return what Kubernetes must have."""
    servers = [server for cluster in resources.plan.clusters for server in cluster.servers]
    nodes = []
    if zones := names.zones_of(servers):
        nodes.append(f"nodes in the zone{'s' if zones[1:] else ''} {joined([f'`{zone}`' for zone in zones])}")
    items = (item for item in resources.items if item.kind.noun == strimzi.SERVER.noun)
    if any(item.values["needs_own_machine"] for item in items):
        nodes.append("a node for each server of a cluster")
    return f"Strimzi {names.STRIMZI_RELEASE}, and {joined(nodes)}"


def _applying(overlays: Mapping[str, str], flows: Sequence[PlannedFlow]) -> str:
    """Return the commands. A target comes first, so that a flow finds each new mirror and does not create it."""
    sources = {names.site_of(flow.source) for flow in flows if names.crosses_sites(flow)}
    commands = [f"`kubectl apply -k {overlays[site]}`" for site in sorted(overlays, key=sources.__contains__)]
    if len(commands) == 1:
        return f"Apply it with {commands[0]}."
    return f"Apply each site, in this order: {joined(commands)}."


def _for_new_clusters(clusters: Sequence[PlannedCluster]) -> Iterator[str]:
    subject = f"The files of {listed([cluster.name for cluster in clusters])}"
    yield f"{subject} are for a new cluster. In an existing one, Strimzi would erase the topics' other settings."
    for name in (cluster.name for cluster in clusters):
        secrets = f"`{names.application_user(name)}` and `{names.authority_secret(name)}`"
        yield f"Clients of `{name}` dial `{names.inner_address(name)}`, with the certificates in the Secrets {secrets}."


def _connections(flows: Sequence[PlannedFlow]) -> Iterator[str]:
    """Yield what the owner must supply, so that some flows reach another site or an external cluster."""
    sources: dict[str, PlannedCluster] = {}
    secrets: dict[tuple[str, str], dict[str, None]] = defaultdict(dict)
    supplied: dict[tuple[str, str], None] = {}
    for flow in flows:
        source, site = flow.source, names.site_of(names.host_of(flow))
        supplied |= dict.fromkeys((end.name, site) for end in (source, flow.target) if end.is_external)
        if names.crosses_sites(flow):
            sources[source.name] = source
            needed = names.authority_secret(source.name), names.user_name(flow_login(flow), source.name)
            secrets[names.site_of(source), site] |= dict.fromkeys(needed)
    for name, source in sources.items():
        service = f"the Service `{names.outer_service(name)}` of the site `{names.site_of(source)}`"
        yield f"Point the name `{names.outer_hosts(source)[0]}` at {service}."
    if sources:
        yield "Such a Service is a load balancer, which may be public unless the overlay makes it private."
    for (origin, site), copied in secrets.items():
        yield f"Copy the Secrets {joined([f'`{name}`' for name in copied])} from the site `{origin}` to `{site}`."
    if secrets:
        yield "Their certificates last ten years, and nothing renews the copies."
    for cluster, site in supplied:
        secret = f"the Secret `{names.external_secret(cluster)}` in the site `{site}`"
        yield f"Create {secret}, with the `ca.crt`, `user.crt` and `user.key` for the external cluster `{cluster}`."


TARGET: Final = Target(STRIMZI, ("kafka",), _rendering_of, _write)

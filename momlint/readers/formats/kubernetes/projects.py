"""Reads the projects in Kubernetes manifests and kustomizations."""

from __future__ import annotations

import os
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from typing import TYPE_CHECKING

from momlint.base.access import Access, Refused
from momlint.base.phrasing import phrase
from momlint.readers.formats.compose.builds import module_files
from momlint.readers.formats.filesystem import root_of
from momlint.readers.formats.known_products import Products
from momlint.readers.formats.kubernetes import KUSTOMIZATIONS, WORKLOADS
from momlint.readers.formats.kubernetes.building.assembly import assemble
from momlint.readers.formats.kubernetes.discovery.remote_charts import RemoteCharts, naming_project, unaccounted
from momlint.readers.formats.kubernetes.discovery.repository import ManifestRepository
from momlint.readers.formats.kubernetes.grouping import groups, plain_scope
from momlint.readers.formats.kubernetes.kustomize.overlays import read_overlays
from momlint.readers.formats.kubernetes.kustomize.plain_manifests import (
    is_omitted,
    is_unlisted_patch,
    mark_omitted,
    synced,
)
from momlint.readers.formats.kubernetes.kustomize.syncs import Syncs
from momlint.readers.formats.kubernetes.kustomize.tree import KustomizationTree
from momlint.readers.formats.kubernetes.parsing.manifests import (
    Manifest,
    coordinator_files,
    files_naming,
    is_template,
    may_describe_workload,
    read_candidates,
)
from momlint.readers.formats.kubernetes.policies.reading import PolicyFiles
from momlint.readers.formats.model import Project, UnreadWorkload
from momlint.source.decoding import Text
from momlint.source.values import PackagingFile, Scalar, folder_of
from momlint.source.workspace import RenderSettings

if TYPE_CHECKING:
    from momlint.readers.formats.kubernetes.commands.evaluation import DeploymentScripts


def read(
    files: Sequence[str],
    access: Access,
    variables: Mapping[str, str],
    products: Products,
    *,
    render: RenderSettings | None = None,
    **_helm: object,
) -> list[Project]:
    """Return a project for each overlay and for each set of plain manifests that has brokers or clients."""
    contents, projects = _contents(files, access)
    syncs = Syncs(ManifestRepository(files[0], access, variables, products))
    trees = [
        KustomizationTree(file, access, products, variables)
        for file in contents
        if file.rpartition("/")[2] in KUSTOMIZATIONS
    ]
    trees.sort(key=lambda tree: (-len(tree.files), tree.file))  # Each overlay comes before its bases.
    overlays, owned = read_overlays(trees, syncs, render=render)
    plain = {file: data for file, data in contents.items() if file not in owned}
    projects += [*overlays, *_plain_projects(plain, trees, overlays, syncs)]
    charts = RemoteCharts(syncs.repository)
    for file, data in contents.items():
        if (workloads := [*charts.in_file(file, data)]) and (file in owned or not is_omitted(file, syncs)):
            _add_unread(projects, syncs.repository.source(file), workloads, products)
    return projects


def _add_unread(
    projects: list[Project], source: PackagingFile, workloads: Sequence[UnreadWorkload], products: Products
) -> None:
    """Add the unread workloads of a file to the projects that have the file, or else to a new one."""
    owners = [project for project in projects if source.file in project.texts]
    if not owners:
        projects.append(naming_project(source, workloads, products))
    for project in owners:
        has_gap = any(problem.file == source.file for problem in project.link_problems) and not project.services
        project.unread += [workload._replace(has_gap=has_gap) for workload in unaccounted(workloads, project)]


def _plain_projects(
    contents: Mapping[str, bytes], trees: Sequence[KustomizationTree], overlays: Sequence[Project], syncs: Syncs
) -> list[Project]:
    """Return the projects of the manifests that no kustomization lists.

    The brokers are grouped first. The applications of a file then join the project that is named after that file. If
    there is none, they get their own, because the brokers of one folder can be in several projects.
    """
    access, variables, products = syncs.repository.access, syncs.repository.variables, syncs.repository.products
    parsed = read_candidates(contents, access, variables, products)
    patches = {manifest.file for manifest in parsed if is_unlisted_patch(manifest, trees, syncs)}
    manifests = [manifest for manifest in parsed if manifest.file not in patches and not is_template(manifest, access)]
    contents = {file: data for file, data in contents.items() if file not in patches}
    has_brokers = any(manifest.relevant or manifest.is_broken for manifest in manifests)
    # A workload that concerns a broker is named even if grouping cannot start it.
    named = {manifest.file for manifest in manifests if any(entry.kind in WORKLOADS for entry in manifest.relevant)}
    hinted = [file for file, data in contents.items() if file in named or may_describe_workload(data, products)]
    if not (has_brokers or hinted):
        return []
    from momlint.readers.formats.kubernetes.commands.evaluation import DeploymentScripts
    from momlint.readers.formats.kubernetes.plain_applications import PlainApplications, absorb

    scripts = DeploymentScripts(access, variables, products)
    grouped = [*_broker_projects(manifests, scripts, syncs)] if has_brokers else []
    projects = [project for project, _ in grouped]
    mark_omitted(projects, overlays, syncs)
    variants: dict[str, list[Project]] = defaultdict(list)
    for project in projects:
        variants[project.file].append(project)
    started = {definition for _, definitions in grouped for definition in definitions}
    if hosts := _hosts_of(projects):
        hinted += coordinator_files(contents, products)
        modules = module_files(root_of(projects[0].file, access))
        hinted += files_naming(
            contents, hosts, {os.path.basename(os.path.abspath(folder_of(file))) for file in modules}
        )
    for added in PlainApplications(contents, parsed, started, scripts, syncs).projects(hinted, hosts):
        owners = [project for project in variants[added.file] if added.variant in ("", project.variant)]
        for project in owners:
            absorb(project, [added])
        if not owners:
            projects.append(added)
    return projects


def _hosts_of(projects: Sequence[Project]) -> set[str]:
    """Return the first labels of the names under which Services lead to the brokers."""
    services = (service for project in projects for service in project.broker_services)
    return {name.partition(".")[0] for service in services for names in service.networks.values() for name in names}


def _broker_projects(
    manifests: Sequence[Manifest], scripts: DeploymentScripts, syncs: Syncs
) -> Iterator[tuple[Project, set[object]]]:
    """Yield the projects of brokers as scripts and syncs deploy them, each with the result of `assemble`."""
    from momlint.readers.formats.kubernetes.commands.instances import deployed

    variables, products = syncs.repository.variables, syncs.repository.products
    instances = [deployed(manifest, scripts.near(manifest.file), variables, products) for manifest in manifests]
    instances = synced(instances, syncs)
    # Files that only describe stores are grouped by themselves, so that they never join or split sets with links.
    linking = {manifest for manifest in instances if manifest.has_links or manifest.is_broken}
    if linking:
        members = [manifest if manifest in linking else manifest.without_stores(products) for manifest in instances]
        yield from _grouped(members, scripts, syncs)
    for project, started in _grouped([manifest for manifest in instances if manifest not in linking], scripts, syncs):
        project.rule_out_links()
        yield project, started


def _grouped(
    instances: Sequence[Manifest], scripts: DeploymentScripts, syncs: Syncs
) -> Iterator[tuple[Project, set[object]]]:
    """Group the manifests into sets that are applied together, and yield a project for each variant of each set.

    A project also gets the NetworkPolicies beside its files, and the ConfigMaps and Secrets that nearby scripts create.
    """
    from momlint.readers.formats.kubernetes.commands.instances import created_stores, placed_resources

    if not any(manifest.relevant or manifest.is_broken for manifest in instances):
        return
    sets = groups(instances)
    grouped = {manifest for variants in sets.values() for members in variants.values() for manifest in members}
    policy_files = PolicyFiles(instances, grouped)
    for main, variants in sets.items():
        for variant, members in variants.items():
            applied = [*members, *policy_files.beside(members)]
            texts = {
                source.file: source.text for manifest in applied for source in (manifest.source, *manifest.suppliers)
            }
            project = Project(main, variant, texts=texts)
            resources = placed_resources(applied)
            resources += [*created_stores(project, resources, scripts.near(main))]
            started = assemble(project, manifests=members, resources=resources, repository=syncs.repository)
            main_manifest = next(manifest for manifest in members if manifest.file == main)
            project.scope = plain_scope(project, main_manifest, syncs.repository)
            yield project, started


def _contents(files: Sequence[str], access: Access) -> tuple[dict[str, bytes], list[Project]]:
    """Return the readable files, and a project that reports each of the others."""
    contents, failed = {}, []
    for file in files:
        try:
            contents[file] = access.read(file)
        except OSError as error:
            help_ = error.help if isinstance(error, Refused) else "make the file readable, or exclude it"
            problem = Scalar("", PackagingFile(file, Text(""), "")).problem(
                phrase("file-not-read", why=error.strerror), help_
            )
            failed.append(Project(file, problems=[problem], covers={file}))
    return contents, failed

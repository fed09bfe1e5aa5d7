"""Applies the values, namespaces and objects of deployment commands to manifests.

A script may apply one manifest several times, for example through ``envsubst`` with a different value each time. Each
such use is an *instance* of the manifest. If the uses are not all known, the manifest gets a gap instead.
"""

from __future__ import annotations

import os
import re
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace

from momlint.base.phrasing import phrase
from momlint.readers.formats.known_products import Products
from momlint.readers.formats.kubernetes import CONFIG_KINDS
from momlint.readers.formats.kubernetes.commands.kubectl import Commands, ManifestUse
from momlint.readers.formats.kubernetes.model.objects import KubernetesObject
from momlint.readers.formats.kubernetes.parsing.manifests import Manifest, SuppliedValues, read_manifest
from momlint.readers.formats.kubernetes.parsing.relevance import references
from momlint.readers.formats.model import Project
from momlint.source.placeholders import unknown_names
from momlint.source.values import Scalar, folder_of, join

MAX_INSTANCES = 32


def deployed(
    manifest: Manifest, nearby: Sequence[Commands], variables: Mapping[str, str], products: Products
) -> Manifest:
    """Return the objects of each instance that the commands create."""
    if manifest.relevant and any(join("", manifest.file) in commands.edited for commands in nearby):
        help_ = "replace the edited text with a placeholder, or check the finished manifest"
        return _with_gap(manifest, help_, products)
    services = [resource for resource in manifest.resources if resource.kind == "Service"]
    if any(_changes(commands, resource) for commands in nearby for resource in (*manifest.relevant, *services)):
        return _with_gap(manifest, "check the output of `kubectl get all,configmap -o yaml` instead", products)
    by_script = {
        commands: uses
        for commands in nearby
        if _is_informative(commands) and (uses := _applications(manifest, commands))
    }
    if not by_script:
        return manifest
    # Remove duplicates. A use holds mappings, so it is not hashable.
    uses = [*{repr(use): use for applications in by_script.values() for use in applications}.values()]
    if any(os.path.basename(manifest.file) in commands.missed for commands in nearby):
        has_values = any(application.replaced or application.parameters for application in uses)
        if has_values and manifest.relevant and not variables:
            return _with_gap(manifest, "pass the values with `--var`, or check the finished manifests", products)
        return manifest
    # If a namespace gets a filled copy, ignore the commands that apply the unfilled file to it.
    filled = {application.namespace for application in uses if application.replaced}
    uses = [
        application
        for application in uses
        if application.replaced or application.parameters or application.namespace not in filled
    ]
    result = Manifest(manifest.source, suppliers=[source for commands in by_script for source in commands.inputs])
    result.exposures = [exposure for commands in by_script for exposure in commands.exposures]
    for use in uses[:MAX_INSTANCES]:
        supplied = SuppliedValues(dict(_replaced(use, variables)), use.parameters or {})
        instance = read_manifest(manifest.source, variables, products, supplied)
        for resource in instance.resources:
            result.resources.append(resource.placed(use.namespace))
            if resource in instance.relevant:
                result.relevant.add(result.resources[-1])
        result.problems += [problem for problem in instance.problems if problem not in result.problems]
        result.is_broken |= instance.is_broken
        result.has_links |= instance.has_links
    if len(uses) > MAX_INSTANCES:
        message = phrase("instance-limit", limit=MAX_INSTANCES)
        result.problems.append(Scalar("", manifest.source).problem(message, "check the finished manifests"))
    return result


def _changes(commands: Commands, resource: KubernetesObject) -> bool:
    """Return whether a script patches an object, or creates it with other files."""
    key = resource.kind, resource.name.value
    words = {name: text.value.split() for name, text in resource.data.items()} if resource.kind in CONFIG_KINDS else {}
    return key in commands.patched or any(
        (store.kind, store.name.value) == key
        and (store.namespace == resource.namespace or not (store.has_namespace and resource.has_namespace))
        and any(text.value.split() != words.get(name) for name, text in store.data.items())
        for store in commands.stores
    )


def _with_gap(manifest: Manifest, help_: str, products: Products) -> Manifest:
    manifest = manifest.with_unknown_stores(products)
    if manifest.relevant and not manifest.has_links:
        return manifest
    message = phrase("manifest-values-unknown")
    problem = Scalar("", manifest.source).problem(message, help_)
    return replace(manifest, problems=[*manifest.problems, problem])


def _is_informative(commands: Commands) -> bool:
    """Return whether a script does more than apply finished files, which users may apply to any namespace."""
    has_values = any(application.replaced or application.parameters for application in commands.applications)
    configs = {store.key for store in commands.stores if store.kind == "ConfigMap"}
    return has_values or bool(commands.exposures) or len(configs) > len({name for *_, name in configs})


def _applications(manifest: Manifest, commands: Commands) -> list[ManifestUse]:
    file = join("", manifest.file)
    uses = [application for application in commands.applications if application.file == file]
    # Applying a template only stores it.
    is_template = uses and re.search(r"""kind["']? *: *["']?Template\b""", manifest.source.text.text)
    return [application for application in uses if application.parameters is not None or not is_template]


def _replaced(use: ManifestUse, variables: Mapping[str, str]) -> Iterator[tuple[str, str]]:
    """Yield the replacements. ``--var`` overrides each one."""
    for old, new in use.replaced.items():
        name, *others = unknown_names(old) or [old]
        if name in variables and not others:
            yield old, variables[name]
        elif variables.keys().isdisjoint([name, *others]):
            yield old, new


def placed_resources(manifests: Sequence[Manifest]) -> list[KubernetesObject]:
    """Return all objects. An object that no command applies gets the namespace that commands use for its neighbours."""
    # The namespaces that commands use, by folder. The empty key collects those of all folders.
    used = defaultdict(set)
    for manifest in manifests:
        if not manifest.suppliers:
            continue
        for resource in manifest.resources:
            if resource.has_namespace:
                used[folder_of(manifest.file)].add(resource.namespace)
                used[""].add(resource.namespace)
    resources = []
    for manifest in manifests:
        namespace, *others = used[folder_of(manifest.file)] or used[""] or {""}
        resources += [resource.placed("" if others else namespace) for resource in manifest.resources]
    return resources


def created_stores(
    project: Project, resources: Sequence[KubernetesObject], nearby: Sequence[Commands]
) -> Iterator[KubernetesObject]:
    """Yield each missing ConfigMap or Secret on whose files the commands agree, and record its script."""
    defined = {(resource.kind, resource.name.value) for resource in resources}
    missing = {key for resource in resources for key in references(resource) if key[0] in CONFIG_KINDS} - defined
    creators = defaultdict(list)
    for commands in nearby:
        for store in commands.stores:
            if (store.kind, store.name.value) in missing:
                creators[store.key].append((store, commands))
    supplied: set[Scalar] = set()
    for creations in creators.values():
        (store, commands), *others = creations
        if all(other.digest == store.digest for other, _ in others):
            project.texts.update((source.file, source.text) for source in commands.inputs)
            supplied.update(store.data.values())
            yield store
    for commands in nearby:
        if commands.written and not commands.unread and all(text.scalar() in supplied for text in commands.written):
            project.covers.add(commands.source.file)

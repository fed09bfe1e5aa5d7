"""Finds the releases of the NATS chart in Helm values files.

Each values file becomes a `Project`. A file for one environment, such as ``values-prod.yaml``, is a variant of the
project of its base file. `_Reader` merges the values as Helm does, and describes each release as a ``HelmRelease`` for
the Kubernetes reader.

A values file does not state its release name and namespace, so `installation_of` finds them. `apply_options` applies
the ``--set`` options of a ``helm`` command to the values.
"""

from __future__ import annotations

import os
import re
from collections.abc import Iterator, Mapping, Sequence
from glob import escape
from typing import NamedTuple

from momlint.base.access import Access
from momlint.base.labels import VARIANT_WORDS
from momlint.base.phrasing import phrase
from momlint.findings import Problem
from momlint.readers.formats import unread
from momlint.readers.formats.filesystem import exists, open_source
from momlint.readers.formats.known_products import Products
from momlint.readers.formats.kubernetes.building.assembly import assemble
from momlint.readers.formats.kubernetes.discovery.repository import ManifestRepository
from momlint.readers.formats.kubernetes.model.cluster import dns_names
from momlint.readers.formats.kubernetes.model.mappings import build, is_on, merged, section
from momlint.readers.formats.kubernetes.model.objects import KubernetesObject, tables
from momlint.readers.formats.kubernetes.model.patches import with_setting
from momlint.readers.formats.kubernetes.parsing.manifests import read_manifest
from momlint.readers.formats.model import Project
from momlint.readers.products.nats.packaging.chart.layouts import is_current, is_legacy
from momlint.readers.products.nats.packaging.chart.pods import NatsRelease
from momlint.source.values import Invalid, Scalar, Table, Value, folder_of, join, walk
from momlint.source.yaml_values import parse

_GENERIC = frozenset(("values", "nats", "helm", "chart", "charts", "k8s", "kubernetes", "deploy", "config", ""))
_COMMAND = re.compile(r"\bhelm +(?:install|upgrade)\b(.{1,2000})")
#: An option of ``helm`` with its value, such as ``-f values.yaml``, or a switch, such as ``--wait``.
_HELM_OPTION = re.compile(r" (?:-[fn]|--(?:values|namespace|set\S*|version|kube\S*|timeout|repo))[ =]+\S+| -\S+")

#: Matches ``--set-string a=1,b="x y"``. The groups hold the optional suffix (``-string``) and the assignments.
_SET_OPTION = re.compile(r"""\s--set(-\w+)?[ =]+((?:"[^"]*"|'[^']*'|\$\([^)]*\)|[^\s"';])+)""")
_ASSIGNMENT = re.compile(r"(?:\\,|\{[^{}]*\}|[^,])+")
#: A shell or Make variable. Group 1 holds the content of ``${NAME}`` or ``$(NAME)``, and group 2 the name in ``$NAME``.
_VARIABLE = re.compile(r"\$[{(]([^})]*)[})]|\$(\w+)")
_ROUTING = re.compile(
    r"(?:^|\.)(?:config|cluster|leafnodes|gateway|auth|mappings|extraRoutes|extraResources|\w+Override|env|image)\b|^\$"
)


def read(files: Sequence[str], access: Access, variables: Mapping[str, str], products: Products) -> list[Project]:
    """Return the projects of the files that hold values of the NATS chart."""
    if not files:
        return []
    repository = ManifestRepository(files[0], access, variables, products)
    projects = []
    shared: set[str] = set()
    for base in sorted({split_environment(file)[0] for file in files}):
        siblings = [
            join("", sibling) for sibling in access.anew().find(f"{escape(folder_of(base))}/*ml") if access.has(sibling)
        ]
        variants = {
            split_environment(sibling)[1]: sibling for sibling in siblings if split_environment(sibling)[0] == base
        }
        for variant, file in sorted(variants.items()):
            reader = _Reader(Project(variants[min(variants)], variant, environment_file=file), repository)
            try:
                shared.update(reader.read(file, base, siblings))
            except Invalid as error:
                if reader.project.covers or (
                    "values" in file and re.search(b"leafnodes:|jetstream:", access.read(file))
                ):
                    reader.project.problems.append(error.problem)
            if reader.project.covers or reader.project.problems:
                projects.append(reader.project)
    # A file that is only passed before other values is not a release of its own.
    return [project for project in projects if project.variant or project.file not in shared]


class _Reader:
    def __init__(self, project: Project, repository: ManifestRepository) -> None:
        self.project = project
        self._repository = repository
        self._access = repository.access
        self._variables = repository.variables
        self._products = repository.products

    def read(self, file: str, base: str, siblings: Sequence[str]) -> Sequence[str]:
        """Add the releases of a values file. Return the files that its ``helm`` command passes before it."""
        charts = (join(folder_of(file), name) for name in ("Chart.yaml", "../Chart.yaml"))
        chart = next((candidate for candidate in charts if exists(self._access, candidate)), None)
        if not chart:
            own_values = merged(*(self._load(layer) for layer in (base, file) if layer in siblings))
            if not any(self._sections(own_values, None)):
                return ()
        installation = installation_of(file, self._access)
        defaults = [join(folder_of(chart), "values.yaml")] if chart else []
        layers = [
            layer
            for layer in dict.fromkeys([*defaults, base, *installation.earlier, file])
            if exists(self._access, layer)
        ]
        local = [join(folder, "values.yaml") for folder in installation.charts]
        values = merged(*(self._load(layer) for layer in [*local, *layers] if exists(self._access, layer)))
        problems: list[Problem] = []
        values = apply_options(values, installation.commands, problems)
        sections = dict(self._sections(values, chart))
        if not sections:
            return ()
        self.project.covers.update(layers)
        self.project.problems += problems
        self.project.texts.update(
            (command.source.file, command.source.text) for command in installation.commands if "--set" in command.value
        )
        if "" not in sections:
            for layer in layers:
                self._report_other_sections(layer, sections)
        resources = []
        for key, version in sections.items():
            release_values = values.table(key) if key else values
            if version is not None:
                at = values.at.get(key) or next(iter(values.at.values()))
                release = NatsRelease(installation.name, installation.namespace, release_values, key or "nats", version)
                resources.append(_resource(release if installation.is_stated else _named(release, at), at))
        assemble(
            self.project,
            manifests=[],
            resources=[*resources, *self._companions(siblings, values)],
            repository=self._repository,
        )
        self._add_likely_names(installation, is_alone=len(resources) == 1)
        return installation.earlier

    def _load(self, file: str) -> Table:
        source = open_source(file, self._access)
        self.project.texts[file] = source.text
        return next(iter(parse(source, unique_keys=False)), Table())

    def _sections(self, values: Table, file: str | None) -> Iterator[tuple[str, str | None]]:
        """Yield the key under which the values of each release are, and the chart's version.

        `file` is the ``Chart.yaml``, if there is one. An empty key is the top level. The version is empty if it is
        unknown, and None if nothing is installed.
        """
        if file is None:
            options = [("", values), *((key, option) for key, option in values.items() if "nats" in key)]
            keys = [
                key
                for key, option in options
                if isinstance(option, Table) and (is_current(option) or is_legacy(option))
            ]
            yield from ((key, "") for key in keys if not key or "" not in keys)
            return
        chart = self._load(file)
        if chart.string("name") == "nats" and ("natsBox" in values or "natsbox" in values):
            is_customised = any(
                is_on(table.table(key))
                for table in (values, values.table("config"))
                for key in ("cluster", "leafnodes", "gateway")
            )
            yield "", chart.string("version") if is_customised else None
        if exists(self._access, requirements := join(folder_of(file), "requirements.yaml")):
            chart = self._load(requirements)
        for dependency in tables(chart, "dependencies"):
            if dependency.string("name") != "nats" or not values:
                continue
            path, _, flag = dependency.string("condition").partition(",")[0].rpartition(".")
            switch = section(values, path) if path else values
            is_enabled = flag not in switch or is_on(switch, flag)
            if "bitnami" not in dependency.string("repository"):
                yield dependency.string("alias") or "nats", dependency.string("version") if is_enabled else None
            elif is_enabled:
                message = phrase("unofficial-chart")
                self.project.problems.append(
                    dependency.at["repository"].problem(
                        message, "run `helm dependency build`, so that Helm can render it"
                    )
                )

    def _report_other_sections(self, file: str, sections: Mapping[str, object]) -> None:
        """Report broker links in the parts of a values file that do not belong to a NATS release."""
        pattern = rf"(?m)^(?:{'|'.join(map(re.escape, sections))}):.*(?:\n(?:[ #\r].*)?$)*+"
        rest = re.sub(pattern, lambda match: "\n" * match[0].count("\n"), self.project.texts[file].text)
        self.project.problems += unread.find(file, rest.encode("utf-8", "replace"), self._products)

    def _companions(self, files: Sequence[str], values: Table) -> Iterator[KubernetesObject]:
        """Yield the NATS Services beside a values file, and the ConfigMaps and Secrets that it names."""
        names = {scalar.value for _, scalar in walk(values)}
        for file in files:
            if re.search(rb"(?m)^kind: (?:Service|ConfigMap|Secret)\b", self._access.read(file)):
                manifest = read_manifest(open_source(file, self._access), self._variables, self._products)
                for resource in manifest.resources:
                    is_service = resource.kind == "Service" and any("nats" in text for _, text in resource.digest)
                    if is_service or (resource.kind in ("ConfigMap", "Secret") and resource.name.value in names):
                        self.project.texts[file] = manifest.source.text
                        if len(manifest.resources) == 1:
                            self.project.covers.add(file)
                        yield resource

    def _add_likely_names(self, installation: ChartInstallation, *, is_alone: bool) -> None:
        """Add the usual host names of a release whose name and namespace are not stated."""
        if installation.is_stated:
            return
        word = installation.name
        for index, service in enumerate(self.project.services):
            local = set(service.networks.get("kubernetes/default", ()))
            names = set(local)
            if is_alone and not index and service.name == f"{word}-nats-0":
                local |= {word, f"nats-{word}"}
                names |= local | dns_names("nats", word)
            namespaces = ("default", "nats", word, f"nats-{word}")
            names |= {host for name in local for namespace in namespaces for host in dns_names(name, namespace)}
            service.networks = {**service.networks, "kubernetes": service.networks["kubernetes"] | names}
            # The names of the first replica's Services lead to the others too.
            own = {name for name in names if name.partition(".")[0] == service.name}
            if is_alone and not index:
                for replica in self.project.services:
                    replica.balanced |= names - own if replica.balanced else set()


def _named(release: NatsRelease, at: Scalar) -> NatsRelease:
    """Avoid a mismatch between the name of a gateway and the cluster name that a guessed release name would give."""
    values = release.values
    if values.string("fullnameOverride") or not is_on(section(values, "config.gateway")):
        return release
    stated = (
        section(values, f"config.{path}").get("name")
        for path in ("gateway.merge", "cluster.merge", "merge.gateway", "merge.cluster")
    )
    name = next(filter(None, stated), values.table("statefulSet").get("name") or "${NATS_CLUSTER_NAME}")
    block = build(at, merge=build(at, name=name))
    return release._replace(values=merged(build(at, config=build(at, cluster=block, gateway=block)), values))


def _resource(release: NatsRelease, at: Scalar) -> KubernetesObject:
    """Describe a release as a HelmRelease, so that the Kubernetes reader connects its pods."""
    values = merged(build(at, nameOverride=release.chart), release.values)
    chart = build(at, spec=build(at, chart="nats", version=release.version))
    body = build(at, kind="HelmRelease", spec=build(at, chart=chart, releaseName=release.name, values=values))
    return KubernetesObject(
        kind="HelmRelease",
        api_version="helm.toolkit.fluxcd.io/v2",
        name=at.with_value(release.chart),
        namespace=release.namespace,
        body=body,
        has_namespace=False,
    )


class ChartInstallation(NamedTuple):
    """A release's name and namespace. `earlier` lists the values files that its command passes first.

    `commands` are all commands that install the file. `charts` are the folders that may hold a local chart.
    """

    name: str
    namespace: str = "default"
    is_stated: bool = False
    earlier: tuple[str, ...] = ()
    commands: tuple[Scalar, ...] = ()
    charts: tuple[str, ...] = ()


def split_environment(file: str) -> tuple[str, str]:
    """Split ``a/values-prod.yaml`` into ``a/values.yaml`` and ``prod``. Other files have an empty environment."""
    stem, suffix = os.path.splitext(os.path.basename(file))
    for word in re.split("[._-]", stem):
        if word in VARIANT_WORDS:
            rest = re.sub(rf"[._-]{word}(?![^._-])|^{word}(?:[._-]|$)", "", stem)
            return join(folder_of(file), (rest or "values") + suffix), word
    return file, ""


def installation_of(file: str, access: Access) -> ChartInstallation:
    """Return how a nearby ``helm`` command installs a file. Without one, derive a name from the file's path."""
    path = os.path.abspath(file).replace(os.sep, "/")
    installations = []
    for located in _commands(file, access):
        command = re.sub("[\"']", "", located.value)
        files = re.findall(r" (?:-f|--values)[ =]+(\S+)", command)
        # Find `file` among the command's values files. Their paths may start with a variable or with `../`.
        tails = [re.sub(r"^.*\$[^/]*/|^(?:\.+/)+", "", values_file) for values_file in files]
        index = next((index for index, tail in enumerate(tails) if path.endswith(f"/{tail}")), None)
        # The operands are the release name and the chart, which is captured if it is a local folder.
        name = re.match(r" *([a-z0-9-]+) +(\.\S+)?", _HELM_OPTION.sub("", command))
        if index is not None:
            namespace = re.search(r" (?:-n|--namespace)[ =]+([a-z0-9-]+)", command)
            earlier = (
                join(folder_of(file), os.path.relpath(values_file, folder_of(files[index])))
                for values_file in files[:index]
            )
            folders = (located.source.folder, join(located.source.folder, ".."))
            charts = tuple(join(folder, name[2]) for folder in folders) if name and name[2] else ()
            stated = name[1] if name else _name_from_path(file, access), namespace[1] if namespace else "default"
            installations.append(ChartInstallation(*stated, bool(name), tuple(earlier), (located,), charts))
    if not installations:
        return ChartInstallation(_name_from_path(file, access))
    installations.sort(key=lambda installation: not installation.is_stated)
    return installations[0]._replace(commands=tuple(installation.commands[0] for installation in installations))


def _name_from_path(file: str, access: Access) -> str:
    parts = os.path.splitext(os.path.relpath(split_environment(file)[0], access.root_for(file)))[0].split(os.sep)
    names = (
        "-".join(word for word in re.split("[^a-z0-9]", part.lower()) if word not in _GENERIC) for part in parts[::-1]
    )
    return next(filter(None, names), "nats")


def _commands(file: str, access: Access) -> Iterator[Scalar]:
    """Yield the arguments of each ``helm install`` or ``helm upgrade`` in the shell scripts and Makefiles near a file.

    The search covers the file's folder, the two folders above it, and the ``scripts`` folder in each of them.
    """
    folders = [join(folder_of(file), "../" * depth + sub) for depth in range(3) for sub in ("", "scripts")]
    for folder in filter(access.has, folders):
        for name in access.anew().find(f"{escape(folder)}/*"):
            if name.endswith((".sh", "Makefile")) and access.has(name) and b"helm " in access.read(name):
                source = open_source(join("", name), access)
                # Replace comment lines, line continuations and tabs with as many spaces, which keeps the offsets.
                text = re.sub(r"(?m)^[ \t]*#.*|\\\r?\n|\t", lambda match: " " * len(match[0]), source.text.text)
                yield from (Scalar(match[1], source, *match.span(1)) for match in _COMMAND.finditer(text))


def apply_options(values: Table, commands: Sequence[Scalar], problems: list[Problem]) -> Table:
    """Apply the options of the first command. Report unread options, and other commands with different ones."""
    if not commands:
        return values
    options = list(_options(commands[0]))
    help_ = "move these settings to a values file"
    for kind, option in options:
        path, _, text = option.value.partition("=")
        if kind in ("-json", "-file") or "${" in path:
            problems.append(option.problem(phrase("set-option-not-read"), help_))
            continue
        value: Value = None if text == "null" else option.with_value(text)._replace(plain=not kind)
        if text.startswith("{"):
            value = [option.with_value(part) for part in text[1:-1].split(",") if part]
        values = with_setting(values, option.with_value(path), value)
    for command in commands[1:]:
        if {assignment.value for _, assignment in _options(command)} != {assignment.value for _, assignment in options}:
            message = phrase("other-set-options")
            problems.append(command._replace(end=command.start).problem(message, help_))
    return values


def _options(command: Scalar) -> Iterator[tuple[str, Scalar]]:
    """Yield the option's suffix and the ``path=value`` of each assignment that may affect routing."""
    for match in _SET_OPTION.finditer(command.value):
        text = re.sub(r"""["']|\\(?=[\[\]])""", "", match[2])
        if "'" not in match[2]:
            text = _VARIABLE.sub(
                lambda variable: "${" + re.split(r"\W", variable[1] or variable[2] or "value")[0] + "}", text
            )
        for assignment in _ASSIGNMENT.findall(text):
            if _ROUTING.search(assignment.partition("=")[0]):
                start, end = (command.start + offset for offset in match.span(2))
                yield match[1] or "", Scalar(assignment.replace("\\,", ","), command.source, start, end)

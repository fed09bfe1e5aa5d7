"""Loads a kustomization and every file that it refers to, and finds what ``kustomize`` must not be given.

`generate` evaluates the entries of ``configMapGenerator`` and ``secretGenerator``. `is_add_on` recognises a remote
resource that installs a cluster add-on, such as cert-manager. That is a guess from its URL.
"""

from __future__ import annotations

import os
import posixpath
import re
from collections.abc import Iterator, Mapping
from dataclasses import replace
from typing import Final

from momlint.base.access import Access
from momlint.base.drives import relative_path
from momlint.base.phrasing import phrase
from momlint.findings import Problem
from momlint.readers.formats.allow_lists import allow_lists
from momlint.readers.formats.compose.variables import known_part, sample_for, sample_guess
from momlint.readers.formats.filesystem import exists, open_source
from momlint.readers.formats.guesses import Guess, GuessKind
from momlint.readers.formats.known_products import Products
from momlint.readers.formats.kubernetes import KUSTOMIZATIONS
from momlint.readers.formats.kubernetes.charts.releases import ChartSource
from momlint.readers.formats.kubernetes.model.objects import KubernetesObject, store_of, unknown
from momlint.readers.formats.kubernetes.parsing.manifests import Manifest, read_manifest
from momlint.source.values import InterpolationEdit, Invalid, PackagingFile, Scalar, Table, join, walk
from momlint.source.yaml_values import parse

MAX_DEPTH = 32
GENERATORS = {"configMapGenerator": "ConfigMap", "secretGenerator": "Secret"}
_BASES = ("resources", "bases", "components")
_FILE_LISTS = (*_BASES, "crds", "configurations", "patchesStrategicMerge", "patches", "transformers")
#: The fields that add objects and change no others. They run programs or download charts, so momlint skips them.
ADDING = ("generators", "helmCharts", "helmGlobals", "helmChartInflationGenerator")
_WITH_PATH = ("patches", "patchesJson6902", "replacements", "openapi")
#: The built-in transformers that load no file.
_TRANSFORMER = r"builtin/(?:Label|Annotations|Namespace|Prefix|Suffix|PrefixSuffix|ImageTag|ReplicaCount)Transformer"
_REMOTE = r"(?i)\s*(?:https?:|\w+://|git::|[\w.-]+@[\w.-]+:|(?:github|gitlab)\.com[/:]|bitbucket\.org/)"
_KIND = re.compile(r"""(?m)^kind: *["']?(\w+)""")
_COPY = "copy it into the repository"
_SAVE = "save the output of `kustomize build` where momlint can check it, then exclude this folder"

#: The owners of repositories that publish add-ons.
_PUBLISHERS: Final = (
    "argoproj", "argoproj-labs", "bitnami-labs", "cert-manager", "cloudnative-pg", "external-secrets", "flannel-io",
    "fluxcd", "jetstack", "kedacore", "kubernetes", "kubernetes-csi", "kubernetes-sigs", "longhorn", "metallb",
    "projectcalico", "prometheus-operator", "rancher", "stakater", "traefik",
)  # fmt: skip
_OF_PUBLISHER: Final = re.compile(rf"(?:^|[/@])(?:github|raw\.githubusercontent)\.com[/:](?:{'|'.join(_PUBLISHERS)})/")
#: The usual names of a manifest that installs a controller or its resource definitions.
_INSTALLER: Final = re.compile(r"\b(?:install|operator|controller|crds?)\b[^/]*\.ya?ml$|/crds?(?:[/?]|$)")
_MAY_HAVE_BROKER: Final = re.compile(r"broker|bus\b|mq|messag|queue|event|stream|bridge|polic|example")


class KustomizationTree:
    """The files of a kustomization, an overlay before its bases.

    `documents` holds the parsed kustomizations and transformers. `targets` maps each path in them to its file.
    `missing` reports the paths that were not read, and `problems` reports malformed files and plugins.
    `skipped` reports the fields of `ADDING`.
    """

    def __init__(
        self, file: str, access: Access, products: Products, variables: Mapping[str, str] | None = None
    ) -> None:
        self.file, self.access, self.products = file, access, products
        self.files = {file: access.read(file)}
        self.documents: dict[str, list[Table]] = {}
        self.targets: dict[Scalar, str] = {}
        self.missing: dict[Scalar, Problem] = {}
        self.problems: list[Problem] = []
        self.skipped: list[Problem] = []
        #: The kustomizations that install a chart with an adapter, and their values files.
        self.chart_files: set[str] = set()
        #: The sample that stands for each absent file of a generator.
        self.samples: dict[Scalar, str] = {}
        #: The gaps of the resources that a guess leaves out. They count only if the overlay needs their objects.
        self.omitted: list[Problem] = []
        self.guesses: list[Guess] = []
        self._variables = variables or {}
        self._manifests: dict[str, Manifest] = {}
        self._root = access.widest_root_for(file)
        self._load(file, (file,))

    def relative(self, file: str) -> str:
        """Return the path of a file from the root."""
        return relative_path(file, self._root)

    def manifest(self, file: str) -> Manifest:
        """Return the objects of a file without any variables. The caller must not change them."""
        if file not in self._manifests:
            self._manifests[file] = read_manifest(open_source(file, self.access), {}, self.products)
        return self._manifests[file]

    def take_manifest(self, file: str, variables: Mapping[str, str]) -> Manifest:
        """Return the objects of a file for one build. No other build gets the same ones."""
        parsed = self._manifests.pop(file, None)
        if parsed is not None and not variables:
            return parsed
        return read_manifest(open_source(file, self.access), variables, self.products)

    def _load(self, file: str, parents: tuple[str, ...]) -> None:
        """Parse a kustomization, read the files that it refers to, and load its bases and transformers.

        `parents` is the chain of kustomizations that leads here. A cycle or too long a chain is a problem.
        """
        try:
            (body,) = self.documents[file] = parse(open_source(file, self.access), unique_keys=False)[:1] or [Table()]
            for key in allow_lists("kustomize")["rendered"].gaps(key for key in body if body[key]):
                if key == "helmCharts" and len(derived_entries(body, self.products)) == len(body.entries(key)):
                    continue
                problems = self.skipped if key in ADDING else self.problems
                problems.append(body.at[key].problem(phrase("kustomize-key", key=key), _SAVE))
            for _, entry in derived_entries(body, self.products):
                self.chart_files.add(file)
                paths = (*entry.scalars("valuesFile"), *entry.scalars("additionalValuesFiles"))
                self.chart_files.update(filter(None, map(self._open, paths)))
            for key in ("resources", "bases"):
                if isinstance(body.get(key), list):
                    body[key] = [path for path in body.scalars(key) if not self._omit(path)]
            for field, path in sorted(_paths(body), key=lambda entry: entry[0] in _BASES):
                if field in GENERATORS and (sample := self._sample_of(path)):
                    self._use_sample(path, sample)
                    self.samples[path] = sample.file
                    continue
                target = self._open(path)
                if target is None:
                    continue
                if field == "transformers":
                    self._load_transformers(path, target)
                elif os.path.basename(target) in KUSTOMIZATIONS:
                    if target in parents or len(parents) >= MAX_DEPTH:
                        raise Invalid(path, phrase("bases-limit", limit=MAX_DEPTH))
                    if target not in self.documents:
                        self._load(target, (*parents, target))
        except Invalid as error:
            self.problems.append(error.problem)

    def _omit(self, path: Scalar) -> bool:
        """Leave out a resource that installs an add-on, or whose sample has only Secrets. Return whether it does."""
        if re.fullmatch(self.products.kubernetes.installers, path.value):
            return True
        if re.match(_REMOTE, path.value):
            if GuessKind.ADD_ON.trial(self._variables) or not is_add_on(path.value, self.products):
                return False
            self.guesses.append(add_on_guess(path.source.file))
            why = phrase("no-downloads")
        else:
            sample = self._sample_of(path)
            if sample is None or set(_KIND.findall(sample.text.text)) != {"Secret"}:
                return False
            self._use_sample(path, sample)
            why = phrase("does-not-exist")
        self.omitted.append(path.problem(phrase("kustomization-not-read", why=why), _COPY))
        return True

    def _sample_of(self, path: Scalar) -> PackagingFile | None:
        """Return the sample beside an absent file, if it has a readable one."""
        file = path.path()
        if file is None or re.match(_REMOTE, path.value) or self._leaves_root(path) or os.path.isdir(file):
            return None
        sample = sample_for(file, self.access, self._variables)
        try:
            return open_source(sample, self.access) if sample else None
        except OSError:
            return None  # `_open` reports the absent file.

    def _use_sample(self, path: Scalar, sample: PackagingFile) -> None:
        self.files[sample.file] = self.access.read(sample.file)
        self.guesses.append(sample_guess(sample.file, join(path.source.folder, path.value)))

    def _leaves_root(self, path: Scalar) -> bool:
        return join(self.relative(path.source.folder), path.value).split("/")[0] == os.pardir

    def _load_transformers(self, path: Scalar, file: str) -> None:
        documents = parse(open_source(file, self.access))
        kinds = (f"{document.string('apiVersion')}/{document.string('kind')}" for document in documents)
        if os.path.basename(file) not in KUSTOMIZATIONS and all(re.fullmatch(_TRANSFORMER, kind) for kind in kinds):
            self.documents[file] = documents
        else:
            self.problems.append(path.problem(phrase("kustomize-transformer"), _SAVE))

    def _open(self, path: Scalar) -> str | None:
        """Read the file that a path refers to, and return its name. A folder stands for its kustomization.

        If the path is remote, outside the root or unreadable, add it to `missing` and return None.
        """
        file = path.path()
        help_ = _COPY
        if re.match(_REMOTE, path.value):
            why = phrase("no-downloads")
        elif file is None or self._leaves_root(path):
            why, help_ = phrase("outside-root"), "check a parent folder, or allow one with `--root`"
        else:
            names = [join(file, name) for name in KUSTOMIZATIONS] if os.path.isdir(file) else [file]
            file = next((name for name in names if exists(self.access, name)), names[0])
            try:
                self.files[file] = self.access.read(file)
            except OSError as error:
                why = phrase("does-not-exist") if isinstance(error, FileNotFoundError) else error.strerror or str(error)
            else:
                self.targets[path] = file
                return file
        self.missing[path] = path.problem(phrase("kustomization-not-read", why=why), help_)
        return None


def generate(tree: KustomizationTree, kind: str, entry: Table, resources: list[KubernetesObject]) -> None:
    """Add the generated object to `resources`, or merge it into an earlier one.

    The name gets no hash suffix. Kustomize adds the suffix to all references too, so it changes no link.
    """
    name, namespace, behaviour = entry.scalar("name"), entry.string("namespace"), entry.string("behavior")
    if name is None:
        return
    values: dict[str, Scalar] = {}
    history: tuple[str, ...] = ()
    has_unapplied_patch = False
    if behaviour in ("merge", "replace"):
        same = [resource for resource in resources if (resource.kind, resource.name.value) == (kind, name.value)]
        same = [resource for resource in same if namespace in ("", resource.namespace)]
        if len(same) != 1:
            raise Invalid(name, phrase("no-single-base", kind=kind))
        (base,) = same
        resources.remove(base)
        namespace = base.namespace if base.has_namespace else ""
        if behaviour == "merge":
            values |= base.data
        history, has_unapplied_patch = base.earlier_namespaces, base.has_unapplied_patch
    if any(path in tree.missing for path in _env_files(entry)):
        return  # Its keys are unknown, like those of an object that is not in the repository.
    store = store_of(kind, name, namespace, values | dict(_values(tree, entry)))
    resources.append(replace(store, earlier_namespaces=history, has_unapplied_patch=has_unapplied_patch))


def sample_contents(tree: KustomizationTree) -> dict[str, bytes]:
    """Return the content that ``kustomize`` gets for each absent file with a sample."""
    env_files: set[Scalar] = set()
    for documents in tree.documents.values():
        env_files.update(path for keys, path in walk([*documents]) if keys[-1] in ("env", "envs"))
    contents = {}
    for path in tree.samples:
        if path in env_files:
            text = "".join(f"{name}={value.value}\n" for name, value in _assignments(tree, path))
        else:
            text = unknown(path, posixpath.basename(path.value)).value
        contents[join(path.source.folder, path.value)] = text.encode(errors="replace")
    return contents


def _assignments(tree: KustomizationTree, path: Scalar) -> Iterator[tuple[str, Scalar]]:
    """Yield the variables of an env file or its sample. The passwords and placeholders of a sample are unknown."""
    sample = tree.samples.get(path)
    source = open_source(sample or tree.targets[path], tree.access)
    for match in re.finditer(r"(?m)^[ \t]*([\w.-]+)=?([^\r\n]*)", source.text.text):
        value = Scalar(match[2], source, *match.span(2), match[2])
        yield match[1], known_part(match[1], value) if sample else value


def _env_files(entry: Table) -> list[Scalar]:
    return [*entry.scalars("envs"), *entry.scalars("env")]


def _values(tree: KustomizationTree, entry: Table) -> Iterator[tuple[str, Scalar]]:
    """Yield the keys and values of a generator entry: first from its env files, then its literals, then its files.

    The content of a file that was not read is unknown.
    """
    for path in _env_files(entry):
        yield from _assignments(tree, path)
    for literal in entry.scalars("literals"):
        key, _, value = literal.value.partition("=")
        is_quoted = len(value) > 1 and value[0] == value[-1] and value[0] in "\"'"
        prefix = InterpolationEdit(0, len(key) + 1 + is_quoted, 0)
        yield key, literal._replace(value=value[1:-1] if is_quoted else value, edits=(prefix,))
    for item in entry.scalars("files"):
        key, file = posixpath.basename(item.value.partition("=")[0]), tree.targets.get(file_of(item))
        yield key, open_source(file, tree.access).whole() if file else unknown(item, key)


def derived_entries(body: Table, products: Products) -> list[tuple[ChartSource, Table]]:
    """Return the entries of ``helmCharts`` whose chart has an adapter."""
    entries = []
    for entry in body.entries("helmCharts"):
        if isinstance(entry, Table) and (name := entry.scalar("name")):
            source = ChartSource(name, entry.string("repo"), entry.string("version"))
            if source.adapter(products):
                entries.append((source, entry))
    return entries


def file_of(entry: Scalar) -> Scalar:
    """Return the path in a generator's ``[KEY=]PATH`` entry."""
    return entry.with_value(entry.value.split("=", 1)[-1])


def _paths(body: Table) -> Iterator[tuple[str, Scalar]]:
    """Yield each path with its top-level field. Like Kustomize, ignore the case of nested keys."""
    for (field, *rest), value in walk(body):
        key = ".".join(rest).casefold()
        is_inline = field.startswith("patches") and "\n" in value.value and not re.match(_REMOTE, value.value)
        if field in GENERATORS and key in ("files", "envs", "env"):
            yield field, file_of(value) if key == "files" else value
        # Some fields list paths directly, and some have entries with a `path` key. An inline patch is not a path.
        elif (field in _FILE_LISTS and not key and not is_inline) or (field in _WITH_PATH and key == "path"):
            yield field, value


def is_add_on(url: str, products: Products) -> bool:
    """Return whether a URL names an add-on, and has no sign of a broker."""
    url = url.lower()
    path = url.rpartition("://")[2].partition("/")[2]
    if products.distributions.is_mentioned(url) or _MAY_HAVE_BROKER.search(path):
        return False
    return bool(_OF_PUBLISHER.search(url) or _INSTALLER.search(url))


def add_on_guess(file: str) -> Guess:
    """Return the guess about the add-ons of a kustomization. It omits their URLs, which may hold a token."""
    return Guess(
        GuessKind.ADD_ON,
        f"the remote add-ons in `{file}` affect no broker or client",
        f"a remote resource in `{file}` supplies what is missing",
        "copy that resource into the repository",
        alternatives=("unread",),
    )

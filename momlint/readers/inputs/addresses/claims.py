"""Finds the Kubernetes or Terraform object that defines an address.

A *claim* records that a file of the repository owns an address. For example, an Ingress claims its host name and a
Service claims its node port. Address resolution asks for claims only if an address leads to no known broker, so each
file is parsed only when it mentions such an address.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping
from functools import cached_property

from momlint.base.hosts import NODE_PORTS, is_private
from momlint.readers.formats.kubernetes import BUILT_IN, document_ranges, known_kind, without_blobs
from momlint.readers.formats.model import Project
from momlint.readers.formats.reachability import MACHINE, AddressClaim, patterns_for
from momlint.readers.formats.terraform import MODULE_SUFFIXES
from momlint.readers.inputs.packagings import known_products
from momlint.source.decoding import Text, decode
from momlint.source.values import PackagingFile, folder_of
from momlint.source.workspace import Workspace

#: A literal ``metadata.name`` in block style.
_OWN_NAME = re.compile(
    r"""(?m)^metadata:\s*\n(?=(?P<indent> +))(?: .*\n)*?(?P=indent)name: *["']?(?P<name>[a-z0-9-]+)["']?\s"""
)


class Claims:
    """The claims of the `projects`, and those of the Kubernetes and Terraform files among the files in `kinds`."""

    def __init__(self, projects: Iterable[Project], kinds: Mapping[str, str], workspace: Workspace) -> None:
        self.workspace = workspace
        self._files = [file for file, kind in kinds.items() if kind == "kubernetes"]
        self._modules = [file for file in kinds if file.endswith(MODULE_SUFFIXES)]
        self._installers = [file for file, kind in kinds.items() if kind in ("helm", "helm-values")]
        self._installed: dict[str, set[str]] = {}
        self._rendered: dict[str, Text] = {}
        self._by_host: dict[str, dict[AddressClaim, None]] = defaultdict(dict)
        self._searched: set[str] = set()
        self._files_of: dict[str, set[str]] = defaultdict(set)
        #: For each project, the projects that it omits or that omit it.
        self._apart: dict[str, set[str]] = defaultdict(set)
        for project in projects:
            self._files_of[project.file].update(project.texts)
            for overlay in project.omitted_from:
                self._apart[overlay].add(project.file)
                self._apart[project.file].add(overlay)
            self._add(project.claims)
            generated = (name for name in project.origins if name in project.texts and name.endswith(".yaml"))
            self._rendered |= {name: project.texts[name] for name in generated}

    def of(self, host: str, port: int | None) -> list[AddressClaim]:
        """Return the claims on an address. Those on the host itself override those on a wildcard or a port."""
        exact, *wildcards = patterns_for(host)
        label = exact.partition(".")[0]
        # Whether the host may be a node or a Docker host, so that a claim on the port alone applies.
        is_machine = port is not None and (is_private(host) or exact.endswith(".svc") or port in NODE_PORTS)
        if self._files or self._modules or self._rendered:
            # A manifest spells neither the cluster domain nor the namespace in a Service's name.
            self._search(label if ".svc" in exact or exact.count(".") == 1 else exact)
            for wildcard in wildcards:
                self._search(wildcard.removesuffix("*"))
            if is_machine:
                self._search(str(port))
        patterns = [exact, *wildcards]
        if is_machine:
            patterns.append(MACHINE)
        for pattern in patterns:
            claims = [claim for claim in self._by_host.get(pattern, ()) if claim.port in (None, port or claim.port)]
            if pattern == MACHINE and ".svc" in exact:
                # A port that Compose publishes is not behind a Service.
                claims = [claim for claim in claims if not claim.project]
            if claims:
                return claims
        # A Service without a namespace may be applied to the one in the address.
        services = self._by_host.get(label, ()) if ".svc" in exact else ()
        return [claim for claim in services if claim.is_internal and not claim.namespace]

    def is_deployed_with(self, claim: AddressClaim, project: str) -> bool:
        """Return whether a claim may apply to a project. It does not if a kustomization omits one from the other."""
        is_apart = any(claim.file in self._files_of[other] for other in self._apart.get(project, ()))
        return not is_apart or claim.file in self._files_of[project]

    @cached_property
    def has_external_names(self) -> bool:
        """Return whether a manifest may have an ``ExternalName`` Service."""
        return any("externalName" in text for _, text in self._texts())

    def installers_of(self, name: str) -> set[str]:
        """Return the files whose chart, release, template or unknown operator may create a Service with this name."""
        if name not in self._installed:
            word = re.compile(rf"(?<![\w./-]){re.escape(name)}(?![\w.-])")
            files = {file for file in self._installers if word.search(self._read(file).decode("latin-1"))}
            for file in self._mentions.get(name, ()):
                text = (self._rendered.get(file) or decode(self._read(file))[0]).text
                if any(_may_create(text[start:end], name) for start, end in document_ranges(text)):
                    files.add(file)
            self._installed[name] = files
        return self._installed[name]

    def _add(self, claims: Iterable[AddressClaim]) -> None:
        for claim in claims:
            self._by_host[claim.host][claim] = None

    def _search(self, word: str) -> None:
        """Add the claims of the files that mention `word`. Each word is searched once."""
        from momlint.readers.formats.kubernetes.addresses.claims import claims_in

        if word not in self._searched:
            self._searched.add(word)
            for file in self._mentions.get(word.rpartition(":")[2], ()):
                source = PackagingFile(file, self._rendered.get(file) or decode(self._read(file))[0], folder_of(file))
                if file.endswith(MODULE_SUFFIXES):
                    from momlint.readers.formats.terraform import host_names

                    self._add(host_names.claims_in(source))
                else:
                    self._add(claims_in(source, word, known_products()))

    @cached_property
    def _mentions(self) -> Mapping[str, list[str]]:
        """Map each word to the manifests that contain it."""
        files = defaultdict(list)
        for file, text in self._texts():
            words = set(re.findall(r"[\w*][\w.-]*", without_blobs(text).lower()))
            words |= {part for word in words for part in (word.rstrip("."), word.partition(".")[0])}
            for word in words:
                files[word].append(file)
        return files

    def _texts(self) -> Iterator[tuple[str, str]]:
        yield from ((name, text.text) for name, text in self._rendered.items())
        yield from ((file, self._read(file).replace(b"\0", b"").decode("latin-1")) for file in self._files)
        yield from (
            (file, data.decode("latin-1")) for file in self._modules if b"_record" in (data := self._read(file))
        )

    def _read(self, file: str) -> bytes:
        try:
            return self.workspace.access(file).read(file)
        except OSError:
            return b""  # The Kubernetes reader reports the file.


def _may_create(document: str, name: str) -> bool:
    """Return whether a YAML document contains `name` as a name, and may create Services that momlint cannot list."""
    from momlint.readers.formats.kubernetes.parsing.relevance import RELEASES

    kind = re.search(r"""(?m)^ {0,4}["']?kind["']? *: *["']?(\w+)""", document)
    if kind is None or (kind[1] in ("Namespace", "ServiceAccount", *BUILT_IN) and kind[1] != "Service"):
        return False
    if kind[1] not in (*RELEASES, "Service") and re.fullmatch(known_kind(known_products()), f"kind: {kind[1]}"):
        return False
    if kind[1] == "Service" and (own := _OWN_NAME.search(document)):
        return own["name"] == name  # Its labels, selector and ports have names too.
    keys = "name|releaseName|fullnameOverride|nameOverride|chart"
    return re.search(rf"""\b(?:{keys})["']? *: *["']?{re.escape(name)}(?![\w.-])""", document) is not None

"""Finds the NetworkPolicies that lie beside a set of plain manifests, in files of their own."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterator, Sequence
from dataclasses import replace

from momlint.readers.formats.kubernetes.discovery.repository import environment_of, words_of
from momlint.readers.formats.kubernetes.parsing.manifests import Manifest
from momlint.source.values import folder_of


class PolicyFiles:
    """The manifests that have policies and belong to no set. Grouping ignores them, so they name no variant."""

    def __init__(self, manifests: Sequence[Manifest], grouped: Collection[Manifest]) -> None:
        self._by_folder: dict[str, list[Manifest]] = defaultdict(list)
        for manifest in manifests:
            policies = [resource for resource in manifest.resources if resource.kind == "NetworkPolicy"]
            if policies and manifest not in grouped:
                self._by_folder[folder_of(manifest.file)].append(replace(manifest, resources=policies))

    def beside(self, members: Sequence[Manifest]) -> Iterator[Manifest]:
        """Yield the policy files in the folders of a set of manifests.

        A file whose path names an environment applies only to a set in that environment.
        """
        if not self._by_folder:
            return
        environments = environment_of(words_of(" ".join(member.file for member in members)))
        for folder in dict.fromkeys(folder_of(member.file) for member in members):
            for manifest in self._by_folder.get(folder, ()):
                if environment_of(words_of(manifest.file)) <= environments:
                    yield manifest

"""Finds what a change adds to the text of its files. That covers the input which no reader expands."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Callable, Collection, Iterator, Mapping
from functools import cached_property
from typing import Final, TypeAlias

from momlint.source.decoding import Text

_Read: TypeAlias = Callable[[str], Text | None]

_DOCUMENTS: Final = (".md", ".rst", ".adoc")
_COMMENT: Final = re.compile(r"(?m)(?:^|\s)#.*")
#: A Kustomize patch that only removes an object.
_DELETION: Final = re.compile(r"\$patch: *delete")
_WORD: Final = re.compile(r"[\w.]+")
#: An image without its tag. momlint knows the names of a Compose file's services, so this counts only elsewhere.
_IMAGE: Final = re.compile(r"""\b(?:image|repository|newName)["']? *[:=] *["']?[\w./${}-]+""")
#: A text that may give a host name to something that momlint does not read.
_NAME_SOURCE: Final = re.compile(
    r"""(?mx)
    ^\ *kind:\ *(?:Service|ServiceEntry|ServiceImport|Endpoints|EndpointSlice|Helm\w+|Kustomization)\b
    | ^\ *kind:\ *Application(?:Set)?\b
    | \b(?:externalName|hostAliases|dnsConfig|extra_hosts|external_links|network_mode|dns|hosts|chart|helmCharts)\ *:.*
    | \bexternal\ *:\ *(?:true|$)
    | ^include\ *:
    | ^\ *-\ *(?:https://|git@|github\.com/|oci://)\S+
    | \b(?:helm\ +(?:install|upgrade)|(?:docker|podman)\ +(?:run|network)|kubectl\ +(?:apply|create|expose))\b.*
    | \bresource\ +"(?:helm|kubernetes|kubectl|docker)_.*
    """
)


class Additions:
    """The additions to the `edited` files. `kinds` has the inputs of the work tree."""

    def __init__(self, edited: Collection[str], kinds: Mapping[str, str], read_old: _Read, read_new: _Read) -> None:
        self._edited, self._kinds, self._read_old, self._read_new = edited, kinds, read_old, read_new

    @cached_property
    def may_supply_names(self) -> bool:
        """Return whether a file gains a workload, a Service, a chart or another source of host names."""
        return any(self._name_sources(file, new) - self._name_sources(file, old) for file, old, new in self._texts())

    @cached_property
    def words(self) -> frozenset[str]:
        """Return the words, such as names of variables, that some file has more often than before."""
        added: set[str] = set()
        for _, old, new in self._texts():
            added.update(Counter(_WORD.findall(new)) - Counter(_WORD.findall(old)))
        return frozenset(added)

    def _name_sources(self, file: str, text: str) -> Counter[str]:
        sources: Counter[str] = Counter()
        for document in re.split(r"(?m)^---", text):
            if not _DELETION.search(document):
                images = [] if self._kinds.get(file) == "compose" else _IMAGE.findall(document)
                sources.update(source.strip() for source in (*images, *_NAME_SOURCE.findall(document)))
        return sources

    def _texts(self) -> Iterator[tuple[str, str, str]]:
        """Yield each file with its old and its new text, without comments. Documentation deploys nothing."""
        for file in self._edited:
            if not is_document(file) and (new := self._read_new(file)):
                old = self._read_old(file)
                yield file, _COMMENT.sub("", old.text if old else ""), _COMMENT.sub("", new.text)


def is_document(file: str) -> bool:
    """Return whether a file is documentation."""
    return file.endswith(_DOCUMENTS)

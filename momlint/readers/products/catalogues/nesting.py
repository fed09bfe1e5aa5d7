"""Looks up the children of a name, in a catalogue whose names are the paths of a tree."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Mapping, Sequence
from functools import cache

from momlint.readers.products.catalogues import catalogue_of


def keys_below(catalogue: str, parent: str) -> Sequence[str]:
    """Return the last part of each name directly below `parent`, in any release."""
    return _keys(catalogue).get(parent, ())


@cache
def _keys(catalogue: str) -> Mapping[str, list[str]]:
    keys = defaultdict(list)
    for name in catalogue_of(catalogue).names():
        parent, _, key = name.rpartition(".")
        if not key.endswith("[]"):
            keys[parent].append(key)
    return keys

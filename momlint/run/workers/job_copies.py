"""Copy a job within a worker, and compare it with the jobs that other workers have built."""

from __future__ import annotations

import io
import pickle
from collections.abc import Iterable, Mapping, Set
from dataclasses import fields, is_dataclass
from hashlib import blake2b
from typing import Any, TypeVar

import numpy as np

from momlint.analysers.routed.overlay.form import Overlay
from momlint.run.workers.work import Work

R = TypeVar("R")

#: The classes that hold a whole network, which follows from the text. Naming them avoids importing both analysers.
_NETWORKS = frozenset(("Topology", "Relay", "Outcomes"))
#: The arrays of an `Overlay` with brokers² entries. They follow from the text too.
_ROUTES = frozenset(("base", "base_row", "attached"))


def private_copy(work: Work[R]) -> Work[R]:
    """Return a deep copy of a job that shares only its overlays, which are large and never change."""
    overlays: list[Overlay] = []

    class Writer(pickle.Pickler):
        def reducer_override(self, value: Any) -> Any:
            if type(value) is not Overlay:
                return NotImplemented
            overlays.append(value)
            return Overlay, (len(overlays) - 1,)

    class Reader(pickle.Unpickler):
        def find_class(self, module: str, name: str) -> Any:
            found = super().find_class(module, name)
            return overlays.__getitem__ if found is Overlay else found

    # This is several times faster than `copy.deepcopy`.
    stream = io.BytesIO()
    Writer(stream, pickle.HIGHEST_PROTOCOL).dump(work)
    stream.seek(0)
    copy: Work[R] = Reader(stream).load()
    return copy


def signature_of(work: Work[Any]) -> str:
    """Return a digest of a job's question and shares: the integers, names and arrays in its fields, at any depth.

    A float may be a remaining time, and an object that is no record is an engine with caches. Only their types count.
    """
    return _Signatures().of(work)


class _Signatures:
    """Computes the digest of each object once."""

    def __init__(self) -> None:
        #: By id, each object with its digest. The reference keeps the id from being reused.
        self._known: dict[int, tuple[object, str]] = {}

    def of(self, value: object) -> str:
        if isinstance(value, int | np.integer):
            return hex(value)
        if value is None or isinstance(value, str | bytes | range):
            return ascii(value)
        if id(value) not in self._known:
            self._known[id(value)] = value, "cycle"
            text = ",".join([type(value).__name__, *self._parts(value)])
            self._known[id(value)] = value, blake2b(text.encode(), digest_size=16).hexdigest()
        return self._known[id(value)][1]

    def _parts(self, value: object) -> Iterable[str]:
        if isinstance(value, tuple | list):
            return map(self.of, value)
        if isinstance(value, np.ndarray):
            if value.dtype == np.object_:
                return [self.of(value.tolist())]
            return [str(value.shape), blake2b(np.ascontiguousarray(value).data).hexdigest()]
        if isinstance(value, Set):
            return sorted(map(self.of, value))
        if isinstance(value, Mapping):
            return sorted(map(self.of, value.items()))
        if not is_dataclass(value) or type(value).__name__ in _NETWORKS:
            return ()
        names = [field.name for field in fields(value) if field.init and field.compare]
        if isinstance(value, Overlay):
            names = [name for name in names if name not in _ROUTES]
        return [self.of(getattr(value, name)) for name in names]

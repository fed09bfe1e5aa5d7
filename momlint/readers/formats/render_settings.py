"""Defines how a run may start Helm and Kustomize."""

from __future__ import annotations

from typing import NamedTuple

#: The default limit for all releases of a chart, or all syncs of an overlay.
DEFAULT_SECONDS = 60.0


class RenderSettings(NamedTuple):
    """The settings of a run that renders. A run that does not has None in their place."""

    #: The real paths of the checked repositories. No program in them is started.
    untrusted: tuple[str, ...] = ()
    seconds: float = DEFAULT_SECONDS

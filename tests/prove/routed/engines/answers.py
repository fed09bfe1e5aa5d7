"""Reads the failing routes from an engine's answer."""

from __future__ import annotations

from momlint.model.routed.queries import Refuted, Verdict


def failing(verdict: Verdict) -> list[int]:
    return verdict.failing.tolist() if isinstance(verdict, Refuted) else []

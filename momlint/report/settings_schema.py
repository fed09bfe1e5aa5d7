"""The JSON schemas of a verdict's settings, and of its claims about acknowledged messages."""

from __future__ import annotations

from typing import Any

from momlint.findings.settings import SCOPE_KINDS
from momlint.report.schema_parts import BOOLEAN, TEXT, TEXTS, list_of, nullable, object_of


def settings_schema() -> dict[str, Any]:
    """Return the schema of ``verdict.settings``."""
    where = {
        "kind": {"enum": list(SCOPE_KINDS)},
        "names": {**TEXTS, "description": "The brokers, links or topics. For a client, the topics that it uses."},
        "at": {**TEXTS, "description": "The brokers or clusters that have each topic, queue or stream."},
    }
    required = {
        "where": object_of(where),
        "name": TEXT,
        "value": TEXT,
        "default": {**nullable(TEXT), "description": "Null if the product has no default, or if it is unknown."},
        "condition": {**TEXT, "description": "The assumption that needs the setting."},
    }
    optional = {
        "product": TEXT,
        "reason": {**TEXT, "description": "What goes wrong without it. The wording can change."},
        "only_with": {**TEXT, "description": "The feature without which it does not matter."},
        "default_since": {**TEXT, "description": "The first release with this default."},
        "minimum": {"const": True, "description": "Any higher number will do too."},
        "new": {"const": True, "description": "With `--base`: the base did not need it."},
    }
    return {**list_of(object_of(required, optional)), "description": "What you must set. Only a proof has settings."}


def acknowledgements_schema() -> dict[str, Any]:
    """Return the schema of ``verdict.acknowledgements``."""
    lost_in = {**TEXT, "description": "A failure that can lose them. The wording can change."}
    claim = object_of({"topics": TEXTS, "cluster": TEXT, "survive": BOOLEAN}, {"lost_in": lost_in})
    return {**list_of(claim), "description": "Whether acknowledged messages survive inside each cluster."}

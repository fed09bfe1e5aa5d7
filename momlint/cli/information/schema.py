"""Implements ``momlint schema``: selects the JSON Schema of an input or output format."""

from __future__ import annotations

from typing import Any

from momlint.run import settings

KINDS = ("topology", "config", "rule", "report", "statistics", "diff", "simulation", "why", "inspect", "trace")


def schema_of(name: str) -> dict[str, Any]:
    """Return the JSON Schema called `name`. Raise `UsageError` if the name is not in `KINDS`."""
    match settings.choice("--of", name, KINDS):
        case "config":
            return settings.json_schema()
        case "rule":
            from momlint.model.custom_rules.read import json_schema as rule_schema

            return rule_schema()
        case "topology":
            from momlint.model.topology import json_schema
            from momlint.readers.products.registry import PRODUCTS

            return json_schema(PRODUCTS)
    from momlint.report import schema
    from momlint.report.simulation_schema import simulation_schema

    outputs = {
        "report": schema.json_schema,
        "statistics": schema.statistics_schema,
        "diff": schema.diff_schema,
        "simulation": simulation_schema,
        "trace": schema.trace_schema,
        "why": schema.why_schema,
        "inspect": schema.inspect_schema,
    }
    return outputs[name]()

"""Write the references of settings, topology keys and assumptions in docs/reference/.

With --check, write nothing and fail if a page is out of date.
"""

from __future__ import annotations

import json
import re
import sys
from pathlib import Path
from typing import Any

from momlint.cli.information.schema import schema_of
from momlint.report.assumptions import known_conditions
from momlint.run import config as settings

FOLDER = Path(__file__).parents[1] / "docs" / "reference"


def _cell(text: str) -> str:
    return " ".join(text.split()).replace("|", "\\|")


def topology_keys() -> str:
    """Return the reference page for topology files."""
    schema = schema_of("estate")
    lines = [
        "# Topology keys\n",
        "See [Topology files](topology-files.md) for examples. `momlint schema` prints the JSON Schema.\n",
        'In an entry with [rows](rows.md), a variable such as `"{ms}"` can stand for a number, boolean or keyword.\n',
        f"The value {_SELECTORS} is one selector or a list of them.\n",
        "## Topology\n",
        *_table(schema),
    ]
    for name, model in schema["$defs"].items():
        if "properties" in model:
            lines += [
                f"## {_heading(name)}\n",
                f"{model.get('description', '')}\n",
                *_table(model),
            ]
    return "\n".join(lines)


def configuration() -> str:
    """Return the reference page for settings."""
    lines = [
        "# Settings\n",
        f"Put these settings (version {settings.VERSION}) in `momlint.toml` or `[tool.momlint]` of `pyproject.toml`. "
        "[Configuration](commands.md#configuration) has an example. `momlint schema --of config` prints the "
        "JSON Schema.\n",
        *_table(schema_of("config")),
    ]
    return "\n".join(lines)


def assumptions() -> str:
    """Return the reference page for the conditions that a verdict can assume."""
    lines = [
        "# Assumptions\n",
        "A [verdict](verdicts.md#assumptions) names what its proof assumes. `--verbose` prints a sentence for each "
        "condition, and JSON has these names. `inspect` lists the [links](hops.md#assumed-conditions) and "
        "[services](clients.md) that need one. The page of each [broker](../brokers/index.md) and "
        "[format](../formats/index.md) explains its own.\n",
    ]
    for subject, conditions in known_conditions().items():
        lines += [f"| Condition | {subject} |", "|---|---|"]
        lines += [f"| `{name}` | {_cell(wording)} |" for name, wording in conditions.items()]
        lines.append("")
    return "\n".join(lines)


def _heading(name: str) -> str:
    return " ".join(re.findall("[A-Z][a-z]*", name.removesuffix("Entry")))


def _table(schema: dict[str, Any]) -> list[str]:
    required = set(schema.get("required", ()))
    rows = ["| Key | Value | Meaning |", "|---|---|---|"]
    for key, value in schema["properties"].items():
        about = value.get("description", "")
        if key in required:
            about += " Required."
        default = value.get("default")
        if default is not None:
            about += f" Default: `{json.dumps(default, ensure_ascii=False)}`."
        rows.append(f"| `{key}` | {_cell(kind(value))} | {_cell(about)} |")
    return [*rows, ""]


_ANY_SELECTOR = "text or [selector](#selector)"
#: The alternatives that the tables leave out. The introduction explains the variable.
_IMPLIED = ({"type": "null"}, {"$ref": "#/$defs/Variable"})
_SELECTOR = "[selector](topology-files.md#selectors)"
_SELECTORS = "[selectors](topology-files.md#selectors)"


def kind(schema: dict[str, Any]) -> str:
    """Describe the values that a JSON Schema allows."""
    if "$ref" in schema:
        name = schema["$ref"].rpartition("/")[2]
        return f"[{_heading(name).lower()}](#{_heading(name).lower().replace(' ', '-')})"
    if "const" in schema:
        return f"`{json.dumps(schema['const'])}`"
    if "enum" in schema:
        return ", ".join(f"`{value}`" for value in schema["enum"])
    for word in ("anyOf", "oneOf"):
        if word in schema:
            kinds = [kind(choice) for choice in schema[word] if choice not in _IMPLIED]
            described = " or ".join(dict.fromkeys(kinds)).replace(_ANY_SELECTOR, _SELECTOR)
            return described.replace(f"{_SELECTOR} or list of {_SELECTOR}", _SELECTORS)
    type_ = schema.get("type")
    if isinstance(type_, list) or type_ == "string":
        return "text"
    if type_ == "array":
        return f"list of {kind(schema.get('items', {}))}"
    if type_ == "object":
        values = schema.get("additionalProperties")
        return f"map of name to {kind(values)}" if isinstance(values, dict) and values else "map"
    if type_ in ("number", "integer"):
        return ("whole number" if type_ == "integer" else "number") + _bounds(schema)
    return "boolean" if type_ == "boolean" else "any value"


def _bounds(schema: dict[str, Any]) -> str:
    least, most, above = (schema.get(key) for key in ("minimum", "maximum", "exclusiveMinimum"))
    lower = ""
    if above is not None:
        lower = f" above {above:g}"
    elif least is not None:
        lower = f" from {least:g}"
    upper = f" to {most:g}" if most is not None and most < 1e9 else ""
    return lower + upper


def main(arguments: list[str]) -> int:
    pages = {"settings.md": configuration(), "topology-keys.md": topology_keys(), "assumptions.md": assumptions()}
    for name, body in pages.items():
        path = FOLDER / name
        text = f"{body}\n<!-- Generated by scripts/write_references.py. -->\n"
        if "--check" not in arguments:
            path.write_text(text, encoding="utf-8", newline="\n")
        elif not path.is_file() or path.read_text(encoding="utf-8") != text:
            print(f"docs/reference/{name}: out of date; run scripts/write_references.py", file=sys.stderr)
            return 1
    return 0


if __name__ == "__main__":
    raise SystemExit(main(sys.argv[1:]))

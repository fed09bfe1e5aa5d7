"""Write the references of options, settings, topology keys, report keys and assumptions in docs/reference/.

With --check, write nothing and fail if a page is out of date.
"""

from __future__ import annotations

import json
import re
import sys
from collections import Counter
from collections.abc import Collection, Iterable, Iterator
from pathlib import Path
from typing import Any

import typer

from momlint.cli.app import app
from momlint.cli.commands.help_pages import argument_usage, is_argument
from momlint.cli.information.schema import schema_of
from momlint.model.topology.key_reference import TopologyKey, describe_values, meaning_of
from momlint.model.topology.sections.protocol_keys import CORE_KEYS
from momlint.report.assumptions import CLIENT_CONDITIONS, CONDITIONS, LINK_CONDITIONS
from momlint.run import settings

FOLDER = Path(__file__).parents[2] / "docs" / "reference"

#: Section of `CORE_KEYS` → its model in the JSON Schema, and the heading of its table. The empty name is the top level.
_CORE_MODELS = {
    "": ("", "At the top level"),
    "routing": ("RoutingEntry", "Under `routing`"),
    "brokers": ("BrokerEntry", "In a broker"),
    "links": ("LinkEntry", "In a link"),
    "topics": ("TopicEntry", "In a topic"),
    "failures": ("FailuresEntry", "Under `failures`"),
}
#: The examples that are too long for the table of core keys.
_SHORT_EXAMPLES = {("", "topics"): "{prices: …}", ("", "routing"): "{product: …}", ("", "failures"): "{tolerate: …}"}
#: Model → the heading of its section in topology-keys.md.
_HEADINGS = {
    "": "Top level",
    "BrokerEntry": "Broker",
    "LinkEntry": "Link",
    "FilterEntry": "Filter",
    "ChoiceEntry": "Choice",
    "BacklogEntry": "Backlog",
    "TopicEntry": "Topic",
    "LatencyBudgetEntry": "Latency budget",
    "InterestEntry": "Publication or subscription",
    "RoutingEntry": "Routing",
    "GuardEntry": "Guard",
    "FailuresEntry": "Failures",
    "TolerateEntry": "Tolerate",
    "LinksBetweenEntry": "Link selector",
    "SplitTakeoverEntry": "Split takeover",
    "RecoveryRowEntry": "Recovery row",
    "RecoveryFileEntry": "Recovery file",
    "PlannedEntry": "Plan record",
    "SpecEntry": "Specification",
    "DeploymentEntry": "Deployment",
    "ClientPublisherEntry": "Client publisher",
    "ClientSubscriberEntry": "Client subscriber",
    "ClientEndEntry": "Forbidden client",
    "QueueSubscriberEntry": "Queue subscriber",
    "QueueEntry": "Queue",
    "DomainsEntry": "Domains",
    "ChangesEntry": "Changes",
    "IgnoreEntry": "Suppression",
    "FindingEntry": "Imported finding",
    "PubsubEntry": "Client model",
    "MessageEntry": "Message",
    "PubsubBrokerEntry": "Broker behaviour",
    "ClientsEntry": "Role",
    "StepEntry": "Step",
    "PropertyEntry": "Property",
    "SiteEntry": "Site",
    "DeliveryEntry": "Delivery",
    "ClientEntry": "Site client",
    "SimulationEntry": "Simulation",
    "CablesEntry": "Link capacity",
    "TrafficEntry": "Traffic",
    "PcrtEntry": "PCRT timers",
    "OspfEntry": "OSPF timers",
    "RrlEntry": "RRL layers",
}
#: The start of the description of a key that only bridged topologies have.
_BRIDGED = "Bridged topologies: "
#: The start of the description of a key that has another key's meaning.
_ALIAS = "Another name for"
_LINKS = {
    "SelectorEntry": "[selector](topology-files.md#selectors)",
    "selectors": "[selectors](topology-files.md#selectors)",
    "rows": "[rows](tables.md)",
}
#: An option is listed once if at least this many commands have it.
_SHARED_FROM = 2
#: The options that say how to read the input. A command that has them all refers to their list.
_INPUT_OPTIONS = ("--root", "--max-file-mb", "--var", "--var-file", "--render", "--values")
#: The objects of the report that have too little structure for their own section.
_INLINE_OBJECTS = {"span", "requirement_counts", "affected"}
#: How many objects deep the sections of the report go. A deeper object only has its keys named.
_REPORT_DEPTH = 2


def _one_line(text: str) -> str:
    return " ".join(text.split())


def _cell(text: str) -> str:
    return _one_line(text).replace("|", "\\|")


def topology_keys() -> str:
    """Return the reference page for topology files, which starts with the core keys."""
    schema = schema_of("topology")
    models = {"": schema, **schema["$defs"]}
    lines = [
        "# Topology keys\n",
        "Most designs, or topology files, need only the core keys. `momlint explain KEY` shows any key in an example, "
        "and [Files and links](topology-files.md) has complete files.\n",
        "## Core keys\n",
    ]
    for section, (name, place) in _CORE_MODELS.items():
        lines += [f"| {place} | Meaning |", "|---|---|"]
        for key in CORE_KEYS[section]:
            example = _SHORT_EXAMPLES.get((section, key)) or TopologyKey(name, key).example_value
            meaning = meaning_of(models[name], key)
            if key == "product":
                meaning += f" One of {describe_values(models[name]['properties'][key], _link_to)}."
            lines.append(f"| `{key}: {example}` | {_cell(meaning)} |")
        lines.append("")
    lines.append(
        "The sections below have the other keys. A value is text, unless its entry says otherwise. No number is "
        "negative, and a boolean is false if it states no default. In an entry with [rows](tables.md), a variable "
        'such as `"{ms}"` can stand for a number, boolean or keyword.\n'
    )
    core_keys = {name: CORE_KEYS[section] for section, (name, _) in _CORE_MODELS.items()}
    for name, heading in _HEADINGS.items():
        lines += _section(heading, models[name], core_keys.get(name, ()))
    return "\n".join(lines)


def assumptions() -> str:
    """Return the reference page for the conditions that a verdict can assume."""
    lines = [
        "# Assumptions\n",
        "A proof holds under the conditions that its [verdict](../guides/read-a-verdict.md) lists as `Assumed`. "
        "`--verbose` adds the reason for each. The JSON report uses the names on this page.\n",
    ]
    for subject, phrases in {"link": LINK_CONDITIONS, "service": CLIENT_CONDITIONS}.items():
        lines += [f"## {subject.capitalize()}s\n", f"`momlint inspect` lists each {subject} that needs one of these.\n"]
        lines += [f"- `{name}`: It {singular}." for name, (singular, _) in phrases.items()]
        lines.append("")
    lines += ["## Particular assumptions\n", *_conditions(are_general=False)]
    lines += ["## General assumptions\n", "Only `--verbose` prints these.\n", *_conditions(are_general=True)]
    return "\n".join(lines)


def _conditions(*, are_general: bool) -> list[str]:
    """Return the list of conditions. It gives a reason only if that names a key, a setting or a command."""
    lines = []
    for name, wording in sorted(CONDITIONS.items()):
        if wording.is_general == are_general:
            reason = f" {wording.reason}." if "`" in wording.reason else ""
            lines.append(f"- `{name}`: {wording.sentence}.{reason}")
    return [*lines, ""]


def options() -> str:
    """Return the reference page for the commands' options, with the text of ``--help``, and for the settings."""
    program = typer.main.get_command(app)
    commands = dict(_commands(program, "momlint"))
    shared = _shared_options(commands.values())
    input_rows = [shared.pop(name) for name in _INPUT_OPTIONS]
    shared_rows = sorted(shared.values())
    lines = [
        "# Options and settings\n",
        "This page has the text of `--help` for each command, and the [settings](#settings). "
        "[Commands](commands.md) has examples and limits.\n",
        *map(_option_row, program.params),
        "\n## Input options\n",
        *input_rows,
        "\n## Shared options\n",
        *shared_rows,
        "",
    ]
    for name, command in commands.items():
        lines += _command_section(name, command, [*input_rows, *shared_rows])
    schema = schema_of("config")
    lines += [
        "## Settings\n",
        f"Put these settings (version {settings.VERSION}) in `momlint.toml` or `[tool.momlint]` of `pyproject.toml`. "
        "[Commands](commands.md#configuration) has an example, and `momlint schema --of config` prints the "
        "JSON Schema.\n",
        *_key_list(schema, schema["properties"]),
    ]
    return "\n".join(lines)


def _shared_options(commands: Iterable[Any]) -> dict[str, str]:
    """Return the row of each option that several commands share, by name. A name gets only its commonest meaning."""
    uses: Counter[tuple[str, str]] = Counter()
    for command in commands:
        for parameter in command.params:
            if not is_argument(parameter) and not parameter.hidden:
                uses[parameter.opts[0], _option_row(parameter)] += 1
    shared: dict[str, str] = {}
    for (name, row), count in uses.most_common():
        if count >= _SHARED_FROM:
            shared.setdefault(name, row)
    return shared


def _commands(group: Any, prefix: str) -> Iterator[tuple[str, Any]]:
    """Yield each command below `group` with the words that run it."""
    for word, command in sorted(group.commands.items()):
        if hasattr(command, "commands"):
            yield from _commands(command, f"{prefix} {word}")
        elif not command.hidden:
            yield f"{prefix} {word}", command


def _command_section(name: str, command: Any, shared_rows: Collection[str]) -> list[str]:
    """Return a command's description and its own options, and name the options that it shares."""
    lines = [f"## {name}\n"]
    lines += [_one_line(paragraph) + "\n" for paragraph in command.help.split("\n\n")]
    shared_names = []
    for parameter in command.params:
        if parameter.hidden:
            continue
        row = _option_row(parameter)
        if row in shared_rows:
            shared_names.append(parameter.opts[0])
        else:
            lines.append(row)
    if set(_INPUT_OPTIONS) <= set(shared_names):
        lines.append("- The [input options](#input-options).")
        shared_names = [option for option in shared_names if option not in _INPUT_OPTIONS]
    if shared_names:
        lines.append(f"- [Shared](#shared-options): {_quoted(shared_names)}.")
    return [*lines, ""]


def _option_row(parameter: Any) -> str:
    if is_argument(parameter):
        return f"- `{argument_usage(parameter)}`: {_one_line(parameter.help)}"
    first, *others = [*parameter.opts, *parameter.secondary_opts]
    if parameter.metavar:
        first += f" {parameter.metavar}"
    return f"- {_quoted([first, *others])}: {_one_line(parameter.help)}"


def _quoted(words: Iterable[object]) -> str:
    return ", ".join(f"`{word}`" for word in words)


def report_keys() -> str:
    """Return the reference page for the JSON report."""
    lines = [
        "# Report keys\n",
        "`momlint check --format json` prints one object with these keys. `[]` marks the items of a list. A report "
        "omits the optional keys that do not apply, and a release can add keys. `momlint schema --of report` prints "
        "the JSON Schema, and [Reports](reports.md) describes the other formats.\n",
        *_report_sections(schema_of("report"), ()),
    ]
    return "\n".join(lines)


def _report_sections(model: dict[str, Any], path: tuple[str, ...]) -> list[str]:
    """Return the section of one object of the report, followed by those of the objects in it."""
    lines = [f"## {'.'.join(path) or 'Top level'}\n"]
    nested = []
    for key, value in model["properties"].items():
        item = value.get("items", value)
        if "properties" in item and key not in _INLINE_OBJECTS and len(path) < _REPORT_DEPTH:
            inner_path = (*path, f"{key}[]" if "items" in value else key)
            nested += _report_sections(item, inner_path)
            noun = "list of objects" if "items" in value else "object"
            shown = f"[{noun}](#{''.join(inner_path).replace('[]', '')})"
        else:
            shown = _json_type(value)
        if key not in model["required"]:
            shown += "; optional"
        lines.append(_entry(key, shown, value.get("description", "")))
    return [*lines, "", *nested]


def _entry(key: str, values: str, meaning: str) -> str:
    """Return the list item of a key. It omits whichever of `values` and `meaning` is empty."""
    item = f"- `{key}` ({values})" if values else f"- `{key}`"
    return f"{item}: {_one_line(meaning)}" if meaning else item


def _json_type(value: dict[str, Any]) -> str:
    if "const" in value:
        return f"`{json.dumps(value['const'])}`"
    if "enum" in value:
        return _quoted(value["enum"])
    if "anyOf" in value:
        return " or ".join(map(_json_type, value["anyOf"]))
    if "items" in value:
        return f"list of {_json_type(value['items'])}"
    if "properties" in value:
        return f"object with {_quoted(value['properties'])}"
    kinds = value["type"]
    return kinds if isinstance(kinds, str) else " or ".join(kinds)


def _section(heading: str, model: dict[str, Any], core_keys: Collection[str] = ()) -> list[str]:
    """Return the section of a model. It omits the `core_keys`, which the page has already explained."""
    lines = [f"## {heading}\n"]
    if core_keys:
        lines.append("See also the [core keys](#core-keys).\n")
    elif ". " in model["description"] or "`" in model["description"]:
        # A shorter description only repeats the heading, and the entry that links to it.
        lines.append(f"{model['description']}\n")
    keys = [key for key in model["properties"] if key not in core_keys]
    bridged_keys = [key for key in keys if model["properties"][key].get("description", "").startswith(_BRIDGED)]
    if len(bridged_keys) < 3:
        return lines + _key_list(model, keys)
    lines += _key_list(model, [key for key in keys if key not in bridged_keys])
    return [*lines, "In a bridged topology:\n", *_key_list(model, bridged_keys, are_bridged=True)]


def _key_list(model: dict[str, Any], keys: Iterable[str], *, are_bridged: bool = False) -> list[str]:
    lines = []
    for key in keys:
        meaning = meaning_of(model, key)
        if are_bridged:
            meaning = meaning.removeprefix(_BRIDGED)
            meaning = meaning[0].upper() + meaning[1:]
        lines.append(_entry(key, _values_beside(meaning, model["properties"][key]), meaning))
    return [*lines, ""]


def _values_beside(meaning: str, schema: dict[str, Any]) -> str:
    """Describe a key's values, or return nothing if its `meaning` or the page's introduction already does."""
    values = describe_values(schema, _link_to)
    if values == "text" or meaning.startswith(_ALIAS) or (values == "boolean" and meaning.startswith("If true")):
        return ""
    return re.sub(r" from 0(?! to)\b", "", values)


def _link_to(name: str) -> str:
    """Return a link to the section of a model. A model without a heading raises a KeyError."""
    if name in _LINKS:
        return _LINKS[name]
    heading = _HEADINGS[name]
    text = heading if heading.split()[0].isupper() else heading.lower()
    return f"[{text}](#{heading.lower().replace(' ', '-')})"


def main(arguments: list[str]) -> int:
    pages = {
        "options.md": options(),
        "report-keys.md": report_keys(),
        "topology-keys.md": topology_keys(),
        "assumptions.md": assumptions(),
    }
    for name, body in pages.items():
        path = FOLDER / name
        text = f"{body}\n<!-- Generated by scripts/generate/write_references.py. -->\n"
        if "--check" not in arguments:
            path.write_text(text, encoding="utf-8", newline="\n")
        elif not path.is_file() or path.read_text(encoding="utf-8") != text:
            print(f"docs/reference/{name}: out of date; run scripts/generate/write_references.py", file=sys.stderr)
            return 1
    return 0


if __name__ == "__main__":
    raise SystemExit(main(sys.argv[1:]))

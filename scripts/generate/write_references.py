"""Write the references of options, settings, topology keys, report keys and assumptions in docs/reference/.

With --check, write nothing and fail if a page is out of date.
"""

from __future__ import annotations

import json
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
from momlint.report.assumptions import known_conditions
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
_TOPOLOGY_HEADINGS = {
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
}
#: Model → the heading of its section in model-keys.md.
_MODEL_HEADINGS = {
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
_BOOLEANS = "A boolean is false by default, unless its row says otherwise."
_LINKS = {
    "SelectorEntry": "[selector](topology-files.md#selectors)",
    "selectors": "[selectors](topology-files.md#selectors)",
    "rows": "[rows](rows.md)",
}
#: An option is listed once if at least this many commands have it.
_SHARED_FROM = 4
#: The objects of the report that have too little structure for their own table.
_INLINE_OBJECTS = {"span", "requirement_counts", "affected"}
#: How many objects deep the tables of the report go. A deeper object only has its keys named.
_REPORT_DEPTH = 2


def _cell(text: str) -> str:
    return " ".join(text.split()).replace("|", "\\|")


def topology_keys() -> str:
    """Return the reference page for topology files, which starts with the core keys."""
    schema = schema_of("topology")
    models = {"": schema, **schema["$defs"]}
    lines = [
        "# Topology keys\n",
        "Most files need only the core keys. [Topology files](topology-files.md) has complete examples, and "
        "`momlint explain KEY` shows any key in an example. Client models, sites and simulation have "
        "[their own page](model-keys.md).\n",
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
    lines += [
        f"The rest of this page has the other keys. {_BOOLEANS} In an entry with [rows](rows.md), a variable such as "
        '`"{ms}"` can stand for a number, boolean or keyword.\n',
    ]
    core_keys = {name: CORE_KEYS[section] for section, (name, _) in _CORE_MODELS.items()}
    for name, heading in _TOPOLOGY_HEADINGS.items():
        lines += _section(heading, models[name], core_keys.get(name, ()))
    return "\n".join(lines)


def model_keys() -> str:
    """Return the reference page for the sections `pubsub`, `sites`, `delivery`, `clients` and `simulation`."""
    models = schema_of("topology")["$defs"]
    lines = [
        "# Keys of client models, sites and simulation\n",
        "These sections of a [topology file](topology-keys.md) serve [client models](../routed/check-clients.md), "
        "[event ordering](../routed/check-event-ordering.md) and [simulation](../routed/simulate-traffic.md). "
        f"{_BOOLEANS}\n",
    ]
    for name, heading in _MODEL_HEADINGS.items():
        lines += _section(heading, models[name])
    return "\n".join(lines)


def configuration() -> str:
    """Return the reference page for settings."""
    schema = schema_of("config")
    lines = [
        "# Settings\n",
        f"Put these settings (version {settings.VERSION}) in `momlint.toml` or `[tool.momlint]` of `pyproject.toml`. "
        "[Configuration](commands.md#configuration) has an example. `momlint schema --of config` prints the "
        "JSON Schema.\n",
        *_table(schema, schema["properties"]),
    ]
    return "\n".join(lines)


def assumptions() -> str:
    """Return the reference page for the conditions that a verdict can assume."""
    lines = [
        "# Assumptions\n",
        "A [verdict](verdicts.md) names each condition that is particular to its input. "
        "`--verbose` adds the general ones, and the reasons. JSON has these names. `inspect` lists the "
        "[links](hops.md#assumed-conditions) and [services](clients.md) that need one. "
        "The page of each [broker](../support.md) and "
        "[format](../support.md#formats) explains its own.\n",
    ]
    for subject, conditions in known_conditions().items():
        lines += [f"| Condition | {subject} |", "|---|---|"]
        lines += [f"| `{name}` | {_cell(wording)} |" for name, wording in conditions.items()]
        lines.append("")
    return "\n".join(lines)


def options() -> str:
    """Return the reference page for the commands' options, which has the text of ``--help``."""
    program = typer.main.get_command(app)
    commands = dict(_commands(program, "momlint"))
    uses: Counter[str] = Counter()
    for command in commands.values():
        uses.update(_option_row(parameter) for parameter in command.params if not is_argument(parameter))
    shared_rows = [row for row, count in uses.items() if count >= _SHARED_FROM]
    lines = [
        "# Options\n",
        "This page has the text of `--help` for each command. [Commands](commands.md) has examples and limits.\n",
        *_option_table(map(_option_row, program.params)),
        "## Shared options\n",
        *_option_table(shared_rows),
    ]
    for name, command in commands.items():
        lines += _command_section(name, command, shared_rows)
    return "\n".join(lines)


def _commands(group: Any, prefix: str) -> Iterator[tuple[str, Any]]:
    """Yield each command below `group` with the words that run it."""
    for word, command in sorted(group.commands.items()):
        if hasattr(command, "commands"):
            yield from _commands(command, f"{prefix} {word}")
        elif not command.hidden:
            yield f"{prefix} {word}", command


def _command_section(name: str, command: Any, shared_rows: Collection[str]) -> list[str]:
    lines = [f"## {name}\n"]
    lines += [" ".join(paragraph.split()) + "\n" for paragraph in command.help.split("\n\n")]
    own_rows, shared_names = [], []
    for parameter in command.params:
        if parameter.hidden:
            continue
        row = _option_row(parameter)
        if row in shared_rows:
            shared_names.append(f"`{parameter.opts[0]}`")
        else:
            own_rows.append(row)
    if own_rows:
        lines += _option_table(own_rows)
    if shared_names:
        lines.append(f"[Shared options](#shared-options): {', '.join(shared_names)}.\n")
    return lines


def _option_table(rows: Iterable[str]) -> list[str]:
    return ["| Option | Meaning |", "|---|---|", *rows, ""]


def _option_row(parameter: Any) -> str:
    if is_argument(parameter):
        return f"| `{argument_usage(parameter)}` | {_cell(parameter.help)} |"
    first, *others = [*parameter.opts, *parameter.secondary_opts]
    meaning = parameter.help
    if parameter.metavar and "|" in parameter.metavar:
        first += " VALUE"
        meaning += f" Values: {_quoted(parameter.metavar.split('|'))}."
    elif parameter.metavar:
        first += f" {parameter.metavar}"
    return f"| {_quoted([first, *others])} | {_cell(meaning)} |"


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
    """Return the table of one object of the report, followed by those of the objects in it."""
    lines = [f"## {'.'.join(path) or 'Top level'}\n", "| Key | Value | Meaning |", "|---|---|---|"]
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
        optional = "" if key in model["required"] else " (optional)"
        lines.append(f"| `{key}`{optional} | {shown} | {_cell(value.get('description', ''))} |")
    return [*lines, "", *nested]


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
        lines.append("These add to the [core keys](#core-keys).\n")
    elif ". " in model["description"] or "`" in model["description"]:
        # A shorter description only repeats the heading, and the row that links to it.
        lines.append(f"{model['description']}\n")
    keys = [key for key in model["properties"] if key not in core_keys]
    bridged_keys = [key for key in keys if model["properties"][key].get("description", "").startswith(_BRIDGED)]
    if len(bridged_keys) < 3:
        return lines + _table(model, keys)
    lines += _table(model, [key for key in keys if key not in bridged_keys])
    return lines + _table(model, bridged_keys, are_bridged=True)


def _table(model: dict[str, Any], keys: Iterable[str], *, are_bridged: bool = False) -> list[str]:
    rows = [f"| Key | Value | {'Meaning in a bridged topology' if are_bridged else 'Meaning'} |", "|---|---|---|"]
    for key in keys:
        meaning = meaning_of(model, key)
        if are_bridged:
            meaning = meaning.removeprefix(_BRIDGED)
            meaning = meaning[0].upper() + meaning[1:]
        is_alias = meaning.startswith("Another name for")
        value = "" if is_alias else describe_values(model["properties"][key], _link_to)
        rows.append(f"| `{key}` | {_cell(value)} | {_cell(meaning)} |")
    return [*rows, ""]


def _link_to(name: str) -> str:
    """Return a link to the section of a model. A model without a heading raises a KeyError."""
    if name in _LINKS:
        return _LINKS[name]
    heading = _TOPOLOGY_HEADINGS.get(name) or _MODEL_HEADINGS[name]
    page = "model-keys.md" if name in _MODEL_HEADINGS else ""
    text = heading if heading.split()[0].isupper() else heading.lower()
    return f"[{text}]({page}#{heading.lower().replace(' ', '-')})"


def main(arguments: list[str]) -> int:
    pages = {
        "options.md": options(),
        "report-keys.md": report_keys(),
        "settings.md": configuration(),
        "topology-keys.md": topology_keys(),
        "model-keys.md": model_keys(),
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

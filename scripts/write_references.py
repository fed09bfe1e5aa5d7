"""Write the references of settings, topology keys and assumptions in docs/reference/.

With --check, write nothing and fail if a page is out of date.
"""

from __future__ import annotations

import sys
from collections.abc import Collection, Iterable
from pathlib import Path
from typing import Any

from momlint.cli.information.schema import schema_of
from momlint.model.topology.keys.reference import TopologyKey
from momlint.model.topology.keys.wording import describe_values, meaning_of
from momlint.model.topology.sections.protocol_keys import CORE_KEYS
from momlint.report.assumptions import known_conditions
from momlint.run import config as settings

FOLDER = Path(__file__).parents[1] / "docs" / "reference"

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


def _cell(text: str) -> str:
    return " ".join(text.split()).replace("|", "\\|")


def topology_keys() -> str:
    """Return the reference page for topology files, which starts with the core keys."""
    schema = schema_of("estate")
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
    models = schema_of("estate")["$defs"]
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
        "A [verdict](verdicts.md) has a sentence for each condition that its proof assumes, and "
        "`--verbose` adds the reason. JSON has these names. `inspect` lists the "
        "[links](hops.md#assumed-conditions) and [services](clients.md) that need one. "
        "The page of each [broker](../brokers/index.md) and "
        "[format](../formats/index.md) explains its own.\n",
    ]
    for subject, conditions in known_conditions().items():
        lines += [f"| Condition | {subject} |", "|---|---|"]
        lines += [f"| `{name}` | {_cell(wording)} |" for name, wording in conditions.items()]
        lines.append("")
    return "\n".join(lines)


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
        "settings.md": configuration(),
        "topology-keys.md": topology_keys(),
        "model-keys.md": model_keys(),
        "assumptions.md": assumptions(),
    }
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

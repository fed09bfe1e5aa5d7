"""Implements ``momlint render``: exports a topology for a solver, a model checker or a graph tool.

`momlint.cli.converting.folders` implements ``--to compose`` and ``--to strimzi``.

The models ``smv`` and ``smt2`` cover different parts of a topology. Both include ``max_hops``. With ``after_failure:
heal``, a hop budget also adds the failures that ``tolerate`` covers as scenarios. ``render`` names the requirements
that it omits, in a comment at the top of the file and on standard error.

For a routed topology, both cover ``takeover``, ``unprotected``, each uplink and each tie in the declared scenarios. A
route that a scenario cuts fails in the model, even if you have accepted the cut. A topic with its own ``tolerate`` is
required only in the scenarios that bind it.

``--to smt2`` also includes ``max_latency_ms``. The solver checks the budgets under every tolerated failure. If there is
a budget, it checks delivery under up to 2,000 tolerated failures too. The file holds several scripts, which ``(reset)``
separates.

For bridged topologies:

Both encodings state loops, duplicates, delivery, ``max_hops`` and ``never``, in normal operation and each scenario.
Only ``smv`` has specifications. They take momlint's own results for filters, rewrites and demand as given.

- The encodings omit ``tolerate``, ``durable``, publications without a subscriber, product-specific checks, and standby
  moves that no scenario causes.
- They omit ``subscriptions`` without publications, and a topic's ``max_hops`` if a broker has internal steps such as
  diverts.
- They omit a part of a publication that never arrives, for which MOM803 is a warning.
- A topic that grows without limit becomes ``too_long`` and stops. NuSMV's answer about such a topic means nothing.
- Above 1,000,000 forwarding steps, they keep two twins of each kind. ``render`` refuses what is then still too large.
"""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import replace
from typing import TYPE_CHECKING, NamedTuple

from momlint.base.errors import UsageError
from momlint.cli import exit_codes, topologies
from momlint.cli.console import complain, write
from momlint.findings.masking import mask
from momlint.model.topology.export import masked_topology
from momlint.model.topology.service_levels import has_service_levels
from momlint.model.topology.uplinks import needs_each_uplink
from momlint.model.written_files import TARGETS
from momlint.run import settings
from momlint.run.options import ReadingOptions

if TYPE_CHECKING:
    from momlint.model.routed.overlay import Overlay
    from momlint.model.topology import LoadedTopology, Topology


#: The output languages. ``cub`` (Cubicle) describes publish/subscribe clients.
LANGUAGES = ("smv", "smt2", "graphml", "cub", "yaml", *TARGETS)
#: The SMV models. The first is the default.
MODELS = ("walk", "takeover", "addresses")
_CUT_NOTE = "A route without a working path fails in this model, even if you ignore MOM506."
_REDUCED_NOTE = (
    "This is a reduced network, with {kept:,} of the {total:,} brokers. "
    "Of the edges with the same links and clients, two stand for all."
)

_COMMENT_SIGNS = {"smv": "--", "smt2": ";"}


class RenderArguments(NamedTuple):
    """The arguments of ``render``. `None` means that an option was not given."""

    path: str
    to: str
    dest: str | None = None
    model: str | None = None
    all_pairs: bool = False
    literal: bool = False
    topology: str | None = None
    output: str | None = None
    reading: ReadingOptions = ReadingOptions()
    force: bool = False
    allow_loss: bool = False


def render(arguments: RenderArguments) -> int:
    """Write the topology in the requested language and return the exit code."""
    settings.choice("--to", arguments.to, LANGUAGES)
    if arguments.model is not None:
        settings.choice("--model", arguments.model, MODELS)
    _reject_unused_options(arguments)
    if arguments.to in TARGETS:
        from momlint.cli.converting.folders import render_folder

        return render_folder(
            arguments.to,
            arguments.path,
            arguments.topology,
            arguments.output,
            arguments.reading,
            allows_loss=arguments.allow_loss,
        )
    section = "pubsub" if arguments.to == "cub" else "brokers"
    outputs = [("--output", arguments.output)]
    loaded = topologies.load(arguments.path, arguments.topology, arguments.reading, section=section, outputs=outputs)
    assert loaded.topology is not None
    write(_text(loaded, loaded.topology, arguments), arguments.output, force=arguments.force)
    return exit_codes.OK


def _text(loaded: LoadedTopology, topology: Topology, arguments: RenderArguments) -> str:
    if arguments.to == "cub":
        return _cub(loaded)
    if arguments.to == "yaml":
        from momlint.model.topology.export import long_form
        from momlint.source.quoting import masked_yaml_name

        return long_form(loaded, masked_yaml_name)
    if arguments.to == "graphml":
        from momlint.cli.converting.graphml import graphml

        if loaded.origins.members or any(broker.zone for broker in topology.brokers):
            complain("momlint: note: GraphML omits zones, and has one node for each cluster")
        return graphml(masked_topology(topology))
    if loaded.content:
        raise UsageError(f"--to {arguments.to} does not apply to links that select messages by their content")
    if topology.protocol == "relay":
        return _bridged(loaded, arguments)
    topology = masked_topology(topology)
    return _smv(topology, arguments) if arguments.to == "smv" else _smt2(topology, arguments)


def _reject_unused_options(arguments: RenderArguments) -> None:
    smv = arguments.to == "smv"
    model = arguments.model or MODELS[0]
    where = f"--to {arguments.to}" + (f" --model {model}" if smv else "")
    effect = {
        "--allow-loss": (arguments.allow_loss, arguments.to in TARGETS),
        "--dest": (arguments.dest is not None, arguments.to == "smt2"),
        "--force": (arguments.force, arguments.to not in TARGETS),
        "--model": (arguments.model is not None, smv),
        "--all-pairs": (arguments.all_pairs, smv and model != "takeover"),
        "--literal": (arguments.literal, smv and model != "addresses"),
    }
    for option, (is_given, has_effect) in effect.items():
        if is_given and not has_effect:
            raise UsageError(f"{option} has no effect with {where}")


def _cub(loaded: LoadedTopology) -> str:
    from momlint.rules.protocols.clients.cubicle import render as render_cub
    from momlint.rules.protocols.clients.read import read

    assert loaded.topology is not None
    clients = read(loaded).clients
    if clients is None:
        file = loaded.source.file
        raise UsageError(f"{file}: its clients cannot be read; run `momlint check` for details")
    return render_cub(clients, loaded.topology.name)


def _bridged(loaded: LoadedTopology, arguments: RenderArguments) -> str:
    from momlint.base.errors import TooLarge
    from momlint.model.bridged.network import net_of
    from momlint.prove.bridged.loops.causes import suspect_links
    from momlint.prove.bridged.specifications.export import MAX_STEPS, render_smt2, render_smv
    from momlint.tools.export.bridged import export_of

    assert loaded.topology is not None
    path = topologies.shown(arguments.path)
    routed_options = {
        "--dest": arguments.dest is not None,
        f"--model {arguments.model}": arguments.model not in (None, MODELS[0]),
        "--all-pairs": arguments.all_pairs,
        "--literal": arguments.literal,
    }
    for option, is_given in routed_options.items():
        if is_given:
            raise UsageError(f"{path}: {option} does not apply to a bridged topology")
    if loaded.problems or loaded.source.problems:
        complain(f"momlint: note: {path}: the model may be incomplete; `momlint check` shows the findings")
    try:
        export = export_of(net_of(loaded.topology))
        text = render_smv(export) if arguments.to == "smv" else render_smt2(export)
    except TooLarge:
        raise UsageError(
            f"{path}: this topology has too many topic classes or paths to render (the limit is {MAX_STEPS:,} steps); "
            f"render a copy with fewer publishers or topics, or prove the whole file with `momlint check {path}`"
        ) from None
    covered = {"delivery of topics", "takeover"}
    if all(export.net.hops_of(arc) == 1 for arc in export.net.arcs):
        covered.add("max_hops")
    if arguments.to == "smv":
        covered.add("specs")
    is_wide = bool(export.net.joined_prefixes)
    further = ["loops of undeclared topics"] if suspect_links(export.net) else []
    text = with_omissions(text, arguments.to, loaded.topology, covered, has_wide_subscriptions=is_wide, further=further)
    if len(export.brokers) < len(loaded.topology.brokers):
        note = _REDUCED_NOTE.format(kept=len(export.brokers), total=len(loaded.topology.brokers))
        text = with_note(text, arguments.to, note)
    return text


def _smv(topology: Topology, arguments: RenderArguments) -> str:
    import numpy as np

    from momlint.model.formulas.vocabulary import names_of
    from momlint.model.routed.required_routes import ExemptColours
    from momlint.prove.routed.forwarding_rules import forwarding_rules
    from momlint.prove.routed.next_hops.build import build_overlay
    from momlint.prove.routed.recovery.colours import with_normal_colour
    from momlint.prove.routed.specifications.tolerated import with_planned_exemptions
    from momlint.prove.routed.uplinks.walks import WalkSearch
    from momlint.solvers.routed.smv import OwnSpec, render_addresses, render_overlay, render_takeover
    from momlint.tools.export.routed import (
        colour_scenarios,
        hop_budgets,
        ties_matter,
        with_budget_failures,
        with_split_routes,
    )

    topology = with_normal_colour(topology)
    names = names_of(topology)
    specs = [OwnSpec(spec.name, spec.logic, spec.text) for spec in topology.specs]
    if arguments.model == "takeover":
        if not topology.takeover:
            raise UsageError("--model takeover: this topology has no `takeover`")
        text = render_takeover(names, literal=arguments.literal, specs=specs)
        return with_omissions(text, "smv", topology, {"takeover", *_covered_specs(topology, "takeover")})
    extended = topology if arguments.model == "addresses" else with_budget_failures(topology)
    overlay = build_overlay(extended)
    search = WalkSearch(extended, overlay, np.arange(overlay.colours, dtype=np.int32))
    has_ties, covered = ties_matter(search.model), _covered_by_paths(extended)
    # A route may be exempt while a part of its path is not, so it cannot stand for that part.
    all_pairs = arguments.all_pairs or bool(topology.unprotected) or has_service_levels(topology)
    scenarios = colour_scenarios(topology, extended) if has_service_levels(topology) else []
    if arguments.model == "addresses" or arguments.literal:
        required, rules = overlay, None
        exempt = ExemptColours.of_topology(replace(extended, takeover={}), overlay, scenarios)
    else:
        required, rules = with_split_routes(extended, overlay), forwarding_rules(search, with_ties=has_ties)
        exempt = ExemptColours.of_topology(extended, required, scenarios)
        covered |= {"takeover", "uplinks", "equally short paths"}
    if arguments.model == "addresses":
        text = render_addresses(overlay, names, all_pairs=all_pairs, exempt=exempt)
        covered.remove("max_hops")
    else:
        text = render_overlay(
            required,
            with_planned_exemptions(names_of(extended), extended, overlay),
            literal=arguments.literal,
            all_pairs=all_pairs,
            specs=specs,
            budgets=hop_budgets(extended, overlay, scenarios),
            spec_colours=max(len(names.colours), 1),
            rules=rules,
            exempt=exempt,
        )
        covered |= _covered_specs(topology, "overlay")
    if _has_cut_route(topology, extended, overlay):
        text = with_note(text, "smv", _CUT_NOTE)
    # The colours that a hop budget adds do not bind the specifications.
    omits_failures = topology.specs and {"specs", "tolerate"} <= covered - _covered_by_paths(topology)
    further = ["specs in tolerated failures"] if omits_failures else []
    return with_omissions(text, "smv", extended, covered, has_ties=has_ties, further=further)


def _covered_specs(topology: Topology, model: str) -> set[str]:
    """Return ``specs`` if all specifications belong to a model."""
    from momlint.model.formulas.reading import read_spec
    from momlint.model.formulas.vocabulary import names_of

    names = names_of(topology)
    formulas = (read_spec(names, spec.text, spec.logic) for spec in topology.specs)
    return {"specs"} if all(isinstance(read, tuple) and read[1] == model for read in formulas) else set()


def _has_cut_route(topology: Topology, extended: Topology, overlay: Overlay) -> bool:
    """Return whether the `overlay` of an `extended` topology requires a route whose exemption the user may accept."""
    from momlint.prove.routed.next_hops.build import build_overlay
    from momlint.rules.routed.service_levels import level_topologies
    from momlint.tools.export.routed import has_cut_route, with_budget_failures

    if not has_service_levels(topology):
        return has_cut_route(extended, overlay)
    levels = map(with_budget_failures, level_topologies(topology))
    return any(has_cut_route(level, build_overlay(level)) for level in levels)


def _covered_by_paths(topology: Topology) -> set[str]:
    """Return the requirements that a model of each message's path in each colour checks."""
    from momlint.tools.export.routed import has_tolerated_colours

    covered = {"delivery of topics", "max_hops"}
    return covered | {"tolerate"} if has_tolerated_colours(topology) else covered


def _smt2(topology: Topology, arguments: RenderArguments) -> str:
    from momlint.rules.routed.service_levels import level_topologies

    levels = [_scripts_of_level(level, arguments) for level in level_topologies(topology)]
    text = "(reset)\n".join(script for level in levels for script in level.scripts)
    if any(level.has_cut_route for level in levels):
        text = with_note(text, "smt2", _CUT_NOTE)
    return with_omissions(text, "smt2", topology, set.intersection(*(level.covered for level in levels)))


class _LevelScripts(NamedTuple):
    """The SMT-LIB scripts of one service level, and the requirements that they check."""

    scripts: list[str]
    covered: set[str]
    has_cut_route: bool


def _scripts_of_level(topology: Topology, arguments: RenderArguments) -> _LevelScripts:
    import numpy as np

    from momlint.model.routed.budgets import BudgetModel
    from momlint.prove.routed.next_hops.build import build_overlay
    from momlint.prove.routed.next_hops.routing import with_routes
    from momlint.prove.routed.recovery.colours import with_normal_colour
    from momlint.solvers.routed import render as render_smt2
    from momlint.solvers.routed.delivery import derived_scripts
    from momlint.tools.export.routed import has_cut_route, moved_routes, unmoved_routes, with_tolerated_failures

    extended = with_tolerated_failures(with_normal_colour(topology))
    overlay = build_overlay(extended, routed=())
    queries = unmoved_routes(extended, overlay)
    titles = ["every message arrives"] * len(queries)
    queries += moved_routes(extended, overlay)
    titles += ["messages arrive after takeover"] * (len(queries) - len(titles))
    covered = _covered_by_paths(extended) | {"max_latency_ms", "takeover", "uplinks"}
    dests = range(overlay.n)
    if arguments.dest is not None:
        dest = topologies.broker(topology, mask(arguments.dest), "--dest")
        queries = [
            replace(query, sources=query.sources[query.dests == dest], dests=query.dests[query.dests == dest])
            for query in queries
        ]
        dests = range(dest, dest + 1)
        covered.remove("delivery of topics")
    overlay = with_routes(overlay, np.concatenate([query.dests for query in queries]))
    brokers = [broker.id for broker in topology.brokers]
    colours = [colour.name for colour in extended.colours] if extended.colours_declared else []
    scripts = [
        render_smt2(overlay, query, brokers=brokers, colours=colours, title=f"{topology.name}: {title}")
        for query, title in zip(queries, titles, strict=True)
    ]
    scripts += derived_scripts(BudgetModel(topology, overlay), dests)
    return _LevelScripts(scripts, covered, has_cut_route(extended, overlay))


def with_omissions(
    text: str,
    language: str,
    topology: Topology,
    covered: Collection[str],
    *,
    has_ties: bool = False,
    has_wide_subscriptions: bool = False,
    further: Collection[str] = (),
) -> str:
    """Add a comment to a model's heading that lists the declared keys which are not `covered`, and `further` gaps."""
    topics, tolerate = topology.topics, topology.tolerate
    choices = [choice for link in topology.links for choice in link.address_choices]
    may_stop_stores = any(cluster.is_designed or topology.may_lose_brokers for cluster in topology.clusters)
    has_specs = bool(topology.specs) and "specs" in covered
    declared = {
        "delivery of topics": bool(topics),
        "max_hops": any(topic.max_hops is not None for topic in topics),
        "max_latency_ms": any(topic.has_latency_budget for topic in topics),
        "durable": any(topic.durable for topic in topics),
        "tolerate": tolerate is not None and (tolerate.has_failures or tolerate.restarts or tolerate.domain_counts),
        "deduplicated": any(link.deduplicated for link in topology.links),
        "duplicates under several names": has_wide_subscriptions,
        "addresses that are picked at run time": any(not choice.follows_failure for choice in choices),
        "links that stay at a standby": any(choice.follows_failure for choice in choices),
        "takeover": bool(topology.takeover),
        "uplinks": needs_each_uplink(topology),
        "equally short paths": has_ties,
        "specs": bool(topology.specs),
        **dict.fromkeys(further, True),
        "availability of stores": may_stop_stores,
        "specs while a cluster or topic accepts no write": may_stop_stores and has_specs,
        **{section: section in topology.section_places for section in ("pubsub", "delivery")},
    }
    omitted = [key for key, is_declared in declared.items() if is_declared and key not in covered]
    if not omitted:
        return text
    return with_note(
        text, language, f"Omitted in whole or in part: {', '.join(omitted)}. Use `momlint check` for these."
    )


def with_note(text: str, language: str, note: str) -> str:
    """Add a comment below the first line of a model, and print it as a note."""
    complain(f"momlint: note: {note}")
    heading, _, body = text.partition("\n")
    return f"{heading}\n{_COMMENT_SIGNS[language]} {note}\n{body}"

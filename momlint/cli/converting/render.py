"""Implements ``momlint render``: exports a topology for a solver, a model checker or a graph tool."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, NamedTuple

from momlint.base.errors import UsageError
from momlint.cli import exits, topologies
from momlint.cli.console import complain, refuse_input, write
from momlint.cli.converting.omissions import with_note, with_omissions
from momlint.run import config
from momlint.run.reading import ReadingOptions

if TYPE_CHECKING:
    from momlint.analysers.routed.overlay.form import Overlay
    from momlint.model.topology import LoadedTopology, Topology

#: The output languages. ``cub`` (Cubicle) describes publish/subscribe clients.
LANGUAGES = ("smv", "smt2", "graphml", "cub", "yaml")
#: The SMV models. The first is the default.
MODELS = ("walk", "takeover", "addresses")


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


def render(arguments: RenderArguments) -> int:
    """Write the topology in the requested language and return the exit code."""
    config.choice("--to", arguments.to, LANGUAGES)
    if arguments.model is not None:
        config.choice("--model", arguments.model, MODELS)
    _reject_unused_options(arguments)
    section = "pubsub" if arguments.to == "cub" else "brokers"
    loaded = topologies.load(arguments.path, arguments.topology, arguments.reading, section=section)
    assert loaded.topology is not None
    refuse_input("--output", arguments.output, [source.file for source in loaded.sources])
    write(_text(loaded, loaded.topology, arguments), arguments.output)
    return exits.OK


def _text(loaded: LoadedTopology, topology: Topology, arguments: RenderArguments) -> str:
    if arguments.to == "cub":
        return _cub(loaded)
    if arguments.to == "yaml":
        from momlint.analysers.routed.recovery.quoting import yaml_name
        from momlint.model.topology.long_form import long_form

        return long_form(loaded, yaml_name)
    if arguments.to == "graphml":
        from momlint.cli.converting.exchange import graphml

        return graphml(topology)
    if loaded.content:
        raise UsageError(f"--to {arguments.to} does not apply to links that select messages by their content")
    if topology.protocol == "relay":
        return _bridged(loaded, arguments)
    return _smv(topology, arguments) if arguments.to == "smv" else _smt2(topology, arguments)


def _reject_unused_options(arguments: RenderArguments) -> None:
    smv = arguments.to == "smv"
    model = arguments.model or MODELS[0]
    where = f"--to {arguments.to}" + (f" --model {model}" if smv else "")
    effect = {
        "--dest": (arguments.dest is not None, arguments.to == "smt2"),
        "--model": (arguments.model is not None, smv),
        "--all-pairs": (arguments.all_pairs, smv and model != "takeover"),
        "--literal": (arguments.literal, smv and model != "addresses"),
    }
    for option, (is_given, has_effect) in effect.items():
        if is_given and not has_effect:
            raise UsageError(f"{option} has no effect with {where}")


def _cub(loaded: LoadedTopology) -> str:
    from momlint.analysers.clients.cubicle import render as render_cub
    from momlint.analysers.clients.read import read

    assert loaded.topology is not None
    clients = read(loaded).clients
    if clients is None:
        file = loaded.source.file
        raise UsageError(f"{file}: its clients cannot be read; run `momlint check` for details")
    return render_cub(clients, loaded.topology.name)


def _bridged(loaded: LoadedTopology, arguments: RenderArguments) -> str:
    from momlint.analysers.bridged.matching.patterns import TooLarge
    from momlint.analysers.bridged.model.form import relay_of
    from momlint.analysers.bridged.specifications.encodings import render_smt2, render_smv
    from momlint.analysers.bridged.specifications.export import Export
    from momlint.analysers.bridged.specifications.paths import PathModel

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
        export = Export(PathModel(relay_of(loaded.topology)))
        text = render_smv(export) if arguments.to == "smv" else render_smt2(export)
    except TooLarge:
        raise UsageError(f"{path}: this topology has too many topic classes or paths to render") from None
    covered = {"delivery of topics", "takeover"}
    if all(map(export.relay.is_hop, export.relay.arcs)):
        covered.add("max_hops")
    if arguments.to == "smv":
        covered.add("specs")
    return with_omissions(text, arguments.to, loaded.topology, covered)


def _smv(topology: Topology, arguments: RenderArguments) -> str:
    from momlint.analysers.routed.export import hop_budgets, with_budget_failures
    from momlint.analysers.routed.overlay.build import build_overlay
    from momlint.analysers.routed.smv.models import OwnSpec, render_addresses, render_overlay, render_takeover
    from momlint.analysers.temporal.vocabulary import names_of

    names = names_of(topology)
    specs = [OwnSpec(spec.name, spec.logic, spec.text) for spec in topology.specs]
    if arguments.model == "takeover":
        if not topology.takeover:
            raise UsageError("--model takeover: this topology has no `takeover`")
        text = render_takeover(names, literal=arguments.literal, specs=specs)
        return with_omissions(text, "smv", topology, {"takeover", "specs"})
    if arguments.model == "addresses":
        overlay = build_overlay(topology)
        text = _with_cut_note(render_addresses(overlay, names, all_pairs=arguments.all_pairs), "smv", overlay)
        return with_omissions(text, "smv", topology, _covered_by_paths(topology) - {"max_hops"})
    extended = with_budget_failures(topology)
    overlay = build_overlay(extended)
    text = render_overlay(
        overlay,
        names_of(extended),
        literal=arguments.literal,
        all_pairs=arguments.all_pairs,
        specs=specs,
        budgets=hop_budgets(extended, overlay),
        spec_colours=max(len(names.colours), 1),
    )
    return with_omissions(
        _with_cut_note(text, "smv", overlay), "smv", extended, _covered_by_paths(extended) | {"specs"}
    )


def _with_cut_note(text: str, language: str, overlay: Overlay) -> str:
    """Say so if a model requires a route that ``check`` may exempt."""
    from momlint.analysers.routed.export import has_cut_route

    if not has_cut_route(overlay):
        return text
    note = "A route without a working path fails in this model, even if you ignore MOM506 or an end is unprotected."
    return with_note(text, language, note)


def _covered_by_paths(topology: Topology) -> set[str]:
    """Return the requirements that a model of each message's path in each colour checks."""
    from momlint.analysers.routed.export import has_tolerated_colours

    covered = {"delivery of topics", "max_hops"}
    return covered | {"tolerate"} if has_tolerated_colours(topology) else covered


def _smt2(topology: Topology, arguments: RenderArguments) -> str:
    import numpy as np

    from momlint.analysers.routed.budgets.model import BudgetModel
    from momlint.analysers.routed.export import moved_routes, with_tolerated_failures
    from momlint.analysers.routed.overlay.build import build_overlay
    from momlint.analysers.routed.overlay.routing import with_routes
    from momlint.analysers.routed.questions.question import RoutingQuery
    from momlint.analysers.routed.smt import render as render_smt2
    from momlint.analysers.routed.smt.budgets import BudgetScript
    from momlint.analysers.routed.smt.scripts import CommentNames

    extended = with_tolerated_failures(topology)
    overlay = build_overlay(extended, routed=())
    arrival = RoutingQuery("arrive", overlay.pair_source, overlay.pair_dest, np.arange(overlay.colours, dtype=np.int32))
    queries = [arrival, *moved_routes(extended, overlay)]
    model = BudgetModel(topology, overlay)
    budgeted = model.by_destination
    covered = _covered_by_paths(extended) | {"max_latency_ms"}
    if arguments.dest is not None:
        dest = topologies.broker(topology, arguments.dest, "--dest")
        queries = [
            replace(query, sources=query.sources[query.dests == dest], dests=query.dests[query.dests == dest])
            for query in queries
        ]
        budgeted = {dest: budgeted[dest]} if dest in budgeted else {}
        covered.remove("delivery of topics")
    overlay = with_routes(overlay, np.concatenate([query.dests for query in queries]))
    brokers = [broker.id for broker in topology.brokers]
    colours = [colour.name for colour in extended.colours] if extended.colours_declared else []
    titles = ["every message arrives"] + ["messages arrive after takeover"] * (len(queries) - 1)
    scripts = [
        render_smt2(overlay, query, brokers=brokers, colours=colours, title=f"{topology.name}: {title}")
        for query, title in zip(queries, titles, strict=True)
    ]
    scripts += (BudgetScript(model, dest, served).text(CommentNames(brokers)) for dest, served in budgeted.items())
    return with_omissions(_with_cut_note("(reset)\n".join(scripts), "smt2", overlay), "smt2", extended, covered)

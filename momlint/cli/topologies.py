"""Opens and selects topologies for the commands that do not check them."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Sequence
from itertools import filterfalse
from typing import TYPE_CHECKING

from momlint.base.errors import UsageError
from momlint.base.phrasing import listed
from momlint.cli.console import Output, complain, read_stdin, refuse_input
from momlint.model.opened import Opened
from momlint.readers.inputs.discovery import discover
from momlint.run import settings as config
from momlint.run.options import Arguments, ReadingOptions
from momlint.run.settings import did_you_mean

if TYPE_CHECKING:
    from momlint.model.topology import LoadedTopology
    from momlint.model.topology import Topology as ResolvedTopology
    from momlint.run.checking import Opener, Run
    from momlint.tools.flow.topology import OpenedTopology

#: The most names that an error lists.
_CANDIDATES = 10


def load(
    path: str,
    name: str | None,
    reading: ReadingOptions,
    *,
    tables: bool = True,
    section: str = "brokers",
    outputs: Sequence[Output] = (),
) -> LoadedTopology:
    """Load the topology called `name`, or the only one, from a file, a folder or standard input (``-``).

    The topology must have the given `section`. With `tables`, also read its recovery table file. Raise `UsageError`
    unless exactly one topology matches. Only `name` selects the topology of a router network's addresses.
    Also raise it if one of the command's `outputs` would overwrite an input.
    """
    from momlint.rules.analysers import complete

    run = run_of([path], reading)
    units = open_run(run, reading)
    # Without `tables`, the command may replace the recovery tables.
    refuse_input(outputs, [*run.inputs.files, *run.inputs.option_files(), *input_files(units, tables=tables)])
    loaded = [
        candidate
        for opened in units
        for candidate in opened.topologies
        if candidate.topology is not None and _has(candidate.topology, section)
        if name is not None or candidate.index not in opened.joined or not opened.joined[candidate.index].is_auxiliary
    ]
    if name is None:
        loaded = [*filter(_has_routes, loaded)] or [*filterfalse(_is_kafka_part, loaded)] or loaded
    file = shown(path)
    if not loaded:
        raise nothing_found(file, "brokers" if section == "brokers" else f"`{section}`")
    chosen = choose(loaded, name, file)
    if tables:
        complete(chosen)
    return chosen


def _has_routes(loaded: LoadedTopology) -> bool:
    """Return False for configured brokers that have neither a link nor a requirement."""
    topology = loaded.topology
    return loaded.configuration is None or bool(topology and (topology.links or topology.topics or topology.specs))


def _is_kafka_part(loaded: LoadedTopology) -> bool:
    """Return whether a topology has the Kafka clusters beside other brokers. The others are the default."""
    return loaded.topology is not None and loaded.topology.name.endswith("/kafka")


def title(name: str) -> str:
    """Name a topology in a heading. One without a name in ``topology.yaml`` is called ``topology``."""
    return "topology" if name == "topology" else f"topology {name}"


def load_routed(
    command: str,
    path: str,
    name: str | None,
    reading: ReadingOptions,
    *,
    tables: bool = True,
    outputs: Sequence[Output] = (),
) -> LoadedTopology:
    """Load a topology for a `command` that follows routing tables. Raise `UsageError` if the topology is bridged."""
    loaded = load(path, name, reading, tables=tables, outputs=outputs)
    if loaded.topology is not None and loaded.topology.protocol == "relay":
        raise UsageError(
            f"{shown(path)}: `momlint {command}` does not support bridged topologies; "
            "use `momlint check` to check delivery, or `momlint trace` to see message paths"
        )
    return loaded


def nothing_found(path: str, what: str = "brokers") -> UsageError:
    """Return the error for an input that lacks what a command needs."""
    return UsageError(f"{shown(path)}: found no {what}; run `momlint check` for details")


def called(topologies: Sequence[OpenedTopology], name: str, path: str) -> list[OpenedTopology]:
    """Return the topologies that ``--topology`` selects. Raise `UsageError` if there are none."""
    matching = [topology for topology in topologies if topology.is_called(name)]
    if not matching:
        names = [*dict.fromkeys(topology.name for topology in topologies)]
        raise UsageError(f"{shown(path)}: there is no topology `{name}`{did_you_mean(name, names)}")
    return matching


def only(found: Sequence[OpenedTopology], name: str | None, path: str) -> OpenedTopology:
    """Return the only one of some topologies, or the one called `name`. Raise `UsageError` otherwise."""
    networks = dict.fromkeys(topology.name for topology in found)
    if name is None and len(networks) > 1:
        raise UsageError(f"{shown(path)}: found several topologies; choose one with --topology: {', '.join(networks)}")
    chosen = choose([topology.loaded for topology in found], name if len(found) > 1 else None, shown(path))
    return next(topology for topology in found if topology.loaded is chosen)


def note_errors(topology: OpenedTopology) -> None:
    """Print a note if reading a topology found problems other than incomplete input."""
    loaded = topology.loaded
    if any(
        problem.code not in ("MOM814", "MOM815", "MOM816") for problem in (*loaded.problems, *loaded.source.problems)
    ):
        problem_summary = "deployment has findings" if topology.opened.joined else "topology has errors"
        complain(f"momlint: note: {loaded.source.file}: this {problem_summary}; `momlint check` shows them")


def candidates(name: str, names: Sequence[str]) -> str:
    """Return a suffix for an error about an unknown name: the names that contain it, a similar name, or a list."""
    containing = [known for known in names if name and name.casefold() in known.casefold()]
    if len(containing) > 1:
        return f"; choose from {listed(containing, _CANDIDATES)}"
    if hint := did_you_mean(containing[0] if containing else name, containing or names):
        return hint
    return f"; choose from {listed(names, _CANDIDATES)}" if names else ""


def shown(path: str) -> str:
    """Return the name of a path in messages."""
    return "<stdin>" if path == discover.STDIN else path


def files_of(units: Sequence[Opened]) -> list[str]:
    """Return the files that the deployments and topologies were read from."""
    files = [source.file for unit in units for loaded in unit.topologies for source in loaded.sources]
    return [*files, *(file for unit in units if unit.deployment for file in unit.deployment.files)]


def input_files(units: Sequence[Opened], *, tables: bool = True) -> list[str]:
    """Return `files_of` some units, the other files that their brokers consult, and their recovery `tables`."""
    files = files_of(units)
    for unit in units:
        for lowered in unit.joined.values():
            for broker in lowered.network.brokers.values():
                files += broker.consulted
        for loaded in unit.topologies:
            if tables and loaded.topology is not None and loaded.topology.recovery_file is not None:
                files.append(loaded.topology.recovery_file)
    return files


def run_of(paths: Sequence[str], reading: ReadingOptions) -> Run:
    """Find the inputs at `paths` as ``check`` does."""
    from momlint.run.checking import Run

    return Run(Arguments(paths, **reading._asdict()), settings=reading_config(paths[0]))


def open_all(
    paths: Sequence[str], reading: ReadingOptions, *, allow_empty: bool = False, stdin: bytes | None = None
) -> list[Opened]:
    """Open the deployments and topologies that ``check`` would find at `paths`.

    Raise `UsageError` if one cannot be read.

    `allow_empty` accepts folders without inputs. `stdin` is standard input, if the caller has already read it.
    """
    return open_run(run_of(paths, reading), reading, allow_empty=allow_empty, stdin=stdin)


def open_run(
    run: Run,
    reading: ReadingOptions,
    *,
    allow_empty: bool = False,
    stdin: bytes | None = None,
    opener: Opener | None = None,
) -> list[Opened]:
    """Open the inputs of a run, as `open_all` does."""
    from momlint.run.checking import open_units

    opened = open_units(run, lambda: read_stdin(reading.max_bytes) if stdin is None else stdin, opener=opener)
    failures = [failure for failure in run.inputs.failures if not (allow_empty and discover.is_nothing_found(failure))]
    if failures:
        raise UsageError(*failures)
    return opened


def reading_config(path: str) -> config.Config:
    """Return only those settings of the configuration file that affect reading."""
    settings = config.find(path)
    return config.Config(
        settings.file,
        settings.base,
        exclude=settings.exclude,
        vars=settings.vars,
        images=settings.images,
        render=settings.render,
        respect_gitignore=settings.respect_gitignore,
    )


def _has(topology: ResolvedTopology, section: str) -> bool:
    return bool(topology.brokers) if section == "brokers" else section in topology.section_places


def choose(loaded: Sequence[LoadedTopology], name: str | None, file: str) -> LoadedTopology:
    """Return the only topology, or the one called `name`. Raise `UsageError` otherwise."""
    names = [candidate.topology.name for candidate in loaded if candidate.topology is not None]
    if name is None:
        if len(loaded) > 1:
            raise UsageError(f"{file}: found several topologies; choose one with --topology: {', '.join(names)}")
        return loaded[0]
    if name not in names:
        raise UsageError(f"{file}: there is no topology `{name}`{did_you_mean(name, names)}")
    if names.count(name) > 1:
        raise UsageError(f"{file}: {names.count(name)} topologies are called `{name}`; give each a unique `name`")
    return loaded[names.index(name)]


def full_name(name: str, names: Collection[str], option: str) -> str:
    """Return the name that starts with `name` and a dot or colon, such as ``hub.example.net:1883`` for ``hub``.

    Return `name` itself if it is one of `names` or starts none. Raise `UsageError` if it starts several.
    """
    if name in names:
        return name
    longer = [*dict.fromkeys(known for known in names if known.startswith((f"{name}.", f"{name}:")))]
    if len(longer) > 1:
        raise UsageError(f"{option}: `{name}` is ambiguous; choose from {listed(longer, _CANDIDATES)}")
    return longer[0] if longer else name


def index_of(name: str, names: Sequence[str], option: str, noun: str) -> int:
    """Return the index of the name that `option` gives. Raise `UsageError` if it is unknown."""
    if name not in names:
        raise UsageError(f"{option}: there is no {noun} `{name}`{candidates(name, names)}")
    return names.index(name)


def unknown_failure(name: str, elements: Iterable[str], labels: Iterable[str]) -> UsageError:
    """Return the error for a name of ``--fail`` that is none of the `elements`, and none of the zones and sites."""
    plain_labels = [label for label in labels if not label.startswith(("zone:", "site:"))]
    noun = "broker, link, zone or site" if plain_labels else "broker or link"
    known = dict.fromkeys((*elements, *plain_labels))
    return UsageError(f"--fail: there is no {noun} `{name}`{candidates(name, [*known])}")


def broker(topology: ResolvedTopology, name: str, option: str) -> int:
    """Return the index of the broker called `name`. Raise `UsageError` if there is none."""
    return index_of(name, [broker.id for broker in topology.brokers], option, "broker")


def colour(topology: ResolvedTopology, name: str | None) -> int:
    """Return the index of the failure scenario `name`, or 0 without a name. Raise `UsageError` if it is unknown."""
    if name is None:
        return 0
    if not topology.colours_declared:
        raise UsageError("--scenario: this topology declares no failure scenarios")
    return index_of(name, [scenario.name for scenario in topology.colours], "--scenario", "scenario")

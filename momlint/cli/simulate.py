"""Implements ``momlint simulate``: runs client scripts and failure scripts on simulated brokers."""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from momlint.base.access import reason
from momlint.base.errors import UsageError
from momlint.base.extras import install_advice
from momlint.base.phrasing import listed
from momlint.cli import exit_codes, topologies
from momlint.cli.console import Progress, coloured, columns, complain, refuse_input, write
from momlint.run import settings
from momlint.run.options import ReadingOptions

if TYPE_CHECKING:
    from collections.abc import Sequence

    from momlint.findings import Problem
    from momlint.model.topology import LoadedTopology
    from momlint.report.options import Format
    from momlint.tools.simulation.scripts import Step
    from momlint.tools.simulation.sites import SimulatedDesign

FORMS = ("text", "json", "csv")
MAX_RUNS = 100_000
#: The upper limit of ``--until``, in simulated time.
LATEST = 1e9


class Arguments(NamedTuple):
    """The arguments of ``momlint simulate``."""

    path: str
    script: str | None = None
    failures: str | None = None
    protocol: str | None = None
    until: float | None = None
    policy: str | None = None
    all_policies: bool = False
    seed: int = 0
    runs: int = 1
    form: str = "text"
    log: bool = False
    output: str | None = None
    plot: str | None = None
    jobs: str | None = None
    spark: str | None = None
    topology: str | None = None
    reading: ReadingOptions = ReadingOptions()
    force: bool = False


def simulate(arguments: Arguments) -> int:
    """Run the simulation and write its results. Return 1 if the script has errors, or else 0."""
    settings.choice("--format", arguments.form, FORMS)
    if not 1 <= arguments.runs <= MAX_RUNS:
        raise UsageError(f"--runs must be from 1 to {MAX_RUNS:,}, not {arguments.runs}")
    if arguments.script is not None and arguments.failures is not None:
        raise UsageError("--script and --failures: choose one")
    if arguments.failures is not None:
        if arguments.policy is not None or arguments.all_policies or arguments.log:
            raise UsageError("--policy, --all and --log require --script")
        check_packages()
        return _failing(arguments, arguments.failures)
    if arguments.protocol is not None or arguments.until is not None:
        raise UsageError("--protocol and --until require --failures")
    if arguments.script is None:
        raise UsageError("name the script with --script, or with --failures")
    if arguments.all_policies and arguments.policy is not None:
        raise UsageError("--policy and --all: choose one")
    if arguments.log and (arguments.form == "csv" or arguments.runs > 1):
        raise UsageError("--log requires a single run and text or json output")
    check_packages()
    return _scripted(arguments, arguments.script)


def check_packages() -> None:
    """Raise `UsageError` if the ``simulation`` extra is not installed."""
    try:
        import simpy  # noqa: F401
    except ImportError as error:
        raise UsageError(f"simulate needs simpy; {install_advice('simulation')}") from error


def _scripted(arguments: Arguments, script: str) -> int:
    """Run a client script under each selected delivery policy, write the results and return the exit code."""
    from momlint.tools.simulation.scripts import ScriptNames, read_script
    from momlint.tools.simulation.sites import POLICIES, setting_of

    loaded = _load(arguments, script, section="sites")
    setting = setting_of(loaded)
    names = [setting.policy.name] if arguments.policy is None else [arguments.policy]
    if arguments.all_policies:
        names = list(POLICIES)
    policies = {name: setting.under(name) for name in names}
    text, problems = _text(script, arguments.reading)
    if not problems:
        steps, problems = read_script(text, ScriptNames([client.name for client in setting.clients], setting.brokers))
    if problems:
        return _report(arguments, script, text, problems)
    _warn(setting, steps)
    from momlint.tools.simulation.jobs import many_runs

    with Progress() as progress:
        results = many_runs(
            setting,
            policies,
            steps,
            first=arguments.seed,
            runs=arguments.runs,
            jobs=arguments.jobs,
            spark=arguments.spark,
            progress=progress,
        )
    from momlint.tools.simulation import reports

    if arguments.plot is not None:
        from momlint.tools.simulation.plots import plot_deliveries

        write(plot_deliveries(results), arguments.plot, force=arguments.force)
    if arguments.form == "json":
        write(reports.as_json(results, log=arguments.log), arguments.output, force=arguments.force)
    elif arguments.form == "csv":
        write(reports.as_csv(results, arguments.seed), arguments.output, force=arguments.force)
    else:
        write(reports.as_text(results, log=arguments.log), arguments.output, force=arguments.force)
    return exit_codes.OK


def _failing(arguments: Arguments, script: str) -> int:
    """Run a failure script under each selected recovery protocol, write the results and return the exit code."""
    from momlint.tools.simulation.recovery import PROTOCOLS
    from momlint.tools.simulation.routers import topology_of
    from momlint.tools.simulation.scripts import read_faults

    protocols = arguments.protocol.split(",") if arguments.protocol is not None else list(PROTOCOLS)
    for name in protocols:
        if name not in PROTOCOLS:
            raise UsageError(f"--protocol: there is no protocol `{name}`; choose from {', '.join(PROTOCOLS)}")
    protocols = list(dict.fromkeys(protocols))
    if arguments.until is not None and not 0 < arguments.until <= LATEST:
        raise UsageError(f"--until must be above 0 and at most {LATEST:,.0f}, not {arguments.until:g}")
    loaded = _load(arguments, script, section="brokers")
    topology = topology_of(loaded, colours="pcrt" in protocols)
    text, problems = _text(script, arguments.reading)
    if not problems:
        faults, problems = read_faults(text, topology.elements())
    if problems:
        return _report(arguments, script, text, problems)
    takeover = loaded.topology.takeover if loaded.topology else {}
    if any(not fault.element.is_link and fault.element.number in takeover for fault in faults):
        complain("momlint: note: `takeover` is not simulated, so the clients of a failed broker stay there")
    # By default, run for twice the script's length so that recovery can finish.
    until = arguments.until or (2 * faults[-1].at if faults and faults[-1].at else 100.0)
    from momlint.tools.simulation import recovery_reports
    from momlint.tools.simulation.jobs import many_recoveries

    with Progress() as progress:
        results = many_recoveries(
            topology,
            protocols,
            faults,
            until,
            first=arguments.seed,
            runs=arguments.runs,
            jobs=arguments.jobs,
            spark=arguments.spark,
            progress=progress,
        )
    if arguments.plot is not None:
        from momlint.tools.simulation.plots import plot_recovery

        write(plot_recovery(results), arguments.plot, force=arguments.force)
    if arguments.form == "json":
        write(recovery_reports.as_json(results), arguments.output, force=arguments.force)
    elif arguments.form == "csv":
        write(recovery_reports.as_csv(results, arguments.seed), arguments.output, force=arguments.force)
    else:
        write(recovery_reports.as_text(results), arguments.output, force=arguments.force)
    return exit_codes.OK


def _load(arguments: Arguments, script: str, section: str) -> LoadedTopology:
    """Load the topology with a `section`. Raise `UsageError` if an output would overwrite an input."""
    outputs = [("--output", arguments.output), ("--plot", arguments.plot)]
    refuse_input(outputs, [script])
    return topologies.load(arguments.path, arguments.topology, arguments.reading, section=section, outputs=outputs)


def _text(file: str, reading: ReadingOptions) -> tuple[str, Sequence[Problem]]:
    """Return a script's text and its decoding problems. Raise `UsageError` if it cannot be read."""
    from momlint.base.access import Access
    from momlint.source.decoding import decode

    try:
        # A file named on the command line may be outside the root.
        data = Access(None, reading.max_bytes).read(file)
    except OSError as error:
        raise UsageError(f"{file}: {reason(error)}") from error
    text, problems, _ = decode(data)
    return text.text, problems


def _report(arguments: Arguments, file: str, text: str, problems: Sequence[Problem]) -> int:
    """Report a script's errors in the format of ``momlint check``, and return the exit code."""
    from momlint.checking import report_of_problems
    from momlint.report import render
    from momlint.tools.simulation.scripts import lines_of

    report = report_of_problems(file, lines_of(text), problems)
    form: Format = "json" if arguments.form == "json" else "text"
    to_terminal = arguments.output is None
    rendered = render(
        form, report, colour=to_terminal and coloured(), width=columns() if to_terminal else None, fail_on="error"
    )
    write(rendered.text, arguments.output, force=arguments.force)
    return exit_codes.FINDINGS


def _warn(setting: SimulatedDesign, steps: Sequence[Step]) -> None:
    """Print a note if the script uses undeclared topics, which the proofs of ``momlint check`` do not cover."""
    from momlint.tools.simulation.scripts import Publish, Subscribe

    declared = {client.name: client for client in setting.clients}
    undeclared: dict[str, None] = {}
    for step in steps:
        if isinstance(step, Subscribe) and step.wanted and step.topic not in declared[step.client].subscribes:
            undeclared[f"{step.client} subscribes to {step.topic}"] = None
        if isinstance(step, Publish) and step.topic not in declared[step.client].publishes:
            undeclared[f"{step.client} publishes {step.topic}"] = None
    if undeclared:
        uses = listed(list(undeclared), plain=True)
        complain(f"momlint: note: the topology does not declare that {uses}; `momlint check` does not cover this")

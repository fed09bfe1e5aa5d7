"""Find and run NuSMV or nuXmv, and parse its output."""

from __future__ import annotations

import os
import re
import shutil
import signal
import subprocess
import tempfile
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from importlib.util import find_spec

from momlint.base.errors import InternalError, UsageError
from momlint.base.lifeline import guarded_process
from momlint.base.phrasing import phrase
from momlint.base.process_limit import POLL_SECONDS, ProcessLimit
from momlint.base.signals import raising_on_termination
from momlint.solvers.sessions import GaveUp

#: The environment variable that names the program.
VARIABLE = "MOMLINT_NUSMV"
#: The executable names to look for on PATH.
PROGRAMS = ("NuSMV", "nusmv", "nuXmv", "nuxmv")
#: MiB of memory one run may use.
DEFAULT_MEMORY = 4096
#: The stack size in KiB. NuSMV evaluates expressions recursively, and a long `case` overflows the usual 8 MiB.
_STACK = 1 << 20
#: The directory of open file descriptors, on systems that have one.
_OPEN_FILES = "/dev/fd"


@dataclass(frozen=True, slots=True)
class NusmvTrace:
    """A NuSMV trace.

    Each state maps every variable to its value. `loop` is the index of the state that follows the last one, or None.
    """

    states: tuple[Mapping[str, str], ...]
    loop: int | None


@dataclass(frozen=True, slots=True)
class CheckedSpec:
    """A specification as NuSMV printed it, with its verdict and optional counterexample."""

    text: str
    holds: bool
    counterexample: NusmvTrace | None = None


def find_nusmv(option: str | None = None) -> str:
    """Return the path of NuSMV from `option`, ``MOMLINT_NUSMV`` or PATH, in that order.

    Raises `UsageError` if it is missing or not executable.
    """
    for origin, configured in (("--nusmv", option), (VARIABLE, os.environ.get(VARIABLE))):
        if configured:
            path = shutil.which(configured)
            if path is None:
                raise UsageError(f"{origin} names `{configured}` as NuSMV, but that is not a program")
            return path
    for name in PROGRAMS:
        path = shutil.which(name)
        if path is not None:
            return path
    raise UsageError(
        f"NuSMV was not found: install NuSMV or nuXmv, and put it on PATH or set {VARIABLE} to its path; "
        "the other engines do not need it"
    )


class TimedOut(GaveUp):
    """NuSMV reached its time limit."""

    def __init__(self, timeout: float) -> None:
        super().__init__(phrase("nusmv-timeout", timeout=timeout))


def run(
    program: str,
    model: str,
    *,
    traces: bool = True,
    timeout: float | None = None,
    memory: int = DEFAULT_MEMORY,
    options: Sequence[str] = (),
) -> list[CheckedSpec]:
    """Check every specification of `model` and return the results: CTL in source order, then LTL.

    `traces` requests counterexamples. `timeout` is in CPU seconds and `memory` in MiB. Raises `GaveUp` if a limit
    is exceeded, and `InternalError` if NuSMV rejects the model.
    """
    command = [program, *([] if traces else ["-dcx"]), *options]
    if os.path.isdir(_OPEN_FILES) and find_spec("fcntl"):
        import fcntl

        # An anonymous file leaves nothing behind, even if momlint is killed.
        with tempfile.TemporaryFile("w+", encoding="utf-8") as file:
            file.write(model)
            file.seek(0)
            # The shell in `_run` uses descriptors below 10.
            number = fcntl.fcntl(file.fileno(), fcntl.F_DUPFD_CLOEXEC, 10)
            try:
                code, output, errors = _run([*command, f"{_OPEN_FILES}/{number}"], timeout, memory, (number,))
            finally:
                os.close(number)
    else:
        with raising_on_termination(), tempfile.TemporaryDirectory(prefix="momlint-") as folder:
            path = os.path.join(folder, "model.smv")
            with open(path, "w", encoding="utf-8") as file:
                file.write(model)
            code, output, errors = _run([*command, path], timeout, memory)
    answers = list(parse_answers(output))
    spec_count = len(re.findall(r"^(?:CTL|LTL)?SPEC\b", model, re.MULTILINE))
    if len(answers) == spec_count:
        # Ignore the exit code: it is 0 even if specifications are false.
        return answers
    chatter = ("***", "WARNING: single-value")
    error_text = " ".join(line.strip() for line in errors.splitlines() if line.strip() and not line.startswith(chatter))
    if code < 0 or re.search(r"out of memory|memory exhausted|bad_alloc|allocat", errors + output, re.IGNORECASE):
        raise GaveUp(_why_it_died(code, memory))
    raise InternalError(
        f"{os.path.basename(program)} answered {len(answers)} of {spec_count} specifications of a model that momlint "
        f"wrote (exit code {code}): {error_text[-500:] or 'no error output'}; please report it with the topology file"
    )


def _why_it_died(code: int, memory: int) -> str:
    if code in (-signal.SIGSEGV, -signal.SIGABRT, -signal.SIGKILL, -signal.SIGBUS) or code >= 0:
        return phrase("nusmv-memory", memory=memory)
    return phrase("nusmv-signal", signal=-code)


def _run(
    command: Sequence[str], timeout: float | None, memory: int, keep: tuple[int, ...] = ()
) -> tuple[int, str, str]:
    """Run NuSMV, and return its exit code, standard output and standard error. It inherits the descriptors `keep`."""
    # The stack limit is raised as far as allowed.
    limits = f"ulimit -v {memory * 1024}; ulimit -s {_STACK} 2>/dev/null || ulimit -s $(ulimit -H -s) 2>/dev/null;"
    # MOMLINT_NUSMV_STACK stops the pynusmv wrapper from restarting itself to raise its stack limit.
    environment = {**os.environ, "LC_ALL": "C", "MOMLINT_NUSMV_STACK": "raised"}
    with guarded_process(
        command,
        limits,
        pass_fds=keep,
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
        text=True,
        encoding="utf-8",
        errors="replace",
        env=environment,
    ) as process:
        output, errors = _output_of(process, timeout)
    return process.returncode, output, errors


def _output_of(process: subprocess.Popen[str], timeout: float | None) -> tuple[str, str]:
    """Wait for the standard output and error of NuSMV. Raises `TimedOut` after `timeout` CPU seconds."""
    if timeout is None:
        return process.communicate()
    limit = ProcessLimit(process.pid, timeout)
    while not limit.is_reached():
        with suppress(subprocess.TimeoutExpired):
            return process.communicate(timeout=POLL_SECONDS)
    raise TimedOut(timeout)


_ANSWER = re.compile(r"-- specification (?P<text>.*\S)\s+is (?P<verdict>true|false)\s*$")
#: The heading of a step in a counterexample, such as `-> State: 1.2 <-` or `-> Input: 1.2 <-`.
_STATE = re.compile(r"\s*->\s*(?P<kind>State|Input):\s*\S+\s*<-\s*$")
#: An indented assignment in a counterexample, such as `loc = b1`.
_VALUE = re.compile(r"\s+(?P<name>\S+) = (?P<value>.*\S)\s*$")
_LOOP = re.compile(r"\s*-- Loop starts here\s*$")


@dataclass
class _Trace:
    """Collects a counterexample from NuSMV's output, one line at a time."""

    states: list[dict[str, str]] = field(default_factory=list)
    loop: int | None = None
    loop_next: bool = False
    in_state: bool = False

    def line(self, line: str) -> None:
        """Read one line of a counterexample: a loop marker, a heading or an assignment. Input variables are ignored."""
        if _LOOP.match(line):
            self.loop_next = True
        elif match := _STATE.match(line):
            self.in_state = match["kind"] == "State"
            if self.in_state:
                if self.loop_next:
                    # NuSMV can repeat the loop marker at a later state. Use the first.
                    if self.loop is None:
                        self.loop = len(self.states)
                    self.loop_next = False
                # A variable that is not printed keeps its previous value.
                self.states.append(dict(self.states[-1]) if self.states else {})
        elif self.in_state and (match := _VALUE.match(line)):
            self.states[-1][match["name"]] = match["value"]

    def done(self) -> NusmvTrace | None:
        if not self.states:
            return None
        states, loop = self.states, self.loop
        if loop is not None and len(states) - 1 > loop:
            # Drop the last state, which repeats the first state of the loop.
            states = states[:-1]
        return NusmvTrace(tuple(states), loop)


def parse_answers(output: str) -> Iterator[CheckedSpec]:
    """Yield the verdicts and counterexamples in NuSMV's output.

    Traces may list all variables in each state, or only the changed ones.
    """
    answers: list[tuple[re.Match[str], _Trace]] = []
    for line in output.splitlines():
        if match := _ANSWER.match(line):
            answers.append((match, _Trace()))
        elif answers:
            answers[-1][1].line(line)
    return (CheckedSpec(match["text"], match["verdict"] == "true", trace.done()) for match, trace in answers)

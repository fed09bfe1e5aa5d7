"""Evaluates shell statements, and starts the functions and scripts that they name.

`Interpreter.run` evaluates a parsed statement, and `Interpreter.invoke` dispatches an expanded command. A command or
option becomes a gap if the allow-lists mark it as not modelled. Everything after a gap is uncertain.

The interpreter shares its state with the other modules through the base class `Shell`:

- `spend` counts steps towards the limit on the work of one evaluation.
- `skip` records a gap. Evaluation continues, and `state.unmodelled` is set from then on.
- `status` is the result of the last command: true, false, or None if it is unknown. If it is false, `code` is the exit
  code.
- `assumptions` counts the commands that are assumed to succeed. If a condition raises the count, `branches` also
  explores the branch that is not taken.
"""

from __future__ import annotations

import posixpath
import re
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from functools import partial
from itertools import takewhile

from momlint.base.phrasing import phrase
from momlint.readers.formats.allow_lists import allow_lists
from momlint.readers.formats.conditions import any_of, negated
from momlint.readers.formats.scripts.shell import branches, programs
from momlint.readers.formats.scripts.shell.assignments import DECLARATIONS, assign, declare, is_assignment
from momlint.readers.formats.scripts.shell.builtins import BUILTINS, run_test
from momlint.readers.formats.scripts.shell.expansion import OUTPUT, expand, expand_fields, expand_pattern
from momlint.readers.formats.scripts.shell.filters import FILTERS
from momlint.readers.formats.scripts.shell.loops import run_loop
from momlint.readers.formats.scripts.shell.options import CommandOptions
from momlint.readers.formats.scripts.shell.parameters import passed_on
from momlint.readers.formats.scripts.shell.parsing import parse
from momlint.readers.formats.scripts.shell.patterns import matches
from momlint.readers.formats.scripts.shell.processes import SHELLS, run_file, run_shell, source
from momlint.readers.formats.scripts.shell.redirection import redirected
from momlint.readers.formats.scripts.shell.renderers import render
from momlint.readers.formats.scripts.shell.state import Jump, Shell
from momlint.readers.formats.scripts.shell.strings import MARKER, Str
from momlint.readers.formats.scripts.shell.syntax import ShellStatement, ShellSyntaxError, ShellWord, Status
from momlint.readers.formats.scripts.shell.wrappers import unwrap
from momlint.source.values import Invalid

#: The deepest nesting of statements, including those in called functions and scripts.
MAX_CALL_DEPTH = 80
#: How much work counts as one step: the characters that are parsed, and the function definitions that are copied.
_CHARACTERS_PER_STEP, _FUNCTIONS_PER_STEP = 10, 50
#: The start of a statement, which locates it in messages.
_START = re.compile(r"[^\s=]{0,60}")
#: The statements whose failure ends a script under ``set -e``.
_FAILING = ("command", "subshell", "pipeline", "[[", "((")
#: The modelled commands that can fail on the user's machine.
_FILE_COMMANDS = ("cp", "ln", "install", "mv", "rm", "touch", "tee", "sed", "cd", "pushd")
#: An unknown value that is a whole command or the name in an assignment, as in ``eval "$SETUP"`` or ``eval "$NAME=1"``.
_UNKNOWN_CODE = re.compile(rf"(?:^|[;&|\n])\s*{MARKER.pattern}(?:\s*$|\+?=|\s*[;&|\n])")
_COMPOUND: dict[str, Callable[[Shell, ShellStatement], Status]] = {
    "if": branches.run_if,
    "case": branches.run_case,
    "list": branches.run_list,
    **dict.fromkeys(("for", "for((", "while", "until"), run_loop),
}


class Interpreter(Shell):
    """Evaluates commands. Its methods raise `Invalid` for a syntax error or an exceeded limit."""

    _depth = 0

    def start(self, words: Sequence[Str]) -> Status:
        """Evaluate a command line as a new process."""
        try:
            return self.subshell(partial(self.invoke, words))
        except RecursionError:
            # Statements, expansions and conditions have separate limits, and a script can combine them.
            raise Invalid(self.at.scalar(), phrase("nested-too-deeply")) from None

    def evaluate(self, script: Str) -> Status:
        """Evaluate text in this shell."""
        script = script.sub(r"\r(?=\n)", lambda _: "")
        self.spend(len(script.value) // _CHARACTERS_PER_STEP)
        try:
            block = parse(script.value)
        except ShellSyntaxError as error:
            raise Invalid(script.cut(error.offset, error.offset + 1).scalar(), str(error)) from None
        return self._run_in(script, block)

    def subshell(self, action: Callable[[], Status]) -> Status:
        """Evaluate `action` in a child process, which can change only files."""
        before, outer_loop_depth = self.state, self.loop_depth
        # The child inherits neither the loops nor the traps of its parent.
        self.loop_depth = 0
        self.state = before._replace(traps=())
        status = branches.scope(self, ("exit", "return"), action)
        for trap in self.state.traps:
            branches.explore(self, trap, partial(self.evaluate, trap))
        has_new_gap = self.state.unmodelled is not before.unmodelled
        if has_new_gap:
            self.stdout.append(self.unknown_output())
            status = None
        self.state = before._replace(files=self.state.files)
        self.loop_depth = outer_loop_depth
        return status

    def run(self, statement: ShellStatement) -> Status:
        """Evaluate a statement of the current script."""
        first = _START.match(self.script.value, statement.start)
        self.at = self.script.part(statement.start, first.end() if first else statement.start)
        at, assumptions_before = self.at, self.assumptions
        with self._nested():
            if statement.kind == "command":
                status = self._command(statement)
            else:
                with redirected(self, statement.redirects):
                    status = self._compound(statement)
        self.status = None if self.state.unmodelled else status
        self.is_assumed = self.assumptions > assumptions_before
        if self.status is False and statement.kind in _FAILING and not self.is_tested:
            if "errexit" in self.state.options:
                self.at = at
                BUILTINS["exit"](self, [at.with_value(str(self.code))])
            if "ERR" in self.state.options:
                self.skip("trap ERR")
        return self.status

    def invoke(self, words: Sequence[Str]) -> Status:
        """Evaluate an expanded command that is not a function."""
        if not words:
            return True
        name, arguments = re.sub(r"^(?:/usr)?(?:/local)?/bin/", "", words[0].value), words[1:]
        with self._nested():
            self.code = 1  # The exit code of a failure, unless the command sets another.
            gap = _gap_in(name, arguments)
            # A filter with a gap runs as an unknown program below, and `sed` handles its own gaps.
            if gap and name not in (*FILTERS, "sed"):
                # The command may call any function that its arguments name.
                branches.explore_functions(self, re.findall(r"[\w:.-]+", self.at.join(arguments, " ").value))
                self.skip(gap)
            if name in BUILTINS:
                if name in _FILE_COMMANDS:
                    self.assumptions += 1
                return BUILTINS[name](self, arguments)
            self.status = True  # A filter changes this if it fails.
            if name in FILTERS and not gap and (output := FILTERS[name](self, arguments)):
                self.stdout.append(output)
                if output.doubt is not None:
                    self.assumptions += 1
                return None if output.doubt and self.in_condition else self.status
            if name in DECLARATIONS:
                self.skip(name)  # Its assignments are already expanded.
            if name in (".", "source") and arguments:
                return source(self, arguments)
            if name == "eval":
                script = self.at.join(arguments, " ")
                status = self.evaluate(script)
                if _UNKNOWN_CODE.search(script.value):
                    self.override()  # The unknown code may have set any variable.
                return status
            if name == "exec":
                if arguments:
                    raise Jump("exit", self.invoke(CommandOptions(arguments, "a", mixed=False).operands))
                return True
            if name in ("command", "builtin") and (options := CommandOptions(arguments, mixed=False)).only("p"):
                return self.invoke(options.operands)
            return self.subshell(partial(self._program, words))

    def call_function(self, words: Sequence[Str]) -> Status:
        """Evaluate an expanded call of a function.

        A function has several bodies if the branches of an undecidable condition define it differently.
        """
        bodies = [partial(self._run_in, script, body) for body, script in self.state.functions[words[0].value]]
        action = partial(branches.fork, self, bodies, len(self.trace)) if len(bodies) > 1 else bodies[0]
        outer_arguments = self.state.arguments
        self.state = self.state._replace(arguments=passed_on(words[1:]))
        self.frames.append({})
        try:
            return branches.scope(self, ["return"], action)
        finally:
            self.state = self.state._replace(arguments=outer_arguments)
            for name, variable in self.frames.pop().items():
                self.define(name, variable)

    @contextmanager
    def _nested(self) -> Iterator[None]:
        """Count one step and one level of nesting."""
        self.spend()
        if self._depth >= MAX_CALL_DEPTH:
            raise Invalid(self.at.scalar(), phrase("calls-too-deep", limit=MAX_CALL_DEPTH))
        self._depth += 1
        try:
            yield
        finally:
            self._depth -= 1

    def _run_in(self, script: Str, statement: ShellStatement) -> Status:
        """Evaluate a statement that was parsed from `script`."""
        outer = self.script
        self.script = script
        try:
            return self.run(statement)
        finally:
            self.script = outer

    def _written(self, word: ShellWord) -> str:
        return self.script.value[word.start : word.end]

    def _compound(self, statement: ShellStatement) -> Status:
        """Evaluate any statement other than a simple command."""
        words, children = statement.words, statement.children
        status: Status = True
        match statement.kind:
            case "block":
                for child in children:
                    status = self.run(child)
            case "subshell":
                status = self.subshell(partial(self.run, children[0]))
            case "pipeline":
                status = self._pipeline(children)
            case "!":
                status = negated(branches.run_tested(self, children[0]))
                self.code = 1
            case "function":
                name = self._written(words[0])
                self.spend(len(self.state.functions) // _FUNCTIONS_PER_STEP)
                self.state = self.state._replace(
                    functions={**self.state.functions, name: ((children[0], self.script),)}
                )
                if allow_lists("shell")["special-names"].find(name):
                    # The shell itself may call a function such as `command_not_found_handle`.
                    branches.explore_functions(self, [name])
            case "((":
                expression = expand(self, words[0])
                self.trace.append(f"test {expression.text}")
                status = BUILTINS["let"](self, [expression])
                self.code = 1
            case "[[":
                status = run_test(self, [*self._operands(words)], extended=True)
                self.code = 1
            case kind:
                status = _COMPOUND[kind](self, statement)
        return status

    def _operands(self, words: Sequence[ShellWord]) -> Iterator[Str]:
        """Expand the words between ``[[`` and ``]]``. The word after ``=``, ``==`` or ``!=`` is a pattern."""
        for index, word in enumerate(words):
            sign = self._written(words[index - 1]) if index else ""
            if sign == "=~" and any(part.quoted for part in word.parts):
                yield self.at.unknown(OUTPUT)  # Quoted characters match themselves.
            elif sign in ("=", "==", "!="):
                yield self.at.with_value(expand_pattern(self, word))
            else:
                yield expand(self, word)

    def _pipeline(self, stages: Sequence[ShellStatement]) -> Status:
        """Evaluate each stage in a child process, with the output of the stage before it as its input."""
        outer_stdin = self.stdin
        failures: list[Status] = []
        exit_code = 1
        for stage in stages:
            self.stdin = self.capture(partial(self.run, stage))
            failures.append(negated(self.status))
            if self.status is False:
                exit_code = self.code
            # If a stage without double quotes prints only unset variables, pass on an empty line without their markers.
            # For example, `echo $PEERS | tr , ' '` splits an optional list.
            is_empty_line = self.stdin.settled == "\n"
            if is_empty_line and not any('"' in self._written(word) for word in stage.words):
                self.stdin = self.stdin.with_value("\n")
        self.stdout.append(self.read("-"))
        self.stdin = outer_stdin
        self.code = exit_code
        return negated(any_of(failures)) if "pipefail" in self.state.options else self.status

    def _command(self, statement: ShellStatement) -> Status:
        """Evaluate a simple command. The assignments before a command last only for that command."""
        written = [self._written(word) for word in statement.words[:2]]
        command = statement.words
        if written == ["time", "-p"]:
            command = command[2:]
        elif written[:1] == ["time"]:
            command = command[1:]
        assignments = [*takewhile(partial(is_assignment, self), command)]
        rest = command[len(assignments) :]
        substitutions_before = self.substitutions
        if rest and self._written(rest[0]) in DECLARATIONS:
            return declare(self, self._written(rest[0]), rest[1:])
        words = expand_fields(self, rest)
        variables_before = self.state.variables
        with redirected(self, statement.redirects, lasting=[word.value for word in words] == ["exec"]):
            for word in assignments:
                assign(self, expand(self, word), word.items, export=bool(words))
            if not words:
                if not statement.words and any(redirect.operator == "<" for redirect in statement.redirects):
                    self.stdout.append(self.read("-"))  # `$(<FILE)` reads a file.
                # Without a command, the status is that of the last command substitution.
                return self.status if self.substitutions > substitutions_before else True
            status = self.call_function(words) if words[0].value in self.state.functions else self.invoke(words)
        for word in assignments:
            name = re.split(r"\W", self._written(word))[0]
            self.define(name, variables_before.get(name))
        return status

    def _program(self, words: Sequence[Str]) -> Status:
        """Evaluate an external program: a template renderer, a wrapper such as ``sudo``, a shell or a script."""
        if (inner := render(self, words)) is not None or (inner := unwrap(self, words)) is not None:
            return self.invoke(inner)
        if not words[0].known:
            pattern = MARKER.sub("*", words[0].value)
            branches.explore_functions(self, (name for name in self.state.functions if matches(name, pattern)))
        program = posixpath.basename(words[0].value)
        # A call such as `wait-for-it.sh broker:5672` waits for a port. Like `sleep`, it is assumed to succeed silently.
        if re.match("wait[-_]?for", program) and re.search(r":\d+$", words[-1].value):
            return programs.call(self, [words[0].with_value("sleep")])
        return run_shell(self, words) if program in SHELLS else run_file(self, words)


def _gap_in(name: str, arguments: Sequence[Str]) -> str:
    """Return what is not modelled in a command: its name, or its name with an option. Otherwise return ``""``."""
    lists = allow_lists("shell")
    has_option_list = name in lists and (name in BUILTINS or name in FILTERS)
    option_gap = CommandOptions.of(name, arguments).gap if has_option_list else ""
    is_listed_as_gap = "gap" in (lists["builtins"].find(name), lists["keywords"].find(name))
    return name if is_listed_as_gap else option_gap

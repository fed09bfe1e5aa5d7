"""Evaluates shell statements with their redirections, and starts the functions and scripts that they name.

`Interpreter.run` evaluates a parsed statement, and `Interpreter.invoke` dispatches an expanded command. A script runs
in the same shell or in a new one. A command or option becomes a gap if the allow-lists mark it as not modelled.
Everything after a gap is uncertain.

The interpreter shares its state with the other modules through the base class `Shell`:

- `spend` counts steps towards the limit on the work of one evaluation.
- `skip` records a gap. Evaluation continues, and `state.unmodelled` is set from then on.
- `status` is the result of the last command: true, false, or None if it is unknown. If it is false, `code` is the exit
  code.
- `assumptions` counts the commands that are assumed to succeed. If a condition raises the count, `control_flow` also
  explores the branch that is not taken.
"""

from __future__ import annotations

import hashlib
import posixpath
import re
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from functools import partial
from itertools import takewhile

from momlint.base.loading import load
from momlint.base.phrasing import phrase
from momlint.readers.formats.allow_lists import allow_lists
from momlint.readers.formats.conditions import any_of, negated
from momlint.readers.formats.filesystem import container_path
from momlint.readers.formats.scripts.shell import control_flow, programs
from momlint.readers.formats.scripts.shell.assignments import DECLARATIONS, assign, declare, is_assignment
from momlint.readers.formats.scripts.shell.builtins import BUILTINS, run_test, set_options
from momlint.readers.formats.scripts.shell.control_flow import run_loop, scope
from momlint.readers.formats.scripts.shell.expansion import OUTPUT, expand, expand_fields, expand_pattern, passed_on
from momlint.readers.formats.scripts.shell.filters import FILTERS, render_template
from momlint.readers.formats.scripts.shell.options import CommandOptions
from momlint.readers.formats.scripts.shell.parsing import parse
from momlint.readers.formats.scripts.shell.patterns import matches
from momlint.readers.formats.scripts.shell.state import Jump, Shell
from momlint.readers.formats.scripts.shell.strings import MARKER, Str
from momlint.readers.formats.scripts.shell.syntax import Redirect, ShellStatement, ShellSyntaxError, ShellWord, Status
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
    "if": control_flow.run_if,
    "case": control_flow.run_case,
    "list": control_flow.run_list,
    **dict.fromkeys(("for", "for((", "while", "until"), run_loop),
}

SHELLS = ("sh", "bash", "ash", "dash", "ksh", "zsh")
_PATH = ("/usr/local/sbin", "/usr/local/bin", "/usr/sbin", "/usr/bin", "/sbin", "/bin")
#: The entrypoints of stock images, which run their arguments.
_ENTRYPOINT = re.compile(r"(?:^|/)docker-entrypoint\.sh$|^/opt/bitnami/scripts/\w+/entrypoint\.sh$")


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
        status = control_flow.scope(self, ("exit", "return"), action)
        for trap in self.state.traps:
            control_flow.explore(self, trap, partial(self.evaluate, trap))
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
                control_flow.explore_functions(self, re.findall(r"[\w:.-]+", self.at.join(arguments, " ").value))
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
        action = partial(control_flow.fork, self, bodies, len(self.trace)) if len(bodies) > 1 else bodies[0]
        outer_arguments = self.state.arguments
        self.state = self.state._replace(arguments=passed_on(words[1:]))
        self.frames.append({})
        try:
            return control_flow.scope(self, ["return"], action)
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
                status = negated(control_flow.run_tested(self, children[0]))
                self.code = 1
            case "function":
                name = self._written(words[0])
                self.spend(len(self.state.functions) // _FUNCTIONS_PER_STEP)
                self.state = self.state._replace(
                    functions={**self.state.functions, name: ((children[0], self.script),)}
                )
                if allow_lists("shell")["special-names"].find(name):
                    # The shell itself may call a function such as `command_not_found_handle`.
                    control_flow.explore_functions(self, [name])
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
        if (inner := render_template(self, words)) is not None or (inner := unwrap(self, words)) is not None:
            return self.invoke(inner)
        if not words[0].known:
            pattern = MARKER.sub("*", words[0].value)
            control_flow.explore_functions(self, (name for name in self.state.functions if matches(name, pattern)))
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


@contextmanager
def redirected(shell: Shell, redirects: Sequence[Redirect], *, lasting: bool = False) -> Iterator[None]:
    """Apply redirections. A file is unknown if it gets error output, or if ``exec`` makes a redirection `lasting`."""
    at, stdin, stdout = shell.at, shell.stdin, shell.stdout
    error_writes = shell.error_writes
    output = None
    appends = has_input = has_errors = False
    for redirect in redirects:
        target, operator = expand(shell, redirect.target), redirect.operator
        if operator.startswith("<"):
            if redirect.descriptor in ("", "0"):
                shell.stdin, has_input = _input(shell, operator, target), True
        elif operator + target.value in (">&1", ">/dev/stdout", ">>/dev/stdout"):
            has_errors |= redirect.descriptor == "2"
        elif redirect.descriptor in ("", "1", "&") and not lasting:
            if target.value in ("2", "/dev/stderr"):
                shell.error_writes += 1
            if operator == ">&" and target.value not in ("2", "-"):
                stdout.append(shell.unknown_output())  # The descriptor may be a copy of standard output.
            output = "/dev/null" if operator == ">&" else target.value
            appends = operator == ">>"
        elif operator != ">&":
            shell.write(target.value, shell.unknown_output())
    if output is not None:
        shell.stdout = []
    try:
        yield
    finally:
        if has_errors and shell.error_writes > error_writes:
            shell.stdout.append(shell.unknown_output())
        if has_input:
            shell.stdin = stdin
        if output is not None:
            written, shell.stdout = shell.stdout, stdout
            shell.write(output, at.join(written), append=appends)


def _input(shell: Shell, operator: str, target: Str) -> Str:
    match operator:
        case "<<<":
            return target.plus("\n")
        case "<<-":
            return target.sub(r"(?m)^\t+", lambda _: "")
        case "<<":
            return target
    return shell.read(target.value)


def source(shell: Shell, words: Sequence[Str]) -> Status:
    """Evaluate a file in the current shell."""
    script, before = shell.read(words[0].value), shell.state
    if script.doubt:
        status = programs.call(shell, words)
        if allow_lists("shell")["includes"].find(words[0].value):
            shell.state = shell.state._replace(closed=False)
        elif "*" not in words[0].value:  # A pattern without a match names no file.
            shell.override()
        return status
    shell.scripts.append(script)
    shell.assign("BASH_SOURCE", _own_path(shell, words[0]))
    if words[1:]:
        shell.state = shell.state._replace(arguments=words[1:])
    status = scope(shell, ["return"], partial(shell.evaluate, script))
    shell.define("BASH_SOURCE", before.variables.get("BASH_SOURCE"))
    if words[1:]:
        shell.state = shell.state._replace(arguments=before.arguments)
    return status


def run_shell(shell: Shell, words: Sequence[Str]) -> Status:
    """Evaluate ``sh -c TEXT``, ``sh FILE`` or a script on standard input."""
    options = CommandOptions.of("bash", words[1:], mixed=False)
    operands, is_bash = options.operands, words[0].value.endswith("bash")
    if options.get("c") and operands:
        return _start(shell, operands[0], operands[1:] or words[:1], options, is_bash)
    if operands and not options.get("s"):
        return run_file(shell, operands, options, is_bash=is_bash)
    script, shell.stdin = shell.read("-"), None
    if script.doubt:
        return programs.call(shell, words)
    return _start(shell, script, [words[0], *operands], options, is_bash)


def run_file(
    shell: Shell, words: Sequence[Str], options: CommandOptions | None = None, *, is_bash: bool = False
) -> Status:
    """Evaluate a program if it is a shell script of the repository. Otherwise record its call."""
    name = words[0].value
    folders = [*_PATH, *(path.value.split(":") if (path := shell.get("PATH")) else ())]
    if "/" in name or name.endswith(".sh") or shell.state.closed:
        folders.insert(0, "")
    if re.fullmatch(shell.products.scripts.launchers, posixpath.basename(name)):
        folders = []  # A copy of a product's own launcher is not evaluated.
    elif "/" in name:
        folders = folders[:1]
    for folder in folders:
        if folder and any(shell.state.target):
            break
        script = shell.state.read(posixpath.join(folder, name), shell.disk)
        if script and not script.doubt and _is_shell(name, script.value):
            script_path = _own_path(shell, words[0].with_value(posixpath.join(folder, name)))
            shebang = script.value.partition("\n")[0] if script.value.startswith("#!") else ""
            first_line = script.cut(0, len(shebang))
            options = options or CommandOptions.of("bash", first_line.find_all(r"(?<= )(?:-(?!S)|(?<=o ))\S+"))
            return _start(
                shell, script, [script_path, *words[1:]], options, is_bash or bool(re.match(r"#!.*bash", script.value))
            )
    if _ENTRYPOINT.search(name) and words[1:]:
        return shell.invoke(words[1:])
    return programs.call(shell, words)


def _is_shell(name: str, text: str) -> bool:
    if text.startswith("#!"):
        return re.match(rf"#!.*\b(?:{'|'.join(SHELLS)}|bashio)\b", text) is not None
    return "\0" not in text and posixpath.splitext(name)[1] in ("", ".sh", ".bash")


def _own_path(shell: Shell, name: Str) -> Str:
    return name.with_value(shell.disk.locate(container_path(shell.state.folder, name.value)))


def _start(shell: Shell, script: Str, words: Sequence[Str], options: CommandOptions, is_bash: bool) -> Status:
    """Evaluate a script with the exported variables. `words` start with ``$0``."""
    state = shell.state
    variables = {name: old._replace(readonly=False) for name, old in state.variables.items() if old.exported}
    shell.state = state._replace(variables=variables, arguments=passed_on(words[1:]), options=frozenset())
    shell.skip(options.gap)
    for name, value in options.given:
        if name in ("o", "O", "a", "e", "f", "u"):
            set_options(shell, "shopt" if name == "O" else "set", [value.value or name], is_on=True)
    shell.scripts.append(script)
    shell.assign("0", words[0])
    shell.assign("BASH_SOURCE", words[0])
    if is_bash:
        shell.assign("BASH", words[0])
    shell.assign("IFS", words[0].with_value(" \t\n"))
    was_tested, shell.is_tested = shell.is_tested, False
    digest = hashlib.sha256(script.value.encode(errors="replace")).hexdigest()
    stand_in = shell.products.scripts.written_programs.get(digest)
    try:
        return load(stand_in)(shell) if stand_in else shell.evaluate(script)
    finally:
        shell.is_tested = was_tested

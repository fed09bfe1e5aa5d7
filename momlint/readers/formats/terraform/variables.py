"""Finds and reads the values of a root module's variables.

`invocations` finds the variable files and values that scripts, CI jobs and other tools pass to the module.
`read_values` reads them.
"""

from __future__ import annotations

import os
import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from momlint.base.access import Access
from momlint.base.drives import is_within, relative_path
from momlint.base.phrasing import phrase
from momlint.findings import Problem
from momlint.readers.formats.callers import CachedSearch, assignments, files_matching_below
from momlint.readers.formats.filesystem import exists, root_of
from momlint.readers.formats.terraform import MODULE_SUFFIXES
from momlint.readers.formats.terraform.declarations import Declarations, ModuleFiles
from momlint.readers.formats.terraform.evaluation import RootEvaluation, constant_scope
from momlint.readers.formats.terraform.parsing import parse
from momlint.readers.formats.terraform.values import Unknown, from_document
from momlint.source.decoding import Text
from momlint.source.json_values import parse_json
from momlint.source.values import Invalid, PackagingFile, Scalar, Table, folder_of, join

#: The limit for one root module.
MAX_ENVIRONMENTS = 200
#: A path with more variables than this would be slow to match.
_MAX_VARIABLES = 4
#: Tools that take variables as a mapping: HCP Terraform, GitHub actions, Ansible modules and Kubernetes controllers.
_TOOLS = r'"tfe_variable"|dflook/t(?:erraform|ofu)-|(?:general|cloud\.terraform)\.terraform|kind: Terraform\b'
_PASSING = rf"TF_VAR_|TF_CLI_ARGS|-var\b|{_TOOLS}"
#: One search finds the files that pass variables, and the ``.hcl`` files.
CALLER = rf"{_PASSING}|\.hcl\Z"
_VARIABLE = r"\$\{\{[^{}]*\}\}|\{\{[^{}]*\}\}|\$+\{[^{}]*\}|\$+\([^()]*\)|\$+\w+|%\w+%"
_OPTION = r"""(?<![\w-])--?%s\\?["']?(?:=|,?\s+(?:- )?)(?:f(?=["']))?[\\"']*"""
#: An option such as ``-var-file=envs/${STAGE}.tfvars``. Group 1 is the path, which may contain variables.
_FILE_OPTION = re.compile(_OPTION % "var-file" + rf"""((?:{_VARIABLE}|["'](?=[/.$])|[^\s"'`,;&|)\]\\])+)""")
#: The group is absent if the variable's name is not literal.
_VALUE_OPTION = re.compile(_OPTION % "var" + r"""(?:([\w-]+)["']?=|[$%{])""")
_TERRAFORM = re.compile(r"(?i)terraform|tofu|terragrunt|TF_CLI_ARGS|\$[({]?TF|\b(?:plan|apply)\b")
#: A line break that continues a command or a list of arguments.
_CONTINUATION = re.compile(r"""[\\`^]\r?\n|\r?\n(?=[ \t]*(?:- +)?["']?--?var\b)""")


class ModuleEnvironment(NamedTuple):
    """One way to deploy a root module. `file` is its own variable file or Terragrunt unit, or empty for the defaults.

    `inputs`, then `files` and then `options` override the defaults. The files in `named` give the variant its name.
    `callers` are the other files that pass values. If it `is_guess`, no file shows that it is deployed.
    """

    file: str = ""
    files: tuple[str, ...] = ()
    inputs: Mapping[str, Any] = {}
    options: Mapping[str, Any] = {}
    named: tuple[str, ...] = ()
    callers: tuple[str, ...] = ()
    is_guess: bool = False


def names_in(run: RootEvaluation, file: str) -> set[str] | None:
    """Return the variables that a file assigns, or None if it is malformed."""
    problems: list[Problem] = []
    names = set(_read_files(run, [file], problems))
    return None if problems else names


def read_values(
    run: RootEvaluation, module: Declarations, environment: ModuleEnvironment, problems: list[Problem]
) -> dict[str, Any]:
    """Return the values of the root module's variables. ``--var`` overrides the environment."""
    before = len(problems)
    values = {**environment.inputs, **_read_files(run, environment.files, problems), **environment.options}
    for block in module.all("variable"):
        name = block.labels[0]
        override = run.overrides.get(name, run.overrides.get(f"TF_VAR_{name}"))
        if override is not None:
            is_collection = block.literal("type") != "string" and override.lstrip().startswith(("[", "{"))
            values[name] = _collection(run, name, override) if is_collection else override
        elif len(problems) > before:
            values[name] = Unknown(name)  # The malformed file may set it.
    return values


def _read_files(run: RootEvaluation, files: Sequence[str], problems: list[Problem]) -> dict[str, Any]:
    values: dict[str, Any] = {}
    for file in files:
        try:
            if file.endswith(".json"):
                values.update(from_document(run.files.parsed(file, _parse_json)))
            else:
                arguments = run.files.parsed(file, parse).arguments
                values.update(
                    {name: constant_scope(run).value(argument.expression) for name, argument in arguments.items()}
                )
        except Invalid as error:
            problems.append(error.problem)
    return values


def _parse_json(source: PackagingFile) -> Table:
    value = parse_json(source.whole())
    if not isinstance(value, Table):
        raise Invalid(Scalar("", source), phrase("top-level-not-object"))
    return value


def _collection(run: RootEvaluation, name: str, written: str) -> Any:
    try:
        expression = parse(PackagingFile("", Text(f"value = {written}"), "")).arguments["value"].expression
        return _unlocated(constant_scope(run).value(expression))
    except Invalid:
        return Unknown(name)


def _unlocated(value: Any) -> Any:
    if isinstance(value, dict):
        return type(value)({str(key): _unlocated(item) for key, item in value.items()})
    if isinstance(value, list):
        return type(value)(map(_unlocated, value))
    return str(value) if isinstance(value, str) else value


@dataclass
class Invocations:
    """How the repository runs one root module.

    `file_lists` holds the variable files of each command, and whether they are sure to be passed together.
    `environment` maps a variable to a file that sets it through ``TF_VAR_NAME``. Variable files override that value.
    `options` maps a variable to a file that sets it through ``-var``. That value overrides variable files.
    """

    file_lists: dict[tuple[str, ...], bool] = field(default_factory=dict)
    environment: dict[str, str] = field(default_factory=dict)
    options: dict[str, str] = field(default_factory=dict)


@CachedSearch
def _callers(top: str, access: Access) -> Mapping[str, str]:
    """Return the texts of the repository's files that pass variables to any module."""
    texts = files_matching_below(top, access, CALLER)
    return {file: text for file, text in texts.items() if not file.endswith(".hcl") or re.search(_PASSING, text)}


def invocations(module: Declarations, variable_files: Mapping[str, bool], files: ModuleFiles) -> Invocations:
    """Search the repository for what it passes to `module`.

    A path with a shell variable selects among the keys of `variable_files`. A value is true if that file belongs to one
    environment, so that the shell variable may also stand for the file's name.
    """
    result, declared = Invocations(), [block.labels[0] for block in module.all("variable")]
    if not declared:
        return result
    for file, text in _callers(root_of(module.files[0], files.access), files.access).items():
        if file in module.files or _serves_another_module(file, text, module, files):
            continue
        result.environment.update(dict.fromkeys(re.findall(r"\bTF_VAR_([\w-]+)", text), file))
        if re.search(r"\bTF_VAR_[$%{\"']", text):
            result.environment.update(dict.fromkeys(declared, file))
        if re.search(_TOOLS, text):
            result.options.update({name: file for name in declared if _sets(name, text)})
        if "-var" in text and _TERRAFORM.search(text):
            for name in _VALUE_OPTION.findall(text):
                result.options.update(dict.fromkeys([name] if name else declared, file))
            folders = (module.folder, folder_of(file), relative_path(files.access.root_for(file)))
            for words, is_certain in _file_options(text):
                for named in _resolved(words, folders, variable_files, files):
                    result.file_lists[named] = is_certain or result.file_lists.get(named, False)
    return result


def _sets(name: str, text: str) -> bool:
    return bool(assignments(name, text) or re.search(rf"""\b(?:key|name) *[=:] *["']?{re.escape(name)}\b""", text))


def _serves_another_module(file: str, text: str, module: Declarations, files: ModuleFiles) -> bool:
    """Return whether a file lies in another module that is not above `module`, and never names its folder."""
    folder, module_folder = os.path.abspath(folder_of(file)), os.path.abspath(module.folder)
    if is_within(module_folder, folder) or os.path.basename(module_folder) in text:
        return False
    return not file.endswith(MODULE_SUFFIXES) and bool(files.find(folder_of(file), "*.tf"))


def _file_options(text: str) -> Iterator[tuple[list[str], bool]]:
    """Yield the ``-var-file`` values of each command, and whether they are sure to be passed together.

    A shell variable that holds options adds them to all commands. Several assignments may be alternatives.
    """
    commands = re.split(r"\n|&&|\|\||;", _CONTINUATION.sub(" ", text))
    assigned = []
    lists = []
    for command in commands:
        words = [re.sub("[\"']", "", word) for word in _FILE_OPTION.findall(command)]
        if re.match(r"""\s*(?:export +)?\w+ *(?:[:?+]?=|(?<=[A-Z_]):) *[("']*(?:\$\S+ +)?--?var""", command):
            if words:
                assigned.append(words)
        elif words:
            lists.append(words)
    shared = [word for words in assigned for word in words]
    yield from (([*shared, *words], len(assigned) < 2) for words in lists or [[]])


def _resolved(
    words: Sequence[str], folders: Sequence[str], known: Mapping[str, bool], files: ModuleFiles
) -> list[tuple[str, ...]]:
    """Return each list of files that the words can name. A file that the repository lacks is omitted."""
    # Each choice is the files so far, and the values that their paths give to the shell variables.
    choices: list[tuple[tuple[str, ...], dict[str, str]]] = [((), {})]
    for word in words:
        choices = [
            ((*chosen, *added), bound | more)
            for chosen, bound in choices[: MAX_ENVIRONMENTS + 1]
            for added, more in [*_matches(word, bound, folders, known, files)] or [((), {})]
        ]
    return [tuple(dict.fromkeys(chosen)) for chosen, _ in choices if chosen]


def _matches(
    word: str, bound: Mapping[str, str], folders: Sequence[str], known: Mapping[str, bool], files: ModuleFiles
) -> Iterator[tuple[tuple[str, ...], dict[str, str]]]:
    """Yield each file that a word can name, with the values that its shell variables then have."""
    word = re.sub(_VARIABLE, lambda match: bound.get(match[0].strip("${}() "), match[0]), word)
    names = [name.strip("${}() ") for name in re.findall(_VARIABLE, word)]
    if not names:
        paths = (join(folder, word) for folder in folders)
        if path := next((path for path in paths if files.access.has(path) and exists(files.access, path)), None):
            yield (path,), {}
    elif len(names) <= _MAX_VARIABLES:
        parts = re.split(_VARIABLE, re.sub(r"^(?:\.\.?/)+", "", word))
        pattern = re.compile("(?:.*/)?" + "([^/]*)".join(map(re.escape, parts)))
        for file in (file for file, is_own in known.items() if is_own or "/" in parts[-1]):
            if match := pattern.fullmatch(os.path.abspath(file).replace(os.sep, "/")):
                yield (file,), dict(zip(names, match.groups(), strict=True))

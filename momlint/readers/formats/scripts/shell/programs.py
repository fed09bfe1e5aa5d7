"""Records the call of a program that is not modelled, and estimates its status and the files that it changes."""

from __future__ import annotations

import re
from collections.abc import Sequence
from itertools import pairwise

from momlint.base.loading import load
from momlint.readers.formats.containers import is_harmless
from momlint.readers.formats.scripts.shell.state import ProgramCall, Shell, mark_command, mark_text
from momlint.readers.formats.scripts.shell.strings import Str
from momlint.readers.formats.scripts.shell.syntax import Status

#: Programs whose exit status is the result of a test.
_PREDICATE = re.compile(r"[efp]?grep|cmp|diff|which|type|hash|command|getent|id|pidof|jq|ping|nc|nslookup|ls|stat")
#: Calls that succeed once a broker has started, besides those that its product lists.
_SUCCEEDS = re.compile(
    r"(?:command -v|which|type|hash) (?:docker|curl|envsubst)|docker (?:info|compose version)"
    r"|sleep|mkdir|ch(?:mod|own)|(?:curl|wget) .*(?:\b(?:X?PUT|X?POST)\b| -d | --data)"
)
_EDITOR = re.compile(r"perl|g?awk|yq|xmlstarlet|patch|ed|crudini|dockerize|gomplate|envtpl|j2|sponge|dd|truncate|rsync")
#: Calls that change which machine a name or a local port leads to.
_SWITCH = re.compile(
    r"(?:docker|podman).* (?:context use|connection default)|kube(?:ctx|ns)|oc (?:login|project)"
    r"|(?:kubectl|oc) .*(?:(?:use|set)-context|port-forward)|.* (?:update-kubeconfig|get-credentials)"
)
#: Harmless programs that may create the files that they name.
_CREATOR = re.compile(r"curl|keytool|openssl|.*(?:passwd|_ctrl)")
_OUTPUT_OPTION = re.compile(r"-[a-zA-Z]*[oO]|--?out(?:put|file)?")


def call(shell: Shell, words: Sequence[Str]) -> Status:
    """Record a call. Outside a condition, a program is assumed to succeed."""
    guards = shell.active_guards()
    shell.spend(len(guards) // 10)
    record = ProgramCall(words, shell.stdin, shell.state, guards, shell.switch)
    line = " ".join([record.program, *(word.text for word in words[1:])])
    mark_command(words, shell.scripts)
    if shell.stdin:
        mark_text(shell.stdin, shell.scripts)
    shell.calls.append(record)
    shell.trace.append(line)
    scripts = shell.products.scripts
    for generator in scripts.generators:
        load(generator.apply)(shell, record)
    for name in _changed_files(record):
        shell.write(name, shell.unknown_output())
    if record.program not in ("sleep", "mkdir", "chmod", "chown"):
        shell.stdout.append(shell.unknown_output())
    if _SWITCH.match(line):
        shell.switch = line
    is_query = shell.in_condition or _PREDICATE.fullmatch(record.program) or re.match(scripts.queries, line)
    if is_query and not (_SUCCEEDS.match(line) or re.match(scripts.succeeding, line)):
        return None
    shell.assumptions += 1
    return True


def changed_paths(call: ProgramCall) -> list[str]:
    """Return the files and folders that a program may change unseen. An unknown program may change any."""
    arguments = [word.value for word in call.words[1:]]
    paths = [call.state.path(argument) for argument in arguments if argument.startswith(("/", "."))]
    programs = [call.program]
    if call.program == "xargs":
        programs = [argument for argument in arguments if not argument.startswith("-")][:1]
    elif call.program == "find":
        programs = [program for option, program in pairwise(arguments) if option in ("-exec", "-execdir")]
        if paths and (programs == ["rm"] or "-delete" in arguments):
            return paths
    if not all(map(is_harmless, programs)):
        return ["/"]
    return paths if _CREATOR.fullmatch(call.program) else []


def _changed_files(record: ProgramCall) -> list[str]:
    """Return the names of the files that a program may write. Only a name with a suffix counts as a file.

    These are the values of output options such as ``-o``, and the arguments of editors. ``perl``, ``awk`` and ``yq``
    count as editors only with a flag such as ``-i``.
    """
    values = [word.value for word in record.words]
    names = [name for option, name in pairwise(values) if _OUTPUT_OPTION.fullmatch(option) and "://" not in name]
    needs_flag = record.program in ("perl", "awk", "gawk", "yq")
    if _EDITOR.fullmatch(record.program) and (not needs_flag or any(re.match(r"--?\w*i", value) for value in values)):
        names += [re.split("[:=]", value)[-1] for value in values[1:]]
    return [name for name in names if re.fullmatch(r"\S+\.\w+", name)]

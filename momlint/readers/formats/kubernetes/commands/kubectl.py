"""Interprets the evaluated ``kubectl``, ``oc`` and ``skupper`` calls of one script.

A script may fill in a manifest with ``envsubst`` or ``sed``. The shell evaluator's output remembers which pieces are
copied from the manifest. `replacements` recovers the text between those pieces, for example ``{"${SITE}": "east"}``.

A script may also deploy a manifest with other values than the evaluated ones. For example, ``envsubst < broker.yaml |
kubectl apply -f -`` may run in a loop over an unknown list. momlint has then missed some instances of ``broker.yaml``,
and `missed_manifests` lists that file.
"""

from __future__ import annotations

import os
import re
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import NamedTuple

from momlint.findings import Problem
from momlint.readers.formats.kubernetes import CONFIG_KINDS, WORKLOADS
from momlint.readers.formats.kubernetes.model.objects import ExposedAddress, KubernetesObject, any_of, store_of
from momlint.readers.formats.kubernetes.model.patches import MERGED, fields_of, is_harmless
from momlint.readers.formats.scripts import SUFFIXES
from momlint.readers.formats.scripts.certainty import open_guards
from momlint.readers.formats.scripts.leftovers import copied_file, unread_files
from momlint.readers.formats.scripts.shell.options import CommandOptions
from momlint.readers.formats.scripts.shell.state import ProgramCall, Shell
from momlint.readers.formats.scripts.shell.strings import Str, visible
from momlint.readers.formats.unread import leftovers
from momlint.source.env_files import parse_env
from momlint.source.files import MAX_INCLUDED
from momlint.source.placeholders import unknown_names
from momlint.source.values import PackagingFile, Scalar

_VALUED = (
    "f filename file n namespace p param v param-file o output l labels context kubeconfig cluster server token as "
    "from-file from-literal from-env-file template name e env address port target-port protocol patch type"
)
_MANIFESTS = (".yaml", ".yml", ".json")
_KINDS = {kind.lower(): kind for kind in (*CONFIG_KINDS, *WORKLOADS, "Service")} | {"svc": "Service"}
_KINDS |= {"cm": "ConfigMap", "deploy": "Deployment", "sts": "StatefulSet", "ds": "DaemonSet", "dc": "DeploymentConfig"}
#: The type of a Service does not change the pods behind it.
_ONLY_TYPE = ["/spec/type"]
#: An object on the command line, such as ``deployment.apps/mq`` or ``sts mq``. The groups hold its kind and name.
_TARGET = re.compile(rf"({'|'.join(_KINDS)})s?(?:\.apps)?[ /](\S+)")

_FILLS = re.compile(r"\b(?:envsubst|sed|process|new-app)\b")
_LINK_SETTING = re.compile(r"(?i)\b(?:address|topic|bootstrap)|\b(?:amqp|nats|mqtt|tcp|ssl|tls)[\w-]{0,9}://")
#: A command that creates objects, such as ``kubectl -n prod apply -f -``.
_DEPLOYS = re.compile(r"(?i)\b(?:kubectl|oc)\b.{0,200}?\s(?:apply|create|replace|new-app)\s")

#: Each call that applies something, with the base names of its known manifests.
Applied = Sequence[tuple[ProgramCall, set[str]]]

MAX_PLACEHOLDERS = 200


class ManifestUse(NamedTuple):
    """One use of a manifest. `parameters` is None unless the command processes an OpenShift template."""

    file: str
    namespace: str
    replaced: Mapping[str, str]
    parameters: Mapping[str, str] | None = None


@dataclass(eq=False)
class Commands:
    """What one file deploys. `called` names the scripts that it runs, and `inputs` the files that supply values."""

    source: PackagingFile
    called: set[str]
    inputs: list[PackagingFile]
    applications: list[ManifestUse] = field(default_factory=list)
    stores: list[KubernetesObject] = field(default_factory=list)
    exposures: list[ExposedAddress] = field(default_factory=list)
    #: The base names of the manifests whose instances are not all known.
    missed: set[str] = field(default_factory=set)
    #: The manifests in which a command changes a literal address or topic.
    edited: set[str] = field(default_factory=set)
    #: The kind and name of each object that a command changes or exposes in a way that momlint does not evaluate.
    patched: set[tuple[str, str]] = field(default_factory=set)
    #: The values of `stores` that the script itself writes, and the script's other link definitions.
    written: list[Str] = field(default_factory=list)
    unread: list[Problem] = field(default_factory=list)


def read_commands(source: PackagingFile, shell: Shell) -> Commands:
    """Interpret the calls of an evaluated file."""
    scripts = {piece.source.file: piece.source for script in shell.scripts for piece in script.pieces[:1]}
    reader = _Reader(Commands(source, scripts.keys() - {source.file}, [source, *scripts.values()]), shell)
    for call in shell.calls:
        if call.program in ("kubectl", "oc", "skupper"):
            reader.read(call)
        elif call.stdin:
            # An unknown program may deploy the filled manifest that it receives.
            filled = (
                filled_source for filled_source in _sources(call.stdin) if replacements(call.stdin, filled_source)
            )
            reader.commands.missed.update(os.path.basename(filled_source.file) for filled_source in filled)
    commands = reader.commands
    commands.missed |= missed_manifests(source, reader.applied)
    if commands.written:
        pieces = (piece for text in commands.written for piece in text.pieces)
        used = [(piece.start, piece.end) for piece in pieces if piece.text == source.text.text[piece.start : piece.end]]
        commands.unread += leftovers(source.file, source.text, used, shell.products)
        commands.unread += unread_files(shell, {text.value for text in commands.written})
    return commands


def _sources(content: Str) -> list[PackagingFile]:
    """Return the manifests from which a text was built."""
    by_file = {piece.source.file: piece.source for piece in content.pieces if piece.source.file.endswith(_MANIFESTS)}
    return [*by_file.values()]


class _Reader:
    def __init__(self, commands: Commands, shell: Shell) -> None:
        self.commands, self._disk = commands, shell.disk
        #: Each call that applies something, with the base names of its known manifests.
        self.applied: list[tuple[ProgramCall, set[str]]] = []
        self._namespace = ""
        #: What the previous call has printed for the next one to apply.
        self._printed: list[ManifestUse | KubernetesObject] = []

    def read(self, call: ProgramCall) -> None:
        """Record what a call applies, creates, patches or exposes, and track the current namespace.

        `_printed` passes the output of ``oc process`` or a dry run to the next call, which may apply that output.
        """
        options = CommandOptions(call.words[1:], _VALUED)
        printed, self._printed = self._printed, []
        namespace = _literal(options.text("n namespace", self._namespace))
        match [operand.text for operand in options.operands]:
            case ["project" | "new-project", name, *_]:
                self._namespace = name
            case ["config", "set-context", *_]:
                self._namespace = namespace
            case ["config", "use-context", *_] | ["login", *_]:
                self._namespace = ""
            case ["process", *_]:
                self._printed = [*self._process(call, options)]
            case ["new-app", *_]:
                self._add(call, [*self._process(call, options)], namespace)
            case ["apply" | "create" | "replace"] if not options.get("dry-run"):
                applied = [
                    application
                    for name in options.all("f filename")
                    for application in self._manifests(call, name.value)
                ]
                self._add(call, [*applied] or printed, namespace)
            case ["create", "configmap" | "cm", _] | ["create", "secret", "generic", _]:
                self._printed = [*self._store(call, options)]
                if not options.get("dry-run"):
                    self._add(call, self._printed, namespace)
                    self._printed = []
            case ["patch", *words] | ["set", "env", *words] if target := _TARGET.match(" ".join(words)):
                kind, patch = _KINDS[target[1]], options.text("p patch")
                if kind in MERGED:
                    is_ignored = is_harmless(patch)
                else:
                    is_ignored = kind == "Service" and fields_of(patch) == _ONLY_TYPE
                if not is_ignored:
                    self.commands.patched.add((kind, target[2]))
            case ["annotate" | "expose", *words]:
                self._expose(call, options, " ".join(words), namespace)

    def _add(self, call: ProgramCall, objects: list[ManifestUse | KubernetesObject], namespace: str) -> None:
        self.applied.append(
            (call, {os.path.basename(applied.file) for applied in objects if isinstance(applied, ManifestUse)})
        )
        for applied in objects:
            if isinstance(applied, ManifestUse):
                self.commands.applications.append(applied._replace(namespace=namespace))
            else:
                self.commands.stores.append(applied.placed(namespace))

    def _files(self, call: ProgramCall, name: str) -> dict[str, Str]:
        """Return standard input, a file or the files of a folder, by base name."""
        content = call.stdin if name in ("-", "/dev/stdin") else call.state.read(name, self._disk)
        if content:
            return {os.path.basename(name): content}
        names = sorted(self._disk.names(self._disk.locate(call.state.path(name))))
        if len(names) > MAX_INCLUDED:
            return {}
        return {entry: content for entry in names if (content := call.state.read(f"{name}/{entry}", self._disk))}

    def _manifests(self, call: ProgramCall, name: str) -> Iterator[ManifestUse]:
        for content in self._files(call, name).values():
            for source in _sources(content):
                replaced = replacements(content, source)
                if not replaced and (content.doubt or fills_placeholders(content, source)):
                    self.commands.missed.add(os.path.basename(source.file))
                elif not replaced and edits_links(content, source):
                    self.commands.edited.add(source.file)
                yield ManifestUse(source.file, "", replaced)

    def _process(self, call: ProgramCall, options: CommandOptions) -> Iterator[ManifestUse]:
        """Yield the OpenShift templates that ``oc process`` or ``oc new-app`` fills, with their parameters."""
        parameters: dict[str, str] = {}
        for name in options.all("param-file"):
            content = call.state.read(name.value, self._disk)
            if content is None or content.doubt:
                return
            self.commands.inputs.append(content.pieces[0].source)
            parameters |= parse_env(content.text.encode("utf-8", "replace"))[0]
        verb, *operands = options.operands
        # For `new-app`, an operand sets an environment variable instead.
        for word in (*options.all("p param v"), *(operands if verb.value == "process" else ())):
            if pair := re.fullmatch(r"(?s)=?(\w+)=(.*)", word.text):
                parameters[pair[1]] = f"${{{pair[1]}}}" if word.doubt else pair[2]
        for name in options.all("f filename file") or [
            operand for operand in operands if operand.value.endswith(_MANIFESTS)
        ]:
            yield from (
                application._replace(parameters=parameters) for application in self._manifests(call, name.value)
            )

    def _store(self, call: ProgramCall, options: CommandOptions) -> Iterator[KubernetesObject]:
        """Yield the ConfigMap or Secret of a command whose sources are unchanged files or text from the script."""
        values: dict[str, Scalar] = {}
        for argument in options.all("from-file"):
            key, _, path = argument.value.rpartition("=")
            files = self._files(call, path)
            known = {key or name: value for name, content in files.items() if (value := self._value(content))}
            if not files or len(known) < len(files):
                return
            values |= known
        if values and not options.get("from-literal from-env-file"):
            kind = "Secret" if options.operands[1].value == "secret" else "ConfigMap"
            yield store_of(kind, options.operands[-1].scalar(), _literal(options.text("n namespace")), values)

    def _value(self, content: Str) -> Scalar | None:
        if copied_file(content):
            return content.pieces[0].source.whole()
        file = self.commands.source.file
        if content.doubt or not file.endswith(SUFFIXES) or any(piece.source.file != file for piece in content.pieces):
            return None
        self.commands.written.append(content)
        return content.scalar()

    def _expose(self, call: ProgramCall, options: CommandOptions, operands: str, namespace: str) -> None:
        """Record the address that an ``expose`` command or a Skupper annotation gives to a Service or workload."""
        target = re.match(r"(service|svc|deployment|statefulset)s?[ /]([\w-]+)(?!\S)", operands)
        annotation = re.search(r"skupper\.io/address=(\S+)", operands)
        is_skupper = annotation or call.program == "skupper"
        if target and not is_skupper and options.text("target-port") not in ("", options.text("port")):
            self.commands.patched.add((_KINDS[target[1]], target[2]))
        elif target and (is_skupper or options.get("name")):
            address = annotation[1] if annotation else options.text("address name", target[2])
            new = ExposedAddress(target[1] in ("service", "svc"), target[2], namespace, address)
            # Without `--overwrite`, a second annotation of the same object fails.
            is_repeated = namespace and any(exposure[:3] == new[:3] for exposure in self.commands.exposures)
            if not (annotation and is_repeated) or options.get("overwrite"):
                self.commands.exposures.append(new)


def _literal(namespace: str) -> str:
    """Return a namespace, or an empty string if it depends on an unknown value."""
    return namespace if re.fullmatch(r"[a-z0-9-]+", namespace) else ""


def missed_manifests(source: PackagingFile, applied: Applied) -> set[str]:
    """Return the base names of the manifests whose instances are not all known. Unrelated words may be included."""
    after_gap = (name for call, names in applied if call.state.unmodelled for name in names)
    return {*_not_evaluated(source, applied), *_partly_evaluated(applied), *_alternatives(applied), *after_gap}


def fills_placeholders(content: Str, source: PackagingFile) -> bool:
    """Return whether the applied `content` lacks a placeholder of its manifest."""
    return not {*unknown_names(source.text.text)} <= {*unknown_names(content.text)}


def edits_links(content: Str, source: PackagingFile) -> bool:
    """Return whether the applied `content` lacks a line of its manifest that has an address or a topic."""
    return any(map(_LINK_SETTING.search, {*source.text.text.splitlines()} - {*content.text.splitlines()}))


def _not_evaluated(source: PackagingFile, applied: Applied) -> Iterator[str]:
    """Yield the words of the lines that fill and apply a file, but gave no known manifest."""
    understood = {piece.start for call, names in applied if names for word in call.words for piece in word.pieces}
    for line in re.finditer(r"(?:.*[\\|]\r?\n)*+.*", source.text.text):
        code = line[0].partition("#")[0]
        if _FILLS.search(code) and _DEPLOYS.search(code) and understood.isdisjoint(range(*line.span())):
            yield from re.findall(r"[\w.-]+", code)


def _partly_evaluated(applied: Applied) -> Iterator[str]:
    """Yield the manifests of a command in a loop or function that also receives unknown input."""
    unknown = {_position(call) for call, names in applied if not names and call.stdin and call.stdin.doubt}
    return (name for call, names in applied if _position(call) in unknown for name in names)


def _position(call: ProgramCall) -> tuple[object, ...]:
    return tuple((word.pieces[0].source.file, word.pieces[0].start) for word in call.words[:2])


def _alternatives(applied: Applied) -> Iterator[str]:
    """Yield the manifests that get different values under different undecidable conditions."""
    uses = defaultdict(set)
    for call, names in applied:
        if guards := tuple(open_guards(call)):
            for name in names:
                uses[name].add((guards, call.stdin.text if call.stdin else call.line))
    return (
        name
        for name, applications in uses.items()
        if all(len({*column}) > 1 for column in zip(*applications, strict=True))
    )


def replacements(content: Str, source: PackagingFile) -> dict[str, str]:
    """Return the text that replaces each placeholder. Return nothing if `content` has other changes."""
    changes = dict(_changes(content, source))
    are_placeholders = all(unknown_names(old) or re.fullmatch(r"[A-Z][A-Z0-9_-]+", old) for old in changes)
    if content.doubt or not are_placeholders or not 0 < len(changes) <= MAX_PLACEHOLDERS:
        return {}
    # Check that replacing every occurrence of each placeholder reproduces the content.
    parts = re.split(f"({any_of(changes)})", source.text.text.rstrip())
    parts[1::2] = [changes[old] for old in parts[1::2]]
    if sum(map(len, parts)) > len(content.value) or "".join(parts).rstrip() != content.text.rstrip():
        return {}
    # A line break would change the structure of the YAML. An unset variable keeps its spelling, such as `$SYS`.
    return {old: new for old, new in changes.items() if "\n" not in new and new != f"${{{old.strip('${}')}}}"}


def _changes(content: Str, source: PackagingFile) -> Iterator[tuple[str, str]]:
    """Yield the old and the new text between the pieces that are copied from `source`."""
    text, position, new = source.text.text, 0, ""
    for piece in content.pieces:
        is_own = piece.source.file == source.file
        if is_own and piece.text and piece.text == text[piece.start : piece.end]:
            if text[position : piece.start] != new:
                # `sed` writes its own line break after a changed line.
                yield text[position : piece.start].removesuffix("\n"), new.removesuffix("\n")
            position, new = piece.end, ""
        else:
            new += visible(piece.text)
    if text[position:].strip():
        yield text[position:].rstrip(), new.rstrip()

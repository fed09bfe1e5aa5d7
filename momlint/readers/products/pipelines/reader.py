"""Reads a pipeline as one route from each of its inputs to each of its outputs.

The processors between them may drop a message or change its path. `terminal_durability` decides whether the messages of
an input or an output survive an outage.

``inspect``, ``trace``, ``view`` and ``import`` show a route with such a processor as if it passed everything. What a
processor such as ``http`` causes elsewhere is not checked.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterator, Sequence
from itertools import product
from typing import Final

from momlint.base.phrasing import phrase
from momlint.model.facts.backlogs import KEPT, Durability, worst
from momlint.model.network.durability import lost, lost_by, unknown
from momlint.model.network.locations import At, Token
from momlint.model.network.model import ClientId, End, Route
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.context import ReaderContext
from momlint.readers.products.mqtt.sessions import clean_session, qos_durability
from momlint.readers.products.pipelines import REDPANDA_CONNECT
from momlint.readers.products.pipelines.inputs_outputs import PROTOCOLS, Terminals
from momlint.readers.products.pipelines.model import DECLARE, PipelineFlow, Pipelines, Terminal, condition
from momlint.readers.products.support import support_of
from momlint.readers.products.text import read_text
from momlint.source.files import File
from momlint.source.gaps import Gap
from momlint.source.placeholders import unknown_names
from momlint.source.values import Invalid, PackagingFile, Scalar, Table, Value, folder_of, walk
from momlint.source.yaml_values import parse

#: The largest number of inputs, outputs and wrappers in one pipeline, after resources are resolved.
MAX_COMPONENTS: Final = 100
#: The largest number of pairs of an input topic and an output in one pipeline.
MAX_FLOWS: Final = 200
#: The patterns of a ``broker`` output that send each message to every child.
_FAN_OUT: Final = re.compile(r"|fan_out\w*")

_MAPPINGS: Final = frozenset(("mapping", "mutation", "bloblang"))
#: Bloblang that deletes a message.
_DELETES: Final = re.compile(r"\bdeleted\(")
#: Matches Bloblang that loads more code, such as ``import "maps.blobl"``, or a variable such as ``${MAPPING}``.
_IMPORTS: Final = re.compile(r'(?m)^\s*(?:import|from)\s+"|\$\{[\w.]+[:}]')
#: The deletion of one field or metadata key, which keeps the message.
_DELETES_PART: Final = re.compile(r"(?m)^\s*(?:root\.[\w.]+|meta(?: +\S+)?) *= *deleted\(\)\s*$")
#: Processors whose code momlint cannot search for changes to metadata.
_OPAQUE: Final = frozenset(("awk", "javascript", "python", "wasm", "resource", "redpanda_data_transform"))


def read(file: File, context: ReaderContext) -> BrokerBuilder:
    """Read a pipeline that no container runs. Bad content becomes a problem, never an exception."""
    process = PipelineProcess(context, folder_of(file.name), knows_environment=False)
    process.add_stream(process.load(file), ())
    return process.broker


class PipelineProcess:
    """Collects the pipelines of one process in `broker`."""

    def __init__(self, context: ReaderContext, place: str, *, knows_environment: bool) -> None:
        self._pipelines = Pipelines(place)
        self.broker = BrokerBuilder(REDPANDA_CONNECT.kind, [], id=context.id, settings=self._pipelines)
        self._terminals = Terminals(self.broker, context.variables, complete=knows_environment)

    def load(self, file: File) -> Table:
        """Parse a file. Report it, and return an empty mapping, if it is not one YAML document."""
        text, problems, is_text = read_text(file.data, file.name)
        if file.name not in dict(self.broker.texts):
            self.broker.texts.append((file.name, text))
        self.broker.problems += problems
        source = PackagingFile(file.name, text, folder_of(file.name))
        try:
            if tag := re.search(r"(?m)^[ #]*\{[{%]", text.text):
                raise Invalid(Scalar("", source, tag.start(), tag.end()), phrase("pipeline-is-template"))
            documents = parse(source) if is_text else []
            if len(documents) > 1:
                raise Invalid(Scalar("", source), phrase("not-one-pipeline"))
        except Invalid as error:
            self.broker.problems.append(error.problem)
            return Table()
        return documents[0] if documents else Table()

    def add_stream(self, root: Table, resources: Sequence[Table], name: str = "") -> None:
        """Add the routes of one pipeline. `resources` are the other files of its process, and `name` starts the ids."""
        try:
            flows = [*_Stream(self._terminals, [root, *resources]).flows()]
        except Invalid as error:
            self.broker.problems.append(error.problem)
            return
        for id_, flow in flows:
            self._pipelines.flows[name + id_] = flow
            bridge = name + id_.partition("->")[0]
            route = Route(
                id=name + id_,
                at=flow.target.at,
                outward=True,
                filters=(),
                remote=flow.target.end,
                local=flow.source.end,
                bridge=bridge,
            )
            route = route._replace(per_replica=flow.source.copies_to_replicas)
            durability = worst(flow.source.durability, flow.target.durability)
            self.broker.routes.append(
                route._replace(durability=durability, removable=False, unmodelled="is a pipeline")
            )


class _Stream:
    """Finds the flows of one pipeline. `roots` holds its own file, and then the files that may define its resources.

    A wrapper is an input or output that contains others, such as ``broker``, ``switch`` or ``fallback``.
    """

    def __init__(self, terminals: Terminals, roots: Sequence[Table]) -> None:
        self._terminals = terminals
        self._broker = terminals.broker
        self._roots = roots
        self._support = support_of(REDPANDA_CONNECT.kind)
        self._components = 0

    def flows(self) -> Iterator[tuple[str, PipelineFlow]]:
        """Yield each flow with its route id."""
        root = self._roots[0]
        if "input" not in root or "output" not in root:
            return
        for file in self._roots:
            for kind in all_processors(file):
                self._support.check(self._broker, "processors", kind.value, self._terminals.at(kind))
        conditions = self._drops(root.table("pipeline"))
        sources, targets = (self._read(root.table(side), side, root.at[side]) for side in ("input", "output"))
        if len(sources) * len(targets) > MAX_FLOWS:
            raise Invalid(root.at["input"], phrase("pipeline-too-many-flows", limit=MAX_FLOWS))
        stable = {key for key in {target.topic_key for target in targets} if key and not may_change(self._roots, key)}
        for (first, source), (second, target) in product(enumerate(sources, 1), enumerate(targets, 1)):
            # The same text has other levels in another protocol.
            is_kept = source.end.protocol == target.end.protocol and source.topic_key == target.topic_key
            flow = PipelineFlow(source.under(*conditions), target, is_kept and target.topic_key in stable)
            yield f"input{first}->output{second}", flow

    def _condition(self, at: Scalar, message: str) -> Gap:
        return condition(self._broker, self._terminals.at(at), message)

    def _drops(self, component: Table) -> list[Gap]:
        message = phrase("pipeline-processor-drops")
        return [self._condition(kind, message) for kind in droppers(component)]

    def _read(self, component: Table, side: str, parent: Scalar) -> list[Terminal]:
        """Return the terminals of an ``input`` or ``output``. Each stands for one copy of a message."""
        self._components += 1
        kinds = [key for key in component if key not in ("label", "processors")]
        if component.string("type") in kinds:  # Benthos 3 names the type, and ignores the other blocks.
            kinds = [component.string("type")]
        if self._components > MAX_COMPONENTS:
            raise Invalid(parent, phrase("pipeline-too-many-components", limit=MAX_COMPONENTS))
        if len(kinds) != 1:
            raise Invalid(parent, phrase("pipeline-end-ambiguous", side=side))
        kind, key = kinds[0], component.at[kinds[0]]
        if kind in PROTOCOLS:
            terminals = self._connected(component.table(kind), side, key)
        elif (setting := self._support.find("components", kind)) is None:
            message = phrase("pipeline-end-unknown", kind=kind, side=side)
            self._broker.incomplete(self._terminals.at(key), message, DECLARE)
            terminals = []
        else:
            terminals = self._wrapped(component, side, key) if setting.status == "modelled" else []
        return [terminal.under(*self._drops(component)) for terminal in terminals]

    def _connected(self, settings: Table, side: str, key: Scalar) -> list[Terminal]:
        """Return the terminals of a component that connects to a broker. `key` is its type."""
        at = self._terminals.at(key)
        shared = next((root.table("redpanda") for root in self._roots if "redpanda" in root), Table())
        server = self._terminals.server(PROTOCOLS[key.value], settings, shared)
        if server is None:
            self._broker.incomplete(at, phrase("pipeline-address-missing", side=side), "add the address")
            return []
        durability = terminal_durability(self._terminals, key.value, settings, at, consumes=side == "input")
        read = self._terminals.inputs if side == "input" else self._terminals.outputs
        client_id = self._client_id(server, settings)
        return [
            terminal._replace(durability=durability, client_id=client_id) for terminal in read(server, settings, at)
        ]

    def _client_id(self, server: End, settings: Table) -> ClientId | None:
        name, setting = self._terminals.text(settings, "client_id"), settings.scalar("client_id")
        is_fixed = name and not unknown_names(name) and not self._terminals.text(settings, "dynamic_client_id_suffix")
        if server.protocol != "mqtt" or not (setting and is_fixed):
            return None
        return ClientId(name, explicit=True, address=server.addresses[0], at=self._terminals.at(setting))

    def _skipped(self, terminal: Terminal, wrapper: Scalar) -> Terminal:
        """Return an output whose wrapper may give up on a message instead of retrying it."""
        doubt = unknown(self._broker, self._terminals.at(wrapper), phrase("setting-may-apply", key=wrapper.value))
        return terminal._replace(durability=worst(terminal.durability, doubt))

    def _wrapped(self, component: Table, side: str, key: Scalar) -> list[Terminal]:
        """Return the terminals inside a wrapper."""
        kind, text = key.value, self._terminals.text
        choice = self._condition(key, phrase("pipeline-wrapper-selects", kind=kind))
        if kind == "resource":
            resources = (table for root in self._roots for table in _tables(root, f"{side}_resources"))
            resource = next((table for table in resources if text(table, "label") == text(component, kind)), None)
            if resource is None:
                self._broker.incomplete(
                    self._terminals.at(key), phrase("pipeline-resource-missing", side=side), DECLARE
                )
            return [] if resource is None else self._read(resource, side, key)
        if kind == "fallback":
            branches = [self._read(child, side, key) for child in _tables(component, kind)]
            first = [self._skipped(terminal, key) for branch in branches[:1] for terminal in branch]
            return _any_of([first, *(_under(branch, choice) for branch in branches[1:])])
        body = component.table(kind)
        if kind == "switch":
            cases = _tables(body, "cases")
            branches = [self._read(case.table(side), side, key) for case in cases]
            if len(cases) > 1 or any(case.get("check") for case in cases):
                branches = [_under(branch, choice) for branch in branches]
            continues = any(self._terminals.is_set(case, "continue") for case in cases)
            return _all_of(branches) if continues else _any_of(branches)
        if kind in ("broker", "sequence"):
            branches = [self._read(child, side, key) for child in _tables(body, f"{side}s")]
            copies = text(body, "copies") or "1"
            if not copies.isdigit():
                branches += [_under(branch, choice) for branch in branches]
            elif copies != "1":
                branches *= 2  # Further copies add no finding.
            if kind == "broker" and (_FAN_OUT.fullmatch(text(body, "pattern")) or len(branches) == 1):
                return _all_of(branches)
            is_exclusive = text(body, "pattern") in ("round_robin", "greedy")
            conditional = [_under(branch, choice) for branch in branches]
            return _any_of(conditional) if is_exclusive else _all_of(conditional)
        child = body if kind == "reject_errored" else body.table("child" if kind == "batched" else side)
        terminals = self._read(child, side, key)
        if kind.startswith("drop_on"):
            return [self._skipped(terminal, key) for terminal in terminals]
        return _under(terminals, choice) if kind in ("reject_errored", "read_until") else terminals


def _tables(parent: Table, key: str) -> list[Table]:
    """Return a list of mappings. Any other entry becomes an empty mapping, which is not a valid component."""
    return [entry if isinstance(entry, Table) else Table() for entry in parent.entries(key)]


def _under(terminals: Sequence[Terminal], choice: Gap) -> list[Terminal]:
    """Return the terminals with the condition that a wrapper selects them."""
    return [terminal.under(choice) for terminal in terminals]


def _all_of(branches: Sequence[Sequence[Terminal]]) -> list[Terminal]:
    return [terminal for branch in branches for terminal in branch]


def _any_of(branches: Sequence[Sequence[Terminal]]) -> list[Terminal]:
    """Join branches of which a message takes only one. A terminal that several of them have counts once."""
    terminals: dict[object, Terminal] = {}
    for branch in branches:
        seen: Counter[object] = Counter()
        for terminal in branch:
            seen[terminal.identity] += 1
            terminals.setdefault((terminal.identity, seen[terminal.identity]), terminal)
    return [*terminals.values()]


def droppers(component: Table) -> Iterator[Scalar]:
    """Yield the type of each processor of a component that may drop a message."""
    for processor in component.entries("processors"):
        if not isinstance(processor, Table):
            yield processor
            continue
        for kind, code in processor.items():
            if kind == "label":
                continue
            if kind in _MAPPINGS and isinstance(code, Scalar):
                if _DELETES.search(_DELETES_PART.sub("", code.value)) or _IMPORTS.search(code.value):
                    yield processor.at[kind]
            elif (setting := support_of("redpanda-connect").find("processors", kind)) is None or setting.effect:
                yield processor.at[kind]


def all_processors(value: Value, *, is_processor: bool = False) -> Iterator[Scalar]:
    """Yield the keys of every processor in a file, at any depth."""
    if isinstance(value, Table):
        if is_processor:
            yield from value.at.values()
        for key, entry in value.items():
            is_list = key in ("processors", "processor_resources") or (is_processor and isinstance(entry, list))
            yield from all_processors(entry, is_processor=is_list)
    elif isinstance(value, list):
        for entry in value:
            yield from all_processors(entry, is_processor=is_processor)


def may_change(roots: Sequence[Table], key: str) -> bool:
    """Return whether a processor may change or remove the metadata `key`."""
    assignment = re.compile(rf'\bmeta(?:\s+"?{key}"?)?\s*=(?!=)|^\s*(?:import|from)\s+"', re.MULTILINE)
    return any(
        any(kind.value in _OPAQUE for kind in all_processors(root))
        or any(assignment.search(text.value) for _, text in walk(root))
        for root in roots
    )


def terminal_durability(terminals: Terminals, kind: str, settings: Table, at: At, *, consumes: bool) -> Durability:
    """Return the durability of the component of type `kind` at `at`. A pipeline retries an output that fails."""
    broker = terminals.broker

    def setting(key: str, default: str, table: Table = settings) -> Token:
        scalar = table.scalar(key)
        return Token(default, at) if scalar is None else Token(terminals.text(table, key), terminals.at(scalar))

    if kind == "nats":
        return lost(broker, at, phrase("core-nats"), "store the subjects in a stream, and use `nats_jetstream`")
    if kind == "mqtt" and not consumes:
        return qos_durability(broker, setting("qos", "1"))._replace(needs_qos=False)
    replays = setting("auto_replay_nacks", "true")
    retry = KEPT
    if replays.text != "true":
        retry = unknown(broker, replays.at, phrase("setting-may-apply", key="auto_replay_nacks"), "set it to `true`")
    if kind == "mqtt":
        session = clean_session(broker, "clean_session", setting("clean_session", "true"))
        if "dynamic_client_id_suffix" in settings or not terminals.text(settings, "client_id"):
            session = worst(session, unknown(broker, at, phrase("client-id-changes"), "set a fixed `client_id`"))
        return worst(qos_durability(broker, setting("qos", "1")), session, retry)
    if not consumes:
        return KEPT
    if PROTOCOLS[kind] == "kafka" and not terminals.text(settings, "consumer_group"):
        return unknown(broker, at, phrase("offset-not-stored"), "set `consumer_group`")
    if kind == "amqp_0_9":
        ack, declare = setting("auto_ack", "false"), settings.table("queue_declare")
        parts = [lost_by(broker, ack, ack.text != "false", phrase("early-acknowledgement"), "set it to `false`")]
        if terminals.is_set(declare, "enabled"):
            durable, deletes = setting("durable", "true", declare), setting("auto_delete", "false", declare)
            advice = "declare the queue as durable, without auto-delete; drain an existing queue before you replace it"
            parts.append(lost_by(broker, durable, durable.text != "true", phrase("transient-queue"), advice))
            parts.append(
                lost_by(broker, deletes, deletes.text != "false", phrase("queue-deleted-with-consumer"), advice)
            )
            if "arguments" in declare:
                parts.append(unknown(broker, at, phrase("setting-may-apply", key="arguments")))
        return worst(*parts)
    return retry

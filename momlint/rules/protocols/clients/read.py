"""Builds `PubsubModel` from a topology's documents and reports undeclared names as MOM102."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, NamedTuple

from momlint.base.phrasing import phrase
from momlint.findings import Draft, Place
from momlint.model.formulas.syntax import FormulaError
from momlint.model.topology import places
from momlint.model.topology.validation.nearest import did_you_mean
from momlint.rules.interface import declared_twice
from momlint.rules.protocols.clients.model import (
    ClientConstant,
    ClientProperty,
    ClientVocabulary,
    Formula,
    PubsubBroker,
    PubsubMessage,
    PubsubModel,
    PubsubRole,
    RoleStep,
    Verb,
    parse,
)

if TYPE_CHECKING:
    from momlint.model.topology.load import LoadedTopology
    from momlint.model.topology.sections.protocols import (
        ClientsEntry,
        PropertyEntry,
        PubsubBrokerEntry,
        PubsubEntry,
        StepEntry,
    )

#: The verb and argument type (none, topic or message) of each action.
_VERBS: dict[str, tuple[Verb, str]] = {
    "local": ("local", ""),
    "connect": ("connect", ""),
    "disconnect": ("disconnect", ""),
    "subscribe": ("subscribe", "topic"),
    "unsubscribe": ("unsubscribe", "topic"),
    "publish": ("publish", "message"),
    "on": ("on", "message"),
}
_ACTIONS = "write local, subscribe TOPIC, unsubscribe TOPIC, publish MESSAGE, on MESSAGE, disconnect or connect"
_PREDICATES = (
    "formulas can use states, roles, role.state, connected, subscribed(t), ever_subscribed(t), received(m), twice(m), "
    "late(m), missed(m), true, and, or, not"
)
#: The topic of a message that specifies none.
DEFAULT_TOPIC = "main"


class ParsedPubsub(NamedTuple):
    """The parsed section and its input errors. `clients` is None if errors leave their behaviour undefined."""

    clients: PubsubModel | None
    drafts: list[Draft]


def read(loaded: LoadedTopology) -> ParsedPubsub:
    """Read the `pubsub` section from all documents of the topology."""
    return _Read(loaded).run()


class _Read:
    """Reads one section. `run` sets `topics`, `messages` and `names` before it parses the roles and properties."""

    def __init__(self, loaded: LoadedTopology) -> None:
        self.loaded = loaded
        self.drafts: list[Draft] = []
        #: False once an error leaves the clients' behaviour undefined.
        self.known = loaded.topology is not None and "pubsub" not in loaded.topology.incomplete
        self.models: list[tuple[int, PubsubEntry]] = [
            (number, checked.model.pubsub)
            for number, checked in enumerate(loaded.checked)
            if checked.model is not None and checked.model.pubsub is not None
        ]

    def run(self) -> ParsedPubsub:
        """Merge the documents into one model, and return it with the findings.

        The model is None if the input is incomplete or a name does not resolve. Of two declarations with the same name,
        the first counts.
        """
        if not self.known:
            return ParsedPubsub(None, [])
        messages: dict[str, tuple[str, bool, Place]] = {}
        roles: dict[str, tuple[ClientsEntry, Place]] = {}
        broker: tuple[PubsubBrokerEntry, Place] | None = None
        for number, model in self.models:
            for name, entry in (model.messages or {}).items():
                topic, retained = (entry.topic, entry.retained) if entry is not None else (DEFAULT_TOPIC, False)
                value = (topic, retained, places.pubsub_message(number, name))
                if name in messages:
                    self.drafts.append(declared_twice(f"message `{name}`", value[2], messages[name][2]))
                else:
                    messages[name] = value
            for name, role in (model.clients or {}).items():
                place = places.pubsub_role(number, name)
                if name in roles:
                    self.drafts.append(declared_twice(f"role `{name}`", place, roles[name][1]))
                else:
                    roles[name] = role, place
            if model.broker is not None:
                place = places.pubsub_broker(number)
                if broker is not None:
                    self.drafts.append(declared_twice(phrase("clients-broker"), place, broker[1]))
                else:
                    broker = model.broker, place
        topics = tuple(dict.fromkeys(topic for topic, _, _ in messages.values()))
        self.topics = topics
        self.messages = tuple(messages)
        self.names = ClientVocabulary(
            tuple(roles), [_states(role) for role, _ in roles.values()], topics, self.messages
        )
        parsed_roles = tuple(self.role(number, *roles[name]) for number, name in enumerate(roles))
        properties = self.properties()
        if not self.known:
            return ParsedPubsub(None, self.drafts)
        return ParsedPubsub(
            PubsubModel(
                topics,
                tuple(
                    PubsubMessage(name, topics.index(topic), retained)
                    for name, (topic, retained, _) in messages.items()
                ),
                parsed_roles,
                _broker(broker[0] if broker else None),
                properties,
            ),
            self.drafts,
        )

    def report_error(self, place: Place, message: str, help_: str) -> None:
        """Report an invalid step, which prevents all further checks of the clients."""
        self.known = False
        self.drafts.append(Draft("MOM102", place, message, help_))

    def role(self, number: int, entry: ClientsEntry, place: Place) -> PubsubRole:
        states = self.names.states[number]
        steps = []
        for index, step in enumerate(entry.steps or ()):
            at = places.step(place, index)
            parsed = self.step(step, states, at)
            if parsed is not None:
                steps.append(parsed)
        return PubsubRole(
            name=self.names.roles[number],
            states=tuple(states),
            start=states.index(entry.start),
            count=entry.count,
            offline=entry.offline,
            crash=entry.crash,
            steps=tuple(steps),
        )

    def step(self, entry: StepEntry, states: Sequence[str], place: Place) -> RoleStep | None:
        sources = entry.sources if isinstance(entry.sources, list) else [entry.sources]
        action = self.action(entry.action, places.action(place))
        condition: Formula | None = ClientConstant(value=True)
        if entry.condition:
            condition = self.formula(entry.condition, places.condition(place))
        if action is None or condition is None:
            self.known = False
            return None
        verb, argument = action
        target = states.index(entry.target) if entry.target else None
        return RoleStep(
            sources=frozenset(states.index(state) for state in sources),
            target=target,
            verb=verb,
            object=argument,
            condition=condition,
            place=place,
        )

    def action(self, text: str, place: Place) -> tuple[Verb, int] | None:
        """Parse a ``do`` value into its verb and its topic or message id."""
        word, _, rest = text.strip().partition(" ")
        rest = rest.strip()
        signature = _VERBS.get(word)
        if signature is None:
            hint = did_you_mean(word, tuple(_VERBS))
            self.report_error(place, phrase("unknown-action", word=word, hint=hint), _ACTIONS)
            return None
        verb, argument_type = signature
        if not argument_type:
            if rest:
                self.report_error(place, phrase("action-takes-nothing", word=word, rest=rest), _ACTIONS)
                return None
            return verb, 0
        known = self.topics if argument_type == "topic" else self.messages
        if not rest:
            if argument_type == "topic" and len(known) == 1:
                return verb, 0
            self.report_error(place, phrase("missing-argument", name=word, what=argument_type), _ACTIONS)
            return None
        if rest not in known:
            start = text.index(rest, text.index(word) + len(word))
            declared = (
                "use a topic declared under `messages`" if argument_type == "topic" else "declare it under `messages`"
            )
            self.report_error(
                places.part(place, start, start + len(rest)),
                phrase("unknown-name", what=argument_type, name=rest, hint=did_you_mean(rest, known)),
                declared,
            )
            return None
        return verb, known.index(rest)

    def formula(self, text: str, place: Place) -> Formula | None:
        try:
            return parse(text, self.names)
        except FormulaError as error:
            error_place = places.part(place, error.start, error.end)
            self.drafts.append(Draft("MOM102", error_place, error.message, _PREDICATES))
            return None

    def properties(self) -> tuple[ClientProperty, ...]:
        properties = []
        for number, model in self.models:
            # Validation may have dropped invalid items, so look up the position of each in the file.
            original_indices = self.loaded.checked[number].kept.get(("pubsub", "properties"))
            for position, entry in enumerate(model.properties or ()):
                index = position if original_indices is None else original_indices[position]
                parsed = self.property(entry, places.property_item(number, index))
                if parsed is not None:
                    properties.append(parsed)
        return tuple(properties)

    def property(self, entry: PropertyEntry, place: Place) -> ClientProperty | None:
        if isinstance(entry.never, list):
            texts = list(entry.never)
            formula_places = [places.never(place, index) for index in range(len(texts))]
        else:
            texts, formula_places = [entry.never], [places.never(place)]
        formulas = [self.formula(text, at) for text, at in zip(texts, formula_places, strict=True)]
        valid_formulas = [formula for formula in formulas if formula is not None]
        if len(valid_formulas) < len(formulas):
            return None
        return ClientProperty(entry.name or "", tuple(valid_formulas), tuple(texts), place)


def _states(role: ClientsEntry) -> list[str]:
    """Return the states of a role in order of first mention."""
    states = {role.start: None}
    for step in role.steps or ():
        sources = step.sources if isinstance(step.sources, list) else [step.sources]
        for source in sources:
            states[source] = None
        if step.target:
            states[step.target] = None
    return list(states)


def _broker(entry: PubsubBrokerEntry | None) -> PubsubBroker:
    if entry is None:
        return PubsubBroker()
    one_by_one = entry.notify == "each"
    return PubsubBroker(
        workers=entry.workers,
        live=entry.subscribers == "live",
        each=one_by_one,
        abort=one_by_one and entry.on_error == "abort",
        acknowledged=one_by_one and entry.qos == "1",
        persistent=entry.session == "persistent",
    )

"""The inputs and outputs of a pipeline."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Final, NamedTuple

from momlint.model.facts.backlogs import UNSTATED, Durability
from momlint.model.network.broker import BrokerView, Settings
from momlint.model.network.locations import At
from momlint.model.network.model import ClientId, End
from momlint.source.gaps import Effect, Gap, gap

DECLARE: Final = "to check the messages that it forwards, declare equivalent `links` in a topology file"
_REVIEW: Final = "check whether the assumption holds, and suppress this finding if it does not"


class Terminal(NamedTuple):
    """One destination of an input or output. `conditions` explain why messages may not pass it."""

    end: End
    at: At
    conditions: tuple[Gap, ...] = ()
    #: The consumers in one group compete for messages.
    group: str = ""
    #: The metadata key that holds an input's topic, or that completes an output's topic.
    topic_key: str = ""
    durability: Durability = UNSTATED
    #: The MQTT client id, if every replica uses the same one.
    client_id: ClientId | None = None

    @property
    def identity(self) -> tuple[object, ...]:
        """Return what two terminals share if they do the same, wherever they are written."""
        servers = frozenset((address.host, address.port, address.path) for address in self.end.addresses)
        return servers, self.end._replace(addresses=()), self.group, self.topic_key

    @property
    def copies_to_replicas(self) -> bool:
        """Return whether each process that has this input gets every message. AMQP consumers may share a queue."""
        is_shared = self.group or self.end.name.startswith(("$share/", "$queue/"))
        return self.end.protocol in ("mqtt", "nats", "kafka") and not is_shared

    def under(self, *conditions: Gap) -> Terminal:
        """Return the terminal with further conditions."""
        return self._replace(conditions=(*self.conditions, *conditions))


class PipelineFlow(NamedTuple):
    """The messages that go from one input to one output."""

    source: Terminal
    target: Terminal
    keeps_topic: bool


@dataclass(slots=True)
class Pipelines(Settings):
    """The flows of one process, by route id. Processes with the same `place`, a project or folder, run together."""

    place: str
    flows: dict[str, PipelineFlow] = field(default_factory=dict)


def condition(broker: BrokerView, at: At, message: str, *, is_likely: bool = True) -> Gap:
    """Return a gap that is reported only if the verdict depends on it. An unlikely one never becomes a warning."""
    effect = Effect.BLOCK | Effect.FILTER if is_likely else Effect.BLOCK
    return gap(at.span, message, _REVIEW, file=broker.file_of(at), effect=effect)

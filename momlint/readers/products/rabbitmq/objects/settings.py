"""Reports RabbitMQ settings that are unknown, not modelled, or refused by the broker's version.

`FeatureSettings` decides whether a node denies a deprecated feature. Its defaults follow the source of RabbitMQ 4.3.0
and 4.3.5.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final, NamedTuple

from momlint.base.phrasing import listed, phrase
from momlint.base.spelling import most_alike
from momlint.base.versions import Version
from momlint.findings import Related, Severity
from momlint.model.network.locations import At, Token
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.rabbitmq.objects.declarations import FEDERATION_KEYS, RabbitDefinitions
from momlint.readers.products.rabbitmq.syntax.json_objects import JsonObject
from momlint.readers.products.support import support_of
from momlint.source.placeholders import unknown_names

_MAX_UNKNOWN_KEYS: Final = 20
#: JSON has no comments, so people use keys that the broker ignores.
_COMMENTS: Final = ("_", "//", "#", "comment", "description", "note")

PERMIT: Final = "deprecated_features.permit."
TRANSIENT_QUEUES: Final = "transient_nonexcl_queues"
MASTER_LOCATOR: Final = "queue_master_locator"
V1_ADDRESSES: Final = "amqp_address_v1"
#: The release from which a setting can deny each feature.
_DEPRECATED_SINCE: Final = {TRANSIENT_QUEUES: (3, 13), MASTER_LOCATOR: (4, 0), V1_ADDRESSES: (4, 0)}
_DENIED_SINCE: Final = (4, 3)
_REPLACEMENTS: Final = {
    TRANSIENT_QUEUES: "declare the queue as durable",
    MASTER_LOCATOR: "replace `master` with `leader` in the key, and use `client-local` or `balanced`",
    V1_ADDRESSES: "write `/queues/NAME` for a declared queue, or `/exchanges/NAME/KEY` for a destination",
}


class SettingChecks:
    """Checks keys against the sections of ``support/rabbitmq.toml``."""

    def __init__(self, broker: BrokerBuilder, definitions: RabbitDefinitions) -> None:
        self._broker = broker
        self._definitions = definitions
        self._support = support_of("rabbitmq")
        self._seen: set[tuple[str, str]] = set()
        self._unknown: set[str] = set()

    def keys(self, one: JsonObject, section: str) -> None:
        """Report each unknown (MOM814) or unmodelled (MOM816) key once."""
        for name in one.table:
            if (section, name) not in self._seen:
                one.document.is_unknown(one.key(name), section)
                self.name(one.key(name), section)

    def name(self, key: Token, section: str) -> None:
        """Report a name that is unknown or not modelled in a section."""
        name, is_new = key.text, (section, key.text) not in self._seen
        self._seen.add((section, name))
        if not is_new or self._support.check(self._broker, section, name, key.at) or unknown_names(name):
            return
        if name not in self._unknown and len(self._unknown) < _MAX_UNKNOWN_KEYS and self._matters(section, name):
            self._unknown.add(name)
            message = phrase("unknown-key", name=name[:80], section=section)
            self._broker.report("MOM814", key.at, message, "check the spelling; momlint ignores this key")

    def _matters(self, section: str, name: str) -> bool:
        """Return False for a comment, and for an application's own argument that resembles no routing argument."""
        if name.startswith(_COMMENTS) and section not in ("policy definitions", "upstreams", "shovels"):
            return False
        modelled = [key for key, setting in self._support.sections[section].items() if setting.status == "modelled"]
        return not section.endswith("arguments") or most_alike(name[:80], modelled, alike=0.85) is not None

    def policy(self, definition: JsonObject) -> bool:
        """Check the definition of a policy, and return False if every version refuses it."""
        selectors = [key for key in definition.table if key in FEDERATION_KEYS]
        if len(selectors) > 1:
            message = phrase("conflicting-selectors", selectors=listed(selectors))
            refuse(self._broker, definition.key(selectors[1]).at, message, "keep only one of them")
            return False
        for key in definition.table:
            if key.startswith("x-") and self._support.find("policy definitions", key[2:]):
                message = phrase("argument-as-policy-key", key=key)
                refuse(self._broker, definition.key(key).at, message, f"write `{key[2:]}`")
                return False
        self.keys(definition, "policy definitions")
        mirroring = next((key for key in definition.table if key.startswith("ha-")), None)
        if mirroring and self._definitions.version.at_least(4):
            self._mirroring(definition.key(mirroring).at, mirroring)
        return True

    def _mirroring(self, at: At, key: str) -> None:
        message = phrase("removed-policy-key", key=key, assumption=assumption(self._definitions))
        severity = None
        if not self._definitions.version.numbers:
            # The setting itself suggests an older broker. A failed call matters less than a failed import at boot.
            severity = Severity.NOTE if self._definitions.open else Severity.WARNING
        help_ = "replicate with quorum queues, and then remove the `ha-` keys"
        self._broker.report("MOM813", at, message, help_, severity=severity)


def assumption(definitions: RabbitDefinitions) -> str:
    """Return the clause that names the RabbitMQ version behind a finding."""
    return definitions.version.assumed("RabbitMQ", support_of("rabbitmq").current)


def refuse(broker: BrokerBuilder, at: At, what: str, help_: str) -> None:
    """Report a declaration that the broker refuses (MOM813)."""
    broker.report("MOM813", at, phrase("declaration-refused", what=what), help_)


def report_idle(
    broker: BrokerBuilder, at: At, message: str, help_: str, label: str, *related: Related, key: str = ""
) -> None:
    """Report a link or policy that has no effect (MOM805). `key` is the routing key or pattern at fault, if any."""
    broker.report("MOM805", at, message, help_, label=label, related=related, about={"filter": key})


class Denial(NamedTuple):
    """Why a node denies a feature. `reason` is a clause, and `doubt` is empty if the denial is certain."""

    reason: str
    advice: str
    doubt: str = ""


class FeatureSettings(NamedTuple):
    """A node's settings. They are `is_exhaustive` if no other input can permit a feature."""

    values: Mapping[str, str] = {}
    is_exhaustive: bool = False

    def denial(self, feature: str, version: Version) -> Denial | None:
        """Return why the node denies a feature. The default applies only if the version states its minor release."""
        key = PERMIT + feature
        if self.values.get(key) == "false" and version.at_least(*_DEPRECATED_SINCE[feature]):
            reason = phrase("denied-by-setting", key=key)
        elif key not in self.values and version.numbers >= _DENIED_SINCE:
            reason = phrase("denied-by-default")
        else:
            return None
        advice = f"{_REPLACEMENTS[feature]}; or set `{key} = true` on every node"
        return Denial(reason, advice, "" if self.is_exhaustive else "a setting that was not read permits the feature")

"""Describes the queues, topics and buses of a deployment and the grants on them, for ``momlint diff``.

A role's own policies give it a set of resources. A resource policy gives each principal a set of *sources*: the values
of ``aws:SourceArn`` for which it may act. Other conditions are compared as they are written.
"""

from __future__ import annotations

import json
import re
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from itertools import product
from typing import Any, Final

from momlint.model.network.broker import Broker
from momlint.model.network.declared_facts import (
    EVERYONE,
    Ability,
    DeclaredStore,
    Fact,
    NameRule,
    NameRules,
    UnknownFacts,
)
from momlint.model.network.network import Network
from momlint.readers.products.aws.arns import (
    ACCOUNT,
    REGION,
    account_of,
    arn_matches,
    arn_of,
    kind_of,
    matches,
    name_in,
)
from momlint.readers.products.aws.model import AwsStack, Entity, Kind, is_unknown
from momlint.readers.products.aws.network import AwsSettings

#: The IAM actions that move messages, by the kind of their resource and their name in reports.
_ACTIONS: Final[dict[Kind, dict[str, str]]] = {
    "queue": {"read": "sqs:receivemessage", "write": "sqs:sendmessage", "delete from": "sqs:deletemessage"},
    "topic": {"subscribe to": "sns:subscribe", "write": "sns:publish"},
    "bus": {"write": "events:putevents"},
}
_SERVICE: Final = re.compile(r"arn:[^:]*:([a-z0-9-]+):")
_SOURCE_OPERATORS: Final = ("ArnEquals", "ArnLike", "StringEquals", "StringLike")


def facts(brokers: Sequence[Broker], _network: Network) -> Iterator[Fact]:
    """Yield the facts of each deployment."""
    for broker in brokers:
        stack = broker.settings_as(AwsSettings).stack
        for entity in stack.entities:
            if entity.kind in _ACTIONS and not entity.is_external:
                yield DeclaredStore("", entity.kind, _name(entity), entity.label.location)
            if entity.kind in _ACTIONS or entity.kind == "role":
                yield from _grants(entity, stack.part(entity))


def _grants(entity: Entity, stack: AwsStack) -> Iterator[Fact]:
    rules: dict[Ability, list[NameRule]] = defaultdict(list)
    for policy in entity.policies:
        location = policy.at.location
        for statement in policy.statements:
            if _is_evaluated(statement):
                for ability, pattern in _granted(entity, statement, stack):
                    rules[ability].append(NameRule(pattern, location, denies=statement["Effect"] == "Deny"))
            else:
                holder = _name(entity) if entity.kind == "role" else None
                text = json.dumps(statement, sort_keys=True, default=str) if isinstance(statement, Mapping) else ""
                yield UnknownFacts("", "right", location, text, holder)
    for ability, own in rules.items():
        plain = ability._replace(conditions=())
        general = plain._replace(holder=EVERYONE)
        applying = sorted([*own, *rules.get(plain, ()), *rules.get(general, ())], key=lambda rule: not rule.denies)
        yield NameRules(ability, "kafka", tuple(applying), plain if ability.conditions else general)


def _is_evaluated(statement: Any) -> bool:
    if not isinstance(statement, Mapping) or statement.get("Effect") not in ("Allow", "Deny"):
        return False
    if "NotPrincipal" in statement or "NotResource" in statement:
        return False
    conditions = statement.get("Condition", {})
    if not isinstance(conditions, Mapping) or not all(isinstance(tests, Mapping) for tests in conditions.values()):
        return False
    return not any("${" in action for action in _strings(statement.get("Action", statement.get("NotAction", "${}"))))


def _granted(entity: Entity, statement: Mapping[str, Any], stack: AwsStack) -> Iterator[tuple[Ability, str]]:
    """Yield each ability that a statement allows or denies, with a pattern of its names."""
    resources = _strings(statement.get("Resource", "*"))
    sources, conditions = _conditions(statement)
    if entity.kind == "role":
        for kind in _ACTIONS:
            names = [name for resource in resources if (name := _resource_name(kind, resource, stack))]
            for action in _actions(statement, kind):
                ability = Ability("", "role", _name(entity), action, kind, conditions=conditions)
                yield from ((ability, name) for name in names)
    elif any(arn_matches(resource, entity.arn) is not False for resource in resources):
        for stated, source in product(_principals(statement), sources):
            # Only the service that owns a source can state it.
            service = _SERVICE.match(source) if stated == EVERYONE else None
            principal = f"{service[1]}.amazonaws.com" if service else stated
            for action in _actions(statement, entity.kind):
                ability = Ability("", "principal", principal, action, "source", entity.kind, _name(entity), conditions)
                yield ability, _short(source)


def _actions(statement: Mapping[str, Any], kind: Kind) -> Iterator[str]:
    patterns = _strings(statement.get("Action", statement.get("NotAction")))
    for action, name in _ACTIONS[kind].items():
        if any(matches(pattern.lower(), name) for pattern in patterns) == ("Action" in statement):
            yield action


def _principals(statement: Mapping[str, Any]) -> Iterator[str]:
    stated = statement.get("Principal", [])
    groups = stated.values() if isinstance(stated, Mapping) else [stated]
    for name in (name for group in groups for name in _strings(group)):
        yield account_of(name) if name.endswith(":root") else _short(name)


def _conditions(statement: Mapping[str, Any]) -> tuple[list[str], tuple[tuple[str, str], ...]]:
    """Return the sources that a statement names, and its other conditions."""
    sources, others = ["*"], []
    for operator, tests in statement.get("Condition", {}).items():
        for key, stated in tests.items():
            values = sorted(set(_strings(stated)))
            is_literal_star = operator == "StringEquals" and any("*" in value for value in values)
            if key.lower() == "aws:sourcearn" and operator in _SOURCE_OPERATORS and not is_literal_star:
                sources = values
            else:
                others.append((f"under a condition on `{key.lower()}`", f"{operator} {values}".lower()))
    return sources, tuple(sorted(others))


def _resource_name(kind: Kind, resource: str, stack: AwsStack) -> str:
    """Return the glob for the names of a kind that an ARN matches, or an empty string if there are none."""
    if resource == "*" or is_unknown(resource):
        return resource
    if kind_of(resource, (kind,)) is None:
        return "*" if resource.endswith("*") and matches(resource, arn_of(kind, "*", stack.account)) else ""
    account = account_of(resource)
    is_own = account in ("*", stack.account) or "${" in account
    return _short(name_in(kind, resource) if is_own else resource)


def _name(entity: Entity) -> str:
    return _short(entity.name or entity.label.value)


def _short(text: str) -> str:
    """Omit the deployment's own region and account from an ARN, and the marks around a generated name."""
    for part in (REGION, ACCOUNT, "«", "»"):
        text = text.replace(part, "")
    return text.lstrip("/")


def _strings(stated: Any) -> list[str]:
    return [*map(str, stated)] if isinstance(stated, list) else [str(stated)]

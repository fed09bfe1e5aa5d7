"""Evaluates the ``Condition`` element of an IAM policy statement for one request.

`holds` is the entry point. `_key` describes the value that a request has for a condition key such as ``aws:SourceArn``,
and `_condition` applies the operator to it. The verdict is None (unknown) for a key or operator that is not modelled.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping
from typing import Any, Literal, NamedTuple

from momlint.readers.formats.guards import Guard
from momlint.readers.formats.verdicts import Verdict, all_of, any_of, negated
from momlint.readers.products.aws.arns import account_of, arn_matches, matches, same_account
from momlint.readers.products.aws.model import AwsService, Entity

EVENTS = "events.amazonaws.com"
#: The actions and keys for which reports on EventBridge contradict each other.
_DISPUTED = (("sns:Publish", "aws:sourcearn"), ("lambda:InvokeFunction", "aws:sourceaccount"))
#: The modelled operators, such as ``Bool``, ``ArnLike`` or ``ForAnyValue:StringNotEqualsIgnoreCaseIfExists``.
_OPERATOR = re.compile(
    r"(?:(?P<quantifier>ForAnyValue|ForAllValues):)?"
    r"(?:Bool|(?P<type>Arn|String)(?P<negation>Not)?(?P<comparison>Equals|Like)(?P<ignore_case>IgnoreCase)?)"
    r"(?P<if_exists>IfExists)?"
)
#: A service principal belongs to no organisation, and calls from no VPC.
_NOT_OF_SERVICES = ("aws:principalorgid", "aws:principalorgpaths", "aws:sourcevpc", "aws:sourcevpce")
#: The region in a host name or service principal.
REGION_LABEL = re.compile(r"\.(?:\$\{[^{}]*\}|[a-z]{2}(?:-[a-z]+)+-\d+)(?=\.amazonaws\.)")


class IamRequest(NamedTuple):
    """A call by a `service` that acts for the ARN `source`, or by the role with the ARN `role`.

    A statement must name `principal`. It is empty for a role's own policies, whose statements name none.
    """

    principal: str
    action: str
    resource: str
    account: str
    service: AwsService | None = None
    source: str = ""
    role: str = ""
    #: The queue or topic for which a key is used.
    encrypted: Entity | None = None
    #: The condition under which the link exists.
    guard: Guard = True


class _Key(NamedTuple):
    """Whether a request has a condition key, and the key's value. An empty value differs from every stated one."""

    is_set: Verdict
    type: Literal["text", "arn", "account", "host"] = "text"
    value: str = "${value}"
    #: Another value that it may have instead.
    alternative: str = ""


_ABSENT, _UNKNOWN = _Key(is_set=False), _Key(None)


def any_string(test: Callable[[str], Verdict], stated: Any) -> Verdict:
    """Return whether `test` accepts a string, or one of the strings in a list."""
    items = stated if isinstance(stated, list) else [stated]
    return any_of(None if isinstance(item, list | Mapping) else test(str(item)) for item in items)


def holds(conditions: Any, request: IamRequest) -> Verdict:
    """Return whether a request meets all the conditions of a statement."""
    if not isinstance(conditions, Mapping) or not all(isinstance(keys, Mapping) for keys in conditions.values()):
        return None
    return all_of(
        _condition(operator, _key(name.lower(), request), values)
        for operator, keys in conditions.items()
        for name, values in keys.items()
    )


def _condition(operator: str, key: _Key, values: Any) -> Verdict:
    """Apply an operator such as ``ArnLike`` to a key and the values that the policy lists."""
    if key == _UNKNOWN:
        return None
    if operator == "Null" and key.is_set is not None:
        return any_string(lambda value: matches(value.lower(), str(not key.is_set).lower()), values)
    parts = _OPERATOR.fullmatch(operator)
    if not parts:
        return None
    if parts["quantifier"]:
        if_absent = parts["quantifier"] == "ForAllValues" or bool(parts["if_exists"])
    else:
        if_absent = bool(parts["negation"] or parts["if_exists"])
    if key.is_set is False:
        return if_absent
    if_present = any_string(lambda value: _has_value(key, value, parts), values)
    if parts["negation"]:
        if_present = negated(if_present)
    return if_present if key.is_set or if_present == if_absent else None


def _has_value(key: _Key, stated: str, operator: re.Match[str]) -> Verdict:
    """Return whether a key matches one value in the policy. The operator's negation is ignored."""
    actual = key.value
    if not actual:
        return False
    if operator["ignore_case"] or not operator["type"]:
        stated, actual = stated.lower(), actual.lower()
    if operator["type"] == "String" and operator["comparison"] == "Equals" and {"*", "?"}.intersection(stated):
        return False
    match key.type:
        case "account":
            return same_account(stated, actual)
        case "arn":
            return arn_matches(stated, actual)
        case "host":
            host = REGION_LABEL.sub(".region", stated)
            return None if host == key.alternative else matches(host, actual)
    return matches(stated, actual)


def _key(name: str, request: IamRequest) -> _Key:
    """Describe the condition key `name`, which is in lower case, for a request."""
    if name == "aws:securetransport":
        return _Key(is_set=True, value="true")
    if name == "aws:principalisawsservice":
        return _Key(is_set=True, value=str(request.service is not None).lower())
    if request.encrypted and name.startswith("kms:") and name != "kms:calleraccount":
        return _key_of_encryption(name, request.encrypted, request.service)
    if request.service:
        return _key_of_service(name, request.service, request)
    return _key_of_role(name, request)


def _key_of_encryption(name: str, encrypted: Entity, sender: AwsService | None) -> _Key:
    """Describe a key of the call that SNS or SQS makes to KMS on behalf of the sender."""
    is_topic = encrypted.kind == "topic"
    if name == "kms:viaservice":
        # Only some services' guides confirm that the key does not name the sender.
        sender_host = sender.principal.replace(".amazonaws.", ".region.amazonaws.") if sender else ""
        return _Key(
            is_set=True,
            type="host",
            value=f"{'sns' if is_topic else 'sqs'}.region.amazonaws.com",
            alternative=sender_host,
        )
    if name == f"kms:encryptioncontext:{'aws:sns:topicarn' if is_topic else 'aws:sqs:arn'}":
        return _Key(is_set=True, type="arn", value=encrypted.arn)
    return _UNKNOWN


def _key_of_service(name: str, service: AwsService, request: IamRequest) -> _Key:
    source = request.source
    account = request.account if source.startswith("arn:aws:s3:") else account_of(source) or "${source}"
    match name:
        case "aws:sourcearn":
            return _Key(_sets_source(name, service, request), "arn", source)
        case "aws:sourceaccount":
            return _Key(_sets_source(name, service, request), "account", account)
        case "aws:sourceorgid":
            # As with accounts, an unset variable stands for the deployment's own organisation.
            return _Key(_sets_source("aws:sourceaccount", service, request), "account", "${organisation}")
        case "aws:sourceowner":
            return _Key(service.sets_owner, "account", account)
        case "aws:principalservicename" if not service.synonyms:
            return _Key(is_set=True, value=service.principal)
        case "kms:calleraccount":
            # This condition is what makes AWS's managed keys refuse every service.
            return _Key(is_set=True, value="")
    return _ABSENT if name in _NOT_OF_SERVICES else _UNKNOWN


def _sets_source(name: str, service: AwsService, request: IamRequest) -> Verdict:
    """Return whether a service supplies a key about its source, or None if AWS's guides do not settle it."""
    if service.principal != EVENTS:
        return service.sets_source
    if request.encrypted:
        return request.encrypted.kind != "topic"
    return None if (request.action, name) in _DISPUTED else True


def _key_of_role(name: str, request: IamRequest) -> _Key:
    match name:
        case "aws:principalarn":
            return _Key(is_set=True, type="arn", value=request.role)
        case "aws:principalaccount" | "kms:calleraccount":
            return _Key(is_set=True, type="account", value=account_of(request.role) or request.account)
        case "aws:principalorgid":
            return _Key(is_set=True, type="account", value="${organisation}")
        case "aws:resourceaccount":
            return _Key(is_set=True, type="account", value=account_of(request.resource) or request.account)
        case "aws:principalservicename":
            return _ABSENT
    return _UNKNOWN

"""Evaluates IAM policy statements for one request. What it does not model gives an unknown verdict (None).

`decide` is the entry point, and `condition_holds` evaluates the ``Condition`` element of one statement. There, `_key`
describes the value that a request has for a condition key such as ``aws:SourceArn``, and `_condition` applies the
operator to it.

`managed_statement` knows the common AWS managed policies of senders' roles by name.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Callable, Iterable, Mapping, Sequence
from functools import cached_property, partial
from typing import Any, Literal, NamedTuple

from momlint.readers.formats.conditions import Guard, Verdict, all_of, any_of, both, is_possible, negated
from momlint.readers.products.aws.arns import account_of, arn_matches, exact_resource, matches, same_account
from momlint.readers.products.aws.existence import ConditionalStatement
from momlint.readers.products.aws.model import ANY_GRANT, UNKNOWN_STATEMENT, AwsService, Entity, Statement, is_unknown

#: CloudWatch Logs is the one sender that also accepts a principal with a region.
LOGS = "logs.amazonaws.com"
_KEYS = frozenset(
    {"Sid", "Effect", "Principal", "NotPrincipal", "Action", "NotAction", "Resource", "NotResource", "Condition"}
)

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

_OWN_POLICIES = ":iam::aws:policy/"
#: What each policy allows on every resource, among the actions that a link needs.
_ACTIONS: dict[str, tuple[str, ...]] = {
    "AdministratorAccess": ("*",),
    "AmazonDynamoDBFullAccess": (),
    "AmazonDynamoDBReadOnlyAccess": (),
    "AmazonEventBridgeFullAccess": ("events:PutEvents",),
    "AmazonS3FullAccess": (),
    "AmazonS3ReadOnlyAccess": (),
    "AmazonSESFullAccess": (),
    "AmazonSNSFullAccess": ("sns:Publish",),
    "AmazonSQSFullAccess": ("sqs:*",),
    "AmazonSSMReadOnlyAccess": (),
    "AutoScalingNotificationAccessRole": ("sqs:SendMessage", "sns:Publish"),
    "AWSCodeDeployRole": ("sns:Publish",),
    "AWSCodeDeployRoleForECS": ("sns:Publish", "lambda:InvokeFunction"),
    "AWSLambda_FullAccess": ("lambda:InvokeFunction",),
    "AWSLambdaBasicExecutionRole": (),
    "AWSLambdaDynamoDBExecutionRole": (),
    "AWSLambdaENIManagementAccess": (),
    "AWSLambdaExecute": (),
    "AWSLambdaKinesisExecutionRole": (),
    "AWSLambdaRole": ("lambda:InvokeFunction",),
    "AWSLambdaSQSQueueExecutionRole": ("sqs:ReceiveMessage", "sqs:DeleteMessage", "sqs:GetQueueAttributes"),
    "AWSLambdaVPCAccessExecutionRole": (),
    "AWSXRayDaemonWriteAccess": (),
    "AWSXrayWriteOnlyAccess": (),
    "CloudWatchEventsFullAccess": ("events:PutEvents",),
    "CloudWatchFullAccess": ("sns:Publish",),
    "CloudWatchLambdaInsightsExecutionRolePolicy": (),
    "CloudWatchLogsFullAccess": (),
}


def decide(statements: Iterable[Statement], request: IamRequest) -> PolicyDecision:
    """Evaluate statements. One that is unknown as a whole may allow or deny anything."""
    allows, denies = [], []
    if isinstance(statements, Statements):
        statements = statements.about(request.source)
    for statement in statements:
        if isinstance(statement, ConditionalStatement):
            decision = _agreement(statement, request)
            allows.append(decision.allows)
            denies.append(decision.denies)
            continue
        is_read = isinstance(statement, Mapping) and _KEYS.issuperset(statement)
        effect = str(statement.get("Effect")) if is_read else "${}"
        applies = _applies(statement, request) if is_read else None
        allows.append(all_of((applies, matches(effect, "Allow", wildcards=False))))
        denies.append(all_of((applies, matches(effect, "Deny", wildcards=False))))
    return PolicyDecision(any_of(allows), any_of(denies))


class PolicyDecision(NamedTuple):
    """Whether some statement allows a request, and whether one denies it."""

    allows: Verdict
    denies: Verdict

    @property
    def verdict(self) -> Verdict:
        """Return whether the request succeeds."""
        return all_of((self.allows, negated(self.denies)))


class Statements(tuple[Statement, ...]):
    """The statements of a document, indexed by source ARN so that a policy with many senders is searched quickly."""

    def about(self, source: str) -> Iterable[Statement]:
        """Return the statements that may apply to a request for `source`."""
        name = exact_resource(source)
        return (*self._by_source[""], *self._by_source[name]) if name else self

    @cached_property
    def _by_source(self) -> dict[str, list[Statement]]:
        by_source = defaultdict(list)
        for statement in self:
            match statement:
                case {"Condition": {"ArnEquals": {"aws:SourceArn": arns}} | {"ArnLike": {"aws:SourceArn": arns}}}:
                    names = {*map(exact_resource, arns if isinstance(arns, list) else [arns])}
                case _:
                    names = {""}
            for name in names:
                by_source[name].append(statement)
        return by_source


def _agreement(branches: ConditionalStatement, request: IamRequest) -> PolicyDecision:
    """Return what holds in every case that can occur with the link."""
    summary = decide(branches.summary, request)
    cases = (case for case in branches.cases if is_possible(case[0], request.guard))
    decisions = [decide(statements, request._replace(guard=both(guard, request.guard))) for guard, statements in cases]
    allows = agreed([decision.allows for decision in decisions]) if summary.allows is None else summary.allows
    denies = agreed([decision.denies for decision in decisions]) if summary.denies is None else summary.denies
    return PolicyDecision(allows, denies)


def agreed(verdicts: Sequence[Verdict]) -> Verdict:
    """Return the common verdict, or None if the verdicts differ."""
    return verdicts[0] if len({*verdicts}) == 1 else None


def fault_in(statement: Statement) -> str:
    """Return the element that a statement lacks or gets wrong, or an empty string."""
    if not isinstance(statement, Mapping) or any("${" in key or key.startswith("Fn::") for key in statement):
        return ""
    if statement.get("Effect") not in ("Allow", "Deny") and "${" not in str(statement.get("Effect")):
        return "Effect"
    if not {"Action", "NotAction"}.intersection(statement):
        return "Action"
    return next((key for key in statement if key not in _KEYS), "")


def _applies(statement: Mapping[str, Any], request: IamRequest) -> Verdict:
    """Return whether a statement's action, resource, principal and conditions all match a request."""

    def element(name: str, test: Callable[[Any], Verdict], otherwise: Verdict) -> Verdict:
        """Test an element such as ``Action``, or else its negation ``NotAction``."""
        if name in statement:
            return test(statement[name])
        return negated(test(statement[f"Not{name}"])) if f"Not{name}" in statement else otherwise

    action = element("Action", partial(any_string, lambda name: matches(name.lower(), request.action.lower())), None)
    if action is False:
        return False
    # A trust policy has no resource. It is unknown what a missing one means in another policy.
    is_resource = partial(any_string, lambda arn: arn_matches(arn, request.resource))
    resource = element("Resource", is_resource, None if request.resource else True)
    principal = element("Principal", partial(_is_principal, request), None if request.principal else True)
    return all_of((action, resource, principal, condition_holds(statement.get("Condition", {}), request)))


def _is_principal(request: IamRequest, stated: Any) -> Verdict:
    if not isinstance(stated, Mapping):
        return True if stated == "*" else None
    tests = {"Service": _is_service, "AWS": _is_identity}
    return any_of(any_string(partial(tests[kind], request), names) for kind, names in stated.items() if kind in tests)


def _is_service(request: IamRequest, name: str) -> Verdict:
    service, name = request.service, name.lower()
    if service is None:
        return False
    if name == service.principal:
        return True
    general = REGION_LABEL.sub("", name).removesuffix(".cn")
    if general == service.principal:
        return general == LOGS or None
    return None if general in service.synonyms else matches(name, service.principal)


def _is_identity(request: IamRequest, name: str) -> Verdict:
    """Return whether a name under ``Principal.AWS`` covers the caller."""
    if name == "*":
        return True
    is_account = name == request.account or name.startswith("${account")
    if is_unknown(name) and not is_account and not name.endswith((".arn}", ".Arn}")):
        return None
    if request.service:
        return False  # A grant to an account does not cover the services that act for it.
    is_arn = name.startswith("arn:") or name.endswith("rn}")
    return arn_matches(name if is_arn else f"arn:aws:iam::{name}:root", request.principal)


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


def condition_holds(conditions: Any, request: IamRequest) -> Verdict:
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


def managed_statement(arn: str) -> Statement:
    """Return a statement for a policy that is declared elsewhere. One of AWS's own is taken to deny nothing."""
    if _OWN_POLICIES not in arn:
        return UNKNOWN_STATEMENT
    actions = _ACTIONS.get(arn.rpartition("/")[2])
    if actions is None:
        return ANY_GRANT
    return {"Effect": "Allow", "Action": [*actions], "Resource": "*"}

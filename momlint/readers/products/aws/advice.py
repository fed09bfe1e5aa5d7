"""Writes the help text for a link that a policy refuses: the narrowest grant that would admit it.

`advice_for` is the entry point. The grant is first built as plain dictionaries, with a `_Reference` for each ARN.
`_lines_of` then prints it in the language of the deployment: Terraform, YAML or JSON.
"""

from __future__ import annotations

import json
import re
from collections.abc import Iterator, Mapping, Sequence
from typing import Any, NamedTuple

from momlint.readers.products.aws.model import AwsLink, Entity, IamPolicy, Language
from momlint.readers.products.aws.permissions import (
    ACTIONS,
    ASSUME_ROLE,
    KEY_ACTIONS,
    MANAGED_KEY,
    Check,
    need_of,
    needs_service_grant,
    role_of,
    service_of,
)
from momlint.readers.products.aws.policies import EVENTS
from momlint.readers.products.aws.symbols import reference_in

#: Matches ``module.shop.aws_sqs_queue.orders.eu``. The module is ``module.shop.`` and the instance key is ``eu``.
_TERRAFORM_ADDRESS = re.compile(r"(?P<module>module\..*?\.)?(?P<resource>aws_\w+\.[\w-]+)(?:\.(?P<key>.+))?")
#: The key of a resource with an unknown number of instances, in its own policy and in the policy of another.
_OWN_KEYS = {"count": "count.index", "for_each": "each.key"}
_OTHER_KEYS = {"count": "0", "for_each": "<the key>"}
#: Every refused link repeats the advice, so a policy for more senders shows only the statement of that link.
_MAX_STATEMENTS = 10
#: More senders are not compared, even if they need the same statement, because each link would repeat that work.
_MAX_SENDERS = 50
#: An output of a remote module, or the start that the outputs of one of its resources share.
_MODULE_MEMBER = re.compile(r"module\.[\w-]+\.\w+")
#: A module from which no reference reaches an entity.
_OTHER_MODULE = "other"


class _Reference(NamedTuple):
    """An attribute of `entity`, as written in a resource next to `beside`. The attribute ``owner`` is the account."""

    entity: Entity
    beside: Entity
    attribute: str = "arn"


def advice_for(link: AwsLink, check: Check, incoming: Sequence[AwsLink], language: Language) -> str:
    """Return the help for a refusal. `incoming` are all the links to the same target."""
    remedy = _remedy(link, check, incoming, language)
    doubt = "" if check.is_certain else _doubt(link, check.holder)
    # The doubt comes first, because a remedy may end with code.
    return f"unless {doubt}, {remedy}" if doubt else remedy


def _doubt(link: AwsLink, holder: Entity) -> str:
    """Return what may give a missing grant, as a clause."""
    if holder.unread_grant:
        return holder.unread_grant
    if holder.opening:
        return f"another policy replaces this one ({holder.opening[1]})"
    receiver = holder.receiver or need_of(link).resource.receiver
    return f"`{receiver}` gives the grant" if receiver else ""


def _remedy(link: AwsLink, check: Check, incoming: Sequence[AwsLink], language: Language) -> str:
    """Return the change that makes a failed check pass. That is usually a statement, policy or permission to add."""
    holder = check.holder
    if check.part == "deny":
        return "narrow the `Deny` statement, so that it leaves out this sender"
    if holder.name.startswith(MANAGED_KEY):
        alternative = ", or use SQS-managed encryption instead of a key" if link.target.kind == "queue" else ""
        grant = f"{' and '.join(KEY_ACTIONS)} to {service_of(link)}"
        return f"use a customer managed key whose policy allows {grant}{alternative}"
    if holder.kind == "function":
        return _block("add this permission", _permission(link, language))
    if not holder.policies and holder.kind in ("queue", "topic"):
        # One policy must serve all senders, because it replaces any other, and a topic's default policy too.
        return _first_policy(link, check, incoming, language)
    policy, owner = _policy_to_extend(check)
    statement = _statement(link, check)
    is_document = policy is not None and policy.is_document
    lines = _document_statement(statement) if is_document else _lines_of([statement], language, bare=True)
    return _block(f"add this statement to {owner}", lines)


def _first_policy(link: AwsLink, check: Check, incoming: Sequence[AwsLink], language: Language) -> str:
    """Return the advice for a queue or topic without a policy: a new policy with a statement for each sender."""
    statements = {}
    for other in filter(needs_service_grant, incoming):
        grant = _statement(other, check)
        statements[repr(grant)] = grant
        if len(statements) > _MAX_STATEMENTS or len(incoming) > _MAX_SENDERS:
            lead = f"add this policy, and extend it to all the other senders of `{check.holder.title}`"
            return _block(lead, _policy(check.holder, [_statement(link, check)], language))
    return _block("add this policy", _policy(check.holder, [*statements.values()], language))


def _policy_to_extend(check: Check) -> tuple[IamPolicy | None, str]:
    """Return the policy that should get a statement, if there is one, and its description."""
    holder = check.holder
    if check.part == "trust":
        return holder.trust, f"the trust policy of `{holder.title}`"
    if check.part == "boundary":
        return holder.boundary, f"the permissions boundary of `{holder.title}`, which other roles may share"
    policy = holder.policies[-1] if holder.policies else None
    if holder.kind == "role":
        return policy, f"a policy of `{holder.title}`"
    if policy is None and holder.kind == "key":
        return None, f"a policy of `{holder.title}`, which must also keep the account's own access"
    return policy, f"the policy of `{holder.title}`"


def _block(advice: str, lines: Iterator[str]) -> str:
    return "\n".join((f"{advice}:", *lines))


def _statement(link: AwsLink, check: Check) -> dict[str, Any]:
    """Return the policy statement that would make a failed check pass."""
    holder, need = check.holder, need_of(link)
    if check.part == "trust":
        return {"Effect": "Allow", "Principal": {"Service": service_of(link)}, "Action": ASSUME_ROLE}
    actions, resource = need.actions, need.resource
    if check.part == "key" and resource.key:
        actions, resource = need.key_actions, resource.key[0]
    action = actions[0] if len(actions) == 1 else [*actions]
    if holder.kind == "role":
        return {"Effect": "Allow", "Action": action, "Resource": _Reference(resource, holder)}
    statement: dict[str, Any] = {"Effect": "Allow", "Principal": _principal(link, holder), "Action": action}
    if holder.kind == "key":
        # A source condition in a key's policy would create a dependency cycle between the resources.
        return statement | {"Resource": "*"}
    statement["Resource"] = _Reference(resource, holder)
    if condition := _source_condition(link, holder):
        statement["Condition"] = condition
    return statement


def _principal(link: AwsLink, holder: Entity) -> dict[str, Any]:
    role, service = role_of(link), {"Service": service_of(link)}
    if role is None:
        return service
    # It is unknown whether EventBridge or its role uses a key.
    is_both = holder.kind == "key" and service_of(link) == EVENTS
    return {"AWS": _Reference(role, holder)} | (service if is_both else {})


def _source_condition(link: AwsLink, holder: Entity) -> dict[str, Any]:
    """Return the condition that keeps other accounts from sending through the service, if the service supports one."""
    sender = link.sender
    if sender is None or role_of(link) or (sender.kind, link.target.kind) == ("rule", "topic"):
        return {}
    if sender.service is None:
        return {"ArnEquals": {"aws:SourceArn": _Reference(sender, holder)}}
    if sender.service.sets_source:
        return {"StringEquals": {"aws:SourceAccount": _Reference(holder, holder, "owner")}}
    return {}


def _policy(holder: Entity, statements: list[dict[str, Any]], language: Language) -> Iterator[str]:
    """Yield the lines of a resource that attaches a policy to a queue or topic."""
    document = {"Version": "2012-10-17", "Statement": statements}
    is_queue, itself = holder.kind == "queue", _Reference(holder, holder, "id")
    if language != "terraform":
        type_, key = ("AWS::SQS::QueuePolicy", "Queues") if is_queue else ("AWS::SNS::TopicPolicy", "Topics")
        resource = {"Type": type_, "Properties": {key: [itself], "PolicyDocument": document}}
        yield from _lines_of({f"{_logical_id(holder)}Policy": resource}, language, bare=True)
        return
    yield f'resource "{"aws_sqs_queue" if is_queue else "aws_sns_topic"}_policy" "{_identifier(holder)}" {{'
    yield from _repetition(holder)
    yield f"  {'queue_url' if is_queue else 'arn'} = {_scalar(itself, language)}"
    yield "  policy = jsonencode({"
    yield from (f"    {line}" for line in _lines_of(document, language, bare=True))
    yield from ("  })", "}")


def _permission(link: AwsLink, language: Language) -> Iterator[str]:
    """Yield the lines of a Lambda permission for the link's sender."""
    function, sender = link.target, link.sender
    assert sender is not None
    values = (ACTIONS["function"], _Reference(function, function), service_of(link), _Reference(sender, function))
    if language != "terraform":
        properties = dict(zip(("Action", "FunctionName", "Principal", "SourceArn"), values, strict=True))
        name = re.sub(r"[\W_]", "", f"{_logical_id(function)}{sender.label.value}Permission")
        yield from _lines_of({name: {"Type": "AWS::Lambda::Permission", "Properties": properties}}, language, bare=True)
        return
    yield f'resource "aws_lambda_permission" "{_identifier(function)}_{_identifier(sender)}" {{'
    yield from _repetition(function)
    arguments = dict(zip(("action", "function_name", "principal", "source_arn"), values, strict=True))
    yield from (f"  {line}" for line in _lines_of(arguments, language, bare=True))
    yield "}"


def _document_statement(statement: Mapping[str, Any]) -> Iterator[str]:
    """Write a ``statement`` block of an ``aws_iam_policy_document``."""

    def listed(value: Any) -> str:
        return _scalar(value if isinstance(value, list) else [value], "terraform")

    yield from ("statement {", f"  actions = {listed(statement['Action'])}")
    if "Resource" in statement:
        yield f"  resources = {listed(statement['Resource'])}"
    for type_, name in statement.get("Principal", {}).items():
        yield from ("  principals {", f'    type = "{type_}"', f"    identifiers = {listed(name)}", "  }")
    for test, keys in statement.get("Condition", {}).items():
        for key, value in keys.items():
            yield from ("  condition {", f'    test = "{test}"', f'    variable = "{key}"')
            yield from (f"    values = {listed(value)}", "  }")
    yield "}"


def _lines_of(value: Any, language: Language, *, bare: bool = False) -> Iterator[str]:
    """Yield the lines of a mapping, or of a list of mappings. `bare` omits the outer brackets."""
    is_yaml, lines = language == "yaml", []
    entries = value.items() if isinstance(value, dict) else [(None, item) for item in value]
    for number, (key, item) in enumerate(entries, 1):
        if key is not None and _is_short(item):
            inner = [f"{_key(key, language)} {_scalar(item, language)}"]
        elif is_yaml:
            first, *rest = _lines_of(item, language)
            inner = [f"- {first}"] if key is None else [_key(key, language), f"  {first}"]
            inner += (f"  {line}" for line in rest)
        else:
            first, *rest = _lines_of(item, language)
            inner = [first if key is None else f"{_key(key, language)} {first}", *rest]
        has_comma = number < len(value) and (language == "json" or (language == "terraform" and key is None))
        if has_comma:
            inner[-1] += ","
        lines += inner
    if is_yaml or bare:
        yield from lines
    else:
        opening, closing = "{}" if isinstance(value, dict) else "[]"
        yield from (opening, *(f"  {line}" for line in lines), closing)


def _is_short(value: Any) -> bool:
    """Return whether a value fits on one line."""
    if isinstance(value, dict):
        return all(isinstance(item, str) for item in value.values())
    if isinstance(value, list):
        return all(isinstance(item, str | _Reference) for item in value)
    return True


def _key(key: str, language: Language) -> str:
    if language == "terraform":
        return f"{key if key.isidentifier() else json.dumps(key)} ="
    return f"{key if language == 'yaml' else json.dumps(key)}:"


def _scalar(value: Any, language: Language) -> str:
    """Return a value as text on one line."""
    if isinstance(value, _Reference):
        return _terraform_reference(value) if language == "terraform" else _template_reference(value, language)
    if isinstance(value, dict):
        members = (f"{_key(key, language)} {_scalar(item, language)}" for key, item in value.items())
        return "{ " + ", ".join(members) + " }"
    if isinstance(value, list):
        return "[" + ", ".join(_scalar(item, language) for item in value) + "]"
    return json.dumps(value)


def _template_reference(reference: _Reference, language: Language) -> str:
    """Return the CloudFormation expression for a reference, or a literal if the template cannot refer to the entity."""
    entity = reference.entity
    if reference.attribute == "owner":
        return "!Ref AWS::AccountId" if language == "yaml" else json.dumps({"Ref": "AWS::AccountId"})
    is_beside = entity.label.source.file == reference.beside.label.source.file
    # A bucket waits for the grant, so a reference to it would make a cycle.
    if entity.is_external or entity.kind == "bucket" or not is_beside:
        return _literal(entity)
    id_ = _logical_id(entity)
    if entity.kind == "topic" or reference.attribute == "id" or entity.function:
        if entity.label.value.endswith(".Version"):
            id_ = entity.label.value  # SAM's logical id for a version contains a hash of the code.
        return f"!Ref {id_}" if language == "yaml" else json.dumps({"Ref": id_})
    return f"!GetAtt {id_}.Arn" if language == "yaml" else json.dumps({"Fn::GetAtt": [id_, "Arn"]})


def _logical_id(entity: Entity) -> str:
    """Return the id of an entity in its own template. In a nested stack, its address starts with the stack's id."""
    return entity.address.rpartition(".")[2]


def _terraform_reference(reference: _Reference) -> str:
    """Return the Terraform expression for a reference, or a literal if the module cannot refer to the entity."""
    address, module = _TERRAFORM_ADDRESS.fullmatch(reference.entity.address), _module_of(reference.beside)
    if reference.entity.member != reference.beside.member:
        module = _OTHER_MODULE
    if module is None and (output := _module_output(reference.entity, reference.attribute)):
        return output
    if not address or address["module"] != module:
        return '"<the id of the account>"' if reference.attribute == "owner" else _literal(reference.entity)
    expression = address["resource"]
    if address["key"] is not None:
        expression += f"[{address['key'] if address['key'].isdigit() else json.dumps(address['key'])}]"
    elif repetition := reference.entity.repeated_by:
        keys = _OWN_KEYS if reference.entity is reference.beside else _OTHER_KEYS
        expression += f"[{keys[repetition]}]"
    expression += f".{reference.attribute}"
    return f'"${{{expression}}}:*"' if reference.entity.kind == "logs" else expression


def _repetition(holder: Entity) -> Iterator[str]:
    """Yield the argument that gives a new resource one instance for each instance of an entity."""
    address = _TERRAFORM_ADDRESS.fullmatch(holder.address)
    if address and holder.repeated_by == "count":
        yield f"  count = length({address['resource']})"
    elif address and holder.repeated_by:
        yield f"  for_each = {address['resource']}"


def _module_of(entity: Entity) -> str | None:
    """Return the module in which a new resource can be declared next to an entity. None is the root module."""
    if address := _TERRAFORM_ADDRESS.fullmatch(entity.address):
        return address["module"]
    return None if _module_output(entity, "arn") else _OTHER_MODULE


def _module_output(entity: Entity, attribute: str) -> str:
    """Return the output with an entity's ARN or a queue's id, if a remote module in the root module has it."""
    if attribute == "owner":
        return ""
    if entity.is_external:
        output = reference_in(entity.arn)
        return output if attribute == "arn" and _MODULE_MEMBER.fullmatch(output) else ""
    if not _MODULE_MEMBER.fullmatch(entity.address):
        return ""
    return f"{entity.address}_{attribute if entity.kind == 'queue' else 'arn'}"


def _literal(entity: Entity) -> str:
    """Return an ARN that no reference can supply, or a gap for the user to fill."""
    is_log_group = entity.kind == "logs"
    if re.search("[$«]", entity.arn):
        return f"<the ARN of {entity.title}, ending in :*>" if is_log_group else f"<the ARN of {entity.title}>"
    return json.dumps(entity.arn.removesuffix(":*") + ":*" if is_log_group else entity.arn)


def _identifier(entity: Entity) -> str:
    return re.sub(r"[^\w-]", "_", entity.label.value)

"""Writes small Terraform modules, and returns what momlint decides about each of their links."""

from unittest import mock

from momlint.readers.products.aws import network
from tests.support.repositories import check, write

_RESULTS = {"proved": "admitted", "unchecked": "unchecked", "unknown": "unknown", "faulty": "refused"}


def resource(type_, label, *, block="resource", **arguments):
    lines = "".join(f"  {name} = {value}\n" for name, value in arguments.items())
    return f'{block} "{type_}" "{label}" {{\n{lines}}}\n'


def module(label, source, **inputs):
    lines = "".join(f"  {name} = {value}\n" for name, value in inputs.items())
    return f'module "{label}" {{\n  source = "{source}"\n{lines}}}\n'


ORDERS = resource("aws_sns_topic", "orders", name='"orders"')


def subscription(endpoint, topic="aws_sns_topic.orders.arn", protocol="sqs", name="orders", **more):
    return resource(
        "aws_sns_topic_subscription", name, topic_arn=topic, protocol=f'"{protocol}"', endpoint=endpoint, **more
    )


def grant(url, source="aws_sns_topic.orders.arn", resource_arn='"*"', service="sns"):
    """Return a queue policy that admits one source."""
    statement = (
        f'Effect = "Allow", Principal = {{ Service = "{service}.amazonaws.com" }}, Action = "sqs:SendMessage", '
        f'Resource = {resource_arn}, Condition = {{ ArnEquals = {{ "aws:SourceArn" = {source} }} }}'
    )
    policy = f"jsonencode({{ Statement = [{{ {statement} }}] }})"
    return resource("aws_sqs_queue_policy", "grant", queue_url=url, policy=policy)


def permission(function, source="aws_sns_topic.orders.arn", service="sns", **more):
    arguments = {"action": '"lambda:InvokeFunction"', "principal": f'"{service}.amazonaws.com"', **more}
    return resource("aws_lambda_permission", "grant", function_name=function, source_arn=source, **arguments)


def results(*parts):
    """Return ``admitted``, ``unchecked``, ``unknown`` or ``refused`` for each link, in the order of their lines."""
    write({"main.tf": "\n".join(parts)})
    with mock.patch.object(network, "Route", wraps=network.Route) as route:
        check()
    statuses = {(call.kwargs["id"], call.kwargs["at"]): call.kwargs["passage"].status for call in route.call_args_list}
    return [_RESULTS[statuses[key]] for key in sorted(statuses, key=lambda key: key[1].line)]

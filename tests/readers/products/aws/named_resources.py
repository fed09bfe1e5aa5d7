"""Writes a topic and queues whose deployed names differ from their ids."""

GRANT = (
    'policy = jsonencode({Statement = [{Effect = "Allow", Principal = {Service = "sns.amazonaws.com"}, '
    'Action = "sqs:SendMessage", Resource = "*"}]})'
)
TOPIC = 'resource "aws_sns_topic" "orders" {\n  name = "prod-orders"\n}\n'


def queue(label, name, settings=GRANT):
    return (
        f'resource "aws_sqs_queue" "{label}" {{\n  name = "{name}"\n  {settings}\n}}\n'
        f'resource "aws_sns_topic_subscription" "{label}" {{\n  topic_arn = aws_sns_topic.orders.arn\n'
        f'  protocol = "sqs"\n  endpoint = aws_sqs_queue.{label}.arn\n}}\n'
    )

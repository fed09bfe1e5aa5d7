"""Deployments that lose messages or that AWS refuses. Each function returns a working control unless `is_faulty`."""

from __future__ import annotations

from tests.readers.products.aws.deployments import EVENTS, S3, SNS, Deployment, Document, Ref, allow

TILL, STOCK = {"source": ["shop.till"]}, {"source": ["shop.stock"]}
CREATED = "s3:ObjectCreated:*"


def properties(deployment, ref):
    return deployment.template[ref.name]["Properties"]


def add(deployment, kind, name, **settings):
    """Add a resource with settings that are given as pairs of a CloudFormation name and a value."""
    arguments = {key: value for key, (_, value) in settings.items()}
    return deployment.add(kind, name, arguments, dict(settings.values()))


def admitting_queue(deployment, name, service, **settings):
    queue = add(deployment, "queue", name, **settings)
    deployment.policy(queue, allow(service, "sqs:SendMessage", queue))
    return queue


def fifo(deployment, kind, name, *, suffix=".fifo", is_fifo=True, deduplicates=True):
    ref = deployment.add(kind, name, {"name": name + suffix}, {f"{kind.title()}Name": name + suffix})
    for argument, key, is_set in (
        (f"fifo_{kind}", f"Fifo{kind.title()}", is_fifo),
        ("content_based_deduplication", "ContentBasedDeduplication", is_fifo and deduplicates),
    ):
        if is_set:
            deployment.terraform[f"aws_{'sns' if kind == 'topic' else 'sqs'}_{kind}", name][argument] = True
            properties(deployment, ref)[key] = True
    if kind == "queue":
        deployment.policy(ref, *(allow(service, "sqs:SendMessage", ref) for service in (EVENTS, SNS)))
    return ref


def subscribe(deployment, name, topic, protocol, endpoint, **options):
    arguments = {"topic_arn": topic, "protocol": protocol, "endpoint": endpoint, **options}
    deployment.terraform["aws_sns_topic_subscription", name] = arguments
    stated = {key.title().replace("_", ""): value for key, value in arguments.items()}
    deployment.template[name] = {"Type": "AWS::SNS::Subscription", "Properties": stated}


def add_target(deployment, rule, id_, queue):
    deployment.terraform["aws_cloudwatch_event_target", queue.name] = {"rule": rule.id, "target_id": id_, "arn": queue}
    properties(deployment, rule).setdefault("Targets", []).append({"Id": id_, "Arn": queue})


def notify(deployment, resource, bucket, queue, prefix="", suffix="", event=CREATED):
    """Add a notification to the Terraform resource of that name, and to the bucket in the template."""
    affixes = {name: value for name, value in (("prefix", prefix), ("suffix", suffix)) if value}
    arguments = deployment.terraform.setdefault(("aws_s3_bucket_notification", resource), {"bucket": bucket.id})
    filters = {f"filter_{name}": value for name, value in affixes.items()}
    arguments.setdefault("queue", []).append({"queue_arn": queue, "events": [event], **filters})
    entry = {"Event": event, "Queue": queue}
    if affixes:
        entry["Filter"] = {"S3Key": {"Rules": [{"Name": name, "Value": value} for name, value in affixes.items()]}}
    configuration = properties(deployment, bucket).setdefault("NotificationConfiguration", {})
    configuration.setdefault("QueueConfigurations", []).append(entry)


def switch_on_events(deployment, resource, bucket):
    arguments = deployment.terraform.setdefault(("aws_s3_bucket_notification", resource), {"bucket": bucket.id})
    arguments["eventbridge"] = True
    configuration = properties(deployment, bucket).setdefault("NotificationConfiguration", {})
    configuration["EventBridgeConfiguration"] = {"EventBridgeEnabled": True}


def poll(deployment, queue, *patterns, timeout=3, **options):
    function = add(deployment, "function", "worker", timeout=("Timeout", timeout))
    arguments = {"event_source_arn": queue, "function_name": function, **options}
    stated = {key.title().replace("_", ""): value for key, value in arguments.items()}
    if patterns:
        arguments["filter_criteria"] = [{"filter": [{"pattern": Document(pattern)} for pattern in patterns]}]
        stated["FilterCriteria"] = {"Filters": [{"Pattern": Document(pattern)} for pattern in patterns]}
    deployment.terraform["aws_lambda_event_source_mapping", "poller"] = arguments
    deployment.template["poller"] = {"Type": "AWS::Lambda::EventSourceMapping", "Properties": stated}


def uploads_to(*buckets):
    names = [bucket.id if isinstance(bucket, Ref) else bucket for bucket in buckets]
    return {"source": ["aws.s3"], "detail-type": ["Object Created"], "detail": {"bucket": {"name": names}}}


# Replaced resources


def second_notification(is_faulty):
    deployment = Deployment()
    bucket = deployment.add("bucket", "uploads")
    for name in ("photos", "videos"):
        notify(deployment, name if is_faulty else "all", bucket, admitting_queue(deployment, name, S3), f"{name}/")
    return deployment


def notification_for_eventbridge(is_faulty):
    deployment = Deployment()
    bucket = deployment.add("bucket", "uploads")
    notify(deployment, "all", bucket, admitting_queue(deployment, "photos", S3))
    switch_on_events(deployment, "events" if is_faulty else "all", bucket)
    return deployment


def repeated_target_id(is_faulty):
    deployment = Deployment()
    rule = add(deployment, "rule", "paid", event_pattern=("EventPattern", Document(TILL)))
    for name in ("billing", "audit"):
        add_target(deployment, rule, "queue" if is_faulty else name, admitting_queue(deployment, name, EVENTS))
    return deployment


def repeated_rule_name(is_faulty):
    deployment = Deployment()
    for name, pattern in (("till", TILL), ("stock", STOCK)):
        deployment.rule(name, None, pattern, admitting_queue(deployment, f"from{name}", EVENTS))
        stated = "shop" if is_faulty else name
        deployment.terraform["aws_cloudwatch_event_rule", name]["name"] = stated
        deployment.template[name]["Properties"]["Name"] = stated
    return deployment


def repeated_subscription(is_faulty):
    deployment = Deployment()
    topic, queue = deployment.store("topic", "orders"), admitting_queue(deployment, "billing", SNS)
    subscriptions = [["paid"], ["refunded"]] if is_faulty else [["paid", "refunded"]]
    for kinds in subscriptions:
        subscribe(deployment, kinds[0], topic, "sqs", queue, filter_policy=Document({"kind": kinds}))
    return deployment


def second_redrive_policy(is_faulty):
    deployment = Deployment()
    first = deployment.store("queue", "failed")
    second = deployment.store("queue", "parked") if is_faulty else first
    policy = Document({"deadLetterTargetArn": first, "maxReceiveCount": 3})
    deployment.redrive(deployment.add("queue", "jobs", {"redrive_policy": policy}), second)
    return deployment


# Bucket events


def silent_bucket(is_faulty):
    deployment = Deployment()
    bucket = deployment.add("bucket", "uploads")
    deployment.rule("uploaded", None, uploads_to(bucket), admitting_queue(deployment, "scans", EVENTS))
    if not is_faulty:
        switch_on_events(deployment, "events", bucket)
    return deployment


# FIFO queues and topics


def _rule_to_fifo_queue(*, deduplicates=True, sets_group=True):
    deployment = Deployment()
    rule = deployment.rule("paid", None, TILL, fifo(deployment, "queue", "ledger", deduplicates=deduplicates))
    if sets_group:
        deployment.terraform["aws_cloudwatch_event_target", "paid"]["sqs_target"] = [{"message_group_id": "all"}]
        properties(deployment, rule)["Targets"][0]["SqsParameters"] = {"MessageGroupId": "all"}
    return deployment


def no_deduplication(is_faulty):
    return _rule_to_fifo_queue(deduplicates=not is_faulty)


def no_group_id(is_faulty):
    return _rule_to_fifo_queue(sets_group=not is_faulty)


def _fifo_subscription(topic=None, queue=None):
    deployment = Deployment()
    ends = fifo(deployment, "topic", "orders", **topic or {}), fifo(deployment, "queue", "ledger", **queue or {})
    deployment.subscribe(*ends)
    return deployment


def fifo_queue_on_standard_topic(is_faulty):
    return _fifo_subscription(topic={"is_fifo": False, "suffix": ""} if is_faulty else None)


def fifo_queue_without_suffix(is_faulty):
    return _fifo_subscription(queue={"suffix": ""} if is_faulty else None)


def fifo_topic_without_suffix(is_faulty):
    return _fifo_subscription(topic={"suffix": ""} if is_faulty else None)


def standard_queue_with_suffix(is_faulty):
    return _fifo_subscription(queue={"is_fifo": False, "suffix": ".fifo" if is_faulty else ""})


def standard_dead_letter_queue(is_faulty):
    deployment = Deployment()
    failed = deployment.store("queue", "failed") if is_faulty else fifo(deployment, "queue", "failed")
    deployment.redrive(fifo(deployment, "queue", "ledger"), failed)
    return deployment


def _function_subscription(deployment, topic, protocol="lambda", **options):
    function = deployment.add("function", "worker")
    deployment.permit(function, SNS, topic)
    subscribe(deployment, "work", topic, protocol, function, **options)
    return deployment


def function_on_fifo_topic(is_faulty):
    deployment = Deployment()
    topic = fifo(deployment, "topic", "orders") if is_faulty else deployment.store("topic", "orders")
    return _function_subscription(deployment, topic)


# Refused links


def target_on_other_bus(is_faulty):
    deployment = Deployment()
    deployment.rule("paid", deployment.add("bus", "shop"), TILL, admitting_queue(deployment, "billing", EVENTS))
    if is_faulty:
        del deployment.terraform["aws_cloudwatch_event_target", "paid"]["event_bus_name"]
    return deployment


def url_as_target(is_faulty):
    deployment = Deployment()
    queue = admitting_queue(deployment, "billing", EVENTS)
    deployment.rule("paid", None, TILL, queue.id if is_faulty else queue)
    return deployment


def url_as_endpoint(is_faulty):
    deployment = Deployment()
    queue = admitting_queue(deployment, "billing", SNS)
    subscribe(deployment, "bills", deployment.store("topic", "orders"), "sqs", queue.id if is_faulty else queue)
    return deployment


def url_as_dead_letter_queue(is_faulty):
    deployment = Deployment()
    failed = deployment.store("queue", "failed")
    deployment.redrive(deployment.store("queue", "jobs"), failed.id if is_faulty else failed)
    return deployment


def arn_as_queue_url(is_faulty):
    deployment = Deployment()
    queue = admitting_queue(deployment, "billing", SNS)
    if is_faulty:
        deployment.terraform["aws_sqs_queue_policy", "policy1"]["queue_url"] = queue
        deployment.template["policy1"]["Properties"]["Queues"] = [queue]
    deployment.subscribe(deployment.store("topic", "orders"), queue)
    return deployment


def arn_as_rule_name(is_faulty):
    deployment = Deployment()
    rule = deployment.rule("paid", None, TILL, admitting_queue(deployment, "billing", EVENTS))
    if is_faulty:
        deployment.terraform["aws_cloudwatch_event_target", "paid"]["rule"] = rule
    return deployment


def schedule_on_custom_bus(is_faulty):
    deployment = Deployment()
    bus = deployment.add("bus", "shop") if is_faulty else None
    queue = admitting_queue(deployment, "billing", EVENTS)
    deployment.rule("paid", bus, TILL, queue, schedule_expression="rate(5 minutes)")
    return deployment


def sixth_target(is_faulty):
    deployment = Deployment()
    rule = add(deployment, "rule", "paid", event_pattern=("EventPattern", Document(TILL)))
    for number in range(6 if is_faulty else 5):
        add_target(deployment, rule, f"t{number}", admitting_queue(deployment, f"copy{number}", EVENTS))
    return deployment


def overlapping_notifications(is_faulty):
    deployment = Deployment()
    bucket = deployment.add("bucket", "uploads")
    notify(deployment, "all", bucket, admitting_queue(deployment, "photos", S3), "photos/")
    notify(deployment, "all", bucket, admitting_queue(deployment, "new", S3), "photos/new/" if is_faulty else "new/")
    return deployment


def wrong_protocol(is_faulty):
    deployment = Deployment()
    return _function_subscription(deployment, deployment.store("topic", "orders"), "sqs" if is_faulty else "lambda")


def raw_delivery_to_function(is_faulty):
    deployment = Deployment()
    return _function_subscription(deployment, deployment.store("topic", "orders"), raw_message_delivery=is_faulty)


def short_visibility(is_faulty):
    deployment = Deployment()
    poll(deployment, deployment.store("queue", "jobs"), timeout=31 if is_faulty else 30)
    return deployment


def batch_without_window(is_faulty):
    deployment = Deployment()
    window = 0 if is_faulty else 1
    poll(deployment, deployment.store("queue", "jobs"), batch_size=11, maximum_batching_window_in_seconds=window)
    return deployment


def large_fifo_batch(is_faulty):
    deployment = Deployment()
    poll(deployment, fifo(deployment, "queue", "ledger"), batch_size=11 if is_faulty else 10)
    return deployment


def fifo_batching_window(is_faulty):
    deployment = Deployment()
    poll(deployment, fifo(deployment, "queue", "ledger"), maximum_batching_window_in_seconds=5 if is_faulty else 0)
    return deployment


# Filters


def filter_outside_body(is_faulty):
    deployment, pattern = Deployment(), {"kind": ["resize"]}
    poll(deployment, deployment.store("queue", "jobs"), pattern if is_faulty else {"body": pattern})
    return deployment


def filter_ignores_wrapper(is_faulty):
    deployment = Deployment()
    queue = admitting_queue(deployment, "jobs", SNS)
    subscribe(deployment, "work", deployment.store("topic", "orders"), "sqs", queue, raw_message_delivery=not is_faulty)
    poll(deployment, queue, {"body": {"kind": ["resize"]}})
    return deployment


def service_event_not_forwarded(is_faulty):
    def findings(*bounds):
        return {"source": ["aws.guardduty"], "detail": {"severity": [{"numeric": list(bounds)}]}}

    deployment = Deployment()
    bus = deployment.add("bus", "security")
    role = deployment.role("forwarder", allow(None, "events:PutEvents", bus))
    deployment.rule("forward", None, findings(">=", 7), bus, role)
    deployment.rule("minor", bus, findings("<", 4 if is_faulty else 8), admitting_queue(deployment, "triage", EVENTS))
    return deployment

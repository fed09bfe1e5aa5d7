code: MOM817
id: ambiguous-policy
title: Two policies of equal priority match the same exchange or queue
severity: warning
since: "0.2.0"
file: broker.definitions.json
reported_by:
  - readers/products/aws/link_checks.py
  - readers/products/aws/losses/refusals.py
  - readers/products/rabbitmq/reading/federation.py
verdict:
  fault: configuration error
  doubts: [delivery, forbidden-delivery, internal-routing]
  link: doubted
  condition: filter
why: >-
  RabbitMQ applies only one policy to an exchange or queue, and never merges definitions. If the highest priority is
  shared, the choice is undefined. The keys of the other policy, such as federation or dead-lettering, have no effect.
  Likewise, an SQS queue or SNS topic has only one policy, and a second one replaces the first. AWS also keeps
  only one notification resource for a bucket, one redrive policy for a queue, one rule for a name, one target for an id
  and one subscription for an endpoint.
  momlint compares such declarations only within one deployment. Two optional declarations clash only if one exists
  whenever the other does.
remedy: >-
  Give one policy a higher priority, and put all the keys that its objects need in that policy.
mend: >-
  No automatic fix: momlint cannot know which keys each object needs.
bad: |
  {"exchanges": [], "queues": [{"name": "jobs", "vhost": "/"}],
   "policies": [
     {"name": "limit", "vhost": "/", "pattern": ".*", "priority": 0, "definition": {"max-length": 1000}},
     {"name": "expire", "vhost": "/", "pattern": "^jobs$", "priority": 0, "definition": {"message-ttl": 60000}}]}
good: |
  {"exchanges": [], "queues": [{"name": "jobs", "vhost": "/"}],
   "policies": [
     {"name": "limit", "vhost": "/", "pattern": ".*", "priority": 0, "definition": {"max-length": 1000}},
     {"name": "expire", "vhost": "/", "pattern": "^jobs$", "priority": 1,
      "definition": {"max-length": 1000, "message-ttl": 60000}}]}

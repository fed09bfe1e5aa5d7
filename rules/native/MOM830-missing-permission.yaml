code: MOM830
id: missing-permission
title: A user lacks the permission for some messages
severity: warning
since: "0.3.0"
file: mosquitto.conf
reported_by:
  - readers/checks/applications.py
  - readers/checks/hops/access.py
  - readers/products/kafka/mirrors/target_rights.py
  - readers/products/rabbitmq/packaging/operator_validation.py
traits:
  may_repeat_broken_connection: true
verdict:
  fault: configuration error
  doubts: [links]
  by_reason:
    address-lacks-right:
      doubts: [links, delivery]
      link: broken
      condition: permission
    mirror-cannot-add-partitions:
      obstacle: a mirror may stall
    mirror-cannot-create:
      doubts: [links, delivery]
      obstacle: a mirror may stall
    mirror-lacks-partitions:
      doubts: [links, delivery]
      obstacle: a mirror may stall
    user-without-permission:
      doubts: [client-access]
    client-lacks-right:
      doubts: [client-access]
    client-without-rights:
      doubts: [client-access]
why: >-
  The connection succeeds, and the broker then drops these messages without telling the sender. This rule reports a
  bridge topic that the remote Mosquitto does not allow, a Mosquitto user without any ACL line, a NATS leaf node that
  may not reply, a RabbitMQ `User` without a `Permission`,
  and mirrored topics that a `KafkaUser` may not use. A missing permission that stops a whole link is
  MOM808. This rule also reports a topic, group, queue or exchange that a client names and its user may not use. That
  is an error if the files show both sides. A client whose user has no right at all gets a warning. momlint
  reports none of these if a plugin, another back end or an unread file may grant the permission.


  MirrorMaker needs `Create` on a mirrored topic that no file declares, and `Alter` to add the partitions that its source
  gains. Without `Alter`, it stalls while it shows Ready. That is an error if the files give the source more partitions than
  its mirror, or if `check --base` finds that a change adds partitions only at the source.
remedy: >-
  Add the right that the finding names, or correct the name in the link or client. Then check again, because the new
  messages may form a loop.
mend: >-
  No automatic fix: momlint never widens a user's rights.
bad: |
  listener 1883
  listener 1884
  allow_anonymous true
  connection own
  address localhost:1884
  topic uptime out 0 $SYS/broker/ $SYS/edge/
good: |
  listener 1883
  allow_anonymous true
  connection up
  address hub.example:1883
  topic uptime out 0 $SYS/broker/ bridges/edge/

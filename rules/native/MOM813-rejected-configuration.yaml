code: MOM813
id: rejected-configuration
title: The broker would reject this configuration file
severity: error
since: "0.1.0"
file: mosquitto.conf
reported_by:
  - deployments/changes/regressions/refused_files.py
  - readers/formats/kubernetes/admission/refusals.py
  - readers/products/activemq/connectors.py
  - readers/products/activemq/destination_lists.py
  - readers/products/activemq/settings.py
  - readers/products/artemis/bridges.py
  - readers/products/artemis/config.py
  - readers/products/artemis/validation.py
  - readers/products/aws/packaging/reader.py
  - readers/products/catalogues/checking.py
  - readers/products/kafka/mirrors/flows.py
  - readers/products/kafka/mirrors/launch.py
  - readers/products/kafka/mirrors/reader.py
  - readers/products/kafka/nodes/setting_checks.py
  - readers/products/kafka/packaging/strimzi_mirrors.py
  - readers/products/kafka/packaging/strimzi_validation.py
  - readers/products/kafka/packaging/written_plan.py
  - readers/products/mqtt/bridges.py
  - readers/products/mqtt/emqx.py
  - readers/products/mqtt/hocon_syntax.py
  - readers/products/mqtt/mosquitto.py
  - readers/products/mqtt/mosquitto_validation.py
  - readers/products/nats/accounts.py
  - readers/products/nats/jetstream/refusals.py
  - readers/products/nats/reader.py
  - readers/products/rabbitmq/nodes/starting.py
  - readers/products/rabbitmq/objects/refusals.py
  - readers/products/rabbitmq/objects/settings.py
  - readers/products/rabbitmq/objects/store.py
  - readers/products/rabbitmq/reading/connections.py
  - readers/products/rabbitmq/reading/definitions.py
  - readers/products/rabbitmq/reading/shovels.py
  - readers/products/rabbitmq/syntax/patterns.py
  - readers/products/settings.py
  - readers/products/text.py
  - readers/products/xml_syntax.py
traits:
  leaves_input_unread: true
  is_syntax_error: true
  may_name_unknown_key: true
  prevents_link: true
  invalidates_correction: true
  may_repeat_broken_connection: true
  has_bridged_fix: true
verdict:
  fault: configuration error
  role: unread
why: >-
  The broker fails to start with this file or ignores the line, so the link carries no messages. This was confirmed on
  Mosquitto, nats-server, Kafka and RabbitMQ. momlint still checks the rest of the file.
  The rule also reports a broker's workload, Service or custom resource that Kubernetes refuses, and a Kafka version that the
  repository's release of Strimzi does not run.
  With `--base`, it reports a Compose file, manifest, overlay or chart that was read in the base, and that its tool now refuses.
  If no version is stated and only one of Mosquitto 2.0 and 2.1 refuses the file, the finding is a note.
remedy: >-
  Change the line as the finding's help text describes.
mend: >-
  Adds a missing trailing separator to a prefix, or adds a prefix to an import that forms a cycle. In a Compose or
  Kubernetes file, it corrects a misspelt name as for MOM840. Other errors have no automatic fix.
bad: |
  connection ext
  address b.example:1883
  topic # in 0 line/one shop/two
good: |
  connection ext
  address b.example:1883
  topic +/# in 0 line/one/ shop/two/

code: MOM840
id: ignored-setting
title: The broker ignores a misspelt or removed setting
severity: warning
since: "0.3.0"
file: compose.yaml
reported_by:
  - readers/formats/kubernetes/admission/brokers.py
  - readers/products/catalogues/checking.py
  - readers/products/catalogues/resources.py
  - readers/products/kafka/packaging/strimzi_affinity.py
  - readers/products/kafka/packaging/strimzi_validation.py
traits:
  may_name_unknown_key: true
verdict:
  fault: configuration error
  unaffected: momlint ignores the setting too, and checks the default that the broker uses instead.
why: >-
  Kafka starts with a setting that it does not know, because a plugin may read it. A misspelt setting therefore has no
  effect, and neither has one that the broker's release has removed. momlint reports an unknown name only if it differs
  from a known one in its case, in its separators or by one typing error.
  Kubernetes drops an unknown field of a resource, or refuses the resource under strict validation. Strimzi
  ignores the Kafka settings that it manages itself.
remedy: >-
  Correct the name, or remove the setting. Check its value first, because the broker has used the default so far.
mend: >-
  Corrects a misspelt name in a Compose or Kubernetes file if exactly one name fits, except that of a credential, a grant,
  a placement rule or a setting that can move or expire stored messages. Review the value, because it then takes effect.
bad: |
  services:
    kafka:
      image: confluentinc/confluent-local:7.9.0
      environment:
        KAFKA_NUM_IO_THREDS: 16
good: |
  services:
    kafka:
      image: confluentinc/confluent-local:7.9.0
      environment:
        KAFKA_NUM_IO_THREADS: 16

code: MOM812
id: misdirected-rewrite
title: A prefix remapping produces unexpected topics
severity: warning
since: "0.1.0"
reported_by:
  - readers/products/mqtt/emqx_bridges.py
  - readers/products/mqtt/mosquitto.py
  - readers/products/mqtt/rsmb.py
  - readers/products/mqtt/vernemq.py
  - rules/bridged/filters.py
traits:
  judges_filter_use: true
  has_bridged_fix: true
verdict:
  fault: configuration error
  unaffected: The checks follow the topics under their real names.
  withdrawn_by: [wider-filters, real-filters]
why: >-
  A bridge removes a prefix only from topics that start with it. Other matching topics arrive under unexpected names.
  For example, `old/#` also matches `old`, which does not start with `old/`. That case is only a note unless `old` is
  declared as published. An added prefix that does not end with a separator merges with the first level of the topic.
remedy: >-
  Narrow the filter to topics that start with the prefix, as in `old/+/#`. End an added prefix with the separator.
mend: >-
  Appends the separator to a prefix, if that satisfies a subscription and loses no delivery. It does not narrow filters.
file: mosquitto.conf
bad: |
  connection hub
  address hub.example:1883
  topic sensors/# out 1 "" plant
good: |
  connection hub
  address hub.example:1883
  topic sensors/# out 1 "" plant/

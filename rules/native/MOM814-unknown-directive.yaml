code: MOM814
id: unknown-directive
title: A setting name is unknown
severity: note
since: "0.1.0"
file: mosquitto.conf
reported_by:
  - readers/products/kafka/mirrors/reader.py
  - readers/products/rabbitmq/objects/settings.py
  - readers/products/settings.py
  - readers/products/xml_syntax.py
traits:
  leaves_setting_unread: true
  may_name_unknown_key: true
  invalidates_correction: true
verdict:
  fault: configuration error
  role: unread
why: >-
  The setting is misspelt, or newer than this version of momlint. momlint ignores it. It could affect routing, so the
  deployment is incomplete. MOM816 reports known settings and files that momlint cannot evaluate.
remedy: >-
  Correct the spelling. If the setting is valid and does not affect routing, suppress the note. Suppressing it does not
  make the deployment complete.
mend: >-
  No automatic fix: momlint cannot know which setting was intended.
bad: |
  connection up
  bridge_colour blue
  address hub.example:1883
  topic # out
good: |
  connection up
  address hub.example:1883
  topic # out

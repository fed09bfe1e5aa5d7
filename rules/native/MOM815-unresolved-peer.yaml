code: MOM815
id: unresolved-peer
title: An address cannot be matched to exactly one broker
severity: warning
since: "0.2.0"
file: compose.yaml
reported_by:
  - source/gaps.py
traits:
  leaves_setting_unread: true
  invalidates_correction: true
  may_repeat_broken_connection: true
  note_limits_verdict: true
verdict:
  fault: configuration error
  role: gap
why: >-
  momlint does not use DNS. It matches addresses to brokers by name. If an address matches several brokers, only
  resembles one, leads to a proxy, or matches a file that Git ignores, momlint treats the peer as external and the
  deployment is incomplete. A name that resembles one broker is reported only if that link could close a cycle, add a
  second path or change a declared delivery. The finding is a warning if the address is ambiguous, or if linking the two
  brokers would reveal an error or warning. Otherwise it is a note. A private address that matches no broker gets a
  warning if it may be a broker of the deployment, and that link would close a loop or break a `never`.
remedy: >-
  Correct the address if it is wrong. Otherwise list the brokers in a topology file, and add the address to the `hosts`
  of the broker that it reaches. For a broker that you do not run, add an entry with `external: true` and `hosts`.
mend: >-
  No automatic fix: momlint cannot know which broker the address reaches.
bad: |
  services:
    hub:
      image: eclipse-mosquitto:2
      configs:
        - {source: hub, target: /mosquitto/config/mosquitto.conf}
    edge:
      image: eclipse-mosquitto:2
      configs:
        - {source: edge, target: /mosquitto/config/mosquitto.conf}
  configs:
    edge:
      content: |
        listener 1883
        allow_anonymous true
        connection up
        address mqtt-hub.prod.example:1883
        topic up/# out
    hub:
      content: |
        listener 1883
        allow_anonymous true
        connection down
        address edge:1883
        topic down/# out
good: |
  services:
    hub:
      image: eclipse-mosquitto:2
      configs:
        - {source: hub, target: /mosquitto/config/mosquitto.conf}
    edge:
      image: eclipse-mosquitto:2
      configs:
        - {source: edge, target: /mosquitto/config/mosquitto.conf}
  configs:
    edge:
      content: |
        listener 1883
        allow_anonymous true
        connection up
        address hub:1883
        topic up/# out
    hub:
      content: |
        listener 1883
        allow_anonymous true
        connection down
        address edge:1883
        topic down/# out

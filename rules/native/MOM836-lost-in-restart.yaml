code: MOM836
id: lost-in-restart
title: Acknowledged messages are lost when a broker restarts
severity: error
since: "0.3.0"
reported_by:
  - rules/bridged/durability/restarts.py
verdict:
  fault: message loss
  faults: message losses
  refutes: [durability]
  withdrawn_by: [more-routes, wider-filters]
why: >-
  `tolerate: {restarts: 1}` requires that a `durable` requirement loses no acknowledged message when the process or
  container of any one broker is recreated, also while a link is down. A message waits in the backlog of each link, and
  then in the store of its subscriber. Such a store survives if another member has a copy. Otherwise it must be on disk,
  on a lasting volume of the broker's own container, under a node name that does not change. If the broker saves only at
  intervals, a crash can still lose the latest messages, and momlint gives a note.
remedy: >-
  Change the setting that the finding shows. A change of the storage recreates the container or the store, so let the
  waiting messages drain first. If some loss is acceptable, remove `durable` from the requirement.
mend: >-
  No automatic fix: persistence costs disk space and speed, and an existing store may need a migration.
bad: |
  ==> compose.yaml <==
  services:
    boat:
      image: eclipse-mosquitto:2.0.18
      volumes: ["./boat.conf:/mosquitto/config/mosquitto.conf", "boat:/mosquitto/data"]
    shore:
      image: eclipse-mosquitto:2.0.18
      volumes: ["./shore.conf:/mosquitto/config/mosquitto.conf", "shore:/mosquitto/data"]
  volumes: {boat: {}, shore: {}}

  ==> boat.conf <==
  listener 1883
  allow_anonymous true
  connection up
  address shore:1883
  remote_clientid boat
  topic log/# out 1

  ==> shore.conf <==
  persistence true
  persistence_location /mosquitto/data/
  autosave_on_changes true
  autosave_interval 1
  listener 1883
  allow_anonymous true

  ==> topology.yaml <==
  momlint: 1
  deployment: .
  topics:
    "log/#": {publishers: [boat], subscribers: [shore], durable: true}
  failures:
    tolerate: {restarts: 1}
good: |
  ==> boat.conf <==
  persistence true
  persistence_location /mosquitto/data/
  autosave_on_changes true
  autosave_interval 1
  listener 1883
  allow_anonymous true
  connection up
  address shore:1883
  remote_clientid boat
  topic log/# out 1

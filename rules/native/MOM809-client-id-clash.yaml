code: MOM809
id: client-id-clash
title: Two connections use the same client id on one broker
severity: error
since: "0.1.0"
file: mosquitto.conf
reported_by:
  - readers/checks/find_client_id_clashes.py
  - readers/products/kafka/packaging/strimzi_mirrors.py
traits:
  has_bridged_fix: true
verdict:
  fault: configuration error
  doubts: [links, delivery]
  link: doubted
  condition: login
why: >-
  An MQTT broker allows one connection per client id. The second connection disconnects the first, which reconnects and
  disconnects the second. Neither bridge stays up. This rule also warns about an application whose replicas share a
  client id, and about Strimzi MirrorMaker resources that share a Kafka Connect group id. It also warns about sibling
  sites that use one client id and login at one public host.
  Client ids that come from the host name clash only if the brokers share a host.
remedy: >-
  Give each connection a unique client id.
mend: >-
  Appends a number to the client id of one connection.
bad: |
  connection up
  address hub.example:1883
  topic a/# out
  remote_clientid edge
  local_clientid one
  connection down
  address hub.example:1883
  topic b/# in
  remote_clientid edge
  local_clientid two
good: |
  connection up
  address hub.example:1883
  topic a/# out
  remote_clientid edge-up
  connection down
  address hub.example:1883
  topic b/# in
  remote_clientid edge-down

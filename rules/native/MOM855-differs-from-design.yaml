code: MOM855
id: differs-from-design
title: The deployment differs from its design
severity: error
since: "0.6.0"
reported_by:
  - checking/written_folders.py
  - deployments/designs/checking.py
  - deployments/designs/clusters.py
  - deployments/designs/compose.py
  - deployments/designs/context.py
  - deployments/designs/kubernetes_mirrors.py
  - deployments/designs/products/kafka.py
  - deployments/designs/products/kafka_configs.py
  - deployments/designs/products/mosquitto.py
  - deployments/designs/products/rabbitmq.py
  - deployments/designs/required_settings.py
  - deployments/designs/streams.py
  - deployments/designs/written_bases.py
  - deployments/designs/written_links.py
traits:
  compares_with_design: true
verdict:
  fault: difference from the design
  faults: differences from the design
  refutes: [design-conformance]
why: >-
  With `design: true`, the `brokers` and `links` of a topology file are the whole network. The brokers' configuration
  lacks one of them, has a further one, or gives one other topics, standbys or settings. The rule also reports a
  topic, queue or stream that is missing or has other replicas, a line that contradicts a setting under `You must set`,
  pods that are pinned to a zone which their cluster lacks, and a mirror that dials an internal address of another site,
  trusts the wrong authority, or has too few workers or too few zones for them. The finding names the requirements that
  the difference breaks. A folder of `momlint render` is compared with its design in the same way. If the design has
  changed since then, one finding says to run `render` again.
remedy: >-
  Correct the configuration, or the design if the deployment is right. Mark a link that is made at run time with
  `assumed: true`, and a broker that runs elsewhere with `external: true`.
mend: >-
  No automatic fix: the files do not show which side is intended.
bad: |
  ==> mill.conf <==
  listener 1883
  allow_anonymous true
  connection up
  address office:1883
  topic flour/# out 1

  ==> office.conf <==
  listener 1883
  allow_anonymous true

  ==> topology.yaml <==
  momlint: 1
  deployment: .
  design: true
  brokers: [mill, office]
  links:
    - {from: mill, to: office, topics: [{filter: "flour/#"}]}
    - {from: office, to: mill, topics: [{filter: "orders/#"}]}
good: |
  ==> mill.conf <==
  listener 1883
  allow_anonymous true
  connection up
  address office:1883
  topic flour/# out 1
  topic orders/# in 1

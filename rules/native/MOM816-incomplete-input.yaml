code: MOM816
id: incomplete-input
title: Input that could affect routing was not evaluated
severity: note
since: "0.2.0"
file: mosquitto.conf
reported_by:
  - deployments/designs/products/kafka_configs.py
  - deployments/unapplied_resources.py
  - model/topology/resolution/clients.py
  - model/topology/resolution/filter_copies.py
  - model/topology/resolution/overlaps.py
  - model/topology/resolution/scenarios.py
  - model/topology/resolution/specs.py
  - model/topology/resolution/tolerate.py
  - model/topology/resolution/topics.py
  - plan/nats/plan.py
  - rules/bridged/deliveries/requirements.py
  - rules/bridged/durability/lossy_stores.py
  - rules/bridged/durability/outages.py
  - rules/bridged/durability/overflows.py
  - rules/bridged/durability/restarts.py
  - rules/bridged/failures/premises.py
  - rules/bridged/filters.py
  - rules/bridged/premises.py
  - rules/bridged/stores/clusters.py
  - rules/bridged/stores/domains.py
  - rules/bridged/stores/streams.py
  - rules/content.py
  - rules/topic_policies/check.py
  - run/inputs.py
  - source/gaps.py
traits:
  leaves_setting_unread: true
  may_name_unknown_key: true
  invalidates_correction: true
  note_limits_verdict: true
verdict:
  fault: configuration error
  role: gap
why: >-
  momlint proves properties only of input that it has read. An unset variable, a missing include, run-time discovery, an
  unsupported setting or a packaging format without a reader could add or change links. If a property depends on such
  input, the verdict is "Incomplete", and `--strict` exits with 3. Suppressing this note does not make the deployment
  complete. Input that cannot change the verdict, such as an unknown filter on a one-way bridge, gets no note. Only
  `momlint inspect` lists it. A broker whose image or chart was not read always gets this note.
remedy: >-
  Supply the missing input. Set variables with `--var NAME=VALUE`, `--var-file` or `vars` in the configuration. Install
  Helm and Kustomize for charts and overlays. If momlint cannot evaluate a template or script, check the
  output of the real tool, such as `helm template` or `docker compose config`. Use `exclude` for files that are never deployed.
mend: >-
  No automatic fix: momlint cannot know the missing input.
bad: |
  connection up
  address ${HUB}:1883
  topic # out
good: |
  connection up
  address hub.example:1883
  topic # out
kinds:
  unread-broker:
    title: A broker or its links were not read
    severity: note
    why: >-
      momlint has no reader for the product or its packaging, or the configuration is inside a custom image.
    remedy: >-
      Mount the broker's configuration from the repository, or use `exclude` if the broker needs no check.
    file: compose.yaml
    bad: |
      services:
        nats:
          image: nats:2.11
        pulsar:
          image: apachepulsar/pulsar:4.0.0
          command: bin/pulsar standalone
    good: |
      services:
        nats:
          image: nats:2.11
  unknown-value:
    title: A setting depends on a value that the files do not give
    severity: note
    why: >-
      The value comes from an unset variable, an encrypted file or an expression that momlint cannot evaluate.
    remedy: >-
      Set the variable with `--var NAME=VALUE`, `--var-file` or `vars` in the configuration.
    file: nats.conf
    bad: |
      leafnodes { remotes: [{url: $HUB_URL}] }
    good: |
      leafnodes { remotes: [{url: "nats://hub.example:7422"}] }
  absent-input:
    title: The configuration refers to input that is not in the checked files
    severity: note
    why: >-
      An include, mount, module, ConfigMap or resource is missing, or lies outside the checked folder. It may add or
      change links.
    remedy: >-
      Correct the path, or check a folder that holds the input. Use `exclude` for files that are never deployed.
    file: nats.conf
    bad: |
      server_name: edge
      port: 4222
      include leaves.conf
    good: |
      server_name: edge
      port: 4222
      leafnodes { remotes: [{url: "nats://hub.example:7422"}] }
  unrendered-input:
    title: A template, chart or overlay was not rendered
    severity: note
    why: >-
      The rendered text may have links that its source does not show.
    remedy: >-
      Install Helm and Kustomize, correct the error that they report, or check the output of the real tool.
    file: mosquitto.conf
    bad: |
      connection hub
      address hub.example:1883
      topic plant/# out
      {% for name in topics %}
      topic {{ name }} out
      {% endfor %}
    good: |
      connection hub
      address hub.example:1883
      topic plant/# out
      topic alarm/# out
  unevaluated-command:
    title: A script or command may change a broker's configuration
    severity: note
    why: >-
      momlint never runs a repository's programs, and cannot work out what this one does.
    remedy: >-
      Check the configuration that the command produces, or mount that file directly.
    bad: |
      ==> compose.yaml <==
      services:
        edge:
          image: eclipse-mosquitto:2.0
          volumes:
            - ./mosquitto.conf:/mosquitto/config/mosquitto.conf
          command: >-
            sh -c 'make-bridges >> /mosquitto/config/mosquitto.conf;
            mosquitto -c /mosquitto/config/mosquitto.conf'

      ==> mosquitto.conf <==
      connection hub
      address hub.example:1883
      topic plant/# out
    good: |
      ==> compose.yaml <==
      services:
        edge:
          image: eclipse-mosquitto:2.0
          volumes:
            - ./mosquitto.conf:/mosquitto/config/mosquitto.conf
  run-time-discovery:
    title: A broker finds its peers or accounts at run time
    severity: note
    why: >-
      The files do not show what multicast, a discovery agent or a resolver will find.
    remedy: >-
      List the peers in the configuration, or accept that the verdict is incomplete.
    file: activemq.xml
    bad: |
      <broker xmlns="http://activemq.apache.org/schema/core" brokerName="edge">
        <networkConnectors>
          <networkConnector uri="multicast://default"/>
        </networkConnectors>
        <transportConnectors><transportConnector uri="tcp://0.0.0.0:61616"/></transportConnectors>
      </broker>
    good: |
      <broker xmlns="http://activemq.apache.org/schema/core" brokerName="edge">
        <networkConnectors>
          <networkConnector uri="static:(tcp://hub.example:61616)"/>
        </networkConnectors>
        <transportConnectors><transportConnector uri="tcp://0.0.0.0:61616"/></transportConnectors>
      </broker>
  unreadable-input:
    title: A file or entry is malformed, or exceeds a limit
    severity: note
    why: >-
      momlint cannot parse the input, or stops at one of its limits on size, depth or time.
    remedy: >-
      Correct the entry, or split the input.
    file: nats.conf
    bad: |
      leafnodes { remotes: [{}] }
    good: |
      leafnodes { remotes: [{url: "nats://hub.example:7422"}] }
  unchecked-requirement:
    title: The files do not decide a requirement
    severity: note
    why: >-
      The requirement depends on a fact that the files do not show, such as a store's copies, a pod's placement or a
      client's rights. A topology file for NATS also gets this note in these cases:


      - momlint cannot choose a stream for the messages of a publisher.

      - A requirement has `replicas` but no publishers, and no stream stores its messages.

      - Such a requirement has a `placement` outside the supercluster of a subscriber.

      - A subject has `max_hops` or `max_latency_ms`, and its stream is not on the direct path from a publisher to a
      subscriber.

      - A subject without a stream crosses a `durable` leaf link that must deny a part of that subject.

      - A link blocks a part of a stored subject that a subscriber must read across it, or it denies JetStream's own
      subjects.

      - A subscriber needs two consumers whose filters partly overlap.
    remedy: >-
      Add the setting that the finding names, or narrow the requirement.
    bad: |
      ==> edge.conf <==
      connection hub
      address hub:1883
      topic plant/# out

      ==> hub.conf <==
      listener 1883
      allow_anonymous true

      ==> topology.yaml <==
      momlint: 1
      deployment: .
      topics:
        "plant/#": {publishers: [edge], subscribers: [{broker: hub, queue: archive}]}
    good: |
      ==> topology.yaml <==
      momlint: 1
      deployment: .
      topics:
        "plant/#": {publishers: [edge], subscribers: [hub]}
  unknown-access:
    title: Access control may block a link
    severity: note
    why: >-
      A plugin, permission or policy applies to the link, and the files do not show whether it lets the messages pass.
    remedy: >-
      Add the link's user and its rights to the checked files.
    bad: |
      ==> edge.conf <==
      connection hub
      address hub:1883
      topic plant/# out

      ==> hub.conf <==
      listener 1883
      allow_anonymous true
      plugin /usr/lib/mosquitto_dynamic_security.so

      ==> acl <==
      topic readwrite plant/#

      ==> topology.yaml <==
      momlint: 1
      deployment: .
      topics:
        "plant/#": {publishers: [edge], subscribers: [hub]}
    good: |
      ==> hub.conf <==
      listener 1883
      allow_anonymous true
      acl_file acl
  unmodelled-feature:
    title: momlint does not model a feature that can affect routing
    severity: note
    why: >-
      The configuration may be right, but momlint cannot tell what the feature does to messages. Each product's page
      lists its limits.
    remedy: >-
      Review the setting yourself. For a complete verdict, use a feature that momlint models.
    file: mm2.properties
    bad: |
      clusters = east, west
      east.bootstrap.servers = east.example:9092
      west.bootstrap.servers = west.example:9092
      east->west.enabled = true
      west->east.enabled = true
      replication.policy.class = com.example.RegionPolicy
    good: |
      clusters = east, west
      east.bootstrap.servers = east.example:9092
      west.bootstrap.servers = west.example:9092
      east->west.enabled = true
      west->east.enabled = true
      replication.policy.class = org.apache.kafka.connect.mirror.DefaultReplicationPolicy

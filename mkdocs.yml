# Build the site with scripts/build_site.py, which generates reference/ and expands rules/ and adr/ in the navigation.
site_name: momlint
site_description: A linter for networks of message brokers
docs_dir: docs
site_dir: site
copyright: Apache-2.0

theme:
  name: material
  language: en
  # Web fonts and `repo_url` would make the pages contact other hosts.
  font: false
  icon: {logo: material/graph-outline}
  features: [content.code.copy, navigation.indexes, navigation.sections, navigation.top, toc.follow]
  palette:
    - {media: "(prefers-color-scheme: light)", scheme: default, primary: teal, toggle: {icon: material/weather-night, name: Dark}}
    - {media: "(prefers-color-scheme: dark)", scheme: slate, primary: teal, toggle: {icon: material/weather-sunny, name: Light}}
extra: {generator: false}

plugins: [search]
markdown_extensions:
  - admonition
  - attr_list
  - sane_lists
  - tables
  - toc: {permalink: true}
  - pymdownx.highlight
  - pymdownx.superfences

validation: {invalid_links: true, invalid_link_anchors: true}

nav:
  - Overview: index.md
  - Getting started:
      - Tutorial: tutorial.md
      - Deployments: deployments.md
      - Manifests: native-files.md
  - Formats:
      - Overview: formats/index.md
      - Docker Compose: compose.md
      - Shell scripts: formats/scripts.md
      - Documents: formats/documents.md
      - Terraform: formats/terraform.md
      - CloudFormation: formats/cloudformation.md
      - Amazon ECS: formats/ecs.md
      - Kubernetes: formats/kubernetes.md
      - Deployment commands: formats/deployment-commands.md
      - Helm: formats/helm.md
      - Kustomize: formats/kustomize.md
      - RabbitMQ operators: formats/rabbitmq-operators.md
      - Kafka Connect and Strimzi: formats/kafka-connect.md
      - Redpanda Connect: formats/redpanda-connect.md
      - Artemis properties and operator: formats/artemis-operator.md
      - NATS chart: formats/nats-chart.md
      - Ansible: formats/ansible.md
      - Templates: formats/templates.md
  - Brokers:
      - Overview: brokers/index.md
      - Supported settings: brokers/settings.md
      - Mosquitto: brokers/mosquitto.md
      - RSMB: brokers/rsmb.md
      - VerneMQ: brokers/vernemq.md
      - EMQX: brokers/emqx.md
      - NanoMQ: brokers/nanomq.md
      - NATS: brokers/nats.md
      - RabbitMQ: brokers/rabbitmq.md
      - ActiveMQ Classic: brokers/activemq.md
      - Artemis: brokers/artemis.md
      - MirrorMaker 2: brokers/mirrormaker.md
      - Qpid Dispatch and Skupper: brokers/qpid.md
  - Guides:
      - Check Mosquitto bridges: guides/mosquitto-federation.md
      - Prove delivery: guides/requirements.md
      - Automatic fixes: guides/fixing.md
      - Plan recovery tables: guides/recovery-tables.md
      - Continuous integration: ci-integration.md
      - Custom rules: own-rules.md
      - Editors: editors.md
      - Diagrams: view.md
      - Studio: studio.md
      - Large inputs: fleet.md
      - Example findings: findings.md
  - Reference:
      - Commands: commands.md
      - Command options: reference/cli.md
      - Settings: reference/settings.md
      - Reports: outputs.md
      - Rules: rules/
      - Topology files: language.md
      - Topology keys: reference/estate.md
      - Python API: python.md
      - Security: security.md
      - Certificates: certificates.md
      - Bridged topologies: relayed.md
      - Recovery tables: recovery-tables.md
      - Resilience: resilience.md
      - Transient loops: transients.md
      - Failover: takeover.md
      - Latency and availability: availability.md
      - Specifications: specifications.md
      - Publish/subscribe clients: clients.md
      - Event ordering: delivery.md
      - Simulation: simulation.md
      - Changelog: changelog.md
  - Internals:
      - Proofs: how-it-proves.md
      - Architecture: design/architecture.md
      - Modules: design/modules.md
      - Benchmarks: benchmarks.md
      - Decisions: adr/
      - Sources: sources.md
      - Contributing: contributing.md

# Build the site with scripts/build_site.py, which expands rules/ in the navigation.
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
  - Does it support my stack?: support.md
  - Start:
      - Your first check: tutorial.md
      - Concepts: concepts.md
      - Read a verdict: guides/read-a-verdict.md
      - Troubleshoot: guides/troubleshoot.md
  - Products:
      - Kafka: products/kafka.md
      - Kafka reference: products/kafka-reference.md
      - RabbitMQ: products/rabbitmq.md
      - RabbitMQ reference: products/rabbitmq-reference.md
      - NATS: products/nats.md
      - NATS reference: products/nats-reference.md
      - MQTT: products/mqtt.md
      - MQTT reference: products/mqtt-reference.md
      - ActiveMQ: products/activemq.md
      - ActiveMQ reference: products/activemq-reference.md
      - AWS: products/aws.md
      - AWS reference: products/aws-reference.md
  - Designs:
      - Write a design: guides/write-a-topology.md
      - Filter topics: guides/filter-topics.md
      - From a spreadsheet to a deployment: guides/build-an-estate.md
      - Try a design with Compose: guides/write-broker-files.md
      - Deploy on Kubernetes: guides/deploy-on-kubernetes.md
      - Change running brokers: guides/change-running-brokers.md
      - Draw diagrams: guides/draw-diagrams.md
      - The studio and editors: guides/editors.md
  - Failures and outages:
      - Survive failures: guides/survive-failures.md
      - Survive the loss of a zone or a region: guides/survive-the-loss-of-a-zone.md
      - Survive a long outage: guides/survive-a-long-outage.md
  - Repositories and pull requests:
      - Check a repository: guides/check-a-repository.md
      - Compare a design with a deployment: guides/compare-with-a-design.md
      - Gate a pull request: guides/run-in-ci.md
      - Fix or suppress a finding: guides/fix-findings.md
      - Write custom rules and policies: guides/write-custom-rules.md
  - Registries and Spark:
      - Check a topic registry: guides/check-a-topic-registry.md
      - Check large inputs: guides/check-large-inputs.md
  - Routed networks:
      - Routed networks and colours: routed/colours.md
      - Routers: routed/routers.md
      - Plan recovery tables: routed/plan-recovery-tables.md
      - Write specifications: routed/write-specifications.md
      - Simulate traffic: routed/simulate-traffic.md
      - Check protocols: routed/check-protocols.md
  - Reference:
      - Rules: rules/
      - Commands: reference/commands.md
      - Options and settings: reference/options.md
      - Python API: reference/python.md
      - Designs:
          - Keys: reference/topology-keys.md
          - Files and links: reference/topology-files.md
          - Failures, clusters and backlogs: reference/failures.md
          - Tables: reference/tables.md
          - Written files: reference/written-files.md
      - Deployments:
          - How momlint reads them: reference/deployments.md
          - Supported settings: reference/broker-settings.md
          - Changes: reference/changes.md
          - Compose, scripts and Ansible: formats/compose.md
          - Kubernetes: formats/kubernetes.md
          - Terraform and CloudFormation: formats/terraform.md
          - Applications: formats/applications.md
      - Results:
          - Reports and certificates: reference/reports.md
          - Report keys: reference/report-keys.md
          - Assumptions: reference/assumptions.md
      - Limits: reference/limits.md
      - Security: reference/security.md
  - Evidence:
      - Accuracy: accuracy.md
      - Speed: speed.md
      - Source papers: sources.md
  - Changelog: changelog.md
  - Contributing:
      - Overview: contributing.md
      - Glossary of the source: contributing/glossary.md
      - Architecture: contributing/architecture.md
      - Dependencies: contributing/dependencies.md
      - Recipes: contributing/recipes.md

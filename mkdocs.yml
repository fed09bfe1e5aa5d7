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
  - Start:
      - Tutorial: tutorial.md
      - Concepts: concepts.md
      - Read a verdict: guides/read-a-verdict.md
  - Products:
      - Kafka: products/kafka.md
      - RabbitMQ: products/rabbitmq.md
      - NATS: products/nats.md
      - MQTT: products/mqtt.md
      - ActiveMQ: products/activemq.md
      - AWS: products/aws.md
  - Tasks:
      - Write a topology file: guides/write-a-topology.md
      - Filter topics: guides/filter-topics.md
      - Survive failures: guides/survive-failures.md
      - Survive the loss of a zone or a region: guides/survive-the-loss-of-a-zone.md
      - Survive a long outage: guides/survive-a-long-outage.md
      - Write the brokers' files: guides/write-broker-files.md
      - Change running brokers: guides/change-running-brokers.md
      - Check a repository: guides/check-a-repository.md
      - Gate a pull request: guides/run-in-ci.md
      - Fix or suppress a finding: guides/fix-findings.md
      - Check a topic registry on Spark: guides/check-a-topic-registry.md
      - Write specifications: guides/write-specifications.md
      - Plan recovery tables: routed/plan-recovery-tables.md
      - Troubleshoot: guides/troubleshoot.md
  - Reference:
      - Rules: rules/
      - Commands:
          - Overview: reference/commands.md
          - Options: reference/options.md
          - Settings: reference/settings.md
          - Hooks and the Action: reference/ci.md
          - Automatic fixes and baselines: reference/fixes.md
          - Python API: python.md
      - Topology files:
          - Keys: reference/topology-keys.md
          - Topology file details: reference/topology-files.md
          - Bridged topology details: reference/bridged-topologies.md
          - Failure details: reference/failures.md
          - Cluster details: reference/clusters.md
          - Durable delivery: reference/durability.md
          - Backlog details: reference/backlogs.md
          - Rows and tables: reference/rows.md
          - Large tables: reference/large-tables.md
          - The specification language: reference/specifications.md
          - Recovery tables: reference/recovery-tables.md
          - Keys of models and simulation: reference/model-keys.md
      - Results:
          - Verdict details: reference/verdicts.md
          - Required settings: reference/required-settings.md
          - Written files: reference/written-files.md
          - Assumptions: reference/assumptions.md
          - Limits: reference/limits.md
          - Reports: reference/reports.md
          - Report keys: reference/report-keys.md
          - Certificates: reference/certificates.md
      - More guides:
          - From a spreadsheet to a deployment: guides/build-an-estate.md
          - Compare a topology file with a deployment: guides/compare-with-a-design.md
          - Draw diagrams: guides/draw-diagrams.md
          - Edit in the studio: guides/edit-in-the-studio.md
          - Set up an editor: guides/set-up-an-editor.md
          - Check large inputs: guides/check-large-inputs.md
          - Write custom rules: guides/write-custom-rules.md
          - Simulate traffic: routed/simulate-traffic.md
          - Check event ordering: routed/check-event-ordering.md
          - Check clients: routed/check-clients.md
      - Deployments:
          - How momlint finds them: reference/discovery.md
          - Requirements: reference/requirements.md
          - Workloads: reference/workloads.md
          - Refused settings: reference/broker-settings.md
          - Addresses: reference/addresses.md
          - Hops: reference/hops.md
          - Clients: reference/clients.md
          - Placement rules: reference/placement.md
          - Changes: reference/changes.md
      - Brokers:
          - Overview: brokers/index.md
          - Supported settings: brokers/settings.md
          - MQTT brokers: brokers/mosquitto.md
          - NATS: brokers/nats.md
          - RabbitMQ: brokers/rabbitmq.md
          - ActiveMQ Classic: brokers/activemq.md
          - Artemis: brokers/artemis.md
          - Kafka: brokers/kafka.md
          - Qpid, Skupper and Zenoh: brokers/qpid.md
          - Amazon SNS, SQS and EventBridge: brokers/aws.md
      - Formats:
          - Overview: formats/index.md
          - Docker Compose: formats/compose.md
          - Shell scripts: formats/scripts.md
          - Documents: formats/documents.md
          - Terraform: formats/terraform.md
          - CloudFormation: formats/cloudformation.md
          - Serverless Framework: formats/serverless.md
          - Amazon ECS: formats/ecs.md
          - Kubernetes: formats/kubernetes.md
          - Deployment commands: formats/deployment-commands.md
          - Helm: formats/helm.md
          - Kustomize: formats/kustomize.md
          - Redpanda Connect: formats/redpanda-connect.md
          - Bitnami's charts: formats/bitnami-charts.md
          - Ansible: formats/ansible.md
          - Templates: formats/templates.md
          - Applications: formats/applications.md
          - Volumes and host names: formats/volumes.md
  - Appendix:
      - Accuracy: accuracy.md
      - Speed: speed.md
      - Security: reference/security.md
      - What Proved means: design/proofs.md
      - Architecture: design/architecture.md
      - Broker models: design/broker-models.md
      - Dependencies: design/dependencies.md
      - Source papers: sources.md
  - Changelog: changelog.md
  - Contributing:
      - Overview: contributing.md
      - Glossary of the source: contributing/glossary.md
      - Add a rule or an analyser: contributing/rules.md
      - Add a key: contributing/keys.md
      - Add a broker product: contributing/products.md
      - Add a format: contributing/formats.md
      - Set up the test programs: contributing/test-programs.md
      - Make a release: contributing/releases.md

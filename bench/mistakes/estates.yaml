# The estates of `bench.mistakes.gate`. Each is a folder in `estates/`.
#
#   held_out  The estate runs only with `--held-out`.
#   names     Names in the deployed files. A mistake misspells one, or writes another of the same list.
#             A mistake in a selector of the topology file also takes its names from here.
#   renames   A name or a number, and a new one. Replacing it in every path and line is harmless.
#   settings  Harmless edits, each as [file, old text, new text]. Without old text, the edit appends to the file.
#   growth    Edits that together add a sound broker or link.

# Deployments

factory:  # Mosquitto in Compose
  names: [[hub, standby], [line1, line2], [telemetry, commands], [factory], [provider]]
  renames: {standby: reserve, telemetry: readings, line2: line7}
  settings:
    - [hub.conf, allow_anonymous true, "allow_anonymous true\nmax_queued_messages 5000"]
    - [line1.conf, connection line1-up, "connection line1-up\nkeepalive_interval 30"]
    - [line2.conf, "", "restart_timeout 10"]
    - [compose.yaml, "2.0.20", "2.0.20\n  restart: unless-stopped"]
  growth:
    - [compose.yaml, "", "  line3:\n    <<: *mosquitto\n    volumes: [\"./line3.conf:/mosquitto/config/mosquitto.conf:ro\"]"]
    - - line3.conf
      - ""
      - |
        listener 1883
        allow_anonymous true

        connection line3-up
        addresses hub:1883 standby:1883
        topic telemetry/# out 1 "" factory/line3/
        topic commands/# in 1

farms:  # Mosquitto in Compose, with access lists and a client
  names: [[alder, birch, cedar], [hub-standby], [telemetry, cmd], [farms], [ingest]]
  renames: {telemetry: readings, ingest: intake, cmd: orders}
  settings:
    - [hub/mosquitto.conf, "100000", "200000"]
    - [sites/birch/mosquitto.conf, notifications false, "notifications false\nkeepalive_interval 30"]
    - [compose.yaml, "ingest:2.1", "ingest:2.2"]
    - [hub/acl, "", "\nuser monitor\ntopic read $SYS/#"]

gateways:  # Mosquitto, from an Ansible role and an inventory
  names: [[hubs, sites], [hub-a, hub-b], [telemetry, cmd], [mosquitto_bridges], [site_id], [mqtt_port], [remote_prefix, local_prefix]]
  renames: {mosquitto_bridges: mqtt_uplinks, site_id: site_code, hubs: centres, telemetry: readings, mqtt_port: broker_port}
  settings:
    - [inventories/production/group_vars/hubs.yml, "100000", "200000"]
    - [roles/mosquitto/templates/mosquitto.conf.j2, cleansession false, "cleansession false\nkeepalive_interval 30"]
    - [roles/mosquitto/templates/mosquitto.conf.j2, persistence true, "persistence true\nlog_timestamp true"]
    - [inventories/production/group_vars/all.yml, "", "timezone: UTC"]
  growth:
    - [inventories/production/hosts.yml, "01:04", "01:05"]

chart:  # Mosquitto in a Helm chart
  names: [[press, lathe, plant, office], [sensors, shifts], [power], [peer, sends]]
  renames: {plant: works, sends: forwards, sensors: probes, 1883: 1884}
  settings:
    - [Chart.yaml, "1.0.0", "1.1.0"]
    - [templates/brokers.yaml, allow_anonymous true, "allow_anonymous true\n    max_queued_messages 5000"]
    - [templates/brokers.yaml, "eclipse-mosquitto:2", "eclipse-mosquitto:2\n          imagePullPolicy: Always"]
  growth:
    - [values.yaml, "", "  mill:\n    peer: plant\n    sends: sensors/#"]

vans:  # A NATS cluster and a leaf node, as plain files
  names: [[hub-1, hub-2, hub-3], [van], [main], [admin, brake, cab], [made-up]]
  renames: {hub-3: hub-9, 7422: 7522, 6222: 6333, main: depot}
  settings:
    - [deploy/hub-1.conf, "port: 4222", "port: 4222\nhttp_port: 8222"]
    - [deploy/hub-2.conf, "", "max_connections: 5000"]
    - [deploy/van.conf, "server_name: van", "server_name: van\nlogtime: true"]
  growth:
    - [deploy/lorry.conf, "", "server_name: lorry\nport: 4222\nleafnodes {\n  remotes: [{urls: [\"nats://van:made-up@hub-2:7422\"]}]\n}"]

prices:  # ActiveMQ Classic, as plain files
  names: [[east, hub, west], [prices, audit], [topic, queue]]
  renames: {hub: centre, prices: quotes, 61616: 61626}
  settings:
    - [east.xml, 'duplex="true"', 'duplex="true" prefetchSize="500"']
    - [hub.xml, 'brokerName="hub"', 'brokerName="hub" useJmx="false"']
    - [west.xml, '61616"/>', "61616\"/>\n      <transportConnector name=\"stomp\" uri=\"stomp://0.0.0.0:61613\"/>"]

orders:  # A Kafka cluster and its clients in Compose
  names: [[kafka-1, kafka-2, kafka-3], [orders.created, payments.settled], [INTERNAL, CONTROLLER, HOST]]
  renames: {notifier: mailer, ORDERS_TOPIC: OUTPUT_TOPIC, 29092: 29192}
  settings:
    - [compose.yaml, "interval: 10s", "interval: 15s"]
    - [compose.yaml, "KAFKA_MIN_INSYNC_REPLICAS: 2", "KAFKA_MIN_INSYNC_REPLICAS: 2\n  KAFKA_NUM_IO_THREADS: 16"]
    - [compose.yaml, "KAFKA_GROUP_ID: payments", "KAFKA_GROUP_ID: payments\n      LOG_LEVEL: info"]
    - [services/payments/Dockerfile, "node:22", "node:24"]

harbour:  # Two Kafka clusters and MirrorMaker 2, as Strimzi manifests
  names: [[quay, depot], [cargo], [port]]
  renames: {9093: 9095, cargo: freight}
  settings:
    - [quay.yaml, "min.insync.replicas: 2", "min.insync.replicas: 2\n      num.io.threads: 16"]
    - [depot.yaml, "size: 10Gi", "size: 20Gi"]
    - [mirror.yaml, "replicas: 1", "replicas: 2"]

bikes:  # RabbitMQ with definitions and clients, in Kustomize
  names: [[rides, invoices], [mailer, search, billing], [bikes], [rabbitmq], [finished, paid], [receipts]]
  renames: {rabbitmq-config: broker-config, 5672: 5682, finished: ended}
  settings:
    - [rabbitmq/rabbitmq.conf, 1GB, 2GB]
    - [k8s/api.yaml, "1.8.0", "1.9.0"]
    - [k8s/mailer.yaml, "replicas: 2", "replicas: 3"]
    - [k8s/search.yaml, "", "            - name: LOG_LEVEL\n              value: info"]

meters:  # Mosquitto and two clients in Compose
  held_out: true
  names: [[plant, hub], [power, recipe], [billing, meter]]
  renames: {power: energy, hub: centre, billing: invoicing}
  settings:
    - [hub/mosquitto.conf, "", "max_queued_messages 5000"]
    - [plant/mosquitto.conf, "address hub:1883", "address hub:1883\nkeepalive_interval 30"]
    - [compose.yaml, "example/meter", "example/meter:1.4"]

lake:  # MirrorMaker 2, as a plain file
  held_out: true
  names: [[berlin, lisbon, lake], [orders, prices, clicks]]
  renames: {lake: archive, clicks: visits}
  settings:
    - [mm2.properties, "", "tasks.max = 4"]
    - [mm2.properties, "berlin->lake.enabled = true", "berlin->lake.enabled = true\nberlin->lake.refresh.topics.interval.seconds = 60"]
  growth:
    - [mm2.properties, "", "lisbon->berlin.enabled = true\nlisbon->berlin.topics = returns"]

regions:  # RabbitMQ's operators with federation, in Kustomize overlays
  held_out: true
  names: [[eu-west, us-east], [events, billing], [shop], [rabbit], [federation-uri], [order]]
  renames: {federation-uri: upstream-uri, example: internal}
  settings:
    - [base/cluster.yaml, "rabbitmq_federation_management", "rabbitmq_federation_management, rabbitmq_top"]
    - [base/federation.yaml, "ackMode: on-confirm", "ackMode: on-confirm\n  reconnectDelay: 5"]

# Designs, each with a sheet and a deployment

stores:  # Qpid Dispatch, from an Ansible template
  names: [[eu-west, eu-north, us-east], [hq], [leeds, oslo], [peers, costs], [prices, stock], [edge, interior], [region]]
  renames: {eu-north: eu-nordic, hq: head, peers: uplinks, cork: derry}
  settings:
    - [stores.csv, "lyon,eu-west,4.5", "lyon,eu-west,5"]
    - [deploy/qdrouterd.conf.j2, "mode: {{ mode }}", "mode: {{ mode }}\n    workerThreads: 8"]
    - [topology.yaml, "latency_ms: 70", "latency_ms: 68"]
  growth:
    - [stores.csv, "", "bergen,eu-north,6,8"]
    - [deploy/inventory.yml, "", "    store-bergen: {region: eu-north}"]

pumps:  # NATS leaf nodes, from an Ansible template
  held_out: true
  names: [[dune, mesa], [control], [amber, chalk], [upstream], [wells, centre]]
  renames: {mesa: butte, upstream: parent, 7422: 7522, flint: slate}
  settings:
    - [wells.csv, "amber,dune,20", "amber,dune,22"]
    - [deploy/nats.conf.j2, "port: 4222", "port: 4222\nhttp_port: 8222"]
  growth:
    - [wells.csv, "", "granite,mesa,30"]
    - [deploy/hosts.ini, "", "well-granite upstream=field-mesa"]

# Topology files

air:
  renames: {SLC: DEN, ZBW: ZBX, public: feed}
  settings:
    - [topology.yaml, "latency_ms: 5}", "latency_ms: 4}"]
    - [centres.csv, "ZNY,12", "ZNY,11"]
  growth:
    - [tracons.csv, "", "PWM,Portland,ZBW,2,ZNY,4"]

bank:
  renames: {hkg: sin, backup: second, dmz: edge}
  settings:
    - [topology.yaml, "latency_ms: 35", "latency_ms: 34"]
    - [topology.yaml, "momlint: 1", "momlint: 1\nname: bank"]
  growth:
    - [topology.yaml, "latency_ms: 100}", "latency_ms: 100}\n  - {between: [hkg-backup, nyc-backup], latency_ms: 110}"]

buses:
  renames: {office: depot, screen: display, city: town}
  settings:
    - [topology.yaml, "momlint: 1", "momlint: 1\nname: buses"]
    - [topology.yaml, "    to: office", "    to: office\n    latency_ms: 80"]
  growth:
    - [topology.yaml, "teal, gold]", "teal, gold, grey]"]

pipeline:
  renames: {historian: archive, station: pump}
  settings:
    - [topology.yaml, "latency_ms: 650", "latency_ms: 600"]
    - [topology.yaml, "momlint: 1", "momlint: 1\nname: pipeline"]
  growth:
    - [topology.yaml, "001..008", "001..009"]

plants:
  renames: {enterprise: head, works: sites, greer: spartan}
  settings:
    - [topology.yaml, "ms: 17", "ms: 16"]
    - [topology.yaml, "latency_ms: 40", "latency_ms: 38"]
  growth:
    - [topology.yaml, "n: 1..5}", "n: 1..5}\n  - {p: leipzig, r: eu-central, ms: 9, n: 1..2}"]

ring:
  renames: {land: county, town: city}
  settings:
    - [topology.yaml, "to: ring-3,", "to: ring-3, latency_ms: 4,"]
    - [topology.yaml, "momlint: 1", "momlint: 1\nname: news"]
  growth:
    - [topology.yaml, "01..03", "01..04"]

shops:
  renames: {sales: takings, shop: store}
  settings:
    - [topology.yaml, "momlint: 1", "momlint: 1\nname: shops"]
    - [topology.yaml, 'to: "hub-{r}-1"', "to: \"hub-{r}-1\"\n    latency_ms: 20"]
  growth:
    - [topology.yaml, "001..004", "001..005"]

weather:
  renames: {cache: store, copy: mirror}
  settings:
    - [topology.yaml, "momlint: 1", "momlint: 1\nname: weather"]
    - [topology.yaml, 'to: "cache-*",', 'to: "cache-*", latency_ms: 30,']
  growth:
    - [topology.yaml, "k: 1..2", "k: 1..3"]

depots:
  held_out: true
  renames: {hub-0001: hub-0007, music: radio}
  settings:
    - [topology.yaml, "momlint: 1", "momlint: 1\nname: depots"]
    - [topology.yaml, "{from: hub-0002, to: office,", "{from: hub-0002, to: office, latency_ms: 9,"]

offices:
  held_out: true
  renames: {core-3: core-8, hub-0002: hub-0009}
  settings:
    - [topology.yaml, "momlint: 1", "momlint: 1\nname: offices"]
    - [topology.yaml, "latency_ms: 26.2", "latency_ms: 26.1"]

retail:
  held_out: true
  renames: {hq: head, standby: reserve, north: east}
  settings:
    - [topology.yaml, "latency_ms: 8", "latency_ms: 7"]
    - [topology.yaml, "momlint: 1", "momlint: 1\nname: retail"]
  growth:
    - [topology.yaml, "01..20", "01..21"]

trading:
  held_out: true
  renames: {ty3-a: ty4-a, amer: americas}
  settings:
    - [topology.yaml, "latency_ms: 75", "latency_ms: 72"]
    - [topology.yaml, "latency_ms: 36", "latency_ms: 35"]

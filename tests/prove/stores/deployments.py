"""Small deployments for the tests of restarts, of findings without requirements, and of the commands."""

PERSISTENT = "persistence true\npersistence_location /mosquitto/data/\nautosave_on_changes true\nautosave_interval 1\n"
LISTENER = "listener 1883\nallow_anonymous true\n"


def bridge(target, qos=1):
    return f"connection to-{target}\naddress {target}:1883\ncleansession false\ntopic log/# out {qos}\n"


def mosquitto_fleet(configs, *, without_volume=(), without_host_name=()):
    """Return a Compose project with a Mosquitto for each configuration, by its name."""
    services = ""
    for name in configs:
        data = "" if name in without_volume else f', "{name}:/mosquitto/data"'
        services += f"  {name}:\n    image: eclipse-mosquitto:2.0.18\n"
        services += "" if name in without_host_name else f"    hostname: {name}\n"
        services += f'    volumes: ["./{name}.conf:/mosquitto/config/mosquitto.conf"{data}]\n'
    volumes = ", ".join(f"{name}: {{}}" for name in configs)
    files = {f"{name}.conf": text for name, text in configs.items()}
    return {**files, "compose.yaml": f"services:\n{services}volumes: {{{volumes}}}\n"}


def requiring(entry, tolerate):
    return {"topology.yaml": f"momlint: 1\ndeployment: .\ntopics:\n  {entry}\nfailures:\n  tolerate: {tolerate}\n"}


def jetstream_cluster(replicas, storage="file"):
    """Return three NATS servers with volumes, and the stream ORDERS."""
    names = ("n1", "n2", "n3")
    routes = ", ".join(f'"nats://{name}:6222"' for name in names)
    files, services = {}, ""
    for name in names:
        files[f"{name}.conf"] = (
            f"server_name: {name}\nport: 4222\njetstream {{ store_dir: /data }}\n"
            f"cluster {{\n  name: main\n  port: 6222\n  routes: [{routes}]\n}}\n"
        )
        services += (
            f'  {name}:\n    image: nats:2.9.11\n    command: ["-c", "/etc/nats.conf"]\n'
            f'    volumes: ["./{name}.conf:/etc/nats.conf", "{name}:/data"]\n'
        )
    services += (
        '  setup:\n    image: natsio/nats-box:0.14.5\n    command: ["sh", "/streams.sh"]\n'
        '    volumes: ["./streams.sh:/streams.sh"]\n'
    )
    options = f"--subjects 'orders.>' --storage {storage} --replicas {replicas} --defaults"
    files["streams.sh"] = f"#!/bin/sh\nnats -s nats://n1:4222 stream add ORDERS {options}\n"
    return {**files, "compose.yaml": f"services:\n{services}volumes: {{n1: {{}}, n2: {{}}, n3: {{}}}}\n"}


def kafka_cluster(version="3.6.1", replicas=3, **settings):
    """Return a StatefulSet of Kafka servers. An underscore in a setting stands for a dot."""
    lines = "".join(f"    {key.replace('_', '.')}={value}\n" for key, value in settings.items())
    return {
        "kafka.yaml": f"""\
apiVersion: v1
kind: ConfigMap
metadata: {{name: kafka}}
data:
  server.properties: |
    zookeeper.connect=zookeeper:2181
    log.dirs=/var/lib/kafka/data
{lines}---
apiVersion: apps/v1
kind: StatefulSet
metadata: {{name: kafka}}
spec:
  serviceName: kafka
  replicas: {replicas}
  selector: {{matchLabels: {{app: kafka}}}}
  template:
    metadata: {{labels: {{app: kafka}}}}
    spec:
      containers:
        - name: kafka
          image: apache/kafka:{version}
          command: [kafka-server-start.sh, /etc/kafka/server.properties]
          volumeMounts: [{{name: conf, mountPath: /etc/kafka}}, {{name: store, mountPath: /var/lib/kafka/data}}]
      volumes: [{{name: conf, configMap: {{name: kafka}}}}]
  volumeClaimTemplates:
    - metadata: {{name: store}}
      spec: {{accessModes: [ReadWriteOnce], resources: {{requests: {{storage: 1Gi}}}}}}
"""
    }

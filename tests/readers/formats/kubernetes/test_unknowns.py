"""Kubernetes input that momlint does not follow prevents a proof if it can reach a broker, and only then."""

from random import Random

import pytest

from tests.readers.formats.kubernetes.manifests import broker, config_map, dump, resource, service, workload
from tests.readers.formats.unlisted import assert_decides, assert_irrelevant, unlisted_name, verdict_of
from tests.support.budget import seeds
from tests.support.repositories import mosquitto

HOST = "iot.example.org"
SCRIPT = "cat > /tmp/m.conf <<E\n{}E\nexec mosquitto -c /tmp/m.conf"


def custom(kind, name, **spec):
    return resource(kind, name, spec=spec) | {"apiVersion": "example.org/v1"}


def external_name(name, target):
    return resource("Service", name, spec={"type": "ExternalName", "externalName": target})


def annotated(item, **annotations):
    return item | {"metadata": item["metadata"] | {"annotations": annotations}}


def endpoints(address):
    return [
        resource("Service", "uplink", spec={"ports": [{"port": 1883}]}),
        resource("Endpoints", "uplink", subsets=[{"addresses": [{"ip": address}]}]),
    ]


def pair(address):
    """Return two brokers that loop if `address` leads to the hub."""
    hub = [config_map("hub", "edge"), workload("hub"), service("hub", loadBalancerIP="192.0.2.10")]
    return {"apps/edge.yaml": dump(*broker("edge", address)), "apps/hub.yaml": dump(*hub)}


def scripted(script, kind="Deployment", replicas=1, **container):
    container |= {"command": ["sh", "-c", script], "volumeMounts": []}
    hub = workload("hub", kind, container=container, replicas=replicas)
    return {"edge.yaml": dump(*broker("edge", "hub")), "hub.yaml": dump(hub, service("hub"))}


def places(objects):
    """Return the mappings of a ConfigMap, a workload and a Service whose keys have an allow-list."""
    store, deployment, front = objects
    pod = deployment["spec"]["template"]["spec"]
    container, volume = pod["containers"][0], pod["volumes"][0]
    container |= {"env": [{"name": "A", "value": "b"}], "envFrom": [{"prefix": "C"}]}
    inner = [container[key][0] for key in ("env", "envFrom", "volumeMounts")]
    return [store, deployment["spec"], pod, container, *inner, volume, volume["configMap"], front["spec"]]


@pytest.mark.parametrize("seed", seeds(10))
@pytest.mark.slow
def test_an_unlisted_field_decides_only_at_a_broker(seed):
    random = Random(seed)
    hub, other = broker("hub"), [resource("ConfigMap", "web-config", data={}), workload("web"), service("web")]
    other[1]["spec"]["template"]["spec"]["containers"][0] |= {"image": "nginx"}
    other[1]["spec"]["template"]["spec"]["containers"][0]["volumeMounts"][0]["mountPath"] = "/srv"
    own, unrelated = places(hub), places(other)
    files = {"edge.yaml": dump(*broker("edge", "hub")), "hub.yaml": dump(*hub), "web.yaml": dump(*other)}
    for mappings in (own, unrelated):
        mappings[seed % len(mappings)][unlisted_name(random)] = random.choice(["x", {"a": 1}, [1]])
    assert_decides(files, {"hub.yaml": dump(*hub)})
    assert_irrelevant(files, {"web.yaml": dump(*other)})


@pytest.mark.parametrize(
    ("address", "objects"),
    [
        (HOST, [custom("TLSRoute", "a", hostnames=[HOST], rules=[{"backendRefs": [{"name": "hub"}]}])]),
        (HOST, [custom("Gateway", "a", listeners=[{"hostname": "*.example.org"}])]),
        (HOST, [custom("IngressRouteTCP", "a", routes=[{"match": f"HostSNI(`{HOST}`)"}])]),
        (HOST, [custom("DNSEndpoint", "a", endpoints=[{"dnsName": HOST}])]),
        (HOST, [custom("Ingress", "a", tls=[{"hosts": [HOST]}])]),
        (HOST, [annotated(service("proxy"), **{"external-dns.alpha.kubernetes.io/hostname": f"a.b,{HOST}."})]),
        (HOST, [custom("TCPRoute", "a", hostnames=["iot.${DOMAIN}"])]),
        (HOST, [resource("ConfigMap", "coredns", data={"Corefile": f"rewrite name {HOST} hub.default.svc"})]),
        ("uplink.plant.svc", endpoints("192.0.2.10")),
        ("192.0.2.5", [custom("Gateway", "a", addresses=[{"value": "192.0.2.5"}])]),
        ("uplink", endpoints("192.0.2.10")),
        ("uplink", endpoints("192.0.2.10")[:1]),
        ("uplink", [external_name("uplink", "hub.default.svc.cluster.local")]),
        ("uplink", [external_name("uplink", "gate.default.svc"), external_name("gate", "hub.default.svc")]),
        ("uplink", [external_name("uplink", HOST), custom("VirtualService", "a", hosts=[HOST])]),
        ("central", [{"apiVersion": "v1", "kind": "ServiceList", "items": [service("central", "hub")]}]),
        ("proxy.ingress.svc:1883", [resource("ConfigMap", "tcp", data={"1883": "default/hub:1883"})]),
        ("node.example.org:31883", [service("open", "hub", ports=[{"port": 1883, "nodePort": 31883}])]),
    ],
)
@pytest.mark.slow
def test_a_claimed_address_is_not_external(address, objects):
    assert_decides(pair(address), {"network/dns/claims.yaml": dump(*objects)})


@pytest.mark.parametrize(
    ("address", "objects"),
    [
        ("uplink", endpoints("198.51.100.1")),
        ("uplink", [external_name("uplink", "cloud.example.net")]),
        (HOST, [custom("TLSRoute", "a", hostnames=[f"other.{HOST}"])]),
        (HOST, [custom("ServiceEntry", "a", hosts=[HOST]), service("web")]),
    ],
)
def test_an_address_that_leads_outside_stays_external(address, objects):
    assert verdict_of(pair(address) | {"apps/more.yaml": dump(*objects)}) == "Proved"


@pytest.mark.slow
def test_pods_on_the_host_network_may_reach_each_other():
    def files(**pod):
        edge = config_map("edge", "localhost:1883", port=1884), workload("edge", pod=pod)
        return {"all.yaml": dump(*edge, config_map("hub", "localhost:1884"), workload("hub", pod=pod))}

    # In a network of its own, each pod dials itself.
    assert [verdict_of(files()), verdict_of(files(hostNetwork=True))] == ["Failed", "Incomplete"]


@pytest.mark.parametrize(("field", "expected"), [("annotations['bridge']", "Failed"), ("uid", "Incomplete")])
def test_a_config_from_the_downward_api(field, expected):
    items = [{"path": "mosquitto.conf", "fieldRef": {"fieldPath": f"metadata.{field}"}}]
    hub = workload("hub", volume={"projected": {"sources": [{"downwardAPI": {"items": items}}]}})
    hub["spec"]["template"]["metadata"]["annotations"] = {"bridge": mosquitto("edge")}
    assert verdict_of({"all.yaml": dump(*broker("edge", "hub"), hub, service("hub"))}) == expected


@pytest.mark.slow
def test_a_missing_source_of_variables_may_override_a_default():
    script = SCRIPT.format(mosquitto("${PEER:-cloud.example.net}"))
    assert_decides(scripted(script), scripted(script, envFrom=[{"secretRef": {"name": "site"}}]))


@pytest.mark.parametrize("variable", ["EDGE_SERVICE_HOST", "EDGE_PORT_1883_TCP_ADDR"])
@pytest.mark.slow
def test_many_services_keep_their_variables(variable):
    files = scripted(SCRIPT.format(mosquitto(f"${{{variable}:-cloud.example.net}}")))
    assert verdict_of(files | {"apps.yaml": dump(*(service(f"app{number}") for number in range(60)))}) == "Failed"


@pytest.mark.slow
def test_a_service_may_lead_to_a_replica_with_other_routes():
    script = (
        f"echo 'listener 1883' > /tmp/m.conf\nif [ $HOSTNAME = hub-1 ]; then cat > /tmp/m.conf <<E\n{mosquitto('edge')}"
        "E\nfi\nexec mosquitto -c /tmp/m.conf"
    )
    assert_decides(scripted(script, "StatefulSet"), scripted(script, "StatefulSet", 2))


def emqx(config, **spec):
    listeners = {"metadata": {"annotations": {"external-dns.alpha.kubernetes.io/hostname": HOST}}}
    spec |= {"image": "emqx/emqx:5.8.9", "config": {"data": config}, "listenersServiceTemplate": listeners}
    return resource("EMQX", "hub", spec=spec) | {"apiVersion": "apps.emqx.io/v2beta1"}


@pytest.mark.parametrize("address", ["hub-listeners", HOST])
@pytest.mark.slow
def test_the_emqx_operator(address):
    bridge = 'bridges.mqtt.a { server = "edge:1883", egress { local.topic = "t/#", remote.topic = "${topic}" } }\n'
    files = {"edge.yaml": dump(*broker("edge", address)), "hub.yaml": dump(emqx("log.console.level = info\n"))}
    assert verdict_of(files | {"hub.yaml": dump(emqx(bridge))}) == "Failed"
    assert_decides(files, {"hub.yaml": dump(emqx("", replicantTemplate={"spec": {"args": ["x"]}}))})
    assert_decides(files, {"hub.yaml": dump(emqx("", plugins=["x"]))})


def rabbit(name, target, **spec):
    shovel = {"name": "s", "uriSecret": {"name": name}, "srcExchange": "amq.topic", "srcExchangeKey": "a.#"}
    shovel |= {"destExchange": "amq.topic", "rabbitmqClusterReference": {"name": name}}
    group = {"apiVersion": "rabbitmq.com/v1beta1"}
    return dump(
        resource("RabbitmqCluster", name, spec={"rabbitmq": {"additionalPlugins": ["rabbitmq_shovel"]}} | spec) | group,
        resource("Secret", name, stringData={"srcUri": "amqp://", "destUri": f"amqp://{target}"}),
        resource("Shovel", name, spec=shovel) | group,
    )


@pytest.mark.parametrize(
    ("address", "spec", "expected"),
    [
        (HOST, {}, "Proved"),
        (HOST, {"service": {"annotations": {"external-dns.alpha.kubernetes.io/hostname": HOST}}}, "Failed"),
        ("192.0.2.9", {"override": {"service": {"spec": {"loadBalancerIP": "192.0.2.9"}}}}, "Failed"),
        (HOST, {"rabbitmq": {"envConfig": "ADVANCED_CONFIG_FILE=/data/a.config"}}, "Incomplete"),
    ],
)
@pytest.mark.slow
def test_the_rabbitmq_operator(address, spec, expected):
    assert verdict_of({"a.yaml": rabbit("east", address), "b.yaml": rabbit("west", "east", **spec)}) == expected


def mirror(name, **servers):
    source, target = servers
    policy = {"replication.policy.class": "org.apache.kafka.connect.mirror.IdentityReplicationPolicy"}
    flow = {
        "sourceCluster": source,
        "targetCluster": target,
        "topicsPattern": "t",
        "sourceConnector": {"config": policy},
    }
    clusters = [{"alias": alias, "bootstrapServers": server} for alias, server in servers.items()]
    return dump(custom("KafkaMirrorMaker2", name, clusters=clusters, mirrors=[flow]))


def kafka(name, configuration):
    return custom("Kafka", name, kafka={"listeners": [{"configuration": configuration}]})


@pytest.mark.parametrize(
    ("address", "claim"),
    [
        (HOST, kafka("rome", {"bootstrap": {"host": HOST}})),
        (HOST, kafka("rome", {"brokers": [{"broker": 0, "advertisedHost": HOST}]})),
        ("192.0.2.9", kafka("rome", {"bootstrap": {"loadBalancerIP": "192.0.2.9"}})),
        ("south", external_name("south", "rome-kafka-bootstrap.default.svc.cluster.local")),
    ],
)
@pytest.mark.slow
def test_the_addresses_of_a_strimzi_cluster_are_one_cluster(address, claim):
    there = mirror("a", oslo="oslo-kafka-bootstrap:9092", rome="rome-kafka-bootstrap:9092")
    files = {"a.yaml": there, "b.yaml": mirror("b", italy=f"{address}:443", oslo="oslo-kafka-bootstrap:9092")}
    assert [verdict_of(files), verdict_of(files | {"kafka/rome.yaml": dump(claim)})] == ["Proved", "Failed"]


def test_clusters_with_one_name_at_two_sites_stay_apart():
    files = {f"{site}/kafka.yaml": dump(kafka("main", {"bootstrap": {"host": f"{site}.{HOST}"}})) for site in "ab"}
    assert verdict_of(files | {"mirror.yaml": mirror("m", a=f"a.{HOST}:443", b=f"b.{HOST}:443")}) == "Proved"


@pytest.mark.slow
def test_a_patched_config_is_unknown():
    files = {"all.yaml": dump(*broker("edge", "hub"), *broker("hub"))}
    name = config_map("hub")["metadata"]["name"]
    assert_decides(files, {"up.sh": f"kubectl -n default patch cm/{name} --patch-file /etc/site.yaml"})
    assert_irrelevant(files, {"up.sh": "kubectl patch configmap web --patch-file /etc/site.yaml"})


@pytest.mark.parametrize(
    ("name", "target", "expected"),
    [
        (HOST, "192.0.2.10", "Incomplete"),
        ("iot.${var.domain}", "192.0.2.10", "Incomplete"),
        (HOST, "198.51.100.1", "Proved"),
        ("www.example.org", "192.0.2.10", "Proved"),
    ],
)
@pytest.mark.slow
def test_a_dns_record_in_terraform_claims_its_name(name, target, expected):
    record = f'resource "aws_route53_record" "a" {{\n  name = "{name}"\n  records = ["{target}"]\n}}\n'
    assert verdict_of(pair(HOST) | {"dns/main.tf": record}) == expected


@pytest.mark.parametrize(
    ("command", "expected"),
    [
        ("set env deployment/hub PEER=edge", "Incomplete"),
        ("""patch --type json deploy hub -p '[{"path": "/spec/template/spec/volumes/0"}]'""", "Incomplete"),
        ("patch deployments.apps/hub --patch-file /etc/site.yaml", "Incomplete"),
        ("create cm hub-config --from-file live/mosquitto.conf --dry-run -o yaml | kubectl apply -f -", "Incomplete"),
        ("create cm hub-config --from-file same/mosquitto.conf --dry-run -o yaml | kubectl apply -f -", "Proved"),
        ("""patch deploy hub --patch '{"spec": {"minReadySeconds": 5}}'""", "Proved"),
        ("""patch svc hub -p '{"spec": {"selector": {"app": "edge"}}}'""", "Incomplete"),
        ("""patch svc hub -p '{"spec": {"type": "NodePort"}}'""", "Proved"),
        ("""patch deploy hub -p '{"spec": {"replicas": 3}}'""", "Incomplete"),
        ("""patch deploy hub -p '{"spec": {"template": {"spec": {"unlisted": 1}}}}'""", "Incomplete"),
        ("""patch svc hub -p '{"spec": {"ports": [{"port": 1884}]}}'""", "Incomplete"),
        ('patch deploy hub -p "${PATCH:-$1}"', "Incomplete"),
        ("expose deployment hub --name uplink --port 1884 --target-port 1883", "Incomplete"),
        ("set env deployment/web PEER=edge", "Proved"),
        ("set image deployment/hub main=eclipse-mosquitto:2.0", "Proved"),
    ],
)
@pytest.mark.slow
def test_a_command_that_changes_a_deployed_object(command, expected):
    files = {"all.yaml": dump(*broker("edge", "hub"), *broker("hub")), ".gitignore": "live\nsame\n"}
    files |= {"live/mosquitto.conf": mosquitto("edge"), "same/mosquitto.conf": mosquitto() + "\n"}
    assert verdict_of(files | {"up.sh": f"kubectl apply -f all.yaml\nkubectl {command}\n"}) == expected


@pytest.mark.parametrize(("name", "expected"), [("uplink", "Failed"), ("metrics", "Proved")])
@pytest.mark.slow
def test_kubectl_expose_names_a_workload(name, expected):
    script = f"kubectl apply -f apps\nkubectl expose deployment hub --name {name} --port 1883\n"
    assert verdict_of(pair("uplink") | {"up.sh": script}) == expected

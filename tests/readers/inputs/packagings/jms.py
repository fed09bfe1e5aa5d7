"""Packages networks of ActiveMQ Classic and Artemis brokers."""

from tests.readers.inputs.packagings.common import containers, dump, resource

ACTIVEMQ = """<broker xmlns="http://activemq.apache.org/schema/core" brokerName="{name}">
<networkConnectors>
{connectors}</networkConnectors>
</broker>
"""
TERRAFORM = """resource "aws_mq_configuration" "{name}" {{
  engine_type = "ActiveMQ"
  data        = <<XML
{xml}XML
}}
resource "aws_mq_broker" "{name}" {{
  broker_name = "{name}"
  engine_type = "ActiveMQ"
  configuration {{ id = aws_mq_configuration.{name}.id }}
}}
"""
ARTEMIS = """<configuration xmlns="urn:activemq"><core xmlns="urn:activemq:core">
<name>{name}</name><security-enabled>false</security-enabled>
<acceptors><acceptor name="amqp">tcp://0.0.0.0:5672</acceptor></acceptors>
{connections}
</core></configuration>
"""
FEDERATION = """<amqp-connection uri="tcp://{0.peer}:5672" name="{0.peer}"><federation>
<local-address-policy name="{0.peer}" max-hops="{hops}"><include address-match="{0.topic}.#"/></local-address-policy>
</federation></amqp-connection>
"""


def _activemq(name, links, address):
    connectors = (
        f'<networkConnector name="{link.name}" uri="static:({address.replace("PEER", link.peer)})" '
        f'networkTTL="{link.hops}" duplex="{str(link.variant).lower()}"/>\n'
        for link in links
    )
    return ACTIVEMQ.format(name=name, connectors="".join(connectors))


def activemq_packagings(network):
    configs, resources, modules = {}, {}, {}
    for name, links in network.items():
        configs[name] = _activemq(name, links, "tcp://PEER:61616")
        xml = _activemq(name, links, "${aws_mq_broker.PEER.instances[0].endpoints[0]}")
        modules[f"{name}.tf"] = TERRAFORM.format(name=name, xml=xml)
        peers = {f"to{x.peer}": {"Fn::Select": [0, {"Fn::GetAtt": [x.peer, "OpenWireEndpoints"]}]} for x in links}
        data = {"Fn::Base64": {"Fn::Sub": [_activemq(name, links, "${toPEER}"), peers]}}
        association = {"Broker": {"Ref": name}, "Configuration": {"Id": {"Ref": f"{name}Config"}}}
        resources |= {
            name: {"Type": "AWS::AmazonMQ::Broker", "Properties": {"BrokerName": name, "EngineType": "ACTIVEMQ"}},
            f"{name}Config": {"Type": "AWS::AmazonMQ::Configuration", "Properties": {"Data": data}},
            f"{name}Link": {"Type": "AWS::AmazonMQ::ConfigurationAssociation", "Properties": association},
        }
    found = containers(configs, "apache/activemq-classic", "/opt/apache-activemq/conf/activemq.xml", 61616)
    return found | {"terraform": modules, "cloudformation": {"stack.yaml": dump({"Resources": resources})}}


def artemis_packagings(network):
    configs, properties, resources = {}, {}, {}
    for name, links in network.items():
        connections = "".join(FEDERATION.format(link, hops=link.hops - 1) for link in links)
        section = f"<broker-connections>\n{connections}</broker-connections>" if links else ""
        configs[name] = ARTEMIS.format(name=name, connections=section)
        lines = []
        for link in links:
            policy = f"AMQPConnections.{link.peer}.federations.share.localAddressPolicies.pull"
            lines.append(f"AMQPConnections.{link.peer}.uri=tcp://{link.peer}:5672")
            lines += [f"{policy}.maxHops={link.hops - 1}", f"{policy}.includes.all.addressMatch={link.topic}.#"]
        properties[f"{name}/broker.xml"] = ARTEMIS.format(name=name, connections="")
        properties[f"{name}/broker.properties"] = "\n".join(lines)
        lines = [line.replace(":5672", "-hdls-svc:5672") for line in lines]
        spec = {"acceptors": [{"name": "amqp", "port": 5672}], "brokerProperties": lines}
        resources[f"{name}.yaml"] = dump(resource("broker.amq.io/v1beta1", "ActiveMQArtemis", name, spec=spec))
    found = containers(configs, "apache/activemq-artemis", "/var/lib/artemis-instance/etc-override/broker.xml", 5672)
    return found | {"properties": properties, "operator": resources}

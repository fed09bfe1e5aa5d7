"""Maps the names of Artemis broker properties to the elements of ``broker.xml``.

A target is a path of child elements, with ``@name`` for an attribute. A final ``*`` marks a collection whose next key
segment is a member's name, and ``+`` marks a comma-separated list. ``.`` is the element itself. An empty target has no
effect on routing. Other properties have the name of their element in camel case.
"""

from typing import Final

_PEERS: Final = {
    "staticConnectors": "static-connectors/connector-ref+",
    "discoveryGroupName": "discovery-group-ref@discovery-group-name",
}
_FILTER: Final = {"filterString": "filter@string"}
_STREAM: Final = _PEERS | {
    "connectionConfiguration": ".",
    "policyRefs": "policy@ref+",
    "upstreamConfigurationRef": "upstream-connector-ref",
    "upstreamConfiguration": "",
    "username": "@user",
    "password": "@password",
}
_POLICY: Final = {
    "includes": "include*",
    "excludes": "exclude*",
    "properties": "property*",
    "maxHops": "@max-hops",
    "includeFederated": "@include-federated",
    "enableDivertBindings": "@enable-divert-bindings",
    "includeDivertBindings": "@enable-divert-bindings",
    "filter": "@filter",
    "remoteAddress": "@remote-address",
    "remoteAddressPrefix": "@remote-address-prefix",
    "remoteAddressSuffix": "@remote-address-suffix",
    "remoteTerminusCapabilities": "@remote-terminus-capabilities",
}
_ELEMENT: Final = {
    "matchAddress": "@address-match",
    "queueName": "@queue-name",
    "addressFilter": "@address-filter",
    "mirrorSNF": "",
    "properties": "",
}
_GROUP: Final = {
    "endpointFactory": ".",
    "broadcastEndpointFactory": ".",
    "channelName": "jgroups-channel",
    "connectorInfos": "connector-ref+",
}

#: Properties of any element.
COMMON: Final = {"transformerConfiguration": "transformer", "name": "", "type": "", "clientFailureCheckPeriod": ""}
#: The properties of each element, by a regular expression for its name.
TARGETS: Final[dict[str, dict[str, str]]] = {
    "core": {
        "name": "name",
        "AMQPConnections": "broker-connections/amqp-connection*",
        "AMQPConnection": "broker-connections/amqp-connection*",
        "acceptorConfigurations": "acceptors/acceptor*",
        "addressConfigurations": "addresses/address*",
        "addressSettings": "address-settings/address-setting*",
        "addressesSettings": "address-settings/address-setting*",
        "bindingsDirectory": "bindings-directory",
        "bridgeConfigurations": "bridges/bridge*",
        "broadcastGroupConfigurations": "broadcast-groups/broadcast-group*",
        "brokerPlugins": "broker-plugins/broker-plugin*",
        "clusterConfigurations": "cluster-connections/cluster-connection*",
        "clusterPassword": "cluster-password",
        "clusterUser": "cluster-user",
        "connectorConfigurations": "connectors/connector*",
        "connectorServiceConfigurations": "connector-services/connector-service*",
        "discoveryGroupConfigurations": "discovery-groups/discovery-group*",
        "divertConfigurations": "diverts/divert*",
        "federationConfigurations": "federations/federation*",
        "HAPolicyConfiguration": "ha-policy",
        "incomingInterceptorClassNames": "remoting-incoming-interceptors/class-name+",
        "journalDatasync": "journal-datasync",
        "journalDirectory": "journal-directory",
        "journalSyncNonTransactional": "journal-sync-non-transactional",
        "journalSyncTransactional": "journal-sync-transactional",
        "largeMessagesDirectory": "large-messages-directory",
        "maskPassword": "mask-password",
        "networkCheckList": "network-check-list",
        "networkCheckURLList": "network-check-URL-list",
        "outgoingInterceptorClassNames": "remoting-outgoing-interceptors/class-name+",
        "pagingDirectory": "paging-directory",
        "persistenceEnabled": "persistence-enabled",
        "queueConfigs": "queues/queue*",
        "securityEnabled": "security-enabled",
        "storeConfiguration": "store",
        "wildcardConfiguration": "wildcard-addresses",
        "wildCardConfiguration": "wildcard-addresses",
    },
    "acceptor|connector": {"params": "param*"},
    "address": {"routingTypes": "@routing-types", "queueConfigs": "queue*", "queueConfigurations": "queue*"},
    "queue": _FILTER | {"enabled": "@enabled"},
    "divert": _FILTER,
    "transformer": {"transformerConfiguration": ".", "properties": "property*"},
    "(broadcast|discovery)-group": _GROUP,
    "cluster-connection": _PEERS
    | {
        "connectorName": "connector-ref",
        "messageLoadBalancingType": "message-load-balancing",
        "allowDirectConnectionsOnly": "static-connectors@allow-direct-connections-only",
        "duplicateDetection": "",
        "clusterNotificationInterval": "",
        "clusterNotificationAttempts": "",
    },
    "bridge": _PEERS
    | _FILTER
    | {
        "bridgeFromAddressPolicies": "bridge-from-address*",
        "bridgeToAddressPolicies": "bridge-to-address*",
        "bridgeFromQueuePolicies": "bridge-from-queue*",
        "bridgeToQueuePolicies": "bridge-to-queue*",
        "properties": "",
        "reconnectAttemptsOnSameNode": "",
        "configurationManaged": "",
        "parentName": "",
    },
    "federation": {
        "upstreamConfigurations": "upstream*",
        "downstreamConfigurations": "downstream*",
        "addressPolicies": "address-policy*",
        "queuePolicies": "queue-policy*",
        "policySets": "policy-set*",
        "localAddressPolicies": "local-address-policy*",
        "remoteAddressPolicies": "remote-address-policy*",
        "localQueuePolicies": "local-queue-policy*",
        "remoteQueuePolicies": "remote-queue-policy*",
        "properties": "property*",
        "credentials": ".",
        "user": "@user",
        "password": "@password",
        "transformerConfigurations": "transformer*",
    },
    "upstream|downstream|policy-set": _STREAM,
    ".*(address|queue)-policy|bridge-.*": _POLICY,
    "include|exclude": {"addressMatch": "@address-match", "queueMatch": "@queue-match"},
    "amqp-connection": {
        "uri": "@uri",
        "user": "@user",
        "password": "@password",
        "autostart": "@auto-start",
        "federations": "federation*",
        "bridges": "bridge*",
        "mirrors": "mirror*",
        "connectionElements": "mirror*",
        "senders": "sender*",
        "receivers": "receiver*",
        "peers": "peer*",
        "transportConfigurations": "",
    },
    "mirror|sender|receiver|peer": _ELEMENT,
}
#: The attribute that identifies a member of a collection, where it is not ``name``.
KEYS: Final = {"param": "key", "property": "key", "address-setting": "match", "broker-plugin": "class-name"}

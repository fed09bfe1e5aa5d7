"""Lists the keys that new users guess, with the advice for each.

The text report shows all keys with the same advice in one block, so one misunderstanding has one advice. In an advice,
``$filter`` stands for a topic filter and ``$prefix`` for a prefix, in the syntax of the topology.
"""

from __future__ import annotations

from typing import Final, NamedTuple

from momlint.base.phrasing import joined
from momlint.model.facts.designed_stores import CLUSTERING
from momlint.model.facts.forwarding import FORWARDING, LINK_KINDS, is_router


class MeantKey(NamedTuple):
    """A valid key. It has `advice` if the user must do more than rename the unknown key.

    An empty `key` means that the mapping has no key for the purpose.
    `if_routed` replaces the advice in a routed topology, if the key applies only to bridged ones.
    `if_designed` replaces it in a topology without broker files, if the key needs those.
    `if_unfiltered` replaces it in a topology with a kind of link that takes no filters, such as a NATS gateway.
    `if_product` holds the products for which it differs, each with its advice.
    """

    key: str
    advice: str = ""
    if_routed: str = ""
    if_designed: str = ""
    if_unfiltered: str = ""
    if_product: tuple[tuple[str, str], ...] = ()


# -- sections and keys that designs do not use ----------------------------------------------------------------

CLIENTS_AS_BROKERS: Final = (
    "a design names no clients, so remove them and write each one's broker or cluster under `publishers` or "
    "`subscribers`; say where clients fail over with `failures: {takeover: {east: [west]}}`"
)
QUEUES_AS_TOPICS: Final = (
    "list each queue under `topics`, with its producers as `publishers` and consumers as `subscribers`"
)
QUEUES_IN_DESIGN: Final = f"remove `queues`, and {QUEUES_AS_TOPICS}; write `replicas: 3` for a quorum queue"
SITES_ON_BROKERS: Final = (
    "remove `sites`, which describes event ordering, and give each broker its site, as in `hub: {site: east}`"
)
_OTHER_BRIDGING = [product for product in FORWARDING if not is_router(product) and product != "mosquitto"]
BRIDGING_PRODUCT: Final = f"`routing: {{product: mosquitto}}` (or {', '.join(_OTHER_BRIDGING)})"
SEVERAL_PRODUCTS: Final = (
    "for several products, name the one that feeds the others, write each other one as a plain broker, as in "
    "`kafka: {external: true}`, and give its links `forgets: true`"
)
KIND_WITHOUT_CONFIG: Final = (
    "remove `kind`, which describes a broker's `config`; a design names its product as in "
    "`routing: {product: mosquitto}`, and keeps labels in `tags`"
)

# -- what momlint does not model -----------------------------------------------------------------------------

UNMODELLED: Final = MeantKey(
    "",
    "a design does not model such a setting, so remove it, unless `momlint schema` has it under another name; to "
    "check the brokers' own files, name their folder as `deployment`",
)
_OFFSETS = MeantKey(
    "",
    "momlint does not model consumers' groups and positions, so remove it; a proof shows that messages reach the "
    "subscribers' broker",
)
_GUARANTEE = MeantKey(
    "",
    "a design has no QoS, sessions or acknowledgements, so remove it; write `durable: true` on each link that keeps "
    "the messages of an outage, and on each topic that needs them",
)
_BACKLOG = MeantKey(
    "backlog",
    "state the limits of a link as `backlog: {max_messages: 20000, max_age: 4d}`, and give each `durable` topic its "
    "`max_outage` and `rate`",
    if_routed="remove the field; routers keep no backlog",
)
_MAX_OUTAGE = MeantKey(
    "max_outage",
    "give each `durable` topic the longest outage of a link that it must survive, as in `max_outage: 8h`",
    if_routed="remove the field; a routed topology requires delivery after a failure with `failures.tolerate`",
)
_OUTAGE_OF_FAILURE = MeantKey(
    "",
    "remove it, and give each topic that must survive a long outage of a link `durable: true` and its duration, as in "
    "`max_outage: 8h`; `tolerate` needs `links` only if messages must also arrive during the outage",
    if_routed="remove the field; routers keep no messages, so `tolerate` covers an outage of any length",
)
_RATE = MeantKey(
    "rate",
    "give each topic the messages of one publishing broker, as in `rate: 30/min`; `max_outage` needs that",
    if_routed="remove the field; `simulation.traffic` has the rates of a routed topology",
)
_CAPACITY = MeantKey(
    "",
    "momlint does not check bandwidth, capacity or sizes in bytes, so remove it; `max_outage`, `rate` and `backlog` "
    "check whether a queue holds the messages of an outage",
)
_ORDER = MeantKey("", "a design does not model the order of messages or transactions, so remove it")
_RECOVERY_TIME = MeantKey(
    "",
    "momlint does not model recovery times, so remove it; `durable: true` on a topic requires a copy at the standby",
)
_NOTE = MeantKey("", "keep it in a comment, or start the key with `x-`, which momlint ignores")
_LABEL = MeantKey("tags", "keep it in a comment, or as a label in `tags`")
_LINK_LABEL = MeantKey("", "keep it in a comment")
_RETENTION = _BACKLOG._replace(key="", if_product=(("kafka", "write it as in `config: {retention.ms: 14d}`"),))
_CLEANUP = UNMODELLED._replace(if_product=(("kafka", "write `config: {cleanup.policy: compact}`"),))
_TOPIC_SETTING = UNMODELLED._replace(
    if_product=(("kafka", "write it under `config` with Kafka's name, as in `config: {compression.type: zstd}`"),)
)

# -- what has another form -----------------------------------------------------------------------------------

_CLIENTS = MeantKey("brokers", CLIENTS_AS_BROKERS)
_ENVIRONMENTS = MeantKey(
    "",
    "write a file for each environment with the sections that differ, and let each read the shared sections with "
    "`include: [common.yaml]`",
)
_VARIABLES = MeantKey("", "write the values in the `for_each` of an entry, as in `for_each: {n: 1..9}`")
_PRODUCT = MeantKey(
    "kind",
    f"name one product for the whole file, as in `routing: {{product: mosquitto}}`; {SEVERAL_PRODUCTS}",
)
#: The keys that show that the author has named a product, although not under ``routing``.
MISPLACED_PRODUCT: Final = (_PRODUCT, _PRODUCT._replace(key="routing"))
_LINKS = MeantKey("links", "list them under `links`, as `[a, b]` for both directions or `{from: a, to: b}` for one")
_BRIDGES = MeantKey(
    "links",
    'list them under `links`, as in `{from: a, to: b, topics: ["$filter"]}`, and name the product, as in '
    "`routing: {product: mosquitto}`",
    if_product=(("mosquitto", 'list them under `links`, as in `{from: a, to: b, topics: ["$filter"]}`'),),
)
_MIRRORS = MeantKey(
    "links",
    "list the flows under `links`, as in `{from: a, to: b, topics: [orders]}`, with `routing: {product: kafka}`",
)
_SHOVELS = MeantKey(
    "links",
    "list them under `links`, as in `{from: a, to: b, kind: shovel}` or `{from: a, to: b, kind: federation}`, with "
    f"`routing: {{product: {LINK_KINDS['shovel'].product}}}`",
)
_NATS_LINKS = MeantKey(
    "links",
    "list them under `links`, as in `{between: [a, b], kind: gateway}` or `{between: [leaf, hub], kind: leaf}`, with "
    "`routing: {product: nats}`; declare each leaf node under `brokers`",
)
_LINK_OF_BROKER = MeantKey("", "write each connection under `links`, as in `{from: a, to: b}`")
_LEAF = MeantKey("", "remove it, and give its link a `kind`, as in `{between: [leaf, hub], kind: leaf}` for NATS")
_MESH = MeantKey("between", 'select the brokers at both ends, as in `between: ["hub-*", "hub-*"]`')
_FILTERS = MeantKey("topics", 'list the filters that the link forwards, as in `topics: ["$filter"]`')
_ROUTING_KEYS = (
    "a topic is an exchange and a routing key, as in `orders.created`; use that name under `topics`, and a filter "
    'such as `topics: ["orders.#"]` on a link, because a design has no exchanges, bindings or queues'
)
_EXCHANGES = MeantKey("topics", _ROUTING_KEYS)
_EXCHANGE_OF_ENTRY = MeantKey("", _ROUTING_KEYS)
_KAFKA_NAMES = (
    "a flow adds the name of its source to each topic, so require `arrives_as: east.orders`; to keep the names, give "
    "the link `kind: identity`"
)
_NO_RENAMING = (("kafka", _KAFKA_NAMES),)
_REMAPPING = MeantKey(
    "topics",
    'rename topics in a filter, as in `topics: [{filter: "$filter", add: $prefix}]`, and require the new name with '
    "`arrives_as`",
    if_product=_NO_RENAMING,
)
_MAPPING = MeantKey(
    "topics",
    'give a filter its new topic, as in `topics: [{filter: "$filter", to: sales}]`, and require that name with '
    "`arrives_as`",
    if_product=_NO_RENAMING,
)
_POLICY = MeantKey("", _KAFKA_NAMES)
_DIRECTION_ADVICE = "write `from: a` and `to: b` for one direction, or `between: [a, b]` for both"
_EXCEPTION = MeantKey(
    "between",
    'leave out brokers in an end, as in `{name: "edge-*", except: [edge-1]}`, or block topics, as in '
    '`topics: [{filter: "$filter", deny: true}, "$everything"]`',
)
_STANDBY = MeantKey(
    "alternatives",
    "map an end to its standbys, as in `alternatives: {hub-a: [hub-b]}`",
    if_routed="remove the field; routers take the shortest working path, so a high `cost` keeps a link in reserve",
    if_product=(("kafka", "write a link for each cluster, and move the clients with `failures.takeover`"),),
)
_DURABLE = MeantKey(
    "durable",
    "write `durable: true` if the messages of an outage must arrive later",
    if_routed="remove the field; a routed topology requires delivery after a failure with `failures.tolerate`",
)
_DUPLICATES = MeantKey(
    "duplicates",
    "write `duplicates: allow` if the subscribers accept several copies",
    if_routed="remove the field; routers send each subscriber one copy, over one path",
)
_DEDUPLICATION = MeantKey(
    "", "write `deduplicated: true` on each link whose receiver drops the messages that it has already seen"
)
_BEHIND_GATEWAY = (
    "a gateway or route has no filter, so a design cannot keep a subject from the servers behind it; `placement` "
    "keeps its stream in one cluster"
)
_ONLY = MeantKey(
    "never_others",
    'list the allowed brokers as `subscribers`, and forbid all others with `never_others: ["*"]`',
    if_routed="remove the field; in a routed topology, the custom rule `stays-within` restricts a topic",
    if_unfiltered="list the allowed brokers as `subscribers`, and forbid the other leaf nodes, as in `never_others: "
    f'["leaf-*"]`; {_BEHIND_GATEWAY}',
)
_RESIDENCY = MeantKey(
    "never",
    'forbid the other sites, as in `never: [{site: us}]` or `never: [{name: "*", except: [{site: eu}]}]`',
    if_routed=_ONLY.if_routed,
    if_unfiltered=f'forbid the leaf nodes of the other sites, as in `never: ["leaf-us-*"]`; {_BEHIND_GATEWAY}',
)
_UNPROTECTED = MeantKey(
    "among",
    "list the brokers that a failure may cut off under `failures.unprotected`, or those that may fail under `among`",
)
_TOLERATE = MeantKey(
    "tolerate", "count what may fail, as in `tolerate: {brokers: 1}` or `tolerate: [{zones: 1}, {sites: 1}]`"
)
_FAILURES = MeantKey("failures", "count what may fail, as in `failures: {tolerate: {brokers: 1}}`")
_ROWS = MeantKey("for_each", "repeat the entry with `for_each: sites.csv`, and use a column as `{site}`")
_COUNT = MeantKey("for_each", 'declare a range of brokers, as in `"shop-{n}": {for_each: {n: 1..9}}`')
_PRODUCTS = f"unless the product is {joined([f'`{name}`' for name in CLUSTERING], 'or')}, write a cluster as one broker"
_MEMBERS = '`"eu-{z}": {for_each: {z: [a, b, c]}, cluster: eu, zone: "eu-{z}"}`'
_CLUSTERS = MeantKey(
    "brokers",
    f"give each broker of a cluster the key `cluster` under `brokers`, as in {_MEMBERS}, and "
    f"name the cluster in links and topics; {_PRODUCTS}",
)
_NODES = MeantKey(
    "cluster",
    f"declare each broker of the cluster with the key `cluster`, as in {_MEMBERS}; {_PRODUCTS}",
    if_routed="remove the field, and declare each router as a broker",
)
_ZONES = MeantKey("zone", f"give each broker, also in a cluster, one `zone`, as in {_MEMBERS}")
_LOCATIONS = MeantKey(
    "brokers",
    "give each broker a `zone`, and its region as `site`; then write `tolerate: [{zones: 1}, {sites: 1}]`",
)
_ROLE = MeantKey("tags", "write `roles: [controller]` for a controller of a Kafka cluster, or keep a label in `tags`")
_BY_ZONE = MeantKey("tag", "select a cluster by its name, and the brokers of a zone by their names or a `tag`")
_COPIES = MeantKey("cluster", f"write `replicas` on each topic, and declare the cluster's brokers, as in {_MEMBERS}")
_REPLICAS_ADVICE = (
    "under `topics`, write `replicas: 3` for a quorum queue or a stream; under `brokers`, give each node its `cluster`"
)
_QUORUM_QUEUE = MeantKey(
    "replicas", _REPLICAS_ADVICE, if_routed="set `routing.product`, and write `replicas: 3` for a quorum queue"
)
_STREAMS = MeantKey("", _REPLICAS_ADVICE)
_HOME = MeantKey(
    "publishers",
    "name the brokers or clusters of its clients, as in `publishers: [a], subscribers: [b]`",
    if_product=(
        ("nats", "name the cluster of its stream with `placement`, or those of its clients with `publishers`"),
    ),
)
_MACHINES = MeantKey("machines", if_designed="write `brokers`, which counts plain brokers and those of clusters")
_WHOLE_CLUSTERS = MeantKey("clusters", if_routed="give the routers of each cluster one `site`, and write `sites: 1`")
_FAILOVER = MeantKey("", "say where the clients of a broker move, as in `failures: {takeover: {east: [west]}}`")

_DURABLE_WORDS = "guaranteed reliable persistent"
_QUEUE_WORDS = "quorum queue_type x_queue_type type kind replica"
_LABEL_WORDS = "owner team label description comment note"
_ROW_WORDS = "row csv inventory loop with_item"
_FAILOVER_WORDS = "failover standby backup fallback failover_to standby_for standby_of dr disaster_recovery"
_DEDUPLICATION_WORDS = "dedup dedupe deduplicate deduplication duplicate_window"
_EXCHANGE_WORDS = "exchange routing_key binding src_exchange dest_exchange src_exchange_key dest_exchange_key"
_BACKLOG_WORDS = (
    "retention retention_ms retention_hour log_retention_ms log_retention_hour buffer buffer_size buffering "
    "max_queued_message max_queued queue_size queue_length queue_limit queue_depth max_queue max_queue_size max_length "
    "x_max_length max_msg ttl message_ttl x_message_ttl expiry expire expiration persistent_client_expiration"
)
_OUTAGE_WORDS = "outage downtime max_downtime offline max_offline outage_duration max_disconnect survive_outage"
_RATE_WORDS = "message_rate msg_rate publish_rate frequency messages_per_second msgs_per_sec mps tp"
_CLIENT_WORDS = "producer consumer publisher subscriber app application service device client"

#: Section → valid key → other words for it. The empty section is the top level. Case, punctuation and a final s do
#: not count. The first entry whose key is valid at the place applies.
OTHER_WORDS: Final[dict[str, dict[MeantKey, str]]] = {
    "": {
        _LINKS: "connection edge channel peer",
        _BRIDGES: "bridge",
        _MIRRORS: "mirror mirroring mirrormaker mirrormaker2 mm2 replication cluster_link",
        _SHOVELS: "federation shovel upstream federation_upstream",
        _NATS_LINKS: "leafnode leaf leave gateway supercluster",
        _CLUSTERS: "cluster",
        _CLIENTS: _CLIENT_WORDS,
        _LOCATIONS: "region zone availability_zone az datacenter datacentre",
        _ENVIRONMENTS: "environment env stage variant profile overlay extend",
        _VARIABLES: "var variable param parameter",
        _EXCHANGES: "exchange binding",
        _STREAMS: "stream jetstream",
        _FAILOVER: _FAILOVER_WORDS,
        _FAILURES: "resilience survive fault_tolerance high_availability ha",
        MISPLACED_PRODUCT[1]: "type kind vendor technology",
        _NOTE: f"{_LABEL_WORDS} title version metadata default",
        MeantKey("brokers"): "node server router",
        MeantKey("topics"): "subject flow requirement",
        MeantKey("include"): "import",
    },
    "links": {
        _FILTERS: "filter pattern subject forward allow include only whitelist allowlist export import",
        _REMAPPING: "prefix remap rewrite add strip local_prefix remote_prefix topic_prefix add_prefix",
        _MAPPING: "map mapping rename transform topic_map",
        _EXCHANGE_OF_ENTRY: f"{_EXCHANGE_WORDS} queue src_queue dest_queue",
        MeantKey("from", _DIRECTION_ADVICE): "direction directed bidirectional duplex one_way two_way both host remote "
        "in out",
        MeantKey("between", "name the ends, as in `between: [leaf, hub]` or `from: a, to: b`"): "leaf hub spoke ends",
        _OFFSETS: "group",
        _MESH: "mesh full_mesh ring broker node member among cluster",
        _EXCEPTION: "except exclude deny blacklist denylist topics_exclude deny_import deny_export",
        _STANDBY: "standby backup failover fallback",
        _DURABLE: _DURABLE_WORDS,
        _BACKLOG: f"{_BACKLOG_WORDS} max_message max_age",
        _MAX_OUTAGE._replace(key=""): f"{_OUTAGE_WORDS} max_outage",
        _RATE._replace(key=""): f"{_RATE_WORDS} rate",
        _ROWS: _ROW_WORDS,
        _LINK_LABEL: _LABEL_WORDS,
        MeantKey("id"): "name",
        MeantKey("kind"): "type via",
        MeantKey("from"): "source src upstream source_cluster",
        MeantKey("to"): "target destination dest dst downstream target_cluster",
        MeantKey("cost"): "weight",
        MeantKey("latency_ms"): "delay delay_ms lag lag_ms",
        MeantKey("max_hops"): "hop hop_limit",
        MeantKey("deduplicated"): _DEDUPLICATION_WORDS,
        # These apply to a filter of the link.
        MeantKey("filter"): "pattern topic subject match name",
        MeantKey("add"): "prefix remote_prefix add_prefix",
        MeantKey("strip"): "local_prefix strip_prefix",
        MeantKey("deny"): "exclude block",
        # These apply inside `backlog`.
        MeantKey("max_messages"): "message count size length limit max_length max_msg max_queued_message",
        MeantKey("max_age"): "age time duration ttl message_ttl retention retention_ms expiry expire",
        MeantKey("filter", "write a link for each direction, with `from` and `to`"): "direction",
    },
    "brokers": {
        _LABEL: f"{_LABEL_WORDS} name",
        _ROWS: _ROW_WORDS,
        _ROLE: "role controller",
        _PRODUCT: "product type vendor software technology protocol engine",
        _FAILOVER: _FAILOVER_WORDS,
        _CLIENTS._replace(key=""): f"{_CLIENT_WORDS} connect",
        _LINK_OF_BROKER: "bridge link connects_to upstream remote route gateway federation shovel mirror parent",
        _LEAF: "leaf leafnode hub",
        _NODES: "node member server instance size cluster_size broker",
        _COUNT: "count",
        _COPIES: "replica replication_factor default_replication_factor min_isr min_insync_replica",
        _STREAMS: "jetstream stream quorum",
        _EXCHANGE_OF_ENTRY: f"{_EXCHANGE_WORDS} queue",
        _DEDUPLICATION: _DEDUPLICATION_WORDS,
        _ZONES: "zone",
        _BY_ZONE: "zone az cluster rack",
        MeantKey("zone"): "az availability_zone",
        MeantKey("cluster"): "cluster_name member_of",
        MeantKey("rack"): "broker_rack rack_id unique_tag",
        MeantKey("roles"): "process_role",
        MeantKey("site"): "region location datacenter datacentre dc city country area",
        MeantKey("neighbours"): "peer",
        MeantKey("except"): "exclude",
    },
    "topics": {
        MeantKey("owner"): "owners team owned_by maintainer contact",
        MeantKey("description"): "desc comment note doc",
        _LABEL: "label",
        _RETENTION: "retention retention_ms retention_hour retention_day log_retention_ms log_retention_hour",
        _CLEANUP: "cleanup cleanup_policy compact compacted compaction",
        _TOPIC_SETTING: "compression compression_type max_message_byte retention_byte segment_byte segment_ms",
        MeantKey("config"): "configs configuration settings properties topic_config",
        _ROWS: _ROW_WORDS,
        _DURABLE: _DURABLE_WORDS,
        _MAX_OUTAGE: _OUTAGE_WORDS,
        _RATE: f"{_RATE_WORDS} throughput",
        _DUPLICATES: f"allow_duplicate duplicates_allowed deduplicated idempotent copies {_DEDUPLICATION_WORDS}",
        _ONLY: "only only_to only_at allow allowed restrict restrict_to private local local_only stays_within",
        _RESIDENCY: "stays_in stay_in residency data_residency",
        _QUORUM_QUEUE: f"{_QUEUE_WORDS} quorum_queue queue stream jetstream replicated ha",
        MeantKey("queue", _REPLICAS_ADVICE): _QUEUE_WORDS,
        _EXCHANGE_OF_ENTRY: _EXCHANGE_WORDS,
        _HOME: "cluster broker at",
        _TOLERATE: "survive failure resilience",
        _FAILOVER: _FAILOVER_WORDS,
        MeantKey("replicas"): "replication_factor replication rf num_replica initial_group_size "
        "x_quorum_initial_group_size",
        MeantKey("min_insync_replicas"): "min_insync_replica min_isr isr",
        MeantKey("partitions"): "num_partition partition_count",
        MeantKey("placement"): "placed placed_in stream_cluster origin origin_cluster home stored_in",
        MeantKey("publishers"): "producer sender from source",
        MeantKey("subscribers"): "consumer receiver to destination",
        MeantKey("never"): "deny forbid forbidden not_to must_not_reach",
        MeantKey("arrives_as"): "rename renamed as mirrored_as remote_topic",
        MeantKey("max_latency_ms"): "deadline deadline_ms sla sla_ms latency_ms max_lag max_lag_ms",
        MeantKey("topic"): "filter subject",
        MeantKey("except"): "exclude",
    },
    "queues": {MeantKey("consumers", _REPLICAS_ADVICE): _QUEUE_WORDS},
    "routing": {MeantKey("product"): "kind vendor type broker", _STREAMS: "jetstream"},
    "failures": {
        _UNPROTECTED: "except exclude excluding exempt ignore skip without unprotected",
        _MACHINES: "node host server worker vm",
        _WHOLE_CLUSTERS: "cluster",
        _OUTAGE_OF_FAILURE: f"{_OUTAGE_WORDS} max_outage for during duration lasting up_to down_for time hour",
        _TOLERATE: "survive zone region site broker node link max_failure",
        MeantKey("sites"): "region datacenter datacentre dc location",
        MeantKey("zones"): "az availability_zone rack",
        MeantKey("drains"): "eviction disruption upgrade maintenance",
        MeantKey("brokers"): "pod member replica",
        MeantKey("takeover"): "failover standby",
    },
}
#: The words that mean the same in every section of a design. Each may also be one part of a key, as in `tls_ca_file`.
WORDS_ANYWHERE: Final[dict[MeantKey, str]] = {
    _POLICY: "replication_policy replication_policy_class",
    _OFFSETS: "offset checkpoint consumer_group group_id queue_group",
    _GUARANTEE: "qos ack acknowledgement confirm session cleansession clean_start persistence delivery guarantee "
    "at_least_once at_most_once store_and_forward no_loss lossless",
    _BACKLOG._replace(key=""): f"{_BACKLOG_WORDS} backlog max_message max_age",
    _MAX_OUTAGE._replace(key=""): _OUTAGE_WORDS,
    _RATE._replace(key=""): "rate",
    _CAPACITY: "bandwidth capacity throughput byte message_size",
    _ORDER: "ordered ordering fifo exactly_once transaction transactional",
    _RECOVERY_TIME: "rpo rto",
    UNMODELLED: "host hostname vhost port url uri ip endpoint listener bootstrap tls ssl mtls sasl auth authentication "
    "user username password credential token account acl permission partition retain retained "
    "cleanup compact compression batch prefetch timeout keepalive heartbeat interval "
    "reconnect retry try_private client_id storage memory disk cpu image schema dlq dlx dead_letter priority policy "
    "policies tasks_max",
}

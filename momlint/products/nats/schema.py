"""The value types of nats-server's settings. ``support/nats.toml`` lists the names in each section."""

from typing import Final

_LISTENER: Final = {"listen": "listen", "port": "integer", "host net advertise": "string", "tls": "{tls}"}
_LOGIN: Final = {"user username pass password token nkey account": "string"}

#: ``{name}`` is a map with the settings of a section, ``[type]`` is a list, and ``|`` separates alternatives.
_TYPES: Final = {
    "server": {
        **_LISTENER,
        "server_name": "name",
        "client_advertise no_auth_user system_account system log_file logfile pid_file pidfile store_dir": "string",
        "http https": "listen",
        "http_port https_port monitor_port max_payload max_pending max_connections max_conn ping_max": "integer",
        "max_control_line max_subscriptions max_subs": "integer",
        "debug trace logtime": "boolean",
        "cluster": "{cluster}",
        "gateway": "{gateway}",
        "leaf leafnodes": "{leafnodes}",
        "websocket ws": "{websocket}",
        "mqtt": "{mqtt}",
        "authorization": "{authorization}",
        "jetstream": "{jetstream}|switch",
        "accounts": "accounts|[string]|scalar",
        "mappings maps": "mappings",
    },
    "cluster": {
        **_LISTENER,
        "name": "name",
        "routes": "[url]",
        "no_advertise": "boolean",
        "connect_retries pool_size": "integer",
        "permissions": "{permissions}",
        "authorization": "{authorization}",
    },
    "gateway": {
        **_LISTENER,
        "name": "name",
        "gateways": "[{gateway_remote}]",
        "reject_unknown reject_unknown_cluster": "boolean",
        "authorization": "{authorization}",
    },
    "gateway_remote": {"name": "string", "url": "url", "urls": "[url]", "tls": "{tls}"},
    "leafnodes": {
        **_LISTENER,
        "remotes": "[{remote}]",
        "no_advertise": "boolean",
        "authorization": "{leaf_authorization}",
    },
    "leaf_authorization": {**_LOGIN, "users": "[{leaf_user}]"},
    "leaf_user": _LOGIN,
    "remote": {
        "url urls": "url|[url]",
        "account local creds credentials": "string",
        "hub disabled no_randomize": "boolean",
        "deny_imports deny_import deny_exports deny_export": "subject|[subject]",
        "tls": "{tls}",
    },
    "account": {
        "users": "[{user}]",
        "exports": "[{export}]",
        "imports": "[{import}]",
        "default_permissions": "{permissions}",
        "mappings maps": "mappings",
        "limits": "{account_limits}",
        "jetstream": "map|switch",
    },
    "export": {"stream service": "string", "accounts": "[string]"},
    "import": {"stream service": "{import_source}", "prefix": "prefix", "to": "subject"},
    "import_source": {"account": "string", "subject": "subject"},
    "mapping": {"dest destination cluster": "string"},
    "authorization": {
        **_LOGIN,
        "users": "[{user}]",
        "default_permission default_permissions permissions": "{permissions}",
    },
    "user": {**_LOGIN, "permission permissions authorization": "{permissions}"},
    "permissions": {"pub publish import sub subscribe export": "subject|[subject]|{subjects}"},
    "subjects": {"allow deny": "subject|[subject]"},
    "jetstream": {"domain store_dir": "string", "enabled enable": "boolean"},
    "tls": {"verify verify_and_map insecure": "boolean"},
    "websocket": {**_LISTENER, "no_tls": "boolean"},
    "mqtt": _LISTENER,
}
TYPES: Final = {
    (section, key): kind for section, types in _TYPES.items() for keys, kind in types.items() for key in keys.split()
}

#: A map needs one key from each group.
REQUIRED: Final = {
    "user": ("user username nkey",),
    "import_source": ("account", "subject"),
    "mapping": ("dest destination", "weight"),
}
#: A map may have keys from only one group.
EXCLUSIVE: Final = {
    "authorization": ("user username", "users", "token"),
    "user": ("nkey", "user username pass password"),
    "export": ("stream", "service"),
    "import": ("stream", "service"),
    "remote": ("creds credentials", "nkey seed"),
}

#: The settings that no release of the previous series accepts, by the minor version that added them.
ADDED: Final = {
    10: """
        server.logfile_max_num server.log_max_num server.prof_block_rate server.no_fast_producer_stall
        server.max_closed_clients cluster.pool_size cluster.accounts cluster.compression cluster.ping_interval
        cluster.ping_max leafnodes.compression leaf_authorization.nkey remote.nkey remote.seed remote.compression
        remote.first_info_timeout authorization.auth_callout authorization.auth_hook jetstream.sync
        jetstream.sync_interval jetstream.prev_key jetstream.prev_ek jetstream.prev_encryption_key
        jetstream.request_queue_limit tls.ca_certs_match tls.handshake_first tls.first tls.immediate
        tls.cert_match_skip_invalid tls.certs tls.certificates tls.min_version mqtt.reject_qos2_publish
        mqtt.downgrade_qos2_subscribe
    """,
    11: """
        server.trace_headers server.default_sentinel server.write_timeout cluster.write_deadline cluster.write_timeout
        gateway.write_deadline gateway.write_timeout leafnodes.write_deadline leafnodes.write_timeout
        account.msg_trace account.trace_dest export.allow_trace import.allow_trace jetstream.strict jetstream.tpm
        jetstream.max_buffered_size jetstream.max_buffered_msgs jetstream.meta_compact jetstream.meta_compact_size
        websocket.user_cookie websocket.pass_cookie websocket.token_cookie websocket.headers websocket.ping_interval
        mqtt.js_api_timeout mqtt.api_timeout
    """,
    12: """
        server.proxy_protocol server.server_metadata server.proxies cluster.connect_backoff gateway.connect_backoff
        leafnodes.isolate_leafnode_interest leafnodes.isolate leaf_authorization.proxy_required
        leaf_user.proxy_required remote.isolate_leafnode_interest remote.isolate remote.request_isolation
        remote.disabled remote.proxy authorization.proxy_required user.proxy_required jetstream.meta_compact_sync
        jetstream.max_concurrent_io tls.allow_insecure_cipher_suites
    """,
}

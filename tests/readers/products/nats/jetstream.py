"""Writes deployments of NATS servers whose streams are given in one of the forms that momlint reads."""

from __future__ import annotations

import json
import shlex

FORMS = ("json", "flags", "nack", "terraform")
_DURATIONS = ("max_age", "duplicate_window")
_OPTIONS = {
    "num_replicas": "replicas",
    "storage": "storage",
    "max_bytes": "max-bytes",
    "max_age": "max-age",
    "duplicate_window": "dupe-window",
}


def server(name, *, hub="", more="", login="", remote=""):
    """Return the configuration of a server whose domain is its name. With `hub`, it is a leaf node."""
    leaves = f'remotes: [{{url: "nats-leaf://{login}{hub}:7422"{remote}}}]' if hub else "port: 7422"
    return f"server_name: {name}\njetstream {{domain: {name}}}\nleafnodes {{{leaves}}}\n{more}"


def source(name, domain="", **more):
    return {"name": name, **({"external": {"api": f"$JS.{domain}.API"}} if domain else {}), **more}


def stream(name, *subjects, **more):
    return {"name": name, **({"subjects": [*subjects]} if subjects else {}), **more}


def deployment(servers, streams, form="json", version="2.10.20"):
    """Return the files. `streams` holds pairs of a client's URL, without its scheme and port, and a configuration."""
    services = {
        name: {"image": f"nats:{version}", "command": "-c /n.conf", "volumes": [f"./{name}.conf:/n.conf"]}
        for name in servers
    }
    files = {f"{name}.conf": text for name, text in servers.items()}
    urls = [(f"nats://{host}:4222", config) for host, config in streams]
    return {"compose.yaml": json.dumps({"services": services}, indent=1), **files, **_WRITERS[form](urls)}


def _json(streams):
    files = {f"streams/{n}.json": json.dumps(config, indent=1) for n, (_, config) in enumerate(streams)}
    lines = (f"nats -s {url} stream add --config {file}\n" for file, (url, _) in zip(files, streams, strict=True))
    return {"setup.sh": "#!/bin/sh\nset -e\n" + "".join(lines), **files}


def _spelt(key, value):
    return f"{value // 10**9}s" if key in _DURATIONS else value


def _flags(streams):
    lines = ["#!/bin/sh"]
    for url, config in streams:
        words = ["nats", "stream", "add", config["name"], "--defaults", "--storage", "file"]
        words += ["--subjects", ",".join(config["subjects"])] if "subjects" in config else []
        words += ["--retention=work"] if config.get("retention") == "workqueue" else []
        words += [f"--{option}={_spelt(key, config[key])}" for key, option in _OPTIONS.items() if key in config]
        placement = config.get("placement", {})
        words += [f"--cluster={placement['cluster']}"] if "cluster" in placement else []
        words += [f"--tag={tag}" for tag in placement.get("tags", ())]
        words += ["--no-ack"] if config.get("no_ack") else []
        words += ["--mirror", json.dumps(config["mirror"])] if "mirror" in config else []
        words += [
            f"--source={json.dumps(item) if len(item) > 1 else item['name']}" for item in config.get("sources", ())
        ]
        for option, key in (("transform", "subject_transform"), ("republish", "republish")):
            if key in config:
                words += [f"--{option}-source", config[key]["src"], f"--{option}-destination", config[key]["dest"]]
        lines += [f"export NATS_URL={url}", shlex.join(words)]
    return {"setup.sh": "\n".join(lines) + "\n"}


def _renamed(value, names):
    if isinstance(value, dict):
        return {names.get(key, key): _renamed(item, names) for key, item in value.items()}
    return [_renamed(item, names) for item in value] if isinstance(value, list) else value


def _nack(streams):
    names = {"src": "source", "filter_subject": "filterSubject", "no_ack": "noAck"}
    names |= {"subject_transform": "subjectTransform", "subject_transforms": "subjectTransforms"}
    names |= {"num_replicas": "replicas", "max_bytes": "maxBytes", "max_age": "maxAge"}
    names |= {"duplicate_window": "duplicateWindow"}
    documents = []
    for number, (url, config) in enumerate(streams):
        spec = {
            "storage": "file",
            **_renamed({key: _spelt(key, config[key]) for key in config}, names),
            "servers": [url],
        }
        for item in [*spec.get("sources", ()), *filter(None, [spec.get("mirror")])]:
            item.update({f"external{key.title()}Prefix": text for key, text in item.pop("external", {}).items()})
        if "republish" in spec:
            spec["republish"]["destination"] = spec["republish"].pop("dest")
        head = f"apiVersion: jetstream.nats.io/v1beta2\nkind: Stream\nmetadata: {{name: s{number}}}\n"
        documents.append(f"{head}spec: {json.dumps(spec)}\n")
    return {"streams.yaml": "---\n".join(documents)}


def _block(settings):
    lines = []
    for key, value in settings.items():
        items = value if isinstance(value, list) else [value]
        is_block = isinstance(items[0], dict)
        lines += [f"{key} {_block(item)}" for item in items] if is_block else [f"{key} = {json.dumps(value)}"]
    return "{\n" + "\n".join(lines) + "\n}"


def _terraform(streams):
    names = {"src": "source", "dest": "destination", "sources": "source", "subject_transforms": "subject_transform"}
    aliases = {url: f"p{number}" for number, (url, _) in enumerate(streams)}
    blocks = [f'provider "jetstream" {_block({"alias": alias, "servers": url})}' for url, alias in aliases.items()]
    for number, (url, config) in enumerate(streams):
        settings = _renamed(config, {**names, "num_replicas": "replicas"})
        settings |= {key: settings[key] // 10**9 for key in _DURATIONS if key in settings}
        settings |= {f"republish_{key}": text for key, text in settings.pop("republish", {}).items()}
        settings |= {f"placement_{key}": value for key, value in settings.pop("placement", {}).items()}
        settings |= {"ack": False} if settings.pop("no_ack", False) else {}
        body = _block(settings).replace("{", f"{{\nprovider = jetstream.{aliases[url]}", 1)
        blocks.append(f'resource "jetstream_stream" "s{number}" {body}')
    return {"main.tf": "\n".join(blocks) + "\n"}


_WRITERS = dict(zip(FORMS, (_json, _flags, _nack, _terraform), strict=True))

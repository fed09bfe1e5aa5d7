"""Finds the items of a Mosquitto folder that release 0.11 has written. Its unedited files have one fixed form."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping

from momlint.deployments.plans.items import NEW_FOLDER
from momlint.model.recorded_plan import RecordedPlan
from momlint.model.written_files import COMPOSE_FILE
from momlint.plan.design import Design, Refusal
from momlint.plan.mosquitto.bridges import default_local_id
from momlint.plan.mosquitto.sessions import DATABASE, OLD_SESSIONS, SESSION, Session, SessionLine, external_host
from momlint.tools.compose.numbers import Numbers
from momlint.tools.compose.project import Refused


def plan_of_files(design: Design, files: Mapping[str, str], numbers: Numbers) -> RecordedPlan:
    """Return the items of the unedited `files` of a folder. Raises `Refused` if one is missing."""
    configs = {}
    for host in re.findall(r"\./([^/:]+):/mosquitto/config", files[COMPOSE_FILE]):
        path = f"{host}/mosquitto.conf"
        if path not in files:
            reason = f"only the unedited `{path}` of the last run has the names of that broker's sessions"
            advice = f"restore that file, and keep your edits for `overrides/mosquitto`; or {NEW_FOLDER}"
            raise Refused([Refusal(design.topology.place, reason, advice)])
        configs[host] = files[path].split("\nconnection ")
    databases = {
        host: {"limit": _setting(general, "max_queued_messages")}
        for host, (general, *_) in configs.items()
        if _setting(general, "persistence")
    }
    folder = _Folder(files, {host: host in databases for host in configs})
    sessions = [
        session
        for host, (_, *blocks) in configs.items()
        for block in blocks
        for session in folder.sessions(host, block)
    ]
    return {
        DATABASE: databases,
        SESSION: {session.name: session.values() for session in sessions},
        OLD_SESSIONS: {host: {"design": ""} for host in databases},
    }


class _Folder:
    """The files of a folder. `persistent` says for each of its brokers whether it saves its sessions."""

    def __init__(self, files: Mapping[str, str], persistent: Mapping[str, bool]) -> None:
        self._persistent = persistent
        self._denials = {
            section.partition("\n")[0]: tuple(_settings(section, "topic deny"))
            for host in persistent
            for section in files.get(f"{host}/acl", "").split("\nuser ")[1:]
        }

    def sessions(self, host: str, block: str) -> Iterator[Session]:
        """Yield the sessions of the bridge whose text follows the word ``connection``."""
        name = block.partition("\n")[0]
        addresses = _setting(block, "address") or _setting(block, "addresses") or ""
        remotes = tuple(map(self._host, addresses.split(" ")))
        for sender, is_local in ((host, True), *((remote, False) for remote in remotes)):
            clean = (is_local and _setting(block, "local_cleansession")) or _setting(block, "cleansession")
            is_saved = self._persistent.get(sender, True) and clean != "true"
            lines = tuple(_lines(block, "out" if is_local else "in"))
            yield Session(
                host=sender,
                client_id=default_local_id(name) if is_local else name,
                link=name,
                is_local=is_local,
                receivers=remotes if is_local else (host,),
                lines=lines,
                denials=self._denials.get(name, ()),
                is_saved=is_saved,
                subscriptions=tuple(sorted({line.filter for line in lines if is_saved})),
            )

    def _host(self, address: str) -> str:
        host = address.rpartition(":")[0]
        return host if host in self._persistent else external_host(address)


def _lines(block: str, direction: str) -> Iterator[SessionLine]:
    for value in _settings(block, "topic"):
        pattern, stated, qos, *prefixes = ("" if word == '""' else word for word in value.split(" "))
        if stated in (direction, "both"):
            local, remote = prefixes or ("", "")
            strip, add = (local, remote) if direction == "out" else (remote, local)
            yield SessionLine(int(qos), strip + pattern, strip, add)


def _settings(text: str, key: str) -> list[str]:
    return re.findall(rf"(?m)^{key} (.*)$", text)


def _setting(text: str, key: str) -> str | None:
    return next(iter(_settings(text, key)), None)

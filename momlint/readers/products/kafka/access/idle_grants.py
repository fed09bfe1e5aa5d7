"""Reports the topic grants that match nothing (MOM805).

A grant for an undeclared topic is normal, because applications create topics. It is reported only if no topic can have
its name, if it misses a declared topic only by case and separators, or if no user may create a topic for it.

The topics of a hosted cluster or of a remote module may be declared elsewhere. A grant then needs a further sign of a
mistake, and its warning names that doubt.
"""

from __future__ import annotations

import re
from bisect import bisect_left
from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Sequence
from functools import cached_property
from itertools import islice, takewhile
from typing import Final

from momlint.base.compound_names import misspells
from momlint.base.phrasing import phrase
from momlint.base.spelling import WORD, closest
from momlint.findings import Problem, Related, Severity
from momlint.model.facts.stores import Location
from momlint.readers.checks.certainty import graded
from momlint.readers.products.kafka.access.users import KafkaPrincipal, KafkaPrincipals
from momlint.readers.products.kafka.model.acls import ILLEGAL_IN_TOPICS, Acl, AclIndex, is_unknown
from momlint.readers.products.kafka.model.declared import ACLS, TOPICS, USERS, declared_topics
from momlint.readers.products.kafka.model.servers import KafkaServer
from momlint.source.gaps import Effect, with_effect
from momlint.source.values import Table

_SEPARATORS: Final = "._-"
#: Kafka, Strimzi and Confluent's components create the topics whose names start like this.
_INTERNAL: Final = ("_", "strimzi.")
#: The most similar topics that one grant is compared with.
_MAX_COMPARED: Final = 20
#: If at least this many names, and most names, match no topic, then the topics are declared in another repository.
_MANY_NAMES: Final = 3
#: A Terraform reference that quotes have turned into text, such as ``kafka_topic.orders.name`` or ``var.topic``.
_QUOTED_REFERENCE: Final = re.compile(
    r"(?:data\.)?\w+_topic\.[\w-]+\.(?:name|id|topic_name)|(?:var|local)\.\w+|each\.(?:key|value)\b.*|module(?:\.\w+){2}"
)
_ELSEWHERE: Final = "the topic is created outside this repository"
_UNREAD: Final = "a module or file that was not read declares the topic"


class _Names:
    """Finds the names that equal a text or start with it."""

    def __init__(self, names: Iterable[str]) -> None:
        self._sorted = sorted(set(names))

    def matching(self, text: str, *, is_prefix: bool) -> Iterator[str]:
        later = map(self._sorted.__getitem__, range(bisect_left(self._sorted, text), len(self._sorted)))
        return takewhile(lambda name: name.startswith(text) if is_prefix else name == text, later)

    def around(self, text: str) -> list[str]:
        """Return the names that are sorted next to a text."""
        position = bisect_left(self._sorted, text)
        return self._sorted[max(position - _MAX_COMPARED // 2, 0) : position + _MAX_COMPARED // 2]

    def has_match(self, acl: Acl) -> bool:
        return any(self.matching(acl.name or "", is_prefix=acl.is_prefix))


def idle_grants(servers: Sequence[KafkaServer], cluster: str, *, is_mirror_target: bool) -> Iterator[Problem]:
    """Yield a problem for each user and name. `servers` are those of one cluster."""
    if any(request.path[0].value in (USERS, ACLS) for server in servers for request in server.requests):
        yield from _GrantChecker(servers, cluster, is_mirror_target).problems()


class _GrantChecker:
    def __init__(self, servers: Sequence[KafkaServer], cluster: str, is_mirror_target: bool) -> None:
        self._cluster, self._is_mirror_target = cluster, is_mirror_target
        self._users = KafkaPrincipals(servers)
        self._requests = [request for server in servers for request in server.requests]
        self._possible = {entry for server in servers for entry in server.possible}
        names = (topic.name for topic in declared_topics(self._requests).values())
        self._topics: dict[str, Location] = {name.value: (name.source.file, name.span) for name in names if name.value}
        self._known = _Names([*self._topics, *(name for kind, name in self._possible if kind == TOPICS)])
        self._by_letters: dict[str, list[str]] = defaultdict(list)
        for name in self._topics:
            self._by_letters[_letters(name)].append(name)
        self._letters = _Names(self._by_letters)

    def problems(self) -> Iterator[Problem]:
        if self._users.authoriser.kind in ("none", "other"):
            return
        yield from self._unnamed_users()
        reported: set[tuple[KafkaPrincipal | None, str | None, bool]] = set()
        for user, acl in self._grants:
            key = user, acl.name, acl.is_prefix
            if key not in reported and not self._known.has_match(acl) and (problem := self._problem(user, acl)):
                reported.add(key)
                yield problem

    def _unnamed_users(self) -> Iterator[Problem]:
        """Yield a gap for each user with grants whose name is unknown. No check reads its grants."""
        advice = "pass the value with `--var`, or a chart's values with `--values FILE`"
        for request in self._requests:
            has_grants = request.path[0].value == USERS and isinstance(request.body, Table) and request.body.get("acls")
            if has_grants and is_unknown(request.path[1].value):
                name = request.path[1]
                yield with_effect(name.problem(phrase("user-name-unknown", name=name.value), advice), Effect.OUTSIDE)

    @cached_property
    def _grants(self) -> list[tuple[KafkaPrincipal | None, Acl]]:
        """Return the topic ACLs that have a name. Those of a super user have no effect anyway."""
        may_exempt = self._users.authoriser.may_exempt
        exempt = {user for user in self._users.by_principal.values() if may_exempt(user.principal)}
        return [
            (user, acl)
            for user, acl in self._users.all_acls()
            if acl.kind == "topic" and acl.name and not acl.is_wildcard and user not in exempt
            if (user.is_exact if user else acl.is_certain)
        ]

    def _problem(self, user: KafkaPrincipal | None, acl: Acl) -> Problem | None:
        """Return the finding for an ACL that matches no topic, or None. A `user` of None stands for every user."""
        name = acl.name or ""
        fields = {"who": phrase("named-user", name=user.name) if user else phrase("every-user"), "name": name[:250]}
        if acl.is_impossible:
            message = phrase("grant-impossible", sign=_described(ILLEGAL_IN_TOPICS.findall(name)[0]), **fields)
            return self._report(user, acl, message, advice=_advice_for(name), topic=None, severity=Severity.ERROR)
        if not acl.allows or name.startswith(_INTERNAL):
            return None
        if meant := self._respelt(user, acl):
            message = phrase("grant-misses-topic", topic=meant, **fields)
            return self._report(user, acl, message, "spell the name as the topic does", meant)
        undeclared = phrase("grant-without-declared-topic", broker=self._cluster, **fields)
        is_creatable = self._is_creatable(acl)
        is_closed = not (is_creatable or self._has_unknown_topics)
        similar = self._similar(name)
        nearest = next((topic for topic in similar if misspells(name, _compared_part(topic, acl))), None)
        advice = "correct the name, declare the topic, or remove the grant"
        if is_closed and (nearest or self._has_all_topics):
            message = phrase("grant-without-topic", broker=self._cluster, **fields)
            problem = self._report(user, acl, message, advice, nearest or closest(name, similar))
            return problem if self._has_all_topics else graded(problem, _ELSEWHERE)
        if self._is_quoted_reference(acl):
            return graded(
                self._report(user, acl, undeclared, advice="remove the quotes around the reference", topic=None),
                _ELSEWHERE,
            )
        if is_closed and self._is_in_own_namespace(acl):
            return graded(self._report(user, acl, undeclared, advice, closest(name, similar)), _ELSEWHERE)
        if nearest and not (is_creatable or self._is_mirror_target or self._users.authoriser.allows_unlisted):
            return graded(self._report(user, acl, undeclared, advice, nearest), _UNREAD)
        return None

    def _is_quoted_reference(self, acl: Acl) -> bool:
        name, (file, _) = acl.name or "", acl.location
        is_usual = any(self._known.matching(_namespace(name), is_prefix=True))
        return file.endswith((".tf", ".tofu")) and _QUOTED_REFERENCE.fullmatch(name) is not None and not is_usual

    def _is_in_own_namespace(self, acl: Acl) -> bool:
        """Return whether a grant is the exception in a namespace whose other granted topics are declared here."""
        namespace = _namespace(acl.name or "")
        matched, idle = self._grants_by_namespace
        # A prefix is often granted before its first topic exists.
        return bool(namespace) and not acl.is_prefix and matched[namespace] >= _MANY_NAMES * idle[namespace]

    @cached_property
    def _grants_by_namespace(self) -> tuple[Counter[str], Counter[str]]:
        """Count the granted names that match a declared topic, and those that do not."""
        matched = {acl.name or "" for _, acl in self._grants if self._known.has_match(acl)}
        idle = {acl.name or "" for _, acl in self._grants if not self._known.has_match(acl)}
        return Counter(map(_namespace, matched)), Counter(map(_namespace, idle))

    def _report(
        self,
        user: KafkaPrincipal | None,
        acl: Acl,
        message: str,
        advice: str,
        topic: str | None,
        severity: Severity | None = None,
    ) -> Problem:
        file, span = acl.location
        related = () if topic is None else (Related(*self._topics[topic], f"the topic `{topic}` is declared here"),)
        data = {"user": user.name if user else "*", "grant": acl.glob or ""}
        return Problem(
            code="MOM805",
            span=span,
            message=message,
            help=advice,
            related=related,
            file=file,
            label="matches no topic",
            data=data,
            severity=severity,
        )

    def _respelt(self, user: KafkaPrincipal | None, acl: Acl) -> str | None:
        """Return a topic that a grant misses only by case and separators, and on which the user has no right."""
        name = acl.name or ""
        letters = _letters(name)
        similar = self._letters.matching(letters, is_prefix=acl.is_prefix) if letters else ()
        for topic in (topic for key in islice(similar, _MAX_COMPARED) for topic in self._by_letters[key]):
            # The prefix `app-` is not meant for the topic `apples`.
            if acl.is_prefix and name[-1] in _SEPARATORS and not _ends_word(topic, len(letters)):
                continue
            if not is_unknown(topic) and not any(other.allows for other in self._users.matching(user, "topic", topic)):
                return topic
        return None

    def _similar(self, name: str) -> list[str]:
        """Return the declared topics whose names start or end most like a name."""
        forwards, backwards = self._orders
        return [*dict.fromkeys([*forwards.around(name), *(topic[::-1] for topic in backwards.around(name[::-1]))])]

    @cached_property
    def _orders(self) -> tuple[_Names, _Names]:
        return _Names(self._topics), _Names(topic[::-1] for topic in self._topics)

    def _is_creatable(self, acl: Acl) -> bool:
        """Return whether a user may create a topic that matches a grant."""
        index, names = self._creatable
        return any(index.matching("topic", acl.name or "")) or names.has_match(acl)

    @cached_property
    def _creatable(self) -> tuple[AclIndex, _Names]:
        """Return the ACLs that let a user create topics, and their names."""
        may_exempt = self._users.authoriser.may_exempt
        creating = [
            acl._replace(kind="topic", name=None) if acl.kind == "cluster" else acl
            for user, acl in self._users.all_acls()
            if acl.allows and acl.includes("Create") and not acl.is_impossible and acl.kind is not None
            if user is None or not may_exempt(user.principal)
        ]
        return AclIndex(creating), _Names(acl.name for acl in creating if acl.kind == "topic" and acl.name)

    @cached_property
    def _has_unknown_topics(self) -> bool:
        """Return whether a mirror, an unknown user or unread input may create any topic."""
        users, authoriser = self._users, self._users.authoriser
        if self._is_mirror_target or not self._topics or not authoriser.is_exact or authoriser.allows_unlisted:
            return True
        if any(request.path[0].value == TOPICS and not request.is_certain for request in self._requests):
            return True
        if any(map(is_unknown, self._topics)) or not all(user.is_exact for user in users.by_principal.values()):
            return True
        if users.uncertain or any(acl.kind is None and acl.allows for _, acl in users.all_acls()):
            return True
        for kind, name in self._possible:
            is_declared = name in self._topics if kind == TOPICS else users.named(name) is not None
            if not is_declared:
                return True
        return False

    @cached_property
    def _has_all_topics(self) -> bool:
        """Return whether the repository evidently owns the cluster's topics. Otherwise only a typing error counts."""
        names = {(acl.name, acl.is_prefix): acl for _, acl in self._grants if acl.allows and not acl.is_impossible}
        idle = sum(not self._known.has_match(acl) and not self._is_creatable(acl) for acl in names.values())
        return self._users.authoriser.kind == "acls" and (idle < _MANY_NAMES or 2 * idle <= len(names))


def _described(sign: str) -> str:
    if sign == " ":
        return "a space"
    return f"`{sign if sign.isprintable() else ascii(sign)[1:-1]}`"


def _namespace(name: str) -> str:
    """Return the start of a name up to its first dot, or else its first separator: ``shop.`` for ``shop.orders``."""
    match = re.match(rf"[^.]+\.|[^{_SEPARATORS}]+[{_SEPARATORS}]", name)
    return match[0] if match else ""


def _letters(name: str) -> str:
    return re.sub(f"[{_SEPARATORS}]", "", name).lower()


def _compared_part(topic: str, acl: Acl) -> str:
    """Return as many words of a topic's name as a prefix has, or the whole name for a literal grant."""
    count = len(WORD.findall(acl.name or "")) if acl.is_prefix else None
    return ".".join(WORD.findall(topic)[:count])


def _ends_word(topic: str, count: int) -> bool:
    """Return whether a word of a topic's name ends after `count` letters and digits."""
    positions = [position for position, sign in enumerate(topic) if sign not in _SEPARATORS]
    end = positions[count - 1] + 1
    return end == len(topic) or topic[end] in _SEPARATORS or (topic[end].isupper() and not topic[end - 1].isupper())


def _advice_for(name: str) -> str:
    if "*" in name:
        return "use a prefix grant without `*`; only the literal name `*` is a wildcard"
    if "," in name or " " in name.strip():
        return "write one grant for each topic"
    return "use only letters, digits, `.`, `_` and `-`"

"""Replaces the members of each cluster with one broker, and reports a cluster that contradicts itself.

    "east-{z}": {for_each: {z: [a, b, c]}, cluster: east, zone: "{z}"}

leaves the broker ``east``. `Origins.members` keeps its three members, for `resolution.clusters`. This step runs after
the rows have declared the members, and before the selectors look for brokers.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING, Final

from momlint.base.phrasing import phrase
from momlint.findings import Draft, Place, RelatedDraft
from momlint.model.topology.short_forms.origins import Origins
from momlint.model.topology.spellings import SECTION_OF_BROKER_KEY
from momlint.model.topology.validation.validate import ValidatedDocument, changed
from momlint.model.topology.written_members import MEMBER_ROLES, WrittenMember

if TYPE_CHECKING:
    from momlint.model.topology.model import BrokerEntry

#: The keys that all members of a cluster have, or none.
_LABELS: Final = ("site", "zone", "roles", "rack")
#: The fields in which members may differ. Every other one describes the whole broker.
_OF_MEMBER: Final = frozenset({*_LABELS, "tags", "address", "hosts", "for_each", "where", "excepted"})


def fold_members(documents: Sequence[ValidatedDocument], origins: Origins) -> None:
    """Put one broker in the place of each cluster's first member, and remove the others."""
    declared: dict[str, list[Place]] = {}
    for number, checked in enumerate(documents):
        for name, entry in ((checked.model and checked.model.brokers) or {}).items():
            place = Place(number, ("brokers", name))
            declared.setdefault(name, []).append(place)
            if entry is not None and entry.cluster is not None:
                origins.members.setdefault(entry.cluster, []).append(WrittenMember(name, place, entry))
    # An invalid key has its own finding, and its member now lacks it.
    is_whole = not any("brokers" in checked.incomplete | checked.lost for checked in documents)
    reported: set[object] = set()
    for cluster, members in list(origins.members.items()):
        mistakes = [*_name_clashes(cluster, members, declared)]
        if mistakes:
            del origins.members[cluster]
            documents[0].lost.update(("brokers", "links"))
        elif is_whole:
            mistakes = [*_role_mistakes(members)] or [*_differences(cluster, members)]
        for draft in mistakes:
            checked = documents[draft.place.document]
            checked.incomplete.add("brokers")
            written = origins.cell_of(draft.place) or origins.written(draft.place)
            if written not in reported:
                reported.add(written)
                checked.drafts.append(draft)
    for checked in documents:
        _replace_members(checked, origins)


def _replace_members(checked: ValidatedDocument, origins: Origins) -> None:
    if checked.model is None or not checked.model.brokers:
        return
    brokers: dict[str, BrokerEntry | None] = {}
    matches = (origins.match_at(members[0].place) for members in origins.members.values())
    clusters_of_entry = Counter(match.entry for match in matches if match is not None)
    for name, entry in checked.model.brokers.items():
        if entry is None or entry.cluster is None or entry.cluster not in origins.members:
            brokers[name] = entry
            continue
        members = origins.members[entry.cluster]
        if name != members[0].name:
            continue
        brokers[entry.cluster] = _as_one_broker(members)
        place = members[0].place
        own_place = Place(place.document, ("brokers", entry.cluster))
        match = origins.match_at(place)
        if match is None:
            origins.add(own_place, place)
        else:
            origins.add_match(own_place, match._replace(name=entry.cluster, total=clusters_of_entry[match.entry]))
        for key in SECTION_OF_BROKER_KEY:
            if (*place.path, key) in checked.kept:
                checked.kept["brokers", entry.cluster, key] = checked.kept[(*place.path, key)]
    checked.model.brokers = brokers


def _as_one_broker(members: Sequence[WrittenMember]) -> BrokerEntry:
    """Return the entry of a cluster. It has the tags and hosts of all members, and a site that they all share."""
    fields: dict[str, object] = dict.fromkeys(("cluster", "zone", "rack", "roles"))
    for key in ("site", "address"):
        if len({getattr(member.entry, key) for member in members}) > 1:
            fields[key] = None
    for key in ("tags", "hosts"):
        items: list[str] = []
        for member in members:
            items += getattr(member.entry, key) or ()
        fields[key] = list(dict.fromkeys(items)) or None
    return changed(members[0].entry, **fields)


def _name_clashes(cluster: str, members: Sequence[WrittenMember], declared: dict[str, list[Place]]) -> Iterator[Draft]:
    """Yield the mistakes with which the members cannot become one broker."""
    if cluster in declared:
        yield Draft(
            "MOM102",
            members[0].place.below("cluster"),
            phrase("cluster-has-broker-name", cluster=cluster),
            f"rename or remove the broker `{cluster}`: the key `cluster` alone declares the cluster",
            related=[RelatedDraft(declared[cluster][0].key, "the broker is declared here")],
        )
    for member in members:
        first, *repeats = declared[member.name]
        if repeats:
            message = phrase("declared-twice", what=f"broker `{member.name}`")
            related = [RelatedDraft(first.key, "first declared here")]
            yield Draft("MOM103", repeats[0].key, message, "remove one of the two", related=related)
        if member.entry.config:
            message = phrase("key-cannot-apply", key="cluster", why=phrase("config-decides-cluster"))
            yield Draft("MOM102", member.place.below("cluster").key, message, "remove `cluster`")


def _role_mistakes(members: Sequence[WrittenMember]) -> Iterator[Draft]:
    for member in members:
        unknown = [role for role in member.roles if role not in MEMBER_ROLES]
        if unknown or not member.roles:
            message = phrase("unknown-member-role", role=unknown[0]) if unknown else phrase("member-without-role")
            help_ = "write `[broker]`, `[controller]` or `[broker, controller]`"
            yield Draft("MOM102", member.place.below("roles"), message, help_)
            return


def _differences(cluster: str, members: Sequence[WrittenMember]) -> Iterator[Draft]:
    """Yield a finding for each label that only some members have, and for each other key in which they differ."""
    for key in _LABELS:
        concerned = [member for member in members if key != "rack" or "broker" in member.roles]
        labelled = [member for member in concerned if getattr(member.entry, key)]
        unlabelled = [member for member in concerned if not getattr(member.entry, key)]
        if labelled and unlabelled:
            yield Draft(
                "MOM102",
                unlabelled[0].place.key,
                phrase("member-lacks-label", member=unlabelled[0].name, key=key, cluster=cluster),
                f"add `{key}` to each broker of `{cluster}`",
                related=[RelatedDraft(labelled[0].place.below(key), f"`{labelled[0].name}` has it")],
            )
    for key in type(members[0].entry).model_fields:
        if key in _OF_MEMBER:
            continue
        values = [getattr(member.entry, key) for member in members]
        if values.count(values[0]) == len(values):
            continue
        commonest = max(values, key=values.count)
        usual = members[values.index(commonest)]
        odd = next(member for member in members if getattr(member.entry, key) != commonest)
        yield Draft(
            "MOM102",
            odd.place.below(key),
            phrase("members-differ", member=odd.name, other=usual.name, key=key, cluster=cluster),
            f"give all brokers of `{cluster}` the same `{key}`",
            related=[RelatedDraft(usual.place.below(key), f"`{usual.name}` is declared here")],
        )

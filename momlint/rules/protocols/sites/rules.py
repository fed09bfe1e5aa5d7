"""Runs the delivery rules on a tree of sites, and collects the findings and proved claims.

| Rule | Fault |
|---|---|
| MOM821 | The sites do not form a tree, because of an unknown parent, a cycle or a second root |
| MOM822 | A subscriber waits forever for an event that is filtered out before it reaches its site |
| MOM823 | A failure listed in `tolerate` disconnects a publisher's site from the sequencer |
| MOM824 | Moving the sequencer would shorten the distance to the farthest publisher |
| MOM825 | The broker failures listed in `tolerate` can take down a whole site |
| MOM826 | A standby lacks replicated state, so it reuses a sequence number or forgets a subscriber |
| MOM827 | A failover loses an event that was acknowledged too early or is not retransmitted |
| MOM828 | A subscriber receives an event twice after a failover |
| MOM829 | A failover breaks the required event order |
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping
from functools import partial
from itertools import pairwise
from typing import TYPE_CHECKING, Final, NamedTuple

from momlint.base.decimals import written
from momlint.base.errors import ReplayError
from momlint.base.phrasing import arrow, counted, listed, phrase
from momlint.base.rule_files import codes_with
from momlint.findings import Draft, Place, Proof, ProvedStatement, RelatedDraft, Summary, Witness
from momlint.findings.catalogue import Check, rule_names
from momlint.findings.verdict import Property, counted_engine_use
from momlint.model.topology import places
from momlint.model.topology.validation.nearest import did_you_mean
from momlint.rules.interface import Outcome, Request, verdicts
from momlint.rules.protocols.sites.queries import FailoverCheck, drafts

if TYPE_CHECKING:
    from momlint.model.topology.load import LoadedTopology
    from momlint.rules.protocols.sites.model import DesignCase, Site, SiteClient, Starvation
    from momlint.rules.protocols.sites.queries import FailoverCheck


#: The rule category that this module implements.
FAMILY: Final = "delivery"
NOT_CHECKED: Final = "Not checked: event delivery during failover (MOM826 to MOM829): {}."
_TREE: Final = ProvedStatement("site forms a tree", "sites form a tree")
_NO_STARVATION: Final = ProvedStatement(
    "subscriber never waits for a filtered-out event", "subscribers never wait for a filtered-out event"
)
_SEQUENCER_REACHABLE: Final = ProvedStatement(
    "publisher reaches the sequencer under the failures in `tolerate`",
    "publishers reach the sequencer under the failures in `tolerate`",
)
_REPLICATED: Final = ProvedStatement(
    "site keeps a broker under the failures in `tolerate`", "sites keep a broker under the failures in `tolerate`"
)

#: Yields a finding with a trace for each delivery setting that lets a failover duplicate events.
find_event_delivered_twice = partial(drafts, code="MOM828")

#: Yields a finding with a trace for each delivery setting that lets a failover lose events.
find_event_lost_in_failover = partial(drafts, code="MOM827")

#: Yields a finding with a trace for each delivery setting that lets a failover reorder events.
find_order_violated = partial(drafts, code="MOM829")

_HELP = {
    "publisher": "use `numbering: link`, so that every broker numbers the events it forwards, or `routing: flooding`",
    "sequencer": "use `numbering: subscriber`, so that each subscriber has its own counter, or `routing: flooding`",
}

#: Yields a finding with a replayed trace for each kind of state that must be replicated but is not.
find_state_lost_in_failover = partial(drafts, code="MOM826")


class DeliveryAnalysis:
    """The analysis (`momlint.rules.interface.Analysis`) of one tree of sites."""

    def __init__(self, loaded: LoadedTopology, request: Request) -> None:
        from momlint.rules.protocols.sites.model import read, tree_of

        self.loaded = loaded
        self.request = request
        self.reading = read(loaded)
        design = self.reading.design
        tree = tree_of(design.sites) if design.sites is not None else None
        self.case: FailoverCheck = FailoverCheck(design, tree, request=request)

    def drafts(self) -> Iterator[Draft]:
        """Yield the input errors, then the findings of the selected rules."""
        yield from (draft for draft in self.reading.drafts if self.request.selects(draft.code))
        for name in rule_names():
            if name.family == FAMILY and self.request.selects(name.code):
                yield from CHECKS[name.code](self.case)

    def disagreed(self, code: str, error: ReplayError) -> None:
        """Re-raise the error. The failover check handles its own replay errors, so none is expected here."""
        raise error

    def _unconfirmed(self, has_claims: bool) -> tuple[str, ...]:
        """Name the queries that the default engine decides without the solver."""
        is_left_out = {
            "the structure of the sites": has_claims,
            "the larger failover searches": self.case.decided_twice < self.case.questions,
        }
        return tuple(name for name, holds in is_left_out.items() if holds and self.request.engine == "auto")

    def outcome(self, found: Collection[str]) -> Outcome:
        """Return the proved claims and the checks that were skipped or undecided."""
        claims, refuted = self._claims()
        case = self.case
        questions = len(claims) + case.questions
        engine_use = counted_engine_use({"graph", *case.engines}, solved=case.decided_twice, asked=questions)
        outcome = Outcome(
            Summary(undecided=len(case.undecided)),
            Proof(
                engines=engine_use.engines if claims else (),
                engine_uses={Property.ORDERING: engine_use},
                questions=questions,
                decided_twice=case.decided_twice,
                unconfirmed=self._unconfirmed(bool(claims)),
                claims=claims,
                false_claims=refuted,
                checked=frozenset([Property.ORDERING] if claims else []),
                violated=frozenset([Property.ORDERING] if refuted else []),
                bounds=tuple(self._bounds()),
            ),
            verdicts=self._verdicts(),
        )
        if self.request.certificate_folder is not None:
            outcome.uncertified.append(f"{self.loaded.source.file}: certificates do not cover sites yet")
        return outcome

    def _bounds(self) -> Iterator[str]:
        """Yield a summary line if the bounded check was skipped or found no violation."""
        case, settings = self.case, self.case.design.settings
        if settings is None or not any(self.request.selects(code) for code in codes_with("failover_fault")):
            return
        if case.world() is None:
            yield NOT_CHECKED.format("this needs a valid tree of sites with publishers and subscribers")
            return
        if not case.undecided and not case.disagreements and not case.found():
            starving = {starvation.subscriber.name for starvation in case.starved() or ()}
            exception = f"; not checked: {listed(sorted(starving))} (see MOM822)" if starving else ""
            yield (
                f"No violation {case.within()}: no event is lost, duplicated or out of order; nothing is proved "
                f"beyond this bound{exception}."
            )

    def _verdicts(self) -> list[Draft]:
        case, settings = self.case, self.case.design.settings
        advice = "increase `--timeout`, or lower the bound, for example with `--bound events=2`"
        return [] if settings is None else verdicts(settings.place.key, case.undecided, case.disagreements, advice)

    def _claims(self) -> tuple[dict[ProvedStatement, int], int]:
        """Count the clients or sites that each selected rule checked, and the violations that it found."""
        case, design, selects = self.case, self.case.design, self.request.selects
        claims: dict[ProvedStatement, int] = {}
        refuted = 0
        if design.sites and selects("MOM821"):
            claims[_TREE] = len(design.sites)
            refuted += case.tree is None
        starved = case.starved()
        if starved is not None and case.subscribers and selects("MOM822"):
            claims[_NO_STARVATION] = len(case.subscribers)
            refuted += len(starved)
        if case.sequencer() is not None and design.tolerance is not None and case.publishers and selects("MOM823"):
            claims[_SEQUENCER_REACHABLE] = len(case.publishers)
            refuted += sum(cut_of(case, publisher) is not None for publisher in case.publishers)
        # MOM825 applies only if the input declares the tolerance.
        if design.sites and design.tolerance is not None and design.tolerance.place is not None and selects("MOM825"):
            claims[_REPLICATED] = len(design.sites)
            refuted += sum(len(site.brokers) <= design.tolerance.brokers for site in design.sites)
        return claims, refuted


def find_ordering_starvation(case: DesignCase) -> Iterator[Draft]:
    """Yield a finding for each subscriber that can wait forever for a missing sequence number."""
    for starvation in case.starved() or ():
        settings = case.design.settings
        assert settings is not None
        assert settings.numbering is not None
        subscriber, (other, missing), (publisher, held) = starvation.subscriber, starvation.missing, starvation.held
        yield Draft(
            "MOM822",
            subscriber.place.key,
            phrase("ordering-starvation", subscriber=subscriber.name, topic=missing),
            help=_HELP[settings.numbering],
            witness=Witness(trace=tuple(_trace(case, starvation))),
            related=tuple(_related(starvation)),
            label=f"receives no further events from `{publisher.name}`",
            data={
                "subscriber": subscriber.name,
                "publishers": (other.name, publisher.name),
                "topics": (missing, held),
            },
        )


def _related(starvation: Starvation) -> Iterator[RelatedDraft]:
    """Yield the source locations of the publishers of the two events."""
    (other, missing), (publisher, held) = starvation.missing, starvation.held
    labels = {other.name: f"publishes `{missing}`"}
    labels[publisher.name] = f"publishes `{missing}` and `{held}`" if other is publisher else f"publishes `{held}`"
    for name in dict.fromkeys((other.name, publisher.name)):
        client = other if name == other.name else publisher
        yield RelatedDraft(places.entry(client.place, "publishes"), labels[name])


def _trace(case: DesignCase, starvation: Starvation) -> Iterator[str]:
    """Yield the trace lines that lead to the blocked subscriber."""
    sites = case.design.sites
    assert sites is not None
    subscriber, (other, missing), (publisher, held) = starvation.subscriber, starvation.missing, starvation.held
    site = sites[subscriber.site].name
    numberer = "the sequencer" if case.sequencer() is not None else f"`{publisher.name}`"
    yield f"{other.name} publishes {missing}: number 1 from {numberer}, which does not reach {site}"
    yield f"{publisher.name} publishes {held}: number 2 from {numberer}, which reaches {site}"
    yield f"{site} holds number 2 back: {subscriber.name} waits for number 1"


class SequencerCut(NamedTuple):
    """A failure that disconnects a publisher from the sequencer.

    It takes down all brokers of `site` or, if `is_link`, its parent link. `cost` counts the failed links or brokers.
    """

    cost: int
    site: int
    is_link: bool


def cut_of(case: DesignCase, publisher: SiteClient) -> SequencerCut | None:
    """Return the smallest tolerated failure that disconnects the publisher from the sequencer, or None.

    Ties go to the failure nearest to the publisher.
    """
    sequencer, tree, tolerance = case.sequencer(), case.tree, case.design.tolerance
    if sequencer is None or tree is None or tolerance is None:
        return None
    path = tree.path(publisher.site, sequencer)
    cuts = []
    for near, far in pairwise(path):
        if tolerance.links:
            cuts.append(SequencerCut(1, max(near, far, key=lambda site: tree.depth[site]), is_link=True))
        brokers = len(tree.sites[far].brokers)
        if brokers <= tolerance.brokers:
            cuts.append(SequencerCut(brokers, far, is_link=False))
    return min(cuts, key=lambda cut: cut.cost, default=None)


def find_sequencer_out_of_reach(case: DesignCase) -> Iterator[Draft]:
    """Yield a finding for each site or link whose failure disconnects publishers from the sequencer."""
    sequencer, tree, settings = case.sequencer(), case.tree, case.design.settings
    if sequencer is None or tree is None or settings is None:
        return
    cut_off: dict[SequencerCut, list[SiteClient]] = {}
    for publisher in case.publishers:
        cut = cut_of(case, publisher)
        if cut is not None:
            cut_off.setdefault(cut, []).append(publisher)
    for cut, publishers in cut_off.items():
        site = tree.sites[cut.site]
        failed: tuple[str, ...]
        if cut.is_link:
            failed = (f"{site.name}--{site.parent_name}",)
            failure = phrase("link-failed", link=failed[0])
            help_ = "remove `links` from `tolerate`: a tree has only one path between two sites"
        else:
            failed = site.brokers
            failure = phrase(
                "site-lost",
                site=site.name,
                brokers=phrase("only-broker") if cut.cost == 1 else phrase("all-brokers", count=cut.cost),
            )
            help_ = f"give site `{site.name}` another broker, or lower `brokers` in `tolerate`"
        names = tuple(publisher.name for publisher in publishers)
        yield Draft(
            "MOM823",
            publishers[0].place.key,
            phrase(
                "sequencer-unreachable",
                publishers=counted(len(names), "publisher"),
                site=tree.sites[sequencer].name,
                what=failure,
                names=listed(names),
            ),
            help=help_,
            witness=Witness(
                walk=tuple(tree.sites[number].name for number in tree.path(publishers[0].site, sequencer)), cut=failed
            ),
            related=[
                RelatedDraft(site.place.key, "the path to the sequencer crosses this site"),
                *(RelatedDraft(other.place.key, "also disconnected") for other in publishers[1:]),
                RelatedDraft(places.entry(settings.place, "order"), "total order requires the sequencer"),
            ],
            data={"publishers": names, "failed": failed},
        )


def find_sites_not_a_tree(case: DesignCase) -> Iterator[Draft]:
    """Yield a finding for each unknown parent, each cycle and each extra root."""
    sites = case.design.sites
    if sites is None or case.tree is not None:
        return
    names = [site.name for site in sites]
    roots = [site for site in sites if site.is_root]
    for site in sites:
        if site.parent_name and site.parent is None:
            yield Draft(
                "MOM821",
                _parent(site),
                phrase(
                    "undeclared-parent",
                    site=site.name,
                    parent=site.parent_name,
                    hint=did_you_mean(site.parent_name, names),
                ),
                help="declare it under `sites`, or correct the name",
                label="this site is not connected to the root",
                data={"site": site.name, "parent": site.parent_name},
            )
    for cycle in cycles(sites):
        walk = tuple(sites[number].name for number in (*cycle, cycle[0]))
        yield Draft(
            "MOM821",
            _parent(sites[cycle[0]]),
            phrase("site-cycle", count=len(cycle), walk=arrow(walk))
            if len(cycle) > 1
            else phrase("own-parent", site=walk[0]),
            help="remove `parent` from the root site, or choose a parent closer to the root",
            witness=Witness(walk=walk),
            related=[RelatedDraft(_parent(sites[number]), "part of the cycle") for number in cycle[1:]],
            data={"sites": walk[:-1]},
        )
    for root in roots[1:]:
        yield Draft(
            "MOM821",
            root.place.key,
            phrase("second-root", root=root.name, other_root=roots[0].name),
            help="give all sites but one a `parent`; for the regions of a design, give each broker a `site` instead",
            related=[RelatedDraft(roots[0].place.key, "the first root")],
            data={"site": root.name, "root": roots[0].name},
        )


def cycles(sites: tuple[Site, ...]) -> Iterator[list[int]]:
    """Yield each cycle of parents as site indices, starting at the site that is declared first."""
    done: set[int] = set()
    for start in range(len(sites)):
        walk: dict[int, None] = {}
        site: int | None = start
        while site is not None and site not in done and site not in walk:
            walk[site] = None
            site = sites[site].parent
        if site is not None and site in walk:
            members = list(walk)
            cycle = members[members.index(site) :]
            first = cycle.index(min(cycle))
            yield cycle[first:] + cycle[:first]
        done.update(walk)


def _parent(site: Site) -> Place:
    return places.value(site.place, "parent")


def find_too_few_replicas(case: DesignCase) -> Iterator[Draft]:
    """Yield a finding for each site that needs more brokers."""
    tolerance = case.design.tolerance
    if tolerance is None or tolerance.place is None:
        return
    for site in case.design.sites or ():
        brokers = len(site.brokers)
        if brokers <= tolerance.brokers:
            yield Draft(
                "MOM825",
                site.place.key,
                phrase("too-few-replicas", site=site.name, brokers=counted(brokers, "broker"), lost=tolerance.brokers),
                help=f"give the site at least {counted(tolerance.brokers + 1, 'broker')}",
                witness=Witness(cut=site.brokers),
                related=[RelatedDraft(tolerance.place, "each site must tolerate these failures")],
                data={"site": site.name, "brokers": brokers, "tolerated": tolerance.brokers},
            )


def find_unfair_sequencer(case: DesignCase) -> Iterator[Draft]:
    """Yield a finding with each publisher's distance if there is a better site for the sequencer."""
    sequencer, tree, settings = case.sequencer(), case.tree, case.design.settings
    publishers = case.publishers
    if sequencer is None or tree is None or settings is None or not publishers or not case.design.distances_known:
        return
    homes = list(dict.fromkeys(publisher.site for publisher in publishers))
    worst = [max(tree.distance(home, site) for home in homes) for site in range(len(tree.sites))]
    best = min(range(len(worst)), key=lambda site: worst[site])
    if worst[best] >= worst[sequencer]:
        return
    unit, kind = ("ms", float) if tree.in_milliseconds else ("links", int)
    current, better = tree.sites[sequencer].name, tree.sites[best].name
    yield Draft(
        "MOM824",
        places.entry(settings.place, "order" if settings.sequencer is None else "sequencer"),
        phrase(
            "unfair-sequencer",
            here=current,
            worst=written(worst[sequencer]),
            unit=unit,
            better=better,
            best=written(worst[best]),
        ),
        help=f"write `sequencer: {better}`",
        witness=Witness(
            trace=tuple(
                f"{publisher.name} at {tree.sites[publisher.site].name}: "
                f"{written(tree.distance(publisher.site, sequencer))} to {current}, "
                f"{written(tree.distance(publisher.site, best))} to {better}"
                for publisher in publishers
            )
        ),
        data={
            "sequencer": current,
            "better": better,
            "worst": kind(worst[sequencer]),
            "best": kind(worst[best]),
            "unit": unit,
        },
    )


#: The function that finds the violations of each rule.
CHECKS: Final[Mapping[str, Check]] = {
    "MOM821": find_sites_not_a_tree,
    "MOM822": find_ordering_starvation,
    "MOM823": find_sequencer_out_of_reach,
    "MOM824": find_unfair_sequencer,
    "MOM825": find_too_few_replicas,
    "MOM826": find_state_lost_in_failover,
    "MOM827": find_event_lost_in_failover,
    "MOM828": find_event_delivered_twice,
    "MOM829": find_order_violated,
}

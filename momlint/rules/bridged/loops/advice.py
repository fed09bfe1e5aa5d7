"""Finds the safe repair that gives a loop or duplicate finding its location, its help line and its automatic fix.

The search takes one remaining fault, tries each edit that interrupts it, and repeats until no fault remains. It prefers
repairs in this order: the least traffic on the connections that lose something, the fewest edits, the fewest rerouted
deliveries, the most standby addresses gained, and the finding's anchor (see `momlint.prove.bridged.loops.causes`).

For a full mesh in a topology file, a hop limit of 1 comes before all of these. Each broker of such a mesh reaches every
other directly, so the limit ends the loop and keeps all links.

For example, every broker publishes, and the links ``a → b``, ``b → c`` and ``a → c`` give ``c`` each message of ``a``
twice. Removing any of them ends the duplicate. Without ``a → b``, ``b`` misses the messages of ``a``. Without
``b → c``, ``c`` misses those of ``b``. So the only safe repair removes ``a → c``.

- A *repair* is a tuple of edits that ends the fault. It is *safe* if `Safety` finds no lost delivery.
- A *choice* is an edit that the help offers, with its drawback, if there is no safe repair.
- The *budget* counts message states, and not seconds. A *message state* is one `Copy` that a search visits.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import cached_property, partial
from itertools import pairwise
from typing import TYPE_CHECKING, NamedTuple, TypeAlias

from momlint.base.clock import with_timer_paused
from momlint.base.errors import TooLarge
from momlint.base.phrasing import counted, joined, listed, reason_of
from momlint.findings import Draft, Problem, RelatedDraft, Repair, RepairEdit, Severity
from momlint.findings.catalogue import rule_name
from momlint.model.bridged.network import BridgedNetwork
from momlint.model.bridged.topic_class import Step, TopicClass
from momlint.model.facts.forwarding import takes_key
from momlint.prove.bridged.graph.copies import Guards
from momlint.prove.bridged.loops.causes import Paths
from momlint.prove.bridged.loops.search import Outcomes
from momlint.prove.bridged.loops.shards import AnalysedClass
from momlint.rules.bridged.loops.link_edits import LinkEdit, LinkEdits, Safety, limit_text

if TYPE_CHECKING:
    from momlint.model.topology.load import LoadedTopology


#: The search budget of a topology in message states: a fixed part, and a multiple of the states of its analysis.
_BASE_BUDGET, _BUDGET_FACTOR = 120_000, 8
#: At most this many states of a reduced topology count towards the budget.
_MAX_REDUCED_STATES = 25_000
#: The budget for finding a better repair than the first, and again for ranking equal ones or explaining a refusal.
_EXTRA_BUDGET = 15_000
#: The maximum numbers of edits in a repair, of edits in a help line, and of choices in a help line.
_MAX_EDITS, _MAX_LISTED, _MAX_CHOICES = 200, 8, 3
_Edits: TypeAlias = tuple[LinkEdit, ...]

#: Three separately written links may form a triangle by accident.
_SMALLEST_LISTED_MESH = 4


class ForwardingFault(NamedTuple):
    """The loop or duplicate delivery that causes one finding."""

    #: The paths that show the fault.
    paths: Paths
    #: The step of those paths at which the finding is reported.
    anchor: Step
    #: The topic classes that have the fault.
    classes: Sequence[TopicClass]
    #: Returns the paths of the fault that a class still has under `guards` after an edit, or an empty sequence.
    remaining: Callable[[AnalysedClass], Paths]
    guards: Guards = Guards()


class Adviser:
    """Adds repairs to the findings of one topology, within one search budget.

    All findings share the budget, so the order of the calls to `advise` decides how much each gets.
    """

    def __init__(self, loaded: LoadedTopology, outcomes: Outcomes, *, finds_repairs: bool = True) -> None:
        self._finds_repairs = finds_repairs
        self._loaded = loaded
        self._outcomes = outcomes
        states = sum(analysed.class_outcome.states for analysed in outcomes.analysed)
        if outcomes.reduction is not None:
            states = min(states + outcomes.size // 4, _MAX_REDUCED_STATES)
        self._budget = _BASE_BUDGET + _BUDGET_FACTOR * states

    @cached_property
    def _edits(self) -> LinkEdits:
        return LinkEdits(self._loaded, self._outcomes.net, self._outcomes.classes.sets)

    @cached_property
    def _safety(self) -> Safety:
        complete = all(
            problem.code not in ("MOM101", "MOM102", "MOM815", "MOM816") for problem in self._loaded.problems
        )
        return Safety(self._outcomes, self._edits, complete=complete, faulty_links=_faulty_links(self._loaded))

    def advise(self, draft: Draft, fault: ForwardingFault) -> Draft:
        """Return the finding with a safe repair or, if none is found, with the possible edits and their drawbacks.

        In the second case, the finding's own help follows the edits. The help ends with any assumed versions.
        """
        if not self._finds_repairs:
            return draft
        # The search has its own budget, so it must not use the time of the check that found the fault.
        draft = with_timer_paused(partial(self._with_advice, draft, fault))
        traits = (self._edits.traits[step.arc] for path in fault.paths for step in path)
        assumptions = sorted(
            {link_traits.assumption for link_traits in traits if link_traits and link_traits.assumption}
        )
        return replace(draft, help=f"{draft.help}; {'; '.join(assumptions)}") if assumptions else draft

    def _with_advice(self, draft: Draft, fault: ForwardingFault) -> Draft:
        search = _Search(self._outcomes, self._edits, self._safety, fault)
        # A cycle that a guard already ends (MOM802) gets no hop limit for its mesh.
        arcs = {step.arc for path in fault.paths for step in path} if fault.guards == Guards() else set()
        # Leave half of the budget for later findings.
        repair = search.run(self._budget // 2, mesh_limits(self._loaded, self._outcomes.net, arcs))
        choices = [] if repair else search.choices(min(self._budget // 2, _EXTRA_BUDGET))
        risk = search.risk(repair, min(self._budget // 2, _EXTRA_BUDGET)) if repair else None
        self._budget -= search.spent
        if repair:
            return self._with_repair(draft, fault, repair, risk)
        if draft.code == "MOM801" and search.is_exhaustive:
            choices = self._loop_only_choices(fault) or choices
        verdict = "no safe fix was found" + ("" if search.is_exhaustive else " within the search limit")
        options = "; ".join([*choices, f"or {draft.help}"]) if choices else draft.help
        if remedy := self._echo_remedy(fault):
            help_ = f"{remedy}, so that no message returns over the bridge; otherwise you can {options}"
            return replace(draft, help=help_, repair=Repair(self._loaded.index, ()))
        return replace(draft, help=f"{verdict}; you can {options}", repair=Repair(self._loaded.index, ()))

    def _echo_remedy(self, fault: ForwardingFault) -> str:
        """Return the instruction that stops an echo, if a path of the fault turns back over one connection."""
        arcs = self._outcomes.net.arcs
        for path in fault.paths:
            for step, following in pairwise(path):
                traits = self._edits.traits[step.arc]
                if traits and traits.echo_remedy and arcs[step.arc].connection == arcs[following.arc].connection:
                    return traits.echo_remedy
        return ""

    def _loop_only_choices(self, fault: ForwardingFault) -> list[str]:
        """Describe the safe edits that end a loop although they leave duplicates, if there are any."""

        def cycle(analysed: AnalysedClass) -> Paths:
            paths = fault.remaining(analysed)
            # A loop has one path, and a duplicate has two.
            return paths if len(paths) == 1 else ()

        search = _Search(self._outcomes, self._edits, self._safety, fault._replace(remaining=cycle))
        edits = search.run(self._budget // 2)
        self._budget -= search.spent
        return [f"{self._instructions(edits)} (this ends the loop, but duplicates remain)"] if edits else []

    def _instructions(self, edits: Sequence[LinkEdit]) -> str:
        """Describe edits in one sentence, with equal hop limits together."""
        if len({edit.edit.text for edit in edits}) == 1:
            return edits[0].edit.text
        shown = edits[:_MAX_LISTED]
        texts = []
        for edit in shown:
            names = self._edits.names(
                arc for other in shown if other.edit.hops == edit.edit.hops for arc in sorted(other.arcs)
            )
            texts.append(limit_text(names, edit.edit.hops) if edit.edit.hops else edit.edit.text)
        if len(edits) > _MAX_LISTED:
            texts.append(f"make {counted(len(edits) - _MAX_LISTED, 'more edit')} (see `momlint fix --diff`)")
        return joined([*dict.fromkeys(texts)])

    def _with_repair(self, draft: Draft, fault: ForwardingFault, repair: _Edits, risk: str | None) -> Draft:
        """Describe a repair in the help line, and move the finding to a link that the repair changes.

        A repair with a `risk` follows the finding's own help. ``fix`` checks the whole input before it applies one.
        """
        net = self._outcomes.net
        # Prefer the anchor, then a step of the fault, and then any filter or link that the repair changes.
        steps = [fault.anchor, *(step for path in fault.paths for step in path)]
        others = (fault.anchor._replace(arc=arc, entry=n) for edit in repair for arc, n in sorted(edit.removed))
        limited = (fault.anchor._replace(arc=arc, entry=0) for edit in repair for arc in sorted(edit.limited))
        step = next(step for step in (*steps, *others, *limited) if any(_changes(edit, step) for edit in repair))
        ordered = sorted(repair, key=lambda edit: (not _changes(edit, step), min(edit.arcs)))
        edits = tuple(edit.edit for edit in ordered)
        guarantee = "every topic still reaches the same brokers"
        if net.declared and self._safety.trusts_declarations:
            guarantee = "all declared traffic is still delivered"
        if net.topology.colours_declared or net.topology.tolerate is not None:
            guarantee += " in normal operation, but perhaps not if a broker or link fails"
        unless = ", unless you need the redundancy" if draft.code == "MOM802" else ""
        help_ = f"{self._instructions(ordered)}{unless}; {guarantee}"
        if risk is not None:
            help_ = f"{draft.help}; do not just {self._instructions(ordered)}, because {risk}"
        draft = replace(draft, help=help_, repair=Repair(self._loaded.index, edits))
        arc = net.arcs[step.arc]
        place = arc.entries[step.entry].place
        edit_location = self._loaded.locate(place)
        if edit_location == self._loaded.locate(draft.place):
            return draft
        related = [location for location in draft.related if self._loaded.locate(location.place) != edit_location]
        return replace(
            draft,
            place=place,
            anchor=draft.place,
            label=f"`{net.names[arc.tail]}` forwards them to `{net.names[arc.head]}`",
            related=(*related, RelatedDraft(draft.place, draft.label)),
        )


def _faulty_links(loaded: LoadedTopology) -> dict[str, set[str]]:
    """Return the ids of the links that may not deliver, by the code of the rule that says so."""
    if loaded.configuration is None:
        return {}
    by_code: dict[str, list[Problem]] = defaultdict(list)
    for problem in loaded.problems:
        meaning = rule_name(problem.code).load().meaning(reason_of(problem.message))
        if meaning.link is not None and problem.severity is not Severity.NOTE:
            by_code[problem.code].append(problem)
    return {code: loaded.configuration.links_affected_by(problems) for code, problems in by_code.items()}


def _changes(edit: LinkEdit, step: Step) -> bool:
    return step.arc in edit.limited or (step.arc, step.entry) in edit.removed


class _Search:
    """A depth-first branch-and-bound search for the repair of one fault.

    Call `run` first, and then `risk` if it found a repair, or `choices` if it found none. Each call gets a new budget,
    and `spent` adds up what they have used. The searches of one topology share `Safety.budget`, so a new search ends
    the previous one.

    A *connection* here is the number of its first arc, which `_connection` returns.
    """

    def __init__(self, outcomes: Outcomes, edits: LinkEdits, safety: Safety, fault: ForwardingFault) -> None:
        self._net = outcomes.net
        self._edits = edits
        self._safety = safety
        self._fault = fault
        self._classes = list({id(topic_class): topic_class for topic_class in fault.classes}.values())
        self._is_partial = bool(outcomes.applied["skipped origins"])
        self._seen: set[frozenset[LinkEdit]] = set()
        #: The number of topic classes that cross each connection.
        self._loads: dict[int, int] = {}
        #: The verified repairs with the lowest cost so far.
        self._best: list[_Edits] = []
        #: The states that were spent before the latest `_allow`, plus the budget that it gave.
        self._granted = safety.budget = 0
        #: Whether `run` has tried every combination of edits within its budget.
        self.is_exhaustive = False

    @property
    def spent(self) -> int:
        """Return the number of message states searched."""
        return self._granted - self._safety.budget

    def _allow(self, budget: int) -> None:
        """Replace the remaining budget, and keep the count of `spent`."""
        self._granted = self.spent + budget
        self._safety.budget = budget

    def run(self, budget: int, preferred: Iterable[_Edits] = ()) -> _Edits:
        """Return the first `preferred` repair that is safe, or else the best one that the search finds, or no edits."""
        self._allow(budget)
        with suppress(TooLarge):
            if self._is_partial:
                # The fault may also affect classes of the origins that the analysis skipped.
                arcs = {step.arc for path in self._fault.paths for step in path}
                self._classes += [carried.topic_class for carried in self._safety.traffic_on(arcs)]
            for edits in preferred:
                if not self._remaining(edits) and self._safety.objection(self._safety.apply(edits)) is None:
                    return edits
            self._extend((), self._fault.paths)
            self.is_exhaustive = True
        best = sorted(self._best, key=self._tie_break)
        self._allow(min(budget, _EXTRA_BUDGET))
        # All these repairs are safe, so an unfinished ranking does no harm.
        with suppress(TooLarge):
            best = sorted(map(self._with_standby, best), key=self._tie_break)
            if len(best) > 1:
                best = sorted(best, key=lambda edits: self._safety.rerouted(self._safety.apply(edits)))
        return best[0] if best else ()

    def risk(self, repair: _Edits, budget: int) -> str | None:
        """Return how a repair may break a requirement, if the budget shows that. A standby keeps the redundancy."""
        self._allow(budget)
        if any(edit.edit.act == "join" for edit in repair):
            return None
        try:
            return self._safety.risk(self._safety.apply(repair))
        except TooLarge:
            return None

    def choices(self, budget: int) -> list[str]:
        """Describe the smallest edit to each connection of the fault, with its drawback."""
        self._allow(budget)
        descriptions: dict[object, str] = {}
        with suppress(TooLarge):
            for edit in sorted(self._options(self._fault.paths), key=lambda edit: len(edit.removed)):
                for key, part in self._parts(edit).items():
                    if key in descriptions or len(descriptions) >= _MAX_CHOICES:
                        continue
                    reason = self._safety.objection(self._safety.apply([part]))
                    if reason is not None or self._remaining((part,)):
                        descriptions[key] = f"{part.edit.text} ({reason or 'a loop or duplicates would remain'})"
                    elif part is not edit:
                        descriptions[key] = part.edit.text
        return [*descriptions.values()]

    def _parts(self, edit: LinkEdit) -> dict[object, LinkEdit]:
        """Return an edit by connection. Split one that would remove several connections of a loop together."""
        connection, (path, *others) = self._connection(edit), self._fault.paths
        names = self._edits.names(step.arc for step in path if _changes(edit, step))
        if others or len(names) < 2 or self._edits.traits[connection] is None:
            return {connection: edit}
        return {edit.edit.text: edit for edit in self._edits.separately(self._edits.removals(connection)[0])}

    def _extend(self, taken: _Edits, paths: Paths) -> None:
        """Add each edit that interrupts `paths` to the edits already `taken`, and recurse while a fault remains."""
        for option in self._options(paths):
            # A wider removal or a lower limit replaces an earlier edit.
            still_needed = (edit for edit in taken if not (edit.removed <= option.removed and edit.arcs <= option.arcs))
            edits = (*still_needed, option)
            self._safety.spend(0)  # Even an option that is skipped costs the fixed overhead.
            if frozenset(edits) in self._seen or len(edits) > _MAX_EDITS or self._has_shorter_form(edits):
                continue
            self._seen.add(frozenset(edits))
            if self._best and self._cost(edits) > self._cost(self._best[0]):
                continue
            edited = self._safety.apply(edits)
            # This quick test covers only the latest edit and the publishers next to it. A whole repair gets the full
            # test below.
            if self._safety.objection(edited._replace(arcs=option.arcs), nearby=True) is not None:
                continue
            if remaining := self._remaining(edits):
                self._extend(edits, remaining)
            elif self._safety.objection(edited) is None:
                # One repair is known now, so the search for a better one gets only a small budget.
                if not self._best:
                    self._allow(min(self._safety.budget, _EXTRA_BUDGET))
                self._best = [*(repair for repair in self._best if self._cost(repair) == self._cost(edits)), edits]

    def _options(self, paths: Paths) -> list[LinkEdit]:
        """Return the edits that interrupt one of the paths, most promising first."""
        arcs = self._net.arcs
        topology = self._net.topology
        options: list[LinkEdit] = []
        for path in paths:
            hops = 0  # The hop counters of the copy, packed as in `BridgedNetwork.raised`.
            for step in path:
                arc = arcs[step.arc]
                options += [edit for edit in self._edits.removals(step.arc) if _changes(edit, step)]
                has_limit = arc.max_hops is not None and takes_key(
                    topology.links[arc.link].kind, topology.product, "max_hops"
                )
                # Only a duplicate has several paths. A limit of the hops made so far stops this copy here.
                if len(paths) > 1 and has_limit and (limit := self._net.counted(arc, hops)):
                    options.append(self._edits.limit(step.arc, limit))
                if arc.forgets:
                    hops = 0
                elif not arc.unguarded:
                    hops = self._net.raised(arc, hops)
        return sorted(
            dict.fromkeys(options),
            key=lambda edit: (self._cost((edit,)), not _changes(edit, self._fault.anchor), -self._connection(edit)),
        )

    def _remaining(self, edits: _Edits) -> Paths:
        """Return the paths of a fault that remains after some edits, or an empty sequence."""
        edited = self._safety.apply(edits)
        for number, topic_class in enumerate(self._classes):
            outcome = self._safety.outcome(edited, topic_class, self._fault.guards)
            if paths := self._fault.remaining(AnalysedClass(topic_class, outcome)):
                # This class is the most likely one to fail the next trial.
                self._classes = self._classes[number:] + self._classes[:number]
                return paths
        return ()

    def _has_shorter_form(self, edits: _Edits) -> bool:
        """Return whether a single edit can replace several, as removing a filter replaces stopping both directions."""
        removed = {key for edit in edits for key in edit.removed}
        return any(
            other.removed <= removed and not any(other.removed <= edit.removed for edit in edits)
            for other in self._edits.removals(self._connection(edits[-1]))
        )

    def _connection(self, edit: LinkEdit) -> int:
        """Return the first directed link of the connection that an edit changes."""
        return self._edits.siblings[min(edit.arcs)][0]

    def _cost(self, edits: _Edits) -> tuple[int, int]:
        """Return the cost of a repair, so that edits to less used connections are preferred.

        The cost is the number of topic classes on the connections that lose a filter, then the number of edits.
        """
        connections = {self._connection(edit) for edit in edits if edit.removed}
        for connection in connections - self._loads.keys():
            self._loads[connection] = len(self._safety.traffic_on(self._edits.siblings[connection]))
        return sum(self._loads[connection] for connection in connections), len(edits)

    def _tie_break(self, edits: _Edits) -> tuple[int, bool, int]:
        """Rank repairs of equal cost: more standbys, then an edit at the anchor, then fewer removed filters."""
        return (
            -sum(edit.edit.act == "join" for edit in edits),
            not any(_changes(edit, self._fault.anchor) for edit in edits),
            sum(len(edit.removed) for edit in edits),
        )

    def _with_standby(self, edits: _Edits) -> _Edits:
        """Keep the address of one removed bridge as a standby, if the topology is also correct after failover."""
        return next(self._standby_variants(edits), edits)

    def _standby_variants(self, edits: _Edits) -> Iterator[_Edits]:
        """Yield the repairs that turn one removed bridge into a standby address of a similar bridge."""
        for removal in edits:
            twin = self._edits.twin(removal)
            others = tuple(other for other in edits if other is not removal)
            if twin is None or twin in map(self._connection, others):
                continue
            # After a failover, the removed bridge works and its twin does not.
            failover = (*others, self._edits.removals(twin)[0])
            if not self._remaining(failover) and self._safety.objection(self._safety.apply(failover)) is None:
                text = f"replace the connection `{self._edits.name(min(removal.arcs))}` with a standby address on "
                text += f"`{self._edits.name(twin)}`"
                edit = removal.edit._replace(act="join", text=text, into=self._net.arcs[twin].place)
                yield (*others, removal._replace(edit=edit))


def mesh_limits(loaded: LoadedTopology, net: BridgedNetwork, faulty: Collection[int]) -> Iterator[tuple[LinkEdit, ...]]:
    """Yield unverified repairs that allow one hop in the mesh around the `faulty` arcs.

    The second repair gives the mesh its own counter, because a message from another broker has already made a hop.
    """
    # A named product has either no hop limits, or a limit on every link.
    if not faulty or loaded.configuration is not None or net.topology.product is not None:
        return
    mesh = _mesh_around(net, {end for arc in faulty for end in (net.arcs[arc].tail, net.arcs[arc].head)})
    links = net.topology.links
    inside = [link for link in links if link.tail in mesh and link.head in mesh]
    entries = {loaded.origins.written(link.place) for link in inside}
    is_by_selector = len(entries) == 1 and len(mesh) > 2
    if not is_by_selector and len(mesh) < _SMALLEST_LISTED_MESH:
        return
    arcs_of_link: dict[int, set[int]] = defaultdict(set)
    for number, arc in enumerate(net.arcs):
        if loaded.origins.written(links[arc.link].place) in entries:
            arcs_of_link[arc.link].add(number)
    names = [net.names[broker] for broker in sorted(mesh)]
    for counter in ("", f"mesh-{names[0]}"):
        settings = f"`max_hops: 1` and `counter: {counter}`" if counter else "`max_hops: 1`"
        text = f"set {settings} on the links of the full mesh of {listed(names)}"
        yield tuple(
            LinkEdit(RepairEdit("limit", links[link].place, text, hops=1, counter=counter), limited=frozenset(arcs))
            for link, arcs in arcs_of_link.items()
        )


def _mesh_around(net: BridgedNetwork, brokers: set[int]) -> set[int]:
    """Extend some brokers to a full mesh of links without a hop limit. Return no brokers if they form none."""
    hops = {(arc.tail, arc.head) for arc in net.arcs if arc.max_hops is None}
    mesh: set[int] = set()
    for broker in (*sorted(brokers), *range(len(net.names))):
        if all((broker, member) in hops and (member, broker) in hops for member in mesh):
            mesh.add(broker)
    return mesh if brokers <= mesh else set()

"""Write edits to a bridged topology, read the result again, and reject it if it is unsafe.

A fix of a loop or a duplicate obeys these rules:

- Every message, also from an external broker, still reaches the same brokers under the same name. If you declare
  publications or subscriptions, only that traffic must remain, unless links differ in their guarantees or forward
  queues, or the input is incomplete.
- A fix removes nothing from a link with a standby address, and keeps guarantees such as QoS, TLS and persistent
  sessions.
- A fix moves no traffic from a sound link to one that may not deliver, such as a bridge with a wrong port.
- A fix neither edits nor relies on a link that momlint cannot fully evaluate. An unsupported setting protects its
  bridge in Mosquitto, and all links of the file in other products. With hop limits, any unread input prevents a fix.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence

from momlint.source.patching import Unpatchable
from momlint.source.template_variables import unknown_names
from momlint.tools.fixing.candidates import CandidateFix
from momlint.tools.fixing.checker import Snapshot
from momlint.tools.fixing.deliveries import loses
from momlint.tools.fixing.shared_entries import folded
from momlint.tools.fixing.templates import refuse_templated
from momlint.tools.fixing.trials import FixTrials
from momlint.tools.fixing.writers import writer_for


def apply_candidates(trials: FixTrials, state: Snapshot, number: int, several: Sequence[CandidateFix]) -> Snapshot:
    """Apply candidates to the topology with index `number` and check it. Raise `Unpatchable` to refuse them."""
    loaded = state.opened.topologies[number]
    rewriting = trials.rewriting(state, loaded)
    steps = folded(loaded, (step for candidate in several for step in candidate.steps))
    for site, act, args, _ in steps:
        getattr(writer_for(rewriting, site.file), act)(site, *args)
    patched = rewriting.made()
    if not patched:
        raise Unpatchable("no reliable automatic fix is available")
    # A removed connection takes its credential placeholders with it.
    for file in sorted(patched.keys() & {step.site.file for step in steps if step.act not in ("disconnect", "join")}):
        old, new = rewriting.patches(file).text.text, patched[file].decode("utf-8", "replace")
        if lost := (Counter(unknown_names(old)) - Counter(unknown_names(new))).keys() - {"topic", "payload"}:
            raise Unpatchable(f"the fix would overwrite the placeholder `{min(lost)}`")
    for file, data in patched.items():
        refuse_templated(rewriting.patches(file).text.text, data.decode("utf-8-sig"))
    if trials.checker.empties(trials.unit, patched):
        raise Unpatchable("the fix would remove the last broker setting of a file; edit or delete the file yourself")
    contents = {**state.contents, **patched}
    opened = trials.checker.open(trials.unit, contents)
    # Compare deliveries first, because that is much faster than a full check.
    before = loaded.topology
    after = opened.topologies[number].topology if len(opened.topologies) > number else None
    if before is None or after is None or loses(before, after):
        raise Unpatchable("the candidate fix would stop messages that are delivered now")
    changes = (*state.changes, *((step.site.file, step.description) for step in dict.fromkeys(steps)))
    return trials.checker.check(trials.unit, contents, opened=opened)._replace(changes=changes)

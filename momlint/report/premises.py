"""Says of each condition in `momlint.report.conditions` why no input can contradict it, unless one can.

A proof must not rest on a condition that its own input contradicts. So every condition is in one of two places:

- `tests/report/test_premises.py` names a test in which an input contradicts it, and the proof goes.
- `UNSTATED` gives the reason why no input can state the opposite.
"""

from __future__ import annotations

from typing import Final

#: The conditions that no input can contradict, by the reason.
UNSTATED: Final = {
    "It restates a key of the input. With another value, the checks follow that value, and assume it instead": """
        after-failure-heal after-failure-keep best-uplink hop-limits loop-detection deduplication links-return
        stated-images""",
    "It is assumed only where the input is silent. Once the input states the fact, the checks use that": """
        computed-routes clusters-are-hubs external-addresses written-only
        groups-are-racks shared-store brokers-stay-up designed-zones bound-objects started-together
        guessed-values release-name release-namespace kubernetes-version api-versions unknown-values sample-settings
        default-stage certificate-names""",
    "It records that the user has accepted a finding. Without that, the finding withholds the proof": """
        accepted-cycles accepted-labels accepted-exemptions""",
    "It concerns the order of events, the traffic or the state of a running system, which no file describes": """
        first-connection idle-fallbacks links-catch-up backup-in-sync copies-caught-up existing-consumers
        mirrors-synchronised racks-before-topics balanced-spread ready-members clients-rescheduled
        standby-backlog topics-before-clients base-runs empty-lookups values-combinations""",
    "It asks an operator to act, and so holds whatever the files say": """
        links-are-returned links-move steady-bindings fewer-copies scripts-are-run""",
    "It is a setting or a program that a design needs. Beside broker files, the checks read those instead": """
        bridge-acls connector-changes-keys connector-merges-topics connector-runs-link
        jetstream-source jetstream-origin three-brokers""",
    "No key of a topology file states it, and it is made only of a file without broker files": """
        standby-latency one-hub no-peers""",
    "It is in the code of a client, or of a service that has no settings for it": """
        each-address client-binding""",
    "It concerns a system outside the input": """
        external-backlogs external-database external-brokers-stay-up kafka-controllers lock-manager outside-settings
        joined-deployments registry-modules remote-add-ons one-kubernetes-cluster""",
}

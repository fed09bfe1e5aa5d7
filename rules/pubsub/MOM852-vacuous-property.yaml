code: MOM852
id: vacuous-property
title: A property holds only because part of it is never true
severity: warning
since: "0.1.0"
reported_by:
  - rules/protocols/clients/rules.py
verdict:
  fault: client property violation
  unaffected: The property holds, although it may not say what was meant.
why: >-
  No client ever satisfies one of the property's formulas, or one operand of an `and`. The property therefore holds
  regardless of its other parts and checks nothing. The usual cause is an unreachable state or a message that is never
  published. The fault predicates `late`, `twice` and `missed` should never be true, so they are not reported.
remedy: >-
  Correct the formula, or add the missing step. To forbid a single state, give it its own property.
mend: >-
  No automatic fix: momlint cannot know what the formula should express.
bad: |
  momlint: 1
  pubsub:
    messages: {claim: }
    clients:
      candidate:
        start: init
        count: 1
        steps:
          - {from: init, to: lead, do: publish claim}
      observer:
        start: idle
        steps:
          - {from: idle, do: local}
          # momlint: ignore[MOM853]
          - {from: lost, to: idle, do: local}
    properties:
      - {name: nobody lost under a leader, never: [lead, lost]}
good: |
  momlint: 1
  pubsub:
    messages: {claim: }
    clients:
      candidate:
        start: init
        count: 1
        steps:
          - {from: init, to: lead, do: publish claim}
    properties:
      - {name: one leader, never: [lead, lead]}

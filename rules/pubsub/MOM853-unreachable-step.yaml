code: MOM853
id: unreachable-step
title: No client can ever take a step
severity: warning
since: "0.1.0"
reported_by:
  - rules/protocols/clients/rules.py
verdict:
  fault: client property violation
  unaffected: The properties hold for the steps that can occur.
why: >-
  The step is unreachable for any number of clients. Its source state is never entered, its `if` never holds, its
  message never arrives, or an earlier `on` step handles the message. The proofs therefore do not cover the step's
  effect. The finding also lists the steps that depend on it.
remedy: >-
  Correct the step's `from`, or the `to` of the step that should precede it. If two `on` steps handle the same message,
  the first match wins, so put the more specific one first.
mend: >-
  No automatic fix: the model must match the client programs, which momlint does not read.
bad: |
  momlint: 1
  pubsub:
    messages: {alarm: }
    clients:
      panel:
        start: init
        steps:
          - {from: init, to: ready, do: subscribe}
          - {from: ready, do: publish alarm}
          - {from: redy, to: ringing, do: on alarm}
good: |
  momlint: 1
  pubsub:
    messages: {alarm: }
    clients:
      panel:
        start: init
        steps:
          - {from: init, to: ready, do: subscribe}
          - {from: ready, do: publish alarm}
          - {from: ready, to: ringing, do: on alarm}

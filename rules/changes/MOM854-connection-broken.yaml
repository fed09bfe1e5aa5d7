code: MOM854
id: connection-broken
title: A change separates an address from its broker
severity: error
since: "0.5.0"
file: compose.yaml
reported_by:
  - deployments/changes/connections/rule.py
traits:
  reports_one_sided_change: true
verdict:
  fault: broken connection
  shows_loss: true
  unaffected: The proofs cover the clients that momlint knows.
why: >-
  An address led to a broker at the base, and this change edits only one of the two sides. The broker loses a name, a port
  or a password that a client still has, or a client gets one that nothing else has. The rule needs no known client.
  The finding is a warning if only code has the address. Only `check --base` runs this rule.
remedy: >-
  Edit the other side in the same change, or keep the old name or port beside the new one. To accept a deliberate
  break, add a suppression comment to the edited line in the same change.
mend: >-
  No automatic fix: the files do not show which side is intended.
base: |
  services:
    postbox:
      image: nats:2.10
    labeller:
      image: example/labeller
      environment:
        JOBS_HOST: postbox
bad: |
  services:
    mailroom:
      image: nats:2.10
    labeller:
      image: example/labeller
      environment:
        JOBS_HOST: postbox
good: |
  services:
    mailroom:
      image: nats:2.10
    labeller:
      image: example/labeller
      environment:
        JOBS_HOST: mailroom

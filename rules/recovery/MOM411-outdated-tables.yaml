code: MOM411
id: outdated-tables
title: The network has changed since its recovery tables were planned
severity: warning
since: "0.4.0"
reported_by:
  - rules/routed/recovery.py
verdict:
  fault: outdated plan
  unaffected: The findings that it replaces still decide the verdict.
why: >-
  `momlint plan` records a digest of the network under `failures.planned`. After an edit of the brokers, links or
  failures, hundreds of routes can be wrong for that one reason. This finding replaces their findings, and takes the
  severity of the worst. It is therefore an error if a message is lost or a tolerated failure has no table. A forwarding
  loop keeps its own finding, unless the tables have patterns, which can loop for a new broker. Tables that still have
  no fault get no finding.
remedy: >-
  Run `momlint plan --in-place` on the file. It replaces every recovery route, including any that you have edited. To
  keep such routes, remove `failures.planned` and correct each finding.
mend: >-
  No automatic fix: `momlint plan --in-place` updates the tables. `fix` treats the findings that this one replaces.
bad: |
  momlint: 1
  brokers: [a, b, c]
  links: [[a, b], [b, c], [a, c]]
  failures:
    colours: {normal: []}
    planned:
      network: "2fee7ec060cd"
      added: []
    recovery:
      a:
        - {to: b, via: b, except: []}
        - {to: c, via: b, except: []}
      b:
        - {to: a, via: a, except: []}
        - {to: c, via: c, except: []}
      c:
        - {to: a, via: b, except: []}
        - {to: b, via: b, except: []}
good: |
  momlint: 1
  brokers: [a, b, c]
  links: [[a, b], [b, c], [a, c]]
  failures:
    colours: {normal: []}
    planned:
      network: "d34a987b9653"
      added: []
    recovery:
      a:
        - {to: b, via: b, except: []}
        - {to: c, via: c, except: []}
      b:
        - {to: a, via: a, except: []}
        - {to: c, via: c, except: []}
      c:
        - {to: a, via: a, except: []}
        - {to: b, via: b, except: []}

code: MOM410
id: protocol-does-not-settle
title: The recovery protocol may not converge
severity: error
since: "0.1.0"
reported_by:
  - rules/protocols/flooding/rules.py
  - rules/routed/recovery.py
verdict:
  fault: recovery protocol error
  refutes: [fault-tolerance]
why: >-
  Delivery is guaranteed only when all connected brokers use the failure scenario that matches the current failure.
  Brokers announce failed links in numbered notices, which they resend until acknowledged. With `--protocol`, momlint
  checks that brokers always agree on a scenario and receive all acknowledgements. It explores every order of failures,
  recoveries and messages up to a bound, and shows a trace if the check fails.
remedy: >-
  Compare sequence numbers with serial number arithmetic (`wrap: serial`, the default). With `wrap: naive`, the first
  notice after the counter wraps is always treated as stale.
mend: >-
  No automatic fix: the broker software determines how sequence numbers are compared.
bad: |
  momlint: 1
  brokers: {1: , 2: , 3: }
  links:
    - {between: [1, 2]}
    - {between: [1, 3]}
    - {between: [2, 3]}
  failures:
    colours:
      1: []
      2: [1--2]
      3: [1--3]
      4: [2--3]
  simulation:
    pcrt: {wrap: naive}
good: |
  momlint: 1
  brokers: {1: , 2: , 3: }
  links:
    - {between: [1, 2]}
    - {between: [1, 3]}
    - {between: [2, 3]}
  failures:
    colours:
      1: []
      2: [1--2]
      3: [1--3]
      4: [2--3]
  simulation:
    pcrt: {wrap: serial}

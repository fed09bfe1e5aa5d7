code: MOM901
id: undecided
title: A check did not finish
severity: error
since: "0.1.0"
reported_by:
  - checking/results.py
  - rules/bridged/proof.py
  - rules/interface.py
  - rules/routed/stages.py
traits:
  invalidates_correction: true
verdict:
  fault: undecided query
  faults: undecided queries
  role: undecided
why: >-
  The check reached a time, solver or memory limit, or its process died. The property is neither proved nor refuted, so
  the run does not pass: momlint exits with code 3.
remedy: >-
  Follow the finding's help. After a time limit, increase `--timeout` or try `--engine graph`. More time does not lift a
  size limit, so lower `tolerate` or narrow the topics. If a file or shard was stopped, increase `--shard-seconds` or
  `--shard-memory`.
mend: >-
  No automatic fix: the check found no error to fix.

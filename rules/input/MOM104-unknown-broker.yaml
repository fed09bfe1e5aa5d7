code: MOM104
id: unknown-broker
title: A reference to a broker that is not declared
severity: error
since: "0.1.0"
reported_by:
  - model/recovery/columns.py
  - model/topology/resolution/unknown_names.py
  - model/topology/short_forms/cell_typos.py
  - model/topology/short_forms/expansion.py
  - model/topology/short_forms/topic_selectors.py
  - model/topology/short_forms/unknown_cells.py
  - readers/inputs/topology_files/facts.py
traits:
  reports_undeclared_name: true
  invalidates_correction: true
verdict:
  fault: input error
  doubts: all
why: >-
  The name is misspelt, or the broker was removed while something still refers to it. This rule also reports
  a `client` in `topics` that momlint does not find in the deployment.
remedy: >-
  Correct the name, or declare the broker under `brokers`. Ids are compared as text.
mend: >-
  Corrects a name that is used once, if it is one typing error from exactly one broker. In a CSV file, it also
  corrects a column with capital letters, lost leading zeros or a repeated typing error. It never declares a broker.
bad: |
  momlint: 1
  brokers: {london: , paris: }
  links:
    - {between: [london, pari]}
good: |
  momlint: 1
  brokers: {london: , paris: }
  links:
    - {between: [london, paris]}

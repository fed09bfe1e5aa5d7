code: MOM113
id: doubtful-row
title: A row or a label may not mean what momlint reads
severity: warning
since: "0.7.0"
reported_by:
  - model/topology/short_forms/cell_typos.py
  - model/topology/short_forms/row_tables.py
  - model/topology/short_forms/row_values.py
  - rules/labels.py
traits:
  reports_undeclared_name: true
  invalidates_correction: true
verdict:
  fault: doubtful row
  doubts: all
  by_reason:
    label-typed-twice:
      fault: doubtful label
      faults: doubtful labels
      accepted_as: accepted-labels
    label-is-placeholder:
      fault: doubtful label
      faults: doubtful labels
      accepted_as: accepted-labels
why: >-
  A selector such as `{site: eu}` misses a row with `EU`, so the requirement would be proved without that broker. The
  same holds for a cell with stray spaces, invisible characters or a list, and for a misspelt site or tag, such as
  `suoth` for `south`, in a row or in any other entry. A cell such as `sales/eu, stock/eu` would be checked as one topic.
  In a CSV file, this rule also reports a row
  that is commented out or holds totals, an error value such as `#REF!`, and a quoted cell that swallows other rows.
  It reports a filter whose link has an empty end, as below a merged cell. It also reports a topic that no entry
  selects because its cell is empty, if the entries select two or more values of that column.
  A zone, site, rack or cluster that is typed in two ways, such as `eu-a` and `EU-A`, counts twice, so a proof would keep
  replicas that one failure takes together. A placeholder such as `TBD` counts as a place of its own.
remedy: >-
  Correct the cell or the label, or remove the row. If `eu` and `EU` are two sites, name both in selectors, for example as
  `{site: eu, except: [{site: EU}]}`. A suppression also accepts a label that is typed in two ways or looks like a
  placeholder, and the verdict then names it.
mend: >-
  Removes invisible characters, and corrects a whole column that has capital letters or has lost its leading zeros.
  It leaves a single `EU` among `eu`, which may be another site, and never removes a row.
bad: |
  momlint: 1
  brokers:
    hq:
    "shop-{id}":
      site: "{region}"
      for_each:
        - {id: 1, region: eu}
        - {id: 2, region: EU}
  links:
    - [hq, "shop-*"]
    - [shop-1, shop-2]
  topics:
    prices: {publishers: [hq], subscribers: [{site: eu}]}
good: |
  momlint: 1
  brokers:
    hq:
    "shop-{id}":
      site: "{region}"
      for_each:
        - {id: 1, region: eu}
        - {id: 2, region: eu}
  links:
    - [hq, "shop-*"]
    - [shop-1, shop-2]
  topics:
    prices: {publishers: [hq], subscribers: [{site: eu}]}

code: MOM821
id: sites-not-a-tree
title: The sites do not form a tree
severity: error
since: "0.1.0"
reported_by:
  - rules/protocols/sites/rules.py
verdict:
  fault: ordering or failover error
  refutes: [ordering]
why: >-
  The `parent` entries must form a tree with one root. A cycle makes flooded events loop. A second root or an undeclared
  parent disconnects sites. Without a unique path between sites, momlint cannot check delivery.
remedy: >-
  Give every site except the root a `parent` that is declared under `sites`. To break a cycle, choose the root site and
  remove its `parent`.
mend: >-
  No automatic fix: momlint cannot know how your sites are connected.
bad: |
  momlint: 1
  sites:
    s1: {brokers: [b1]}
    s2: {parent: s3, brokers: [b2]}
    s3: {parent: s2, brokers: [b3]}
good: |
  momlint: 1
  sites:
    s1: {brokers: [b1]}
    s2: {parent: s3, brokers: [b2]}
    s3: {parent: s1, brokers: [b3]}

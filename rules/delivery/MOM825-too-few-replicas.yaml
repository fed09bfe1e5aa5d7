code: MOM825
id: too-few-replicas
title: A site can lose all its brokers
severity: error
since: "0.1.0"
reported_by:
  - rules/protocols/sites/rules.py
verdict:
  fault: ordering or failover error
  refutes: [fault-tolerance]
why: >-
  `tolerate: {brokers: n}` requires each site to survive n simultaneous broker failures. A site with n or fewer brokers
  then has no standby left. This disconnects its clients and all sites that are reached through it.
remedy: >-
  Add a broker to the site, or lower `brokers` in `tolerate`.
mend: >-
  No automatic fix: adding a broker changes your deployment.
bad: |
  momlint: 1
  sites:
    s1: {brokers: [b1, b11]}
    s2: {parent: s1, brokers: [b2]}
  failures: {tolerate: {brokers: 1}}
good: |
  momlint: 1
  sites:
    s1: {brokers: [b1, b11]}
    s2: {parent: s1, brokers: [b2, b21]}
  failures: {tolerate: {brokers: 1}}

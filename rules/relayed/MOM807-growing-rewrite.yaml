code: MOM807
id: growing-rewrite
title: Messages loop and their topic grows on every pass
severity: error
since: "0.1.0"
reported_by:
  - readers/products/kafka/mirrors/links.py
  - rules/bridged/loops/findings.py
traits:
  reports_bridged_loop: true
  symptoms: [excess]
verdict:
  fault: message loop
  refutes: [loop-freedom]
  withdrawn_by: [blocked-routes]
  by_reason:
    undeclared-loop:
      fault: loop of undeclared topics
      faults: loops of undeclared topics
      accepted_as: accepted-loops
why: >-
  A bridge adds a prefix to mark forwarded messages, but the prefixed topic still matches the filter. The message loops
  until its topic exceeds the broker's length limit.
remedy: >-
  Narrow the filter so that it does not match topics that were already remapped.
mend: >-
  No automatic fix: a narrower filter blocks some topics, and momlint cannot know which ones you need.
bad: |
  ==> north.conf <==
  listener 1883
  allow_anonymous true
  connection south
  address south:1883
  topic # out 0 "" north/

  ==> south.conf <==
  listener 1883
  allow_anonymous true
  connection north
  address north:1883
  topic # out 0 "" south/
good: |
  ==> north.conf <==
  listener 1883
  allow_anonymous true
  connection south
  address south:1883
  topic local/# out 0 "" north/

  ==> south.conf <==
  listener 1883
  allow_anonymous true
  connection north
  address north:1883
  topic local/# out 0 "" south/

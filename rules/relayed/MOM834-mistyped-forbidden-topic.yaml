code: MOM834
id: mistyped-forbidden-topic
title: A `never` requirement holds only because its key is misspelt
severity: warning
since: "0.3.0"
reported_by:
  - rules/bridged/deliveries/doubtful_requirements.py
verdict:
  fault: possibly mistyped topic
  doubts: [forbidden-delivery]
  withdrawn_by: [blocked-routes, real-filters]
why: >-
  No link forwards a misspelt topic, so `never` holds for it while the real topic reaches the forbidden broker. momlint
  respells the key like the filters of the links: in letter case, in separators, or by one typing error in a word of
  five letters or more. It reports the key only if the respelt key would violate `never`. A key differs on purpose if a filter
  has the same word, if only a number differs, as in `site1/#` and `site2/#`, or if the other spelling is also a key of
  `topics`. momlint tries at most 200 spellings and scenarios, and fewer if there are more than 1,000 links.
remedy: >-
  Correct the key, then narrow the filter that MOM819 reports. If the two topics are different, add the other one to
  `topics`.
mend: >-
  No automatic fix: the two spellings may be different topics.
bad: |
  ==> line.conf <==
  listener 1883
  allow_anonymous true
  connection cloud
  address cloud:1883
  topic telemetry/# out
  topic recipe/# out

  ==> cloud.conf <==
  listener 1883
  allow_anonymous true

  ==> topology.yaml <==
  momlint: 1
  deployment: .
  topics:
    "Recipe/#": {publishers: [line], never: [cloud]}
good: |
  ==> line.conf <==
  listener 1883
  allow_anonymous true
  connection cloud
  address cloud:1883
  topic telemetry/# out

  ==> topology.yaml <==
  momlint: 1
  deployment: .
  topics:
    "recipe/#": {publishers: [line], never: [cloud]}

# A specification with a typo: it has publisher1.pub_bro1 where publisher1.pub_bro2 is intended.
# It therefore requires the publisher to be both on broker 1 and not on broker 1.
# Missing brackets hide the typo. Without them, G applies only to `!broker1.state`, which is false at the start,
# so the implication is vacuously true. With the brackets, the formula is false.
# The rest of the file matches topology.yaml.
momlint: 1
name: three-brokers-slip
brokers: {1: , 2: , 3: }
links:
  - {between: [1, 2]}
  - {between: [2, 3]}
  - {between: [3, 1]}
topics:
  T1: {publishers: [1], subscribers: [1]}
  T2: {publishers: [2], subscribers: [2]}
  T3: {publishers: [3], subscribers: [3]}
failures:
  tolerate: single-broker
  colours:
    s0: []
    s1: [1]
    s2: [2]
    s3: [3]
  takeover: {1: 2, 2: 3, 3: 1}
specs:
  - name: as-printed
    ltl: >-
      G !broker1.state -> X (!publisher1.pub_bro1 & !subscriber1.sub_bro1
      & publisher1.pub_bro1 & subscriber1.sub_bro2)
  - name: with-brackets
    ltl: >-
      G (!broker1.state -> X (!publisher1.pub_bro1 & !subscriber1.sub_bro1
      & publisher1.pub_bro1 & subscriber1.sub_bro2))

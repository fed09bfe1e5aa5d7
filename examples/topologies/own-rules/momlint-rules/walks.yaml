code: ACME3
id: four-hops-between-sites
title: A message takes more than four hops between sites
severity: warning
why: >-
  Each hop costs about 20 ms, and the latency limit is 100 ms.
check: hops-within
with:
  at_most: 4
  between: sites

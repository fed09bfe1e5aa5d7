code: ACME2
id: gold-survives-two-links
title: A gold topic does not survive two link failures
why: >-
  Gold topics must be delivered while any two links are down.
check: survives
with:
  topics: {tags: [gold]}
  links: 2

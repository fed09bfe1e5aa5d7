code: ACME1
id: pii-stays-in-the-eu
title: Personal data leaves the EU
severity: error
why: >-
  Topics with the tag `pii` carry names and addresses of customers. Only brokers in the EU may process
  this data, and forwarding counts as processing.
remedy: >-
  Lower the cost of a path inside the EU, or subscribe the outside site to a topic without personal data.
check: stays-within
with:
  topics: {tags: [pii]}
  brokers: {tags: [eu]}

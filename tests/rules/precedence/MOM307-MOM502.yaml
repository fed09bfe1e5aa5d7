momlint: 1
brokers: [oslo, bern, lima, riga]
links: [[oslo, bern], [oslo, lima], [bern, riga], [lima, riga]]
routing:
  after_failure: keep
topics:
  prices: {publishers: [oslo], subscribers: [riga]}
failures:
  tolerate: single-link

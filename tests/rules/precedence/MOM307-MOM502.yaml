momlint: 1
brokers: [oslo, bern, lima, riga]
links: [[oslo, bern], [oslo, lima], [bern, riga], [lima, riga]]
routing:
  after_failure: keep
topics:
  prices: {publishers: [oslo], subscribers: [riga]}
  orders: {publishers: [lima], subscribers: [riga]}
failures:
  colours: {green: [], red: [lima--riga]}

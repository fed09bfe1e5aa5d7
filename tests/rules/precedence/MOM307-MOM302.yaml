momlint: 1
brokers: [oslo, bern, lima, riga]
links: [[oslo, bern], [oslo, lima], [bern, riga], [lima, riga]]
routing:
  tables:
    lima: {oslo: [riga]}
topics:
  prices: {publishers: [oslo], subscribers: [riga]}
failures:
  colours: {green: [], red: [bern]}

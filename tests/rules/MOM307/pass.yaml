momlint: 1
brokers: [oslo, bern, lima, riga]
links: [[oslo, bern], [oslo, lima], [bern, riga], [lima, riga]]
routing:
  tables:
    lima: {riga: [riga]}
topics:
  prices: {publishers: [oslo], subscribers: [riga]}

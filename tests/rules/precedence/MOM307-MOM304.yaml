momlint: 1
brokers: [oslo, bern, lima, riga, rome]
links: [[oslo, bern], [oslo, lima], [bern, riga], [lima, riga], [riga, rome]]
routing:
  tables:
    lima: {rome: [riga]}
topics:
  prices: {publishers: [oslo], subscribers: [riga]}
  orders: {publishers: [lima], subscribers: [riga]}

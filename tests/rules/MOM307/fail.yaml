momlint: 1
brokers: [oslo, bern, lima, riga]
links: [[oslo, bern], [oslo, lima], [bern, riga], [lima, riga]]
routing:
  tables:
    lima: {oslo: [riga]}
topics:
  prices: {publishers: [oslo], subscribers: [riga]}
# expect: MOM307 6:12-6:24

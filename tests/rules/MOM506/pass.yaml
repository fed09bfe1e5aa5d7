momlint: 1
brokers: [oslo, bern, riga]
links: [[oslo, bern], [bern, riga], [riga, oslo]]
topics:
  prices: {publishers: [oslo], subscribers: [bern, riga]}
colours:
  green: []
  red: [oslo--bern]

momlint: 1
deployment: .
topics:
  orders: {publishers: [berlin], subscribers: [lisbon, lake], arrives_as: berlin.orders}
  prices: {publishers: [berlin], subscribers: [lisbon], arrives_as: berlin.prices, never: [lake]}
  clicks: {publishers: [lisbon], subscribers: [lake], arrives_as: lisbon.clicks}

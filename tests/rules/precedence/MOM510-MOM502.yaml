# The link between the hubs carries a protected route, and also the route of the unprotected kiosk.
momlint: 1
brokers: [office, east, kiosk]
links:
  - [office, east]
  - [kiosk, east]
topics:
  stock: {publishers: [east], subscribers: [office]}
  sales: {publishers: [kiosk], subscribers: [office]}
failures:
  tolerate: single-link
  unprotected: [kiosk]

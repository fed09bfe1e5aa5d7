momlint: 1
brokers: [office, east, west, kiosk]
links: [[office, east], [office, west], [east, west], [kiosk, east]]
topics:
  sales: {publishers: [kiosk], subscribers: [office]}
failures:
  tolerate: single-link
  unprotected: [kiosk]

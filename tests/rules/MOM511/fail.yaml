momlint: 1
brokers: {office: {site: leeds}, east: {site: york}, west: {}, shop: {site: hull}}
links: [[office, east], [office, west], [east, shop], [west, shop]]
topics:
  prices: {publishers: [office], subscribers: [shop]}
failures:
  tolerate: {sites: 1}
# expect: MOM511 2:54-2:58

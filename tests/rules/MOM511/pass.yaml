momlint: 1
brokers: {office: {site: leeds}, east: {site: york}, west: {site: bath}, shop: {site: hull}}
links: [[office, east], [office, west], [east, shop], [west, shop]]
topics:
  prices: {publishers: [office], subscribers: [shop]}
failures:
  tolerate: {sites: 1}

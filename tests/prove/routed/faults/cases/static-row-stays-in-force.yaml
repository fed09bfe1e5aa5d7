# The static route at leaf stays active when border--ext fails, and border sends the message back.
momlint: 1
brokers: {leaf: , border: , other: , ext: }
links:
  - {between: [leaf, border]}
  - {between: [border, ext]}
  - {between: [leaf, other]}
  - {between: [other, ext]}
topics:
  egress: {publishers: [leaf], subscribers: [ext]}
routing:
  tables:
    leaf: {border: [ext]}
failures:
  colours: {well: [], ext-1: [border--ext]}
# expect: MOM302 13:12

# `tolerate` covers a link plus a group, so xg is one failure. Routes heal, so the other six need no colour.
momlint: 1
brokers: {a: , b: , c: }
links:
  - {id: x, between: [a, b]}
  - {id: y, between: [b, c]}
  - {id: z, between: [c, a]}
  - {id: w, between: [c, a]}
groups: {g: [y]}
failures:
  tolerate: {links: 1, groups: 1}
  colours: {n: [], xg: [x, g]}
# expect: MOM502 11:3

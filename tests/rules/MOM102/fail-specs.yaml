momlint: 1
brokers: {1: , 2: , it's: }
links:
  - {between: [1, 2]}
  - {between: [2, it's]}
specs:
  - {name: too-short, ctl: "loc = 1 -> AF"}
  - {name: other-logic, ltl: AF loc = 2}
  - {name: nobody, ctl: 'AF loc = 3'}
  - name: over-lines
    ctl: >-
      src = 1 &
      dest == 2
      -> AF loc = 2
  - name: escaped
    ctl: "loc = \"it's\" \
      | locc = 1"
  - {name: quoted, ctl: 'loc = "it''s" && TRUE'}
  - {name: no-colours, ctl: "colour = red -> AF loc = dest"}
  - {name: good, ctl: 'loc = "it''s" | TRUE'}
# expect: MOM102 7:42-7:42
# expect: MOM102 8:30-8:32
# expect: MOM102 9:35-9:36
# expect: MOM102 13:12-13:14
# expect: MOM102 17:9-17:13
# expect: MOM102 18:40-18:42
# expect: MOM102 19:30-19:42

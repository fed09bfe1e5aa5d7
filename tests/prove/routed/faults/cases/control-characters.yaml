# Names with an escape sequence, a bell and a null in them; brokers without a link.
momlint: 1
brokers: {"a\e[31m": , "b\a\0": }
topics:
  "t\e": {publishers: ["a\e[31m"], subscribers: ["b\a\0"]}
# expect: MOM203 3:11
# expect: MOM203 3:24
# expect: MOM301 5:50

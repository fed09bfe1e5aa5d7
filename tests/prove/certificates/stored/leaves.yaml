# An earlier release wrote leaves.cert for this file. Do not change either.
momlint: 1
brokers: {a: , b: , "s-{n}": {for_each: {n: 1..101}, transit: false}}
links: [[a, b], ["s-*", a], ["s-*", b]]
topics: {sales: {publishers: ["s-*"], subscribers: [a]}}

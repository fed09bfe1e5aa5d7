# The brokers of its recovery table are in Latin-1.
momlint: 1
brokers: {1: , 2: , 3: }
links: [{between: [1, 2]}, {between: [1, 3]}, {between: [2, 3]}]
failures: {tolerate: single-link, colours: {1: [], 2: [1--2], 3: [1--3], 4: [2--3]}, recovery: {file: latin-1.parquet}}

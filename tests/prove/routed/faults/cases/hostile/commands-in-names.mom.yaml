# A broker id contains a GitHub workflow command and an escape sequence.
momlint: 1
brokers: {"a\n::error::x\e[31m": , "b": }
links: [{between: ["a\n::error::x\e[31m", "b"]}]
failures: {tolerate: single-link}

momlint: 1
brokers: [a, b, c]
links: [[a, b], [b, c], [a, c]]
failures:
  colours: {normal: []}
  planned:
    network: "2fee7ec060cd"
    added: []
  recovery:
    a:
      - {to: b, via: b, except: []}
      - {to: c, via: b, except: []}
    b:
      - {to: a, via: a, except: []}
      - {to: c, via: c, except: []}
    c:
      - {to: a, via: b, except: []}
      - {to: b, via: b, except: []}
# expect: MOM411 9:3-9:11

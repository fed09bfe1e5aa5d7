momlint: 1
brokers: [a, b, c]
links: [[a, b], [b, c], [a, c]]
failures:
  colours: {normal: []}
  planned:
    network: "d34a987b9653"
    added: []
  recovery:
    a:
      - {to: b, via: b, except: []}
      - {to: c, via: c, except: []}
    b:
      - {to: a, via: a, except: []}
      - {to: c, via: c, except: []}
    c:
      - {to: a, via: a, except: []}
      - {to: b, via: b, except: []}

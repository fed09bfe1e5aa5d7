momlint: 1
brokers: {1: , 2: , eu-west: , "north sea": }
links:
  - {between: [1, 2]}
  - {between: [2, eu-west]}
  - {between: [eu-west, north sea]}
  - {between: [1, north sea], cost: 2}
topics:
  weather: {publishers: [1], subscribers: [eu-west]}
failures:
  # momlint: ignore[MOM407]
  colours: {calm: [], cut: [1--2]}
specs:
  - {name: arrives, ctl: "AF loc = dest"}
  - {name: stays, ctl: "AG (loc = dest -> AG loc = dest)"}
  - {name: by-2, ctl: "src = 1 & dest = eu-west & colour = calm -> E [ loc in {1, 2} U loc = dest ]"}
  - {name: by-the-sea, ltl: src = 1 & dest = eu-west & colour = cut -> F loc = "north sea"}
  - name: topics
    ctl: >-
      topic = weather
      -> src = 1 & dest = eu-west

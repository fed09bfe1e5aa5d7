momlint: 1
brokers:
  "hub-{r}": {for_each: {r: [eu, us]}}
  "shop-{r}-{n}": {for_each: {r: [eu, us], n: 1..2}}
links:
  - [hub-eu, hub-us]
  - ["shop-{r}-*", "hub-{r}"]

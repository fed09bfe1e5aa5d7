"""Draw topologies as a self-contained HTML page or as SVG.

Python computes all paths and verdicts. The script in the page only displays them. Start with
`momlint.tools.view.diagram`, which defines the data of a diagram. `momlint.tools.view.gathering` builds the diagrams,
`momlint.tools.view.detail_levels` chooses their detail and layout, and `momlint.tools.view.page` and
`momlint.tools.view.image` render them.

- The page's content security policy blocks all requests and foreign scripts.
- The state of a requirement comes from the verdict record. Python repeats the analysers' checks for each scenario on
  the page, because the record has no result for a single route. A route shows as "not proved" unless the record agrees.
- `momlint.tools.view.designs` places the boxes of a design on a grid of its sites and zones, with the plan's contents.
- Graphviz lays out other diagrams, because it reserves room for labels and ships in a wheel, whereas ELK needs Java or
  JavaScript. It receives only numbers, so it never parses a user's text. It cannot keep boxes in place, so each edit
  gets a new layout, and the page holds one layout for each way to expand brokers. `momlint.tools.view.arranging` fits
  the case of a finding into the opening picture of an overview. The script arranges opened stacks in rows.
- The diagram is SVG, which has tooltips and style sheets, although a canvas would be faster for thousands of brokers.
"""

"""Draw a topology file as a reference architecture: sites are frames, zones are columns, and clusters are bands.

Start with `grid`, which places the boxes. `selection` decides which diagrams get this layout, `bands` fills the boxes,
and `wiring` joins them. `marks` says what a failure changes.

The position of a box depends on the brokers and their roles, and never on a link or a failure. Graphviz cannot promise
that, and cannot let a cluster cross the frames of its zones. All lengths are in pixels.
"""

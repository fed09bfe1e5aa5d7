"""Reads the configuration files of each broker product into the common network model, with source locations.

Each subpackage reads one product or family of products. The modules at this level are shared by the readers. Start with
`product`, which defines what a product provides, then `registry`, which lists the products, and `builder`, which a
reader fills in.
"""

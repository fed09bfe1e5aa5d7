"""Define the query and result types. The engines share only these types and `Overlay`."""

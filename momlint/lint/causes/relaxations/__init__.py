"""Lists the small edits that could remove the findings of a topology. `listing` collects and ranks them."""

{v5: inventory_parent, v6: inventory_parent}

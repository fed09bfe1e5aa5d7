{v3: inventory_all, v4: inventory_all}

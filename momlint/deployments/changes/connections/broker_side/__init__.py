"""Finds an edit of a broker that cuts off its clients. Each module has the checks of one kind of edit."""

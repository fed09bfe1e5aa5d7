"""Works out what applying the files does to the system that an earlier revision describes.

Readers describe each revision as `records.ManagedObjects`. `matching.compare` pairs the objects of the two revisions,
and looks up each edit in `table`. `findings` words the resulting changes.
"""

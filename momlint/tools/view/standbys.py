"""Draw the standby addresses of links, and find the drawn link for each direction that is in use.

A bridge can list several addresses, and connects to the next one if a broker fails. The diagram shows each such
alternative as a *standby link* beside the declared, *primary* link.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from momlint.model.failures import Crossable
    from momlint.model.topology.resolved import Topology
    from momlint.tools.view.form import Picture


class Standbys:
    """Adds a standby link to a diagram for each broker to which one end of a link can move."""

    def __init__(self, picture: Picture, topology: Topology) -> None:
        self._picture = picture
        #: The index of each drawn link, by its primary link, tail and head.
        self._numbers: dict[tuple[int, int, int], int] = {}
        for number, link in enumerate(topology.links):
            self._register(number, link.tail, link.head, number)
        for number, link in enumerate(topology.links):
            for end, standbys in link.alternatives:
                for standby in standbys:
                    if standby in (link.tail, link.head):
                        continue
                    if end == link.tail:
                        self._link(number, standby, link.head)
                    else:
                        self._link(number, link.tail, standby)

    def of(self, arc: Crossable) -> int:
        """Return the index of the drawn link for an arc. If both its ends have moved, this adds the link."""
        return self._link(arc.link, arc.tail, arc.head)

    def _link(self, primary: int, tail: int, head: int) -> int:
        """Return the index of the link that draws `primary` between two brokers, and add it if it is new."""
        if (primary, tail, head) not in self._numbers:
            picture, link = self._picture, self._picture.links[primary]
            moved = " and ".join(picture.brokers[end].id for end in (tail, head) if end not in (link.tail, link.head))
            standby = link._replace(id=f"{link.id} (standby {moved})", tail=tail, head=head)
            self._register(primary, tail, head, len(picture.links))
            picture.links.append(standby._replace(kind="standby", primary=primary))
        return self._numbers[primary, tail, head]

    def _register(self, primary: int, tail: int, head: int, number: int) -> None:
        self._numbers[primary, tail, head] = number
        if not self._picture.links[primary].one_way:
            self._numbers[primary, head, tail] = number

"""Measure the displayed diagram in a browser, independently of the code that lays it out."""

#: Return the flaws of the picture as sentences. A link may touch only its own label and tags, which are opaque.
FLAWS = """
const all = (selector) => [...document.querySelectorAll(selector)];
const overlap = (a, b) => a.left < b.right && b.left < a.right && a.top < b.bottom && b.top < a.bottom;
const frame = momlint.$("drawing").getBoundingClientRect();
const screen = document.querySelector("#drawing svg").getScreenCTM();
const labels = all("#drawing text")
  .map((node) => ({ node, text: node.textContent, area: node.getBoundingClientRect() }));
const flaws = new Set();
if (frame.bottom > innerHeight || frame.right > innerWidth || scrollY) flaws.add(`the frame ends at ${frame.bottom}`);
if (12 * screen.a < 11) flaws.add(`the labels have ${12 * screen.a} pixels`);
labels.forEach(({ text, area }, number) => {
  const isInside = area.left >= frame.left && area.right <= frame.right
    && area.top >= frame.top && area.bottom <= frame.bottom;
  if (!isInside) flaws.add(`${text} leaves the frame`);
  for (const other of labels.slice(0, number)) {
    if (overlap(area, other.area)) flaws.add(`${text} overlaps ${other.text}`);
  }
});
for (const path of all("#drawing .link")) {
  for (let at = path.getTotalLength(); at > 0; at -= 3) {
    const { x, y } = path.getPointAtLength(at).matrixTransform(screen);
    for (const { node, text, area } of labels) {
      const isCrossed = overlap({ left: x, right: x, top: y, bottom: y }, area);
      const isCovered = node.parentNode === path.parentNode || node.closest(".tag");
      if (isCrossed && !isCovered) flaws.add(`a link crosses ${text}`);
    }
  }
}
return [...flaws];
"""

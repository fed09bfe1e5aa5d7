// Draw the client failover of a reference architecture, and the marks that Python has worked out for each scenario.

const NO_MARKS = { tags: [], frames: [], parts: [], failovers: [] };
let failovers = []; // the SVG element of each arrow of client failover

const marksShown = () => failing().marks || NO_MARKS;

function drawDesign() {
  if (!canvas || !sheet.isDesign) return;
  canvas.classList.add("design");
  failovers = sheet.failovers.map(({ path, is_mutual: isMutual }) => cableNode({ path, label: [] }, `failover ${isMutual ? "two-way" : "one-way"}`));
  missing.before(...failovers);
}

function markDesign() {
  if (!canvas || !sheet.isDesign) return;
  const shown = marksShown();
  const failed = failing();
  const taken = new Map(shown.failovers);
  const arrows = (test) => new Set([...failovers.keys()].filter((index) => test(taken.get(index))));
  mark(failovers, "forth", arrows((end) => end === "end"));
  mark(failovers, "back", arrows((end) => end === "start"));
  mark(failovers, "idle", arrows((end) => !end && failed.brokers.length));
  mark(sites, "failed", new Set(shown.frames));
  mark(parts, "fault", new Set(shown.parts));
  const down = new Set(failedMembers(failed));
  const servers = sheet.partBoxes.filter(({ members }) => members.some((part) => estate.parts[part].shape === "member" && down.has(estate.parts[part].id)));
  const lostSites = shown.frames.map((index) => sheet.sites[index]);
  badges.append(...shown.tags.map(tagAt), ...[...servers, ...lostSites].flatMap(({ icons }) => icons).map(([, x, y]) => badge("failed", [x, y])));
}

layers.push(drawDesign);
markers.push(markDesign);

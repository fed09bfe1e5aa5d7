// Select scenarios, findings and elements, and play message paths.

function reset() {
  view = { state: 0, requirement: null, pair: null, finding: null, broker: null, link: null, part: null, topic: null, ways: [], at: null, cut: null };
}

function chooseState(index) {
  const state = estate.states[index];
  // Ask the studio server to trace a scenario that has no paths yet.
  if (state.is_open && studio.follow) { studio.follow(...namesOf(state)); return; }
  view.state = index;
  view.cut = null;
  if (view.requirement !== null) showWorstRoute();
  else if (view.pair !== null) { view.finding = null; showPair(view.pair); }
  else { view.finding = null; setWalk([]); }
  say(`Scenario ${stateName(estate.states[index])}. ${scenarioText()}`);
}

function choosePair(index) {
  view.finding = null;
  view.cut = null;
  if (view.requirement !== null && !(isDrawn(selectedRequirement()) && selectedRequirement().routes.includes(index))) view.requirement = null;
  showPair(index);
  const pair = estate.pairs[index];
  say(`${pairName(pair)}: ${MEANINGS[outcome(pair, view.state).status]}. ${view.ways.map((way) => way.says).join("; ")}`);
}

function showPair(index) {
  view.pair = index;
  setWalk(outcome(estate.pairs[index], view.state).ways.map((one) => estate.ways[one]));
}

function setWalk(ways) {
  stop();
  view.ways = ways;
  view.at = null;
  update();
}

function chooseFinding(index, isFollowed = false) {
  const finding = data.findings[index];
  if (finding.estate !== null && data.estates[finding.estate] !== estate) openEstate(finding.estate);
  const show = finding.show;
  if (studio.follow && show && !isFollowed) {
    const failed = show.state === null ? show : estate.states[show.state];
    if ((show.state === null && show.links.length + show.brokers.length) || failed.is_open) {
      studio.follow(...namesOf(failed)).then(() => chooseFinding(index, true));
      return;
    }
  }
  Object.assign(view, { finding: index, requirement: null, broker: null, link: null, part: null, pair: null, cut: null });
  let ways = [];
  if (show) {
    // A finding without a scenario applies in normal operation. The studio keeps the failures that the user simulates.
    if (show.state !== null || !studio.follow) view.state = show.state ?? 0;
    if (show.state === null && (show.links.length || show.brokers.length)) view.cut = { links: show.links, brokers: show.brokers };
    ways = [...show.ways];
    if (show.pair !== null) view.pair = show.pair;
  }
  revealFailedMembers();
  setWalk(ways);
  say(`${finding.severity} ${finding.code}: ${finding.message}`);
  if (ways.length) play();
}

// Select the cause of a failed requirement, or else the worst finding of a failed run, without playing its path.
// A failure that the command line names comes before both.
function openOnFailure() {
  const asked = data.estates.findIndex((one) => Number.isInteger(one.asked));
  if (asked >= 0) { openEstate(asked); chooseState(estate.asked); return; }
  const causes = data.requirements.filter(({ state }) => state === "fails").flatMap(({ findings }) => findings);
  const worstFirst = [...data.findings.keys()].sort((first, second) => RANKS[data.findings[first].severity] - RANKS[data.findings[second].severity]);
  const [index] = [...causes, ...(["failed", "not-proved"].includes(data.status) ? worstFirst : [])];
  const required = data.requirements.find((requirement) => requirement.estate !== undefined);
  if (required && !isDrawn(required)) openEstate(required.estate);
  if (index === undefined) return;
  chooseFinding(index);
  stop();
}

function chooseElement(kind, index) {
  Object.assign(view, { broker: null, link: null, part: null, finding: null, [kind]: index });
  update();
  $("panel").scrollTop = Math.max($("panel").scrollTop, $("detail").offsetTop + 240 - $("panel").clientHeight);
  const one = { broker: estate.brokers, link: estate.links, part: estate.parts }[kind][index];
  say(`${one.noun || kind} ${one.id}${one.about ? `: ${one.about}` : ""}`);
}

function clear() {
  Object.assign(view, { requirement: null, broker: null, link: null, part: null, finding: null, pair: null, cut: null });
  setWalk([]);
}

// -- path playback --------------------------------------------------------------------------------------------------

let timer = null;
let frame = null;
let dot = null;

const hops = () => view.ways.flatMap((way, number) => way.cables.map((_, hop) => ({ way: number, hop })));

function stop() {
  clearTimeout(timer);
  cancelAnimationFrame(frame);
  timer = null;
  if (dot) dot.setAttribute("visibility", "hidden");
  $("play").textContent = "Play";
}

function play() {
  if (timer !== null) { stop(); return; }
  const all = hops();
  if (!all.length) return;
  let next = view.at === null || view.at === all.length - 1 ? 0 : view.at + 1;
  $("play").textContent = "Pause";
  const step = () => {
    if (next === all.length) { stop(); updateWalk(); return; }
    goTo(next, true);
    next += 1;
    timer = setTimeout(step, HOP_MS + 150);
  };
  timer = setTimeout(step, 0);
}

function goTo(index, moving = false) {
  const all = hops();
  if (index < 0 || index >= all.length) return;
  view.at = index;
  const { way, hop } = all[index];
  updateWalk();
  move(view.ways[way], hop, moving && !still.matches);
  const { stops } = view.ways[way];
  if (!moving || still.matches) say(hopText(view.ways[way], hop, stops.length - 1));
  if (hop === view.ways[way].cables.length - 1 && view.ways[way].says) say(view.ways[way].says);
}

function hopText(way, hop, of) {
  const cable = way.cables[hop];
  const by = cable < 0 ? "no link" : linkName(cable);
  return `Hop ${hop + 1} of ${of}: ${brokerName(way.stops[hop])} to ${brokerName(way.stops[hop + 1])}, ${by}`;
}

function move(way, hop, smoothly) {
  cancelAnimationFrame(frame);
  const cable = way.cables[hop];
  const refused = way.refused && hop === way.cables.length - 1;
  const put = (x, y) => set(dot, { cx: x, cy: y, visibility: "visible" });
  if (!smoothly || cable < 0 || refused) { dot.setAttribute("visibility", "hidden"); return; }
  const path = links[cable].querySelector(".link");
  const length = path.getTotalLength();
  const forth = brokers[estate.links[estate.links[cable].members[0]].tail] === brokers[way.stops[hop]];
  const begin = performance.now();
  const draw = (now) => {
    const part = Math.min(1, Math.max(0, (now - begin) / HOP_MS));
    const point = path.getPointAtLength(length * (forth ? part : 1 - part));
    put(point.x, point.y);
    if (part < 1) frame = requestAnimationFrame(draw);
  };
  frame = requestAnimationFrame(draw);
}

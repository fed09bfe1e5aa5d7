// List the requirements of the verdict, and show the routes of the selected one. Python has decided every result.

const STATES = { fails: "fails", doubted: "in doubt", undecided: "undecided", "depends-on-gap": "depends on a gap", unchecked: "not checked", holds: "holds" };
const TOPIC_RESULTS = {
  fails: ["topic fails", "topics fail"], open: ["topic is not proved", "topics are not proved"],
  holds: ["topic holds", "topics hold"], exempt: ["topic is exempt", "topics are exempt"],
};
const FEW_REQUIREMENTS = 8;
const NATURAL = new Intl.Collator("en", { numeric: true });

let cards = []; // the requirements of each listed card, by index

const selectedRequirement = () => (view.requirement === null ? null : data.requirements[view.requirement]);
const isDrawn = (requirement) => data.estates[requirement.estate] === estate;

// Return the result, its wording and the worst route of a requirement in the selected scenario, or null.
function summaryOf(requirement) {
  if (!isDrawn(requirement) || view.cut) return null;
  const state = estate.states[view.state];
  if (state.lacks_routes || state.is_open) return { result: "open", says: "This scenario is too large to trace.", example: -1 };
  const [result, says, example] = requirement.others[view.state] || requirement.usual;
  return { result, says, example };
}

// Environments often repeat a requirement, so a page with several diagrams also names the diagram.
function requirementLocation(requirement) {
  const location = `${short(requirement.file)}:${requirement.line}`;
  const diagram = data.estates[requirement.estate];
  return diagram && data.estates.length > 1 ? `${location} in ${diagram.name}` : location;
}

// Return the indices of some requirements by written entry. The worst come first, and equal ones in natural order.
function byEntry(indices) {
  const ranks = Object.keys(STATES);
  const compare = (first, second) => ranks.indexOf(first.state) - ranks.indexOf(second.state) || NATURAL.compare(first.topic, second.topic);
  return grouped(indices, (index) => data.requirements[index].card)
    .map((members) => members.sort((first, second) => compare(data.requirements[first], data.requirements[second])));
}

function cardNode(members) {
  const requirement = data.requirements[members[0]];
  const choose = () => chooseRequirement(members.find((index) => summaryOf(data.requirements[index])?.result === "fails") ?? members[0]);
  const isFleet = members.length > 1;
  return h("li", { class: requirement.state },
    h("button", { type: "button", "data-requirement": members[0], onclick: choose },
      h("span", { class: `chip ${requirement.state}`, "data-state": requirement.state }, STATES[requirement.state]), " ",
      h("code", {}, isFleet ? requirement.pattern : requirement.topic), isFleet ? ` (${counted(members.length, "topic")}) ` : " ",
      h("span", { class: "at" }, requirementLocation(requirement)),
      requirement.reason ? h("div", { class: "small" }, words(isFleet ? `\`${requirement.topic}\`: ${requirement.reason}.` : `${capital(requirement.reason)}.`)) : "",
      h("div", { class: "small here" })));
}

function listRequirements() {
  const { requirements } = data;
  const search = $("find-requirement");
  $("required").hidden = !requirements.length;
  $("required-title").textContent = `Requirements (${requirements.length.toLocaleString("en")})`;
  search.parentElement.hidden = requirements.length <= FEW_REQUIREMENTS && requirements.every(({ pattern }) => !pattern);
  const wanted = search.parentElement.hidden ? "" : search.value.toLowerCase();
  const matching = byEntry([...requirements.keys()].filter((index) => requirements[index].topic.toLowerCase().includes(wanted)));
  cards = matching.slice(0, MOST_ROWS);
  $("requirements").replaceChildren(...cards.map(cardNode));
  if (matching.length > MOST_ROWS) $("requirements").append(h("li", { class: "small" }, `The ${MOST_ROWS} worst are listed.`));
  if (wanted && !matching.length) $("requirements").append(h("li", { class: "small" }, "No topic matches."));
}

// Sum up the requirements of a card in the selected scenario, or return null.
function cardSummary(members) {
  const summaries = members.map((index) => summaryOf(data.requirements[index]));
  if (members.length === 1 || !summaries[0]) return summaries[0];
  const counts = Object.keys(TOPIC_RESULTS).map((result) => [result, summaries.filter((summary) => summary.result === result).length]).filter(([, count]) => count);
  return { result: counts[0][0], says: `${listed(counts.map(([result, count]) => counted(count, ...TOPIC_RESULTS[result])))}.` };
}

function updateRequirements() {
  const failure = estate.states[view.state]?.kind === "supposed" ? "Simulated, outside the proof" : "This scenario";
  const scenario = view.state === 0 ? "Normal operation" : failure;
  $("requirements").querySelectorAll("button").forEach((node, position) => {
    const summary = cardSummary(cards[position]);
    const here = node.querySelector(".here");
    node.setAttribute("aria-pressed", cards[position].includes(view.requirement));
    here.dataset.result = summary ? summary.result : "";
    here.textContent = summary ? (estate.states.length > 1 ? `${scenario}: ${summary.says}` : summary.says) : "";
  });
  const requirement = selectedRequirement();
  const routes = requirement && isDrawn(requirement) ? requirement.routes : [];
  $("route").parentElement.hidden = routes.length < 2;
  $("route").replaceChildren(...routes.map((index) => h("option", { value: index, selected: index === view.pair },
    `${endsName(estate.pairs[index])}: ${MEANINGS[outcome(estate.pairs[index], view.state).status]}`)));
}

// Select a requirement and its worst route. If it fails only in another scenario, select that scenario.
function chooseRequirement(index) {
  const requirement = data.requirements[index];
  if (requirement.estate !== undefined && !isDrawn(requirement)) openEstate(requirement.estate);
  Object.assign(view, { requirement: index, finding: null, broker: null, link: null, part: null, pair: null, cut: null });
  if (view.state === 0 && requirement.state === "fails" && isDrawn(requirement) && requirement.usual[0] !== "fails") {
    const violated = Object.keys(requirement.others).find((state) => requirement.others[state][0] === "fails" && estate.states[state].kind !== "supposed");
    if (violated !== undefined) view.state = Number(violated);
  }
  showWorstRoute();
  const summary = summaryOf(requirement);
  say(`Requirement ${requirement.topic}: ${STATES[requirement.state]}. ${summary ? summary.says : ""}`);
}

// Show the worst route of the selected requirement, unless the selected route is just as bad.
function showWorstRoute() {
  const summary = summaryOf(selectedRequirement());
  if (!summary || summary.example < 0) { view.pair = null; setWalk([]); return; }
  const statusOf = (index) => outcome(estate.pairs[index], view.state).status;
  showPair(view.pair !== null && statusOf(view.pair) === statusOf(summary.example) ? view.pair : summary.example);
}

// Return the links that the routes of the selected requirement cross.
function requiredLinks() {
  const requirement = selectedRequirement();
  if (!requirement || !isDrawn(requirement)) return [];
  const ways = requirement.routes.flatMap((index) => outcome(estate.pairs[index], view.state).ways).map((way) => estate.ways[way]);
  return ways.filter((way) => way.arrives).flatMap((way) => way.cables).filter((cable) => cable >= 0);
}

// Mark the ends of the required routes that fail in the selected scenario.
function markStranded() {
  const violated = data.requirements.filter((requirement) => summaryOf(requirement)?.result === "fails");
  const routes = violated.flatMap((requirement) => requirement.routes).map((index) => estate.pairs[index])
    .filter((route) => route.ends && PROBLEMS.includes(outcome(route, view.state).status));
  // A finding with a path marks only the ends of its own route.
  const shown = selectedCase();
  const isOwn = (broker) => !shown?.ways.length || broker === shown.start || broker === shown.goal;
  // In a reference architecture, the scenario's damage marks the brokers.
  const isMarked = (broker) => !sheet.isDesign && isOwn(broker);
  const receivers = new Set(routes.map(({ ends }) => ends[1].client));
  mark(clients, "stranded", new Set([...(estate.clients || []).keys()].filter((index) => receivers.has(estate.clients[index].id))));
  mark(brokers, "stranded", new Set(routes.flatMap(({ tail, head, ends }) => [tail, head].filter((_, side) => !ends[side].client)).filter(isMarked)));
  $("middle").classList.toggle("violated", violated.length > 0);
}

function requirementNodes(requirement) {
  const summary = summaryOf(requirement);
  return [
    h("h3", {}, "Requirement ", h("code", {}, requirement.topic)),
    h("p", { class: "at" }, `${requirement.file}:${requirement.line}`),
    h("p", {}, `Verdict: ${STATES[requirement.state]}`, requirement.reason ? words(`; ${requirement.reason}`) : "", "."),
    summary ? h("p", {}, `In the scenario “${stateName(estate.states[view.state])}”, ${summary.says}`) : "",
    requirement.omitted ? h("p", { class: "small" }, `The page omits ${counted(requirement.omitted, "route")}.`) : "",
    ...requirement.findings.slice(0, 5).map((index) => button(`${data.findings[index].code} at ${short(data.findings[index].file)}:${data.findings[index].line}`, () => chooseFinding(index))),
  ].filter(Boolean);
}

function conditionNodes(checks) {
  if (!checks || !checks.length) return "";
  return h("ul", { class: "conditions" }, checks.map((index) => {
    const [condition, standing, reason, location] = estate.conditions[index];
    return h("li", { "data-condition": condition, "data-standing": standing },
      h("span", { class: `chip ${standing}` }, standing), h("span", {}, h("b", {}, condition), ": ", words(reason), location ? h("span", { class: "at", title: location }, ` (${location.split("/").at(-1)})`) : ""));
  }));
}

// Describe the hop between a broker and the client at one end of the selected route.
function clientHopNodes(side) {
  const ends = view.pair === null || view.finding !== null ? null : estate.pairs[view.pair].ends;
  if (!ends || !ends[side].client || !view.ways[0].stops.length) return "";
  const { client, checks } = ends[side];
  return h("div", { class: "client-hop" }, `Client ${client} ${side === 0 ? "publishes" : "subscribes"}`, conditionNodes(checks));
}

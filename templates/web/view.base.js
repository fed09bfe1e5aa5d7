// Shared state and helpers. momlint/tools/view/page.py joins the view.*.js files into one scope.

const SVG = "http://www.w3.org/2000/svg";
const SIGNS = { ok: "", moved: "~", lost: "×", cut: "–", many: "2+", endless: "∞", exempt: "·", late: ">", blocked: "⊘", leaks: "!", open: "?" };
const MEANINGS = {
  ok: "arrives",
  moved: "arrives by a different path",
  lost: "does not arrive",
  cut: "no path is left",
  many: "arrives several times",
  endless: "loops",
  exempt: "is exempt",
  late: "exceeds a budget",
  blocked: "is forbidden and blocked",
  leaks: "is forbidden but arrives",
  open: "is not proved",
};
const PROBLEMS = ["lost", "cut", "many", "endless", "late", "leaks"];
const RANKS = { error: 0, warning: 1, note: 2 };
const MOST_ROWS = 500;
const HOP_MS = 650;
const $ = (id) => document.getElementById(id);
const still = matchMedia("(prefers-reduced-motion: reduce)");
const darkness = matchMedia("(prefers-color-scheme: dark)");

// Hooks that the studio's scripts replace.
const studio = { picked: () => false, failNode: null, elementNodes: () => [], topicNodes: () => [], repairNodes: () => [], follow: null, opened: () => {} };

let data;
let estate; // the displayed topology
let sheet; // its displayed layout
const layers = []; // functions that add to each new drawing
const markers = []; // functions that show each new selection in those additions
let view; // the selection, by index; `ways` holds the displayed paths and `at` the current hop

// -- helpers --------------------------------------------------------------------------------------------------------

function set(node, attributes) {
  for (const [name, value] of Object.entries(attributes)) {
    if (name.startsWith("on")) node.addEventListener(name.slice(2), value);
    else if (value !== false && value != null) node.setAttribute(name, value === true ? "" : value);
  }
  return node;
}
function h(name, attributes = {}, ...children) {
  const node = set(document.createElement(name), attributes);
  node.append(...children.flat().filter((one) => one != null && one !== ""));
  return node;
}
const s = (name, attributes = {}) => set(document.createElementNS(SVG, name), attributes);
const counted = (number, noun, plural) => `${number.toLocaleString("en")} ${number === 1 ? noun : plural || noun + "s"}`;
const say = (text) => { $("live").textContent = text; };
const place = (at) => (at < 0 ? null : data.places[at]);
const line = (file, number) => (data.lines[file] || {})[number];
function listed(names, most = 5) {
  const shown = names.slice(0, most);
  if (names.length > most) shown.push(`${names.length - most} more`);
  return shown.length < 2 ? shown.join("") : `${shown.slice(0, -1).join(", ")} and ${shown.at(-1)}`;
}
// Render text in backticks as code.
const words = (text) => text.split("`").map((part, index) => (index % 2 ? h("code", {}, part) : part)).filter(Boolean);
// Return the shortest end of a path that no other file on the page shares.
function short(file) {
  const parts = file.split("/");
  const others = Object.keys(data.lines).filter((one) => one !== file);
  let end = parts.pop();
  while (parts.length && others.some((one) => `/${one}`.endsWith(`/${end}`))) end = `${parts.pop()}/${end}`;
  return end;
}
function where(at) {
  const spot = place(at);
  return spot ? h("span", { class: "at" }, `${spot[0]}:${spot[1]}`) : "";
}

// -- the data ------------------------------------------------------------------------------------------------------

function prepare(one) {
  one.ways = one.ways.map(([stops, cables, lines, says, arrives, refused, checks]) => ({ stops, cables, lines, says, arrives, refused, checks }));
  one.between = new Map();
  one.pairs = [...one.pairs, ...one.routes].map(([tail, head, label, topics, usual, others, routeEnds]) => {
    const ends = routeEnds && routeEnds.map(([client, queue, checks]) => ({ client, queue, checks }));
    const outcomes = new Map(others.map(([state, status, ways, late]) => [state, { status, ways, late }]));
    return { tail, head, label, topics, usual: { status: usual[0], ways: usual[1], late: usual[2] }, others: outcomes, ends };
  });
  // The routes of requirements come first, and replace the pairs that they cover.
  const covered = new Set(one.covered);
  const indices = [...one.pairs.keys()].filter((index) => !covered.has(index));
  one.listed = [...indices.filter((index) => one.pairs[index].ends), ...indices.filter((index) => !one.pairs[index].ends)];
  for (const index of one.listed) {
    const key = `${one.pairs[index].tail} ${one.pairs[index].head}`;
    if (!one.between.has(key)) one.between.set(key, []);
    one.between.get(key).push(index);
  }
  one.failures = new Map();
  one.states.forEach((state, index) => {
    const key = failureKey(state.links, state.brokers);
    if (!one.failures.has(key)) one.failures.set(key, index);
  });
  return one;
}
const failureKey = (links, brokers) => `${[...links].sort()}|${[...brokers].sort()}`;
const namesOf = ({ links: some, brokers: others }) => [some.map((one) => estate.links[one].id), others.map(brokerName)];
function outcome(pair, state) {
  const scenario = estate.states[state];
  if (pair.ends ? scenario.lacks_routes : scenario.lacks_pairs) return { status: "open", ways: [] };
  return pair.others.get(state) || pair.usual;
}
const capital = (word) => word[0].toUpperCase() + word.slice(1);
const brokerName = (index) => estate.brokers[index].id;
function endName(pair, side) {
  const broker = brokerName(side === 0 ? pair.tail : pair.head);
  const { client, queue } = pair.ends ? pair.ends[side] : {};
  return client || (queue ? `${queue} at ${broker}` : broker);
}
const endsName = (pair) => `${endName(pair, 0)} → ${endName(pair, 1)}`;
const pairName = (pair) => (pair.label ? `${pair.label}: ` : "") + endsName(pair);
// Return the index of a link, or of the link that a standby link stands for.
const primaryLink = (index) => (estate.links[index].kind === "standby" ? estate.links[index].primary : index);
const linkName = (index) => `${estate.links[index].kind === "standby" ? "standby address of " : ""}link ${estate.links[primaryLink(index)].id}`;
// Return the failed members of clusters that are no brokers by themselves, and whose brokers still work.
const failedMembers = (state) => (state.members || []).filter((name) =>
  estate.parts.some((part) => part.shape === "member" && part.id === name && !state.brokers.includes(part.broker)));
function failedNames(state) {
  return [...state.links.map((one) => `link ${estate.links[one].id}`), ...state.brokers.map((one) => `${estate.brokers[one].noun} ${brokerName(one)}`),
    ...failedMembers(state).map((name) => `member ${name}`)];
}
// Return the name of something that fails in a scenario. A zone or a site may have the name of a broker.
const failedName = (state, name) => (state.zones?.includes(name) && `zone ${name}`) || (state.sites?.includes(name) && `site ${name}`) || name;
function stateName(state) {
  const elements = [...state.links.map((one) => estate.links[one].id), ...state.brokers.map(brokerName), ...failedMembers(state)];
  const failed = state.kind === "promised" && state.failed ? state.failed.map((name) => failedName(state, name)) : elements;
  const what = failed.length ? `${listed(failed)} failed` : "no failures";
  return state.kind === "colour" ? `${state.name}: ${what}` : what;
}

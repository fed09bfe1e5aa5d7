// Show each requirement in each declared colour and under its worst tolerated failure. Python has decided every result.

const RESULTS = { holds: "holds", fails: "fails", exempt: "exempt", open: "not proved", untraced: "not shown", unbound: "not required" };
const PAGE_SIZES = { topics: 25, colours: 8 };
const casePages = { topics: 0, colours: 0 };

function caseIn(requirement, state) {
  const scenario = estate.states[state];
  if (scenario.lacks_routes || scenario.is_open) return { result: "untraced", says: "This scenario is too large to trace.", state };
  const [result, says, , lengths, hasExemptions] = requirement.others[state] || requirement.usual;
  // A forbidden route must stay closed in every failure.
  const isUnbound = result !== "fails" && estate.unboundTopics?.[scenario.unbound]?.includes(requirement.topic);
  return isUnbound ? { result: "unbound", says, state } : { result, says, lengths, state, has_exemptions: hasExemptions };
}

function lengthText([value, budget, unit, isLeast]) {
  const written = (number) => number.toLocaleString("en", { maximumFractionDigits: 9 });
  return `${isLeast ? "at least " : ""}${written(value)} of ${written(budget)} ${unit}`;
}

// Name the failure of a worst case, unless nothing makes it worse than any other.
function failureText({ result, lengths, state, finding, links: failedLinks = [], brokers: failedBrokers = [], length_states: lengthStates }) {
  if (finding !== undefined) return `see ${data.findings[finding].code}`;
  if (lengthStates) return lengthStates.map((one, index) => `${lengths[index][2]} with ${stateName(estate.states[one])}`).join("; ");
  if (result !== "fails" && !lengths) return "";
  return stateName(state === undefined ? { links: failedLinks, brokers: failedBrokers } : estate.states[state]);
}

function caseCell(index, shown, failure = "") {
  const { result, lengths = [], state } = shown;
  // A figure within its budget would not explain why the case fails.
  const isLost = result === "fails" && state !== undefined && lengths.every(([value, budget]) => value <= budget);
  const details = isLost ? [caseIn(data.requirements[index], state).says] : lengths.map(lengthText);
  const isPartlyExempt = result === "holds" && shown.has_exemptions;
  return h("td", {}, h("button", { type: "button", "data-result": isPartlyExempt ? "exempt" : result, title: shown.says, onclick: () => chooseCase(index, shown) },
    h("b", {}, isPartlyExempt ? "partly exempt" : RESULTS[result]), [...details, failure].filter(Boolean).map((text) => h("div", {}, text))));
}

// Draw a case: a traced scenario, a finding, or a failure that comes with its only path.
function chooseCase(index, { state, finding, way, links: failedLinks = [], brokers: failedBrokers = [] }) {
  showDiagram();
  if (finding !== undefined) { chooseFinding(finding); return; }
  Object.assign(view, { requirement: index, finding: null, broker: null, link: null, part: null, pair: null });
  if (state !== undefined) { chooseState(state); return; }
  Object.assign(view, { state: 0, cut: { links: failedLinks, brokers: failedBrokers } });
  setWalk([estate.ways[way]]);
  say(`${stateName(view.cut)}: ${estate.ways[way].says}`);
}

// Return the items of an axis that match its filter and are on its page, and update its controls.
function casePage(axis, items, nameOf) {
  const size = PAGE_SIZES[axis];
  const controls = $(`case-${axis}`);
  controls.hidden = items.length <= size;
  const wanted = controls.hidden ? "" : controls.querySelector("input").value.toLowerCase();
  const matching = items.filter((item) => nameOf(item).toLowerCase().includes(wanted));
  if (casePages[axis] * size >= matching.length) casePages[axis] = 0;
  const first = casePages[axis] * size;
  const shown = matching.slice(first, first + size);
  const [previous, next] = controls.querySelectorAll("button");
  previous.disabled = first === 0;
  next.disabled = first + size >= matching.length;
  controls.querySelector("output").textContent = shown.length ? `${first + 1}–${first + shown.length} of ${matching.length.toLocaleString("en")}` : "no match";
  return shown;
}

function listCases() {
  const drawn = byEntry([...data.requirements.keys()].filter((index) => isDrawn(data.requirements[index]))).flat();
  $("cases").hidden = $("to-cases").hidden = !drawn.length;
  if (!drawn.length) return;
  $("longer-paths").hidden = !estate.hasLongerPaths;
  const rows = casePage("topics", drawn, (index) => data.requirements[index].topic);
  const colours = [...estate.states.keys()].filter((state) => estate.states[state].kind === "colour");
  if (colours[0] !== 0 && colours.every((state) => failedNames(estate.states[state]).length)) colours.unshift(0);
  if (colours.length > PAGE_SIZES.colours) {
    const failed = new Set(colours.filter((state) => rows.some((index) => caseIn(data.requirements[index], state).result === "fails")));
    colours.sort((first, second) => failed.has(second) - failed.has(first));
  }
  const colourName = (state) => estate.states[state].name || "Normal operation";
  const columns = casePage("colours", colours, colourName);
  const hasWorst = drawn.some((index) => data.requirements[index].worst);
  const hasColours = estate.states.some(({ kind }) => kind === "colour");
  const title = hasColours || hasWorst ? `Topics against ${hasColours ? "colours" : "failures"}` : "Topics in normal operation";
  $("cases-title").textContent = $("to-cases").textContent = title;
  const hasLevels = drawn.some((index) => data.requirements[index].survives !== undefined);
  const heads = ["Topic", ...(hasLevels ? ["Must also survive"] : []), ...columns.map(colourName), ...(hasWorst ? ["Worst tolerated failure"] : [])];
  const row = (index) => {
    const requirement = data.requirements[index];
    const worst = requirement.survives === "" && requirement.worst?.result !== "fails" ? { result: "unbound", state: 0 } : requirement.worst;
    return h("tr", {}, h("th", { scope: "row" }, h("code", {}, requirement.topic)),
      hasLevels ? h("td", { class: "level" }, words(requirement.survives || "no further failure")) : "",
      columns.map((state) => caseCell(index, caseIn(requirement, state))), hasWorst ? caseCell(index, worst, failureText(worst)) : "");
  };
  $("case-table").replaceChildren(h("thead", {}, h("tr", {}, heads.map((head) => h("th", { scope: "col" }, head)))), h("tbody", {}, rows.map(row)));
}

function onCases() {
  for (const axis of Object.keys(PAGE_SIZES)) {
    const turnTo = (page) => { casePages[axis] = page; listCases(); };
    const [previous, next] = $(`case-${axis}`).querySelectorAll("button");
    previous.addEventListener("click", () => turnTo(casePages[axis] - 1));
    next.addEventListener("click", () => turnTo(casePages[axis] + 1));
    $(`case-${axis}`).querySelector("input").addEventListener("input", () => turnTo(0));
  }
}

// Draw the delivery matrix and the tables below it.

const CELL = 18;
const [HEAD_LETTERS, LETTER_WIDTH, ROWS_HEIGHT] = [44, 6.8, 320];
// The statuses that share the colour of another one.
const FILLS = { exempt: "cut", late: "lost", leaks: "lost", blocked: "ok", open: "warning-soft" };
const grid = { rows: [], columns: [], heads: [], row: 0, column: 0, left: 160, top: 60 };

function listRows() {
  const only = $("only").checked;
  const bad = (one) => one.status !== "cut" && PROBLEMS.includes(one.status);
  grid.rows = estate.listed.map((index) => [estate.pairs[index], index]).filter(([pair]) =>
    (view.topic === null || pair.topics.includes(view.topic)) &&
    (!estate.needed || pair.topics.length) &&
    (!only || bad(pair.usual) || [...pair.others.values()].some(bad))).map(([, index]) => index);
  grid.columns = [...estate.states.keys()].filter((one) => !estate.states[one].is_open);
  grid.row = Math.min(grid.row, Math.max(0, grid.rows.length - 1));
  grid.column = Math.min(grid.column, grid.columns.length - 1);
  grid.heads = columnHeads(grid.columns.map((index) => failedName(estate.states[index], estate.states[index].name) || "normal"));
  grid.top = 14 + grid.heads.reduce((longest, head) => Math.max(longest, head.length), 0) * LETTER_WIDTH;
  const wide = Math.max(0, ...grid.rows.slice(0, 4000).map((one) => pairName(estate.pairs[one]).length));
  grid.left = Math.min(520, 24 + wide * LETTER_WIDTH);
  const sizer = $("matrix");
  let spacer = sizer.querySelector("div");
  if (!spacer) { spacer = h("div"); sizer.append(spacer); }
  const width = grid.left + grid.columns.length * CELL + 8;
  const height = grid.top + grid.rows.length * CELL + 8;
  Object.assign(sizer.style, { height: `${Math.min(grid.top + ROWS_HEIGHT, height + 16)}px`, display: grid.rows.length ? "" : "none" });
  Object.assign(spacer.style, { width: `${width}px`, height: `${height}px`, marginTop: `-${sizer.clientHeight}px` });
  $("matrix-says").textContent = grid.rows.length
    ? `${counted(grid.rows.length, "source-destination pair")} in ${counted(grid.columns.length, "scenario")}.`
    : "No deliveries to show.";
  const routes = grid.rows.filter((index) => estate.pairs[index].ends).length;
  if (routes && routes < grid.rows.length) $("matrix-says").append(` The first ${counted(routes, "row is the route", "rows are the routes")} of requirements.`);
  $("matrix").setAttribute("aria-label", `${counted(grid.rows.length, "source-destination pair")} by ${counted(grid.columns.length, "scenario")}`);
  $("matrix-help").hidden = !grid.rows.length;
  for (const id of ["matrix-title", "matrix-controls", "matrix-says", "pairs"]) $(id).hidden = !estate.pairs.length;
  $("topics").hidden = !estate.topics.some(isListed);
}

// Cut the middle out of long names. If two then look alike, their numbers tell them apart.
function columnHeads(names) {
  const heads = names.map((name) => (name.length > HEAD_LETTERS ? `${name.slice(0, HEAD_LETTERS / 2 - 1)}…${name.slice(-HEAD_LETTERS / 2)}` : name));
  const counts = new Map();
  for (const head of heads) counts.set(head, (counts.get(head) || 0) + 1);
  return heads.map((head, column) => (counts.get(head) > 1 ? `${head} (${column + 1})` : head));
}

function drawMatrix() {
  const node = $("matrix");
  const surface = node.querySelector("canvas");
  const [width, height] = [node.clientWidth, node.clientHeight];
  if (!width || !height) return;
  const scale = devicePixelRatio || 1;
  if (surface.width !== Math.round(width * scale) || surface.height !== Math.round(height * scale)) {
    surface.width = Math.round(width * scale);
    surface.height = Math.round(height * scale);
    Object.assign(surface.style, { width: `${width}px`, height: `${height}px` });
    node.querySelector("div").style.marginTop = `-${height}px`;
  }
  const css = getComputedStyle(document.documentElement);
  const colour = (name) => css.getPropertyValue(`--${name}`).trim();
  const pen = surface.getContext("2d");
  pen.setTransform(scale, 0, 0, scale, 0, 0);
  pen.fillStyle = colour("sheet");
  pen.fillRect(0, 0, width, height);
  const [ink, faint, accent] = ["ink", "faint", "accent"].map(colour);
  const fills = Object.fromEntries(Object.keys(SIGNS).map((one) => [one, colour(FILLS[one] || one)]));
  const firstRow = Math.floor(node.scrollTop / CELL);
  const firstColumn = Math.floor(node.scrollLeft / CELL);
  const lastRow = Math.min(grid.rows.length, firstRow + Math.ceil((height - grid.top) / CELL) + 1);
  const lastColumn = Math.min(grid.columns.length, firstColumn + Math.ceil((width - grid.left) / CELL) + 1);
  pen.save();
  pen.beginPath();
  pen.rect(grid.left, grid.top, width, height);
  pen.clip();
  pen.textAlign = "center";
  pen.textBaseline = "middle";
  pen.font = "12px system-ui, sans-serif";
  for (let row = firstRow; row < lastRow; row += 1) {
    const pair = estate.pairs[grid.rows[row]];
    const y = grid.top + row * CELL - node.scrollTop;
    for (let column = firstColumn; column < lastColumn; column += 1) {
      const { status } = outcome(pair, grid.columns[column]);
      const x = grid.left + column * CELL - node.scrollLeft;
      pen.fillStyle = fills[status];
      pen.fillRect(x + 1, y + 1, CELL - 2, CELL - 2);
      if (SIGNS[status]) {
        pen.fillStyle = ["lost", "endless", "late", "leaks"].includes(status) ? "#ffffff" : ink;
        pen.fillText(SIGNS[status], x + CELL / 2, y + CELL / 2);
      }
      const chosen = grid.rows[row] === view.pair && grid.columns[column] === view.state;
      const current = row === grid.row && column === grid.column && document.activeElement === node;
      if (chosen || current) {
        pen.strokeStyle = current ? accent : ink;
        pen.lineWidth = 2;
        pen.strokeRect(x + 1, y + 1, CELL - 2, CELL - 2);
      }
    }
  }
  pen.restore();
  pen.save();
  pen.beginPath();
  pen.rect(0, grid.top, grid.left, height);
  pen.clip();
  pen.textAlign = "right";
  pen.font = "12px system-ui, sans-serif";
  pen.textBaseline = "middle";
  for (let row = firstRow; row < lastRow; row += 1) {
    pen.fillStyle = grid.rows[row] === view.pair ? accent : ink;
    pen.fillText(pairName(estate.pairs[grid.rows[row]]), grid.left - 8, grid.top + (row + 0.5) * CELL - node.scrollTop, grid.left - 12);
  }
  pen.restore();
  pen.save();
  pen.beginPath();
  pen.rect(grid.left, 0, width, grid.top);
  pen.clip();
  pen.textAlign = "left";
  pen.font = "12px system-ui, sans-serif";
  pen.textBaseline = "middle";
  for (let column = firstColumn; column < lastColumn; column += 1) {
    pen.save();
    pen.translate(grid.left + (column + 0.5) * CELL - node.scrollLeft, grid.top - 6);
    pen.rotate(-Math.PI / 2);
    pen.fillStyle = grid.columns[column] === view.state ? accent : faint;
    pen.fillText(grid.heads[column], 0, 0, grid.top - 10);
    pen.restore();
  }
  pen.restore();
}

// Scroll to the diagram, because a selection in a table below changes it.
const showDiagram = () => $("middle").scrollIntoView({ block: "nearest" });

function onMatrix() {
  const node = $("matrix");
  const choose = () => {
    if (!grid.rows.length) return;
    view.state = grid.columns[grid.column];
    choosePair(grid.rows[grid.row]);
    showDiagram();
  };
  node.addEventListener("scroll", drawMatrix);
  node.addEventListener("focus", drawMatrix);
  node.addEventListener("blur", drawMatrix);
  node.addEventListener("click", (event) => {
    const bounds = node.getBoundingClientRect();
    const column = Math.floor((event.clientX - bounds.left + node.scrollLeft - grid.left) / CELL);
    const row = Math.floor((event.clientY - bounds.top + node.scrollTop - grid.top) / CELL);
    if (row < 0 || row >= grid.rows.length || column >= grid.columns.length) return;
    grid.row = row;
    grid.column = Math.max(column, 0);
    choose();
  });
  const moves = { ArrowLeft: [0, -1], ArrowRight: [0, 1], ArrowUp: [-1, 0], ArrowDown: [1, 0], PageUp: [-15, 0], PageDown: [15, 0], Home: [0, -1e9], End: [0, 1e9] };
  node.addEventListener("keydown", (event) => {
    if (event.altKey || event.ctrlKey || event.metaKey || !grid.rows.length) return;
    if (event.key === "Enter") choose();
    else if (moves[event.key]) {
      const [down, right] = moves[event.key];
      grid.row = Math.min(grid.rows.length - 1, Math.max(0, grid.row + down));
      grid.column = Math.min(grid.columns.length - 1, Math.max(0, grid.column + right));
      const [x, y] = [grid.column * CELL, grid.row * CELL];
      node.scrollLeft = Math.min(x, Math.max(node.scrollLeft, x + CELL + grid.left - node.clientWidth));
      node.scrollTop = Math.min(y, Math.max(node.scrollTop, y + CELL + grid.top - node.clientHeight));
      drawMatrix();
      const pair = estate.pairs[grid.rows[grid.row]];
      say(`${pairName(pair)}, ${stateName(estate.states[grid.columns[grid.column]])}: ${MEANINGS[outcome(pair, grid.columns[grid.column]).status]}`);
    } else return;
    event.preventDefault();
  });
}

function legend() {
  const used = new Set(estate.pairs.flatMap((pair) => [pair.usual.status, ...[...pair.others.values()].map((one) => one.status)]));
  $("legend").replaceChildren(...Object.keys(SIGNS).filter((one) => used.has(one)).map((one) =>
    h("li", {}, h("i", { class: `s-${one}`, "aria-hidden": "true" }, SIGNS[one]), MEANINGS[one])));
}

// -- tables --------------------------------------------------------------------------------------------------------

function table(caption, heads, rows) {
  const shown = rows.slice(0, MOST_ROWS);
  const node = h("table", {}, h("caption", {}, caption + (rows.length > MOST_ROWS ? `, the first ${MOST_ROWS} of ${rows.length}` : "")),
    h("thead", {}, h("tr", {}, heads.map((one) => h("th", { scope: "col" }, one)))));
  node.append(h("tbody", {}, shown.map((cells) => h("tr", {}, cells().map((one) => h("td", {}, one))))));
  return node;
}
const button = (text, onclick) => h("button", { type: "button", onclick }, text);

function updateTables() {
  if ($("pairs").open) $("pairs").querySelector("div").replaceChildren(pairTable());
  if ($("elements").open) $("elements").querySelector("div").replaceChildren(...elementTables());
  if ($("topics").open) $("topics").querySelector("div").replaceChildren(topicTable());
  $("coverage").hidden = !estate.coverage;
  if ($("coverage").open && estate.coverage) $("coverage").querySelector("div").replaceChildren(...coverageTables());
}

function pairTable() {
  return table(`Deliveries, ${stateName(estate.states[view.state])}`, ["Source → destination", "Topics", "Outcome", "Details"], grid.rows.map((index) => () => {
    const pair = estate.pairs[index];
    const { status, ways } = outcome(pair, view.state);
    return [button(pairName(pair), () => { choosePair(index); showDiagram(); }), listed(pair.topics.map((one) => estate.topics[one].name)), MEANINGS[status], ways.map((one) => estate.ways[one].says)[0] || ""];
  }));
}

function elementTables() {
  return [
    table(capital(estate.noun.plural), [capital(estate.noun.singular), "Attributes", "Location"], estate.brokers.map((one, index) => () => [button(one.id, () => chooseElement("broker", index)), one.about, where(one.at)])),
    table("Links", ["Link", "Ends", "Attributes", "Location"], estate.links.filter((link) => link.kind !== "standby").map((one, index) => () =>
      [button(one.id, () => chooseElement("link", index)), `${brokerName(one.tail)} ${one.one_way ? "→" : "–"} ${brokerName(one.head)}`, one.about, where(one.at)])),
    ...(estate.parts.length ? [partTable()] : []),
  ];
}

function coverageTables() {
  const { files, idle } = estate.coverage;
  const share = ([some, all]) => (all ? `${some} of ${all}` : "none");
  const counts = table("Lines that a proof depends on", ["File", "Routes", "Links", "Scenarios"], files.map(([file, ...shares]) => () => [file, ...shares.map(share)]));
  if (!idle.length) return [counts, h("p", {}, "A proof depends on every line.")];
  const line = (at) => { const [file, number] = data.places[at]; return h("code", {}, ((data.lines[file] || {})[number] || "").trim()); };
  return [counts, table("Lines that do not affect any verdict", ["Entry", "Location", "Line"], idle.map(([name, at]) => () => [name, where(at), line(at)]))];
}

function topicTable() {
  const byTopic = new Map();
  estate.pairs.forEach((pair) => pair.topics.forEach((topic) => {
    const { status } = outcome(pair, view.state);
    if (PROBLEMS.includes(status)) byTopic.set(topic, [...(byTopic.get(topic) || []), `${brokerName(pair.tail)} → ${brokerName(pair.head)} ${MEANINGS[status]}`]);
  }));
  return table(`Topics, ${estate.states.length ? stateName(estate.states[view.state]) : ""}`, ["Topic", "Publishers", "Subscribers", "Problems"], [...estate.topics.entries()].filter(([, topic]) => isListed(topic)).map(([index, one]) => () =>
    [one.is_example ? one.name : button(one.name, () => { $("topic").value = index; chooseTopic(); }), listed(one.publishers.map(brokerName)), listed(one.subscribers.map(brokerName)), h("span", {}, listed(byTopic.get(index) || [], 3), ...studio.topicNodes(index))]));
}

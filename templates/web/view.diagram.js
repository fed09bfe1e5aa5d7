// Draw the computed shapes, and handle zooming, panning and clicks.

const READABLE_SCALE = 0.92;
const TALLEST_FRAME = 1000;

// The SVG element of each link, broker and client. The members of a group share one element.
let links = [];
let brokers = [];
let clients = [];
let canvas = null; // the SVG
let missing = null; // hops for which there is no link
let badges = null; // the signs of failures and of the selected case
let box = null; // the visible area: x, y, width, height

function draw() {
  const frameNode = $("drawing");
  frameNode.replaceChildren();
  links = [];
  brokers = [];
  if (!estate.brokers.length) {
    canvas = null;
    frameNode.append(h("p", { class: "nothing" }, "This topology has no brokers to draw. See the list of findings."));
    drawLegend();
    for (const layer of layers) layer();
    return;
  }
  canvas = s("svg", { "aria-hidden": "true" });
  const defs = s("defs");
  for (const id of ["head", "head-fault", "head-risk", "head-walk", "head-used", "head-failover"]) {
    const marker = s("marker", { id, viewBox: "0 0 8 8", refX: 7, refY: 4, markerWidth: 12, markerHeight: 12, markerUnits: "userSpaceOnUse", orient: "auto-start-reverse" });
    marker.append(s("path", { d: "M0 0L8 4L0 8z" }));
    defs.append(marker);
  }
  missing = s("g");
  canvas.append(defs);
  for (const connector of sheet.connectors) {
    const { members } = connector;
    const one = estate.links[members[0]];
    let direction = estate.kind === "relayed" || connector.is_paired ? "two-way" : "";
    if (one.one_way && !connector.is_paired) direction = "one-way";
    if (connector.is_loop) direction = "";
    const group = set(cableNode(connector, `${direction} ${one.kind} ${riskOf(estate.links, members)}`), { "data-link": members[0] });
    group.append(tooltip(estate.links, members));
    for (const member of members) {
      links[member] = group;
      estate.links[member].members = members;
    }
    canvas.append(group);
  }
  canvas.append(missing);
  for (const shape of sheet.boxes) {
    const { members } = shape;
    const one = estate.brokers[members[0]];
    const group = set(boxNode(shape, estate.brokers, `broker ${one.shape} ${one.external ? "external" : ""} ${riskOf(estate.brokers, members)}`, 6), { "data-broker": members[0] });
    for (const member of members) brokers[member] = group;
    canvas.append(group);
  }
  drawParts();
  drawLegend();
  for (const layer of layers) layer();
  dot = s("circle", { class: "dot", r: 6, visibility: "hidden" });
  badges = s("g");
  canvas.append(badges, dot);
  frameNode.append(canvas);
  // The frame grows if a layout does not fit the screen, until its labels are readable.
  const scale = Math.min(READABLE_SCALE, frameNode.clientWidth / sheet.width);
  frameNode.style.minHeight = `${Math.min(TALLEST_FRAME, wholeView()[3] * scale) + 2}px`;
  fit();
}

// A risk applies in every scenario. `markFaults` adds the faults of the selected one.
const riskOf = (elements, members) => (members.some((member) => elements[member].fault === "risk") ? "risk" : "");

function markFaults() {
  const normal = (elements) => [...elements.keys()].filter((index) => elements[index].fault === "fault");
  // An error with a path shows only its own case, and all brokers that its scenario affects.
  const [faultyLinks, faultyBrokers] = selectedCase()?.red || estate.states[view.state]?.faults || [normal(estate.links), normal(estate.brokers)];
  mark(links, "fault", new Set(faultyLinks));
  mark(brokers, "fault", new Set([...faultyBrokers, ...harmsShown().flatMap(([, affected]) => affected)]));
}

function cableNode({ path, label, frame }, classes) {
  const group = s("g", { class: `cable ${classes}` });
  group.append(s("path", { class: "link", d: path }), s("path", { class: "hit", d: path }));
  if (frame) group.append(s("rect", { x: frame[0], y: frame[1], width: frame[2], height: frame[3], rx: sheet.isDesign && 9 }));
  group.append(...label.map(textLine));
  return group;
}

// Draw a box for some of the `elements`, and record its position in them. A group looks like a stack.
function boxNode({ members, x, y, width, height, label, outline, icons = [] }, elements, classes, radius) {
  for (const member of members) Object.assign(elements[member], { x, y, width, height, members });
  const layer = (offset) => (outline
    ? s("path", { class: "outline", d: outline, transform: `translate(${offset} ${offset})` })
    : s("rect", { class: "outline", x: x - width / 2 + offset, y: y - height / 2 + offset, width, height, rx: radius }));
  const group = s("g", { class: classes });
  group.append(...(members.length > 1 ? [4, 0] : [0]).map(layer), ...icons.map(iconNode), ...label.map(textLine), tooltip(elements, members));
  return group;
}

const iconNode = ([kind, x, y]) => s("use", { class: "icon", href: `#icon-${kind}`, x, y });

// Fit the text to the width that the layout reserved, whichever font the browser uses.
function textLine([text, x, y, width, isFaulty, isRole, style]) {
  const node = s("text", { class: [style, isFaulty && "fault", isRole && "role"].filter(Boolean).join(" "), x, y, textLength: width, lengthAdjust: "spacingAndGlyphs" });
  node.textContent = text;
  return node;
}

function tooltip(elements, members) {
  const title = s("title");
  const { about } = elements[members[0]];
  title.textContent = listed(members.map((one) => elements[one].id)) + (about && members.length === 1 ? `: ${about}` : "");
  return title;
}

// Return the area that shows a whole layout. A small diagram is not enlarged to fill the frame.
function wholeView() {
  // A case of an overview keeps the view of the opening picture, as far as it fits.
  const main = estate.brokerSets.length && !openedSets.length ? estate : sheet;
  const range = (length, least, start, extent) => {
    const margin = Math.max(0, least - length) / 2;
    const [from, to] = [Math.min(-margin, start), Math.max(length + margin, start + extent)];
    return [from, to - from];
  };
  const [left, width] = range(main.width, 640, sheet.corner[0], sheet.width);
  const [top, height] = range(main.height, 440, sheet.corner[1], sheet.height);
  return [left, top, width, height];
}

function fit() {
  box = wholeView();
  look();
}

function look() {
  canvas.setAttribute("viewBox", box.join(" "));
}

function zoom(by, x = box[0] + box[2] / 2, y = box[1] + box[3] / 2) {
  const width = Math.min(Math.max(sheet.width, 640) * 1.5, Math.max(80, box[2] * by));
  const factor = width / box[2];
  box = [x - (x - box[0]) * factor, y - (y - box[1]) * factor, width, box[3] * factor];
  look();
}

function pointAt(event) {
  const point = new DOMPoint(event.clientX, event.clientY).matrixTransform(canvas.getScreenCTM().inverse());
  return [point.x, point.y];
}

function onDrawing() {
  const node = $("drawing");
  let drag = null;
  $("zoom").append(...[["+", 0.75, "Zoom in"], ["−", 1.33, "Zoom out"], ["⤢", 0, "Show all"]].map(([sign, by, label]) =>
    h("button", { type: "button", "aria-label": label, tabindex: -1, onclick: () => canvas && (by ? zoom(by) : fit()) }, sign)));
  node.addEventListener("wheel", (event) => {
    if (!canvas || !(event.ctrlKey || document.activeElement === node)) return;
    event.preventDefault();
    zoom(event.deltaY > 0 ? 1.15 : 0.87, ...pointAt(event));
  }, { passive: false });
  node.addEventListener("pointerdown", (event) => {
    if (canvas && event.button === 0) drag = { from: [event.clientX, event.clientY], box: [...box], moved: false };
  });
  window.addEventListener("pointermove", (event) => {
    if (!drag) return;
    const scale = 1 / canvas.getScreenCTM().a;
    const by = [event.clientX - drag.from[0], event.clientY - drag.from[1]];
    if (Math.abs(by[0]) + Math.abs(by[1]) < 4 && !drag.moved) return;
    drag.moved = true;
    const width = drag.box[2];
    box = [drag.box[0] - by[0] * scale, drag.box[1] - by[1] * scale, width, drag.box[3]];
    look();
  });
  window.addEventListener("pointerup", (event) => {
    const ended = drag;
    drag = null;
    if (!ended || ended.moved) return;
    const broker = event.target.closest && event.target.closest("[data-broker]");
    const link = event.target.closest && event.target.closest("[data-link]");
    const part = event.target.closest && event.target.closest("[data-part]");
    if (part) { chooseElement("part", Number(part.dataset.part)); return; }
    if (broker && canOpen(broker.dataset.broker)) { openBox(Number(broker.dataset.broker)); return; }
    // A click on a group lists its members. It must not act on the first of them.
    const element = broker ? estate.brokers[broker.dataset.broker] : link && estate.links[link.dataset.link];
    if (!(element && element.members.length > 1) && studio.picked(broker && Number(broker.dataset.broker), link && primaryLink(Number(link.dataset.link)))) return;
    if (broker) chooseElement("broker", Number(broker.dataset.broker));
    else if (link) chooseElement("link", primaryLink(Number(link.dataset.link)));
  });
  const directions = { ArrowLeft: [-1, 0], ArrowRight: [1, 0], ArrowUp: [0, -1], ArrowDown: [0, 1] };
  node.addEventListener("keydown", (event) => {
    if (!canvas || event.target !== node || event.altKey || event.ctrlKey || event.metaKey) return;
    const { key } = event;
    if (directions[key]) walkTo(...directions[key]);
    else if (key === "Enter" && view.broker !== null) $("detail").focus();
    else if (key === "f" && view.broker !== null) { $("from").value = view.broker; fromTo(); }
    else if (key === "t" && view.broker !== null) { $("to").value = view.broker; fromTo(); }
    else if (key === "e" && view.broker !== null && $("toggle")) { $("toggle").click(); node.focus(); }
    else if (key === "Escape") clear();
    else if (key === "+" || key === "=") zoom(0.75);
    else if (key === "-") zoom(1.33);
    else if (key === "0") fit();
    else return;
    event.preventDefault();
  });
}

// Select the nearest broker in a direction. Sideways distance counts double.
function walkTo(dx, dy) {
  if (view.broker === null) { chooseElement("broker", 0); return; }
  const here = estate.brokers[view.broker];
  let best = null;
  estate.brokers.forEach((one, index) => {
    const ahead = (one.x - here.x) * dx + (one.y - here.y) * dy;
    const aside = Math.abs((one.x - here.x) * dy) + Math.abs((one.y - here.y) * dx);
    const far = ahead + 2 * aside;
    if (index !== view.broker && ahead > 0 && aside <= ahead * 1.5 && (best === null || far < best.far)) best = { index, far };
  });
  if (best === null) say(`No ${estate.noun.singular} in that direction from ${here.id}`);
  else chooseElement("broker", best.index);
}

// Draw the signs of the selected case: what has failed, where the message starts and stops, and their legend.

const BADGES = ["start", "stop", "failed"];

// Return the case of the selected finding, if it belongs to the displayed diagram.
function selectedCase() {
  const finding = view.finding === null ? null : data.findings[view.finding];
  return finding && data.estates[finding.estate] === estate ? finding.show || null : null;
}

const badge = (kind, [x, y], attributes = {}) => s("use", { href: `#badge-${kind}`, class: `badge ${kind}`, x, y, ...attributes });

// Return a badge at the top left corner of a broker's box, or at its bottom right corner.
function brokerBadge(kind, broker) {
  const { x, y, width, height } = estate.brokers[broker];
  const side = kind === "stop" ? 1 : -1;
  return badge(kind, [x + side * width / 2, y + side * height / 2], { "data-at": broker });
}

function markCase() {
  const shown = selectedCase();
  $("case-key").replaceChildren(...(shown ? shown.legend : []).map(([kind, text]) => {
    const isBadge = BADGES.includes(kind);
    const sample = s("svg", { viewBox: isBadge ? "-10 -10 20 20" : "0 -10 38 20", class: isBadge ? "round" : "", "aria-hidden": "true" });
    sample.append(isBadge ? s("use", { href: `#badge-${kind}` }) : s("path", { class: `stroke ${kind}`, d: "M0 0H38" }));
    return h("li", {}, sample, text);
  }));
  mark(links, "used", new Set(shown ? shown.used : []));
  mark(links, "usual", new Set(shown && shown.usual ? shown.usual.cables : []));
  mark(brokers, "goal", new Set(shown && shown.goal !== null ? [shown.goal] : []));
  if (!canvas) return;
  const failed = failing();
  const [failedLinks, failedBrokers] = [new Set(failed.links), new Set(failed.brokers)];
  badges.replaceChildren(
    ...sheet.connectors.filter(({ members }) => members.some((link) => failedLinks.has(link))).map((connector) => badge("failed", connector.badge)),
    ...sheet.boxes.filter(({ members }) => members.some((broker) => failedBrokers.has(broker))).map(({ members }) => brokerBadge("failed", members[0])),
    ...["start", "stop"].filter((kind) => shown && shown[kind] !== null && !failedBrokers.has(shown[kind])).map((kind) => brokerBadge(kind, shown[kind])));
}

// Look up a typed topic in the flows that momlint computed, and describe where it goes.

let flow = null; // the links, looping links, publishers and subscribers to highlight

// Match tokens against a constraint. This mirrors `Pattern.step` in momlint/model/bridged/filters.py.
function matches([strip, items, start, ends], tokens, separator) {
  if (strip.some((token, index) => tokens[index] !== token)) return false;
  let positions = new Set(start);
  for (const token of tokens.slice(strip.length)) {
    const next = new Set();
    for (const at of positions) {
      const [kind, literal, first] = items[at] || [];
      if (first && token.startsWith("$")) continue;
      if (kind === "any" || (kind === "is" && token === literal) || (kind === "letter" && token !== separator)) next.add(at + 1);
      if (kind === "rest" || (kind === "word" && token !== separator)) next.add(at);
    }
    for (const at of next) {
      const [kind, , , skip] = items[at] || [];
      if (kind === "word" || kind === "rest" || kind === "maybe") next.add(at + 1);
      if (kind === "maybe") next.add(at + 1 + skip);
    }
    positions = next;
  }
  return ends.some((at) => positions.has(at));
}

const bitsOf = (hex) => BigInt(`0x${hex}`);
const indicesOf = (bits) => [...bits.toString(2)].reverse().flatMap((bit, index) => (bit === "1" ? [index] : []));
const brokerList = (indices) => listed([...new Set(indices)].map(brokerName));

function bridgedFlow(topic, source) {
  const { languages, complete, prefixes, constraints, classes } = estate.flows;
  const receivers = new Map();
  const publishers = [];
  let [crossed, looping, duplicated, isPublished] = [0n, 0n, 0n, false];
  for (const [origin, , inside, outside, carrying, cycles, duplicates, arrivals] of classes) {
    if (source !== null && origin !== source) continue;
    const [, separator, glued] = languages.findLast(([first]) => first <= origin);
    const name = topic.startsWith(prefixes[origin]) ? topic : prefixes[origin] + topic;
    const tokens = glued ? [...name] : name.split(separator);
    const holds = (index) => matches(constraints[index], tokens, separator);
    if (!inside.every(holds) || outside.some(holds)) continue;
    isPublished = true;
    if (arrivals.length || source !== null) publishers.push(origin);
    crossed |= bitsOf(carrying);
    looping |= bitsOf(cycles);
    duplicated |= bitsOf(duplicates);
    for (const [cut, add, reached] of arrivals) {
      const renamed = [...add, ...tokens.slice(cut)].join(glued ? "" : separator);
      receivers.set(renamed, (receivers.get(renamed) || 0n) | bitsOf(reached));
    }
  }
  if (!isPublished) return { text: `This page has no publisher of this topic${source === null ? "" : ` at ${brokerName(source)}`}. Use \`momlint trace\`.` };
  const parts = [...receivers].slice(0, 3).map(([name, bits]) => brokerList(indicesOf(bits)) + (name === topic ? "" : ` as \`${name}\``));
  if (receivers.size > 3) parts.push(`brokers under ${counted(receivers.size - 3, "more name")}`);
  const sentences = [
    parts.length ? `From ${brokerList(publishers)}, it reaches ${parts.join("; ")}.` : "No link forwards this topic.",
    looping && "It loops on the red links.",
    duplicated && `Duplicates arrive at ${brokerList(indicesOf(duplicated))}.`,
    !complete && "Some publishers were not analysed.",
    failedNames(failing()).length && "This shows normal operation, without the simulated failure.",
  ];
  const subscribers = indicesOf([...receivers.values()].reduce((all, bits) => all | bits, 0n));
  return { text: sentences.filter(Boolean).join(" "), links: indicesOf(crossed), looping: indicesOf(looping), publishers, subscribers };
}

// Return the path of a topic that the links forward between two brokers although it has no subscriber there, or null.
function forwardedWay(tail, head) {
  const { languages, classes } = estate.flows;
  const [, separator, glued] = languages.findLast(([first]) => first <= tail);
  const joint = glued ? "" : separator;
  const isPublished = (example) => estate.topics.some((one) => !one.is_example && one.name === example && one.publishers.includes(tail));
  const own = classes.filter(([origin]) => origin === tail).sort((one, other) => isPublished(other[1]) - isPublished(one[1]));
  for (const [, example, , , carrying, , , arrivals] of own) {
    const [cut, add] = arrivals.find(([, , reached]) => (bitsOf(reached) >> BigInt(head)) & 1n) || [];
    if (!add) continue;
    const renamed = [...add, ...(glued ? [...example] : example.split(separator)).slice(cut)].join(joint);
    const arrival = `\`${example}\` reaches ${brokerName(head)}${renamed === example ? "" : ` as \`${renamed}\``} in normal operation.`;
    const path = failedNames(failing()).length ? { stops: [], cables: [] } : pathOver(indicesOf(bitsOf(carrying)), tail, head);
    return { ...path, lines: [], says: `${arrival} No requirement asks for that.`, arrives: true };
  }
  return null;
}

// Return a path with the fewest hops over some links.
function pathOver(cables, tail, head) {
  const paths = new Map([[tail, { stops: [tail], cables: [] }]]);
  const leaving = Map.groupBy(cables.flatMap((cable) => {
    const link = estate.links[cable];
    return [[link.tail, link.head, cable], ...(link.one_way ? [] : [[link.head, link.tail, cable]])];
  }), ([from]) => from);
  for (const [broker, path] of paths) {
    for (const [, next, cable] of leaving.get(broker) || []) {
      if (!paths.has(next)) paths.set(next, { stops: [...path.stops, next], cables: [...path.cables, cable] });
    }
  }
  return paths.get(head) || { stops: [], cables: [] };
}

function declaredFlow(name, source) {
  const index = estate.topics.findIndex((one) => one.name === name);
  if (index < 0) return { text: "This page lists no topic with this name." };
  const { publishers, subscribers } = estate.topics[index];
  const pairs = estate.pairs.filter((pair) => pair.topics.includes(index) && (source === null || pair.tail === source));
  const waysOf = (pair) => outcome(pair, view.state).ways.map((one) => estate.ways[one]);
  const linksOf = (some) => some.flatMap(waysOf).flatMap((way) => (way.refused ? way.cables.slice(0, -1) : way.cables)).filter((one) => one >= 0);
  const lost = pairs.filter((pair) => !waysOf(pair).some((way) => way.arrives));
  const nowhere = `no ${estate.noun.singular}`;
  const text = `Published at ${brokerList(publishers) || nowhere}, subscribed at ${brokerList(subscribers) || nowhere}.`;
  return { text: lost.length ? `${text} Not delivered: ${listed(lost.map(pairName))}.` : text, links: linksOf(pairs), looping: linksOf(lost), publishers, subscribers };
}

function updateFlow() {
  const topic = $("typed").parentElement.hidden ? "" : $("typed").value;
  const source = $("from").value === "" ? null : Number($("from").value);
  const found = topic ? (estate.kind === "relayed" ? bridgedFlow : declaredFlow)(topic, source) : { text: "" };
  flow = found.links ? found : null;
  $("flow").replaceChildren(...words(found.text));
}

function showTypedTopic() {
  if ($("typed").value) clear();
  else { updateFlow(); updateWalk(); }
}

// Return whether a topic is declared, or is an example that some link forwards.
const isListed = (topic) => !topic.is_example || topic.subscribers.length > 0;

function suggestTopics() {
  const names = [...new Set(estate.topics.filter((one) => one.subscribers.length && (one.is_example || estate.kind !== "relayed")).map((one) => one.name))].slice(0, 100);
  $("suggestions").replaceChildren(...names.map((value) => h("option", { value })));
  $("typed").placeholder = names.length ? `such as ${names[0]}` : "";
  $("typed").parentElement.hidden = estate.kind === "relayed" ? !estate.flows || !estate.links.length : !estate.topics.length;
}

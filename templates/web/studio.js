// Send edits to the studio server, which changes and checks the YAML, and display its responses.
"use strict";
(() => {
  const { $, h, say, reload, showFailure, failing, update, chooseElement, now } = window.momlint;
  const token = new URLSearchParams(location.search).get("token") || "";
  let state = now().data.studio;
  let tail = null; // the first broker of a link that is being added
  let waiting = Promise.resolve();
  let typing = null;
  let isReloading = false;

  function showStatus(text, wrong = false) {
    $("says").textContent = text;
    $("says").classList.toggle("wrong", wrong);
    if (wrong) $("says").scrollIntoView({ block: "nearest" });
  }

  // Send requests in sequence, because each one needs the revision from the previous response.
  function ask(path, body = {}) {
    waiting = waiting.then(() => send(path, body)).catch((error) => { showStatus(String(error.message || error), true); return null; });
    return waiting;
  }

  async function send(path, body) {
    const headers = { "Content-Type": "application/json", "X-Momlint-Token": token };
    let answer;
    try {
      const text = JSON.stringify({ ...body, revision: state.revision, estate: Math.max(0, now().data.estates.indexOf(now().estate)) });
      answer = await fetch(path, { method: "POST", headers, body: text });
    } catch {
      throw new Error("The studio server is not responding. Check that momlint is running. You can still copy the YAML source below, but its secrets are placeholders.");
    }
    const found = (answer.headers.get("content-type") || "").startsWith("application/json") ? await answer.json() : { error: await answer.text() };
    if (answer.status === 409) take(await (await fetch("/data", { headers })).json(), false);
    if (!answer.ok) throw new Error(found.error);
    take(found, path === "/text");
    showStatus(found.studio.says);
    return found;
  }

  function take(found, isText) {
    state = found.studio;
    isReloading = true;
    reload(found);
    isReloading = false;
    fill(isText);
  }

  // -- display --------------------------------------------------------------------------------------------------------

  const isEditable = () => state.editable[now().data.estates.indexOf(now().estate)] !== false;

  function fill(isText = false) {
    const { estate } = now();
    $("read-only").hidden = isEditable();
    for (const node of document.querySelectorAll(".edits")) node.hidden = !isEditable();
    $("text").hidden = $("save").hidden = $("undo").hidden = !Object.keys(state.texts).length;
    $("file").title = state.file;
    $("file").textContent = state.file.split("/").at(-1) + (state.changed.length ? " (changed)" : "");
    $("save").disabled = !state.changed.length;
    $("undo").disabled = !state.undo;
    const options = () => known().brokers.map(({ name }) => h("option", { value: name }, name));
    for (const select of document.querySelectorAll("#forms select:not([name=section], [name=kind], [name=tolerate])")) {
      const chosen = new Set([...select.selectedOptions].map((one) => one.value));
      select.replaceChildren(...options());
      for (const one of select.options) one.selected = chosen.has(one.value);
    }
    const files = Object.keys(state.texts);
    const file = files.includes($("text-file").value) ? $("text-file").value : files[0];
    $("text-file").replaceChildren(...files.map((one) => h("option", { value: one }, one)));
    $("text-file").value = file;
    $("which").hidden = files.length < 2;
    $("studio").classList.toggle("of-relayed", estate.kind === "relayed");
    listDeclared();
    for (const form of document.querySelectorAll("#forms form")) if (form.dataset.old !== undefined && !isThere(form)) leave(form);
    showFields();
    // Do not overwrite text while the user types.
    if (!isText) showText();
    showRepair();
  }

  // Show the fields that the product and the link's kind have. A field with a value stays, so that the user can clear it.
  function showFields() {
    const { help, offered, link_kinds: kinds } = known().fields;
    const { kind } = $("add-link").elements;
    for (const option of kind.options) option.hidden = option.disabled = !(option.value in kinds) && !option.selected;
    const shown = new Set([...offered, ...(kinds[kind.value] || kinds[""])]);
    for (const label of document.querySelectorAll("#forms [data-key]")) {
      const field = label.querySelector("input, select");
      const hasValue = field.type === "checkbox" ? field.checked !== field.defaultChecked : field.value !== "";
      label.hidden = !shown.has(label.dataset.key) && !hasValue;
      label.title = help[label.dataset.key] || "";
    }
  }

  function showText() {
    const text = state.texts[$("text-file").value];
    const area = $("text-area");
    area.disabled = text === null || text === undefined;
    if (area.value !== (text || "").replaceAll("\r\n", "\n")) area.value = text || "";
  }

  function showRepair() {
    const failed = failing();
    $("repair").hidden = !failed.links.length && !failed.brokers.length;
  }

  // -- simulated failures ---------------------------------------------------------------------------------------------

  const failedNames = () => {
    const { estate } = now();
    const failed = failing();
    return [failed.links.map((one) => estate.links[one].id), failed.brokers.map((one) => estate.brokers[one].id)];
  };

  // In a bridged topology, all links of a connection fail together.
  function together(id) {
    const { estate } = now();
    const connections = state.connections[now().data.estates.indexOf(estate)];
    const connection = connections[estate.links.findIndex((one) => one.id === id)];
    return connection ? estate.links.filter((_, index) => connections[index] === connection).map((one) => one.id) : [id];
  }

  async function toggle(kind, id) {
    const [links, brokers] = failedNames();
    const names = kind === "link" ? links : brokers;
    const several = kind === "link" ? together(id) : [id];
    const rest = names.filter((one) => !several.includes(one));
    const after = names.includes(id) ? rest : [...rest, ...several];
    await (kind === "link" ? fail(after, brokers) : fail(links, after));
  }

  async function fail(links, brokers) {
    const found = await ask("/fail", { links, brokers });
    if (!found) return;
    showFailure(links, brokers);
    showRepair();
    const status = [found.studio.says, $("failed").textContent].filter(Boolean).join(" ");
    showStatus(status);
    say(status);
  }

  // In a large topology, the server traces a failure scenario only on request.
  window.momlint.follow = fail;

  window.momlint.failNode = (kind, index) => {
    const { estate } = now();
    if (estate.kind !== "routed" && estate.kind !== "relayed") return "";
    const failed = (kind === "link" ? failing().links : failing().brokers).includes(index);
    const id = (kind === "link" ? estate.links : estate.brokers)[index].id;
    return h("button", { type: "button", class: "fails", onclick: () => toggle(kind, id) }, failed ? "Restore" : "Simulate failure");
  };

  // -- changing and removing ------------------------------------------------------------------------------------------

  const remove = (kind, name) => h("button", { type: "button", class: "danger", "aria-label": `Remove ${kind} ${name}`, onclick: () => ask("/change", { do: `remove-${kind}`, name }) }, `Remove ${kind}`);
  const change = (kind, name, begin) => h("button", { type: "button", "aria-label": `Change ${kind} ${name}`, onclick: begin }, `Change ${kind}`);
  // The form values for YAML that is not a valid topology.
  const nothing = { relayed: false, brokers: [], links: [], topics: [], interests: [], takeovers: [], fields: { help: {}, offered: [], link_kinds: { "": [] } } };
  const known = () => state.forms[Math.max(0, now().data.estates.indexOf(now().estate))] || nothing;

  const sharedNote = (kind, { shared }) => h("span", { class: "small" }, `The entry at ${shared} declares this ${kind} with others. Change it under YAML source.`);

  window.momlint.elementNodes = (kind, index) => {
    const { estate } = now();
    if (estate.kind === "sites" || !isEditable()) return [];
    const values = kind === "link" ? known().links[index] : known().brokers.find(({ name }) => name === estate.brokers[index].id);
    if (!values) return [h("p", { class: "small" }, `The design has no entry for this ${kind} alone.`)];
    if (values.members) return memberNodes(values.members);
    const id = kind === "link" ? values.id : values.name;
    const changing = change(kind, id, () => startEditing(`add-${kind}`, id, values));
    if (!values.shared) return [changing, remove(kind, id)];
    return [values.overridable ? changing : h("p", {}, sharedNote(kind, values))];
  };
  function memberNodes(members) {
    const own = members.filter((member) => !member.shared);
    const entries = new Set(members.map((member) => member.shared).filter(Boolean));
    return [
      ...own.map((member) => h("button", { type: "button", onclick: () => startEditing("add-broker", member.name, member) }, `Change ${member.name}`)),
      ...[...entries].map((entry) => h("p", { class: "small" }, `The entry at ${entry} declares several members. Change it under YAML source.`)),
    ];
  }
  const topicActions = (topic) => (topic.shared ? [sharedNote("topic", topic)]
    : [change("topic", topic.name, () => startEditing("add-topic", topic.name, topic)), " ", remove("topic", topic.name)]);
  window.momlint.topicNodes = (index) => {
    const topic = now().estate.kind === "routed" && known().topics.find(({ name }) => name === now().estate.topics[index].name);
    return topic ? [" ", ...topicActions(topic)] : [];
  };

  // For one link of a shared entry, offer only the fields that an override can state.
  const OVERRIDABLE = ["cost", "cost_back", "latency_ms", "latency_ms_back", "availability", "max_hops"];
  function limitToOverride(form, { shared, ...values }) {
    $("override").hidden = !shared;
    $("override").textContent = shared ? `This writes an override for one link of the entry at ${shared}.` : "";
    for (const field of form.querySelectorAll("input, select, #filters button, #add-filter")) field.disabled = Boolean(shared) && !OVERRIDABLE.includes(field.name);
    for (const name of ["availability", "max_hops"]) form.elements[name].required = Boolean(shared && values[name]);
  }

  // Fill a form with the values of the element `old`, and switch it from adding to editing.
  function startEditing(id, old, values, number = null) {
    const form = $(id);
    leave(form);
    for (const field of form.elements) {
      const value = values[field.name];
      if (value === undefined) continue;
      // The field cannot show this value, so the form leaves it as it is written.
      if (value === null) Object.assign(field, { disabled: true, value: "See YAML source" });
      else if (field.type === "checkbox") field.checked = value;
      else if (field.multiple) for (const one of field.options) one.selected = value.includes(one.value);
      else field.value = Array.isArray(value) ? value.join(", ") : value;
    }
    if (id === "add-link") {
      showFilters(values.filters === undefined ? null : values.filters);
      limitToOverride(form, values);
    }
    form.dataset.old = old;
    form.dataset.number = number;
    showForm(form);
    $("adding").open = true;
    form.querySelector("input:enabled, select:enabled").focus();
  }

  function leave(form) {
    delete form.dataset.old;
    form.reset();
    for (const field of form.elements) field.disabled = false;
    if (form.id === "add-link") {
      showFilters(null);
      limitToOverride(form, {});
    }
    showForm(form);
  }

  function showForm(form) {
    const { old } = form.dataset;
    const what = form.id === "add-interest" ? "entry" : form.id.slice(4);
    form.querySelector("[type=submit]").textContent = old === undefined ? `Add ${what}` : `Change ${what === "entry" ? what : `${what} ${old}`}`;
    form.querySelector(".leave").hidden = old === undefined;
    form.classList.toggle("changing", old !== undefined);
    showFields();
  }

  function isThere(form) {
    const { old, number } = form.dataset;
    if (form.id === "add-broker") return known().brokers.flatMap((broker) => broker.members || [broker]).some(({ name }) => name === old);
    if (form.id === "add-takeover") return known().takeovers.some(({ name }) => name === old);
    if (form.id === "add-link") return known().links.some((link) => link?.id === old);
    if (form.id === "add-topic") return known().topics.some((one) => one.name === old);
    return known().interests.some((one) => one.number === Number(number) && interestName(one) === old);
  }
  const interestName = (one) => `${one.section === "publications" ? "Publication" : "Subscription"} ${one.filter} at ${one.at}`;

  // Show the ordered topic filters of a link. null means that the link forwards every topic.
  function showFilters(filters) {
    $("add-link").elements.filtered.checked = filters !== null;
    $("filters").replaceChildren(...(filters || []).map(filterNode));
    $("add-filter").hidden = filters === null;
    showFields();
  }
  function filterNode({ filter = "", strip = "", add = "", to = "", to_syntax = "", deny = false } = {}) {
    const field = (name, value, label) => h("label", name === "filter" ? {} : { "data-key": `links.topics.${name}` }, `${label} `, h("input", { type: "text", "data-filter": name, value, maxlength: 200, autocomplete: "off" }));
    const node = h("div", { class: "filter" },
      field("filter", filter, "Filter"),
      h("label", { class: "flag" }, h("input", { type: "checkbox", "data-filter": "deny", checked: deny }), " Deny"),
      field("strip", strip, "Strip prefix"), field("add", add, "Add prefix"),
      field("to", to, "Fixed topic"), field("to_syntax", to_syntax, "Its syntax"),
      h("button", { type: "button", "aria-label": `Remove filter ${filter}`, onclick: () => node.remove() }, "Remove filter"));
    return node;
  }
  function filters() {
    if (!$("add-link").elements.filtered.checked) return null;
    return [...$("filters").children].map((node) => Object.fromEntries([...node.querySelectorAll("[data-filter]")].map((one) =>
      [one.dataset.filter, one.type === "checkbox" ? one.checked : one.value])));
  }
  $("add-link").elements.filtered.addEventListener("change", (event) => showFilters(event.target.checked ? [undefined] : null));
  $("add-filter").addEventListener("click", () => { $("filters").append(filterNode()); showFields(); });
  $("add-link").elements.kind.addEventListener("change", showFields);

  function takeoverNode(takeover) {
    const { name, targets } = takeover;
    const words = targets ? `the clients move to ${targets.join(", ")}` : "see YAML source";
    const changing = targets ? [change("takeover", name, () => startEditing("add-takeover", name, takeover)), " "] : [];
    return h("li", {}, `Takeover of ${name}: ${words} `, changing, remove("takeover", name));
  }

  // List the entries that the diagram does not show. The tables of a bridged topology show computed topic patterns.
  function listDeclared() {
    const forms = known();
    $("declared").replaceChildren(
      ...(forms.relayed ? forms.topics : []).map((one) => h("li", {}, `Topic ${one.name}: published at ${one.publishers.join(", ") || "no broker"}, subscribed at ${one.subscribers.join(", ") || "no broker"} `,
        topicActions(one))),
      ...forms.interests.map((one) => {
        const name = interestName(one);
        if (one.shared) return h("li", {}, `${name} `, sharedNote("filter", one));
        return h("li", {}, `${name} `,
          h("button", { type: "button", "aria-label": `Change: ${name}`, onclick: () => startEditing("add-interest", name, one, one.number) }, "Change"), " ",
          h("button", { type: "button", class: "danger", "aria-label": `Remove: ${name}`, onclick: () => ask("/change", { ...one, do: "remove-interest" }) }, "Remove"));
      }),
      ...forms.takeovers.map(takeoverNode));
  }

  const mode = () => document.querySelector("#studio [name=mode]:checked").value;

  function freeName() {
    const names = new Set(now().estate.brokers.map((one) => one.id));
    let number = names.size + 1;
    while (names.has(`broker${number}`)) number += 1;
    return `broker${number}`;
  }

  // A link without a latency takes no time, which would make a budget hold by mistake.
  const hasLatencies = () => ["routed", "relayed"].includes(now().estate.kind) && now().estate.links.some((one) => one.latency);

  function askForLatency(from, to) {
    const form = $("add-link");
    if (form.dataset.old !== undefined) leave(form);
    form.elements.from.value = from;
    form.elements.to.value = to;
    $("adding").open = true;
    form.elements.latency_ms.focus();
    showStatus(`Enter the latency of the link from ${from} to ${to}, and press Enter.`);
  }

  window.momlint.picked = (broker, link) => {
    const { estate } = now();
    const chosen = mode();
    if (chosen === "fail" && (broker !== null || link !== null)) {
      if (broker !== null) toggle("broker", estate.brokers[broker].id);
      else toggle("link", estate.links[link].id);
      return true;
    }
    if (chosen === "broker" && broker === null && link === null) {
      const form = $("add-broker");
      const name = (form.dataset.old === undefined && form.elements.name.value.trim()) || freeName();
      ask("/change", { do: "add-broker", name }).then((found) => { if (found) leave(form); });
      return true;
    }
    if (chosen === "link" && broker !== null) {
      const id = estate.brokers[broker].id;
      if (tail === null) {
        tail = id;
        chooseElement("broker", broker);
        showStatus(`The link starts at ${id}. Select the other broker.`);
      } else {
        const from = tail;
        tail = null;
        if (hasLatencies()) askForLatency(from, id);
        else ask("/change", { do: "add-link", name: "", from, to: id });
      }
      return true;
    }
    return false;
  };

  function onSubmit(id, read) {
    $(id).querySelector(".leave").addEventListener("click", () => leave($(id)));
    $(id).addEventListener("submit", async (event) => {
      event.preventDefault();
      typed();
      const form = event.target;
      const { old, number } = form.dataset;
      if (id === "add-link" && old === undefined && hasLatencies() && !form.elements.latency_ms.value.trim()) {
        askForLatency(form.elements.from.value, form.elements.to.value);
        return;
      }
      const body = old === undefined ? { do: id } : { do: id.replace("add", "change"), old, number: Number(number) };
      const found = await ask("/change", { ...body, ...read(form.elements) });
      if (found) leave(form);
    });
  }
  const many = (select) => [...select.selectedOptions].map((one) => one.value);

  // Read the text fields with these names. The server leaves the key of a disabled field unchanged.
  function texts(fields, names) {
    const read = (field) => ("list" in field.dataset ? field.value.split(",").map((one) => one.trim()).filter(Boolean) : field.value);
    return Object.fromEntries(names.filter((name) => !fields[name].disabled).map((name) => [name, read(fields[name])]));
  }

  onSubmit("add-broker", (fields) => ({
    ...texts(fields, ["name", "site", "address", "tags", "processing_ms", "zone", "cluster", "rack", "roles"]),
    transit: fields.transit.checked,
  }));
  onSubmit("add-link", (fields) => ({
    ...Object.fromEntries(["name", "from", "to", "cost", "cost_back", "latency_ms", "latency_ms_back", "availability"].map((one) => [one, fields[one].value])),
    one_way: fields.one_way.checked,
    ...(now().estate.kind === "relayed" ? { kind: fields.kind.value, connection: fields.connection.value, max_hops: fields.max_hops.value, filters: filters() } : {}),
  }));
  onSubmit("add-topic", (fields) => ({
    ...texts(fields, ["name", "max_latency_ms", "max_hops", "tolerate", "arrives_as", "never", "never_others", "replicas", "min_insync_replicas", "placement"]),
    publishers: many(fields.publishers),
    subscribers: many(fields.subscribers),
    duplicates: fields.duplicates.checked,
  }));
  onSubmit("add-takeover", (fields) => texts(fields, ["name", "targets"]));
  onSubmit("add-interest", ({ at, section, filter }) => ({ at: at.value, section: section.value, filter: filter.value }));

  // Send pending typed text before the next request.
  function typed() {
    if (typing === null) return;
    clearTimeout(typing);
    typing = null;
    ask("/text", { file: $("text-file").value, text: $("text-area").value });
  }

  $("save").addEventListener("click", () => { typed(); ask("/save"); });
  $("undo").addEventListener("click", () => ask("/undo"));
  $("repair").addEventListener("click", () => fail([], []));
  $("state").addEventListener("change", showRepair);
  $("findings").addEventListener("click", showRepair);
  $("text-file").addEventListener("focus", typed);
  $("text-file").addEventListener("change", showText);
  $("text-area").addEventListener("input", () => {
    clearTimeout(typing);
    typing = setTimeout(typed, 400);
  });
  document.querySelectorAll("#studio [name=mode]").forEach((one) => one.addEventListener("change", () => { tail = null; showStatus(""); }));
  window.addEventListener("beforeunload", (event) => { if (state.changed.length) event.preventDefault(); });

  // The forms belong to one topology, so reset them when the user opens another.
  window.momlint.opened = () => {
    if (isReloading) return;
    tail = null;
    document.querySelectorAll("#forms form").forEach(leave);
    fill(true);
  };

  fill();
  update();
})();

// Add the clients to the diagram and the tables. A page without clients omits this part.

const clientTable = h("details", { id: "clients", ontoggle: listClients }, h("summary", {}, "Clients"), h("div", { class: "scroll" }));
$("elements").after(clientTable);
layers.push(drawClients);
markers.push(markConnections);

function drawClients() {
  clientTable.hidden = !estate.clients;
  listClients();
  clients = [];
  if (!canvas || !estate.clients) return;
  const layer = s("g", { class: "clients" });
  for (const { connector, sends, gets, state, is_standby: isStandby } of sheet.clientConnectors) {
    layer.append(cableNode(connector, `uses ${isStandby ? "standby" : ""} ${state === "broken" ? "risk" : ""} ${sends ? "sends" : ""} ${gets ? "gets" : ""}`));
  }
  for (const shape of sheet.clientBoxes) {
    const { members } = shape;
    const group = set(boxNode(shape, estate.clients, `client ${estate.clients[members[0]].state} ${estate.clients[members[0]].fault}`, 14), { "data-client": members[0], onclick: () => showClients(members) });
    for (const member of members) clients[member] = group;
    layer.append(group);
  }
  missing.before(layer);
}

// Fade the connections to failed brokers, and show the standby connections that replace them.
function markConnections() {
  const { brokers: failed, takeover = [] } = failing();
  $("drawing").querySelectorAll(".uses").forEach((node, index) => {
    const ends = sheet.clientConnectors[index].brokers;
    node.classList.toggle("idle", ends.every((broker) => failed.includes(broker)));
    node.classList.toggle("active", takeover.some(([, target]) => ends.includes(target)));
  });
}

function showClients(members, index = members[0]) {
  clear();
  const client = estate.clients[index];
  const onchange = (event) => { showClients(members, Number(event.target.value)); $("member").focus(); };
  const chooser = members.length < 2 ? "" : h("label", {}, `One of ${counted(members.length, "client")} `,
    h("select", { id: "member", onchange }, members.map((member) => h("option", { value: member, selected: member === index }, estate.clients[member].id))));
  $("detail").replaceChildren(h("h3", {}, `Client ${client.id}`), ...client.details.map((text) => h("p", { class: "small" }, words(text))), chooser);
  $("panel").scrollTop = Math.max($("panel").scrollTop, $("detail").offsetTop + 240 - $("panel").clientHeight);
  say(`client ${client.id}: ${client.state}`);
}

function listClients() {
  if (!clientTable.open || !estate.clients) return;
  const rows = estate.clients.map(({ id, state, details }, index) => () =>
    [button(id, () => showClients([index])), state, h("span", {}, details.map((text) => h("div", {}, words(text))))]);
  clientTable.querySelector("div").replaceChildren(table("Clients", ["Client", "State", "Brokers and names"], rows));
}

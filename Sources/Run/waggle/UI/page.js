// Shows the daemon's overview twice a second. Text only ever becomes text nodes, never markup.
"use strict";

const POLL_MILLISECONDS = 400;
// Logs and a node's problems need calls to other nodes.
const SLOW_POLL_MILLISECONDS = 3000;
const MOODS = {
  running: "good", complete: "good", ready: "good", completed: "good",
  failed: "bad", rejected: "bad", orphaned: "bad", down: "bad", lost: "bad", paused: "bad", "rollback paused": "bad",
  shutdown: "quiet", remove: "quiet",
};
const HEADINGS = ["Task", "Image", "Node", "Address", "State", "Age", "Reason"];
const ALERTS_MAX = 10;
const shown = new Map();
let newest = null;

// The view is in the URL: #service=NAME, #node=ID or #filter=TEXT.
const view = () => new URLSearchParams(location.hash.slice(1));
const byID = id => document.getElementById(id);

function element(tag, className, ...children) {
  const node = document.createElement(tag);
  if (className) node.className = className;
  node.append(...children.flat().filter(child => child || child === 0));
  return node;
}

const line = (...children) => element("div", "line", ...children);
const quiet = text => element("span", "quiet", text);
const mood = (state, text = state) => element("span", MOODS[state] ?? "busy", text);
// A task that is ready still waits for its start.
const taskMood = (state, text = state) => state === "ready" ? element("span", "busy", text) : mood(state, text);
const count = (number, noun) => `${number} ${noun}${number === 1 ? "" : "s"}`;
const link = (key, value, text = value) =>
  Object.assign(element("a", "", text), { href: `#${new URLSearchParams({ [key]: value })}` });
const date = seconds => new Date(seconds * 1000).toLocaleString();

function age(since) {
  const seconds = Math.max(0, Date.now() / 1000 - since);
  const [unit, size] = [["d", 86400], ["h", 3600], ["m", 60]].find(([, size]) => seconds >= 2 * size) ?? ["s", 1];
  return `${Math.floor(seconds / size)}${unit}`;
}

// Draws a list again only if it has changed, so that a selection stays.
function show(id, items, draw, empty) {
  const key = JSON.stringify([items, empty]);
  if (shown.get(id) === key) return;
  shown.set(id, key);
  const nodes = items.length || !empty ? items.map(draw) : [element("li", "quiet", empty)];
  byID(id).replaceChildren(...nodes);
}

// `faults` is null while a node's list is unknown.
const nodeFaults = node => node.faults ?? [node.problem].filter(Boolean);

function nodeState(node) {
  const number = nodeFaults(node).length;
  if (node.state !== "ready") return node.availability === "drain" ? quiet(node.state) : mood(node.state);
  if (number) return mood("failed", count(number, "problem"));
  return node.faults ? mood("ready") : mood("unknown", "ready, health unknown");
}

function drawResources({ nanoCPUs, memoryBytes }) {
  const share = ({ reserved, total }, size) => [reserved, total].map(amount => +(amount / size).toFixed(2)).join(" of ");
  return nanoCPUs.total > 0 && line(quiet("reserved"), quiet(`${share(nanoCPUs, 1e9)} CPUs`), quiet(`${share(memoryBytes, 2 ** 30)} GiB`));
}

function drawNode(node) {
  const tasks = Object.entries(node.tasks).filter(([state]) => state !== "shutdown")
    .map(([state, number]) => {
      // Ended tasks are history; a service that has a problem says so itself.
      if (["failed", "rejected", "orphaned"].includes(state)) return quiet(`${number} ${state} earlier`);
      return taskMood(node.state === "down" ? "down" : state, `${number} ${state}`);
    });
  return element("li", "",
    line(element("strong", "", link("node", node.id, node.name)), element("span", "end", nodeState(node))),
    line(quiet(node.role), quiet(node.address), node.availability !== "active" && mood(node.availability)),
    line(tasks.length ? tasks : quiet("no tasks")), drawResources(node),
    nodeFaults(node).map(text => element("p", "bad", text)));
}

function drawUpdate({ update, desired }) {
  if (!update?.state || update.state === "completed") return null;
  const bar = Object.assign(element("progress"), { max: Math.max(desired, 1), value: update.current });
  bar.setAttribute("aria-label", "updated tasks");
  return line(mood(update.state), bar, `${update.current} of ${desired} updated`, quiet(update.message));
}

// Only the daemon calls something a problem.
function serviceMood(service) {
  if (!service.faults) return "busy";
  if (service.faultCount) return "bad";
  if (service.atRest && !service.running) return service.completed ? "good" : "quiet";
  if (service.mode.endsWith("job") || service.running < service.desired) return "busy";
  return service.desired ? "good" : "quiet";
}

function serviceLine(service) {
  const tasks = !service.faults ? "unknown" : service.stopped ? "stopped" : service.mode.endsWith("job")
    ? `${service.failed ? "failed" : `${service.running} running`}, ${service.completed} completed`
    : `${service.running}/${service.desired}`;
  return line(element("strong", "", link("service", service.name)), service.stack && quiet(link("filter", service.stack)),
    quiet(service.image), quiet(service.mode), service.ports.map(quiet), element("span", `end ${serviceMood(service)}`, tasks));
}

function drawFaults({ faults, faultCount }) {
  const more = faults?.length < faultCount ? [`and ${count(faultCount - faults.length, "more problem")}`] : [];
  return [...faults ?? [], ...more].map(text => element("p", "bad", text));
}

// Among those with problems, services that lack tasks come first.
function serviceRank(service) {
  if (service.faultCount) return service.failed || service.running < service.desired ? 0 : 1;
  return serviceMood(service) === "busy" ? 2 : 3;
}

function drawService(service) {
  const more = service.problems.reduce((rest, task) => rest - task.count, service.problemCount);
  return element("li", "",
    serviceLine(service),
    drawUpdate(service), drawFaults(service),
    service.problems.map(task => line(quiet(task.count > 1 ? count(task.count, "task") : task.name),
      service.faultCount ? taskMood(task.state === "running" ? "" : task.state, task.state) : quiet(task.state), task.reason)),
    service.homes.flatMap(home => home.others.map(other => line(quiet(home.task),
      element("span", other.kind === "earlier" ? "bad" : "", `${other.kind} data of ${other.volumes.join(", ")} is on ${other.node}`),
      quiet(`its home is ${home.node}`)))),
    more > 0 && quiet(`and ${more} more`));
}

function drawNetwork(network) {
  return element("li", "",
    line(element("strong", "", network.name), quiet(network.subnets.join(", ")), network.encrypted && mood("ready", "encrypted")),
    network.names.map(name => line(name.name, quiet(name.aliases.join(", ")), element("span", "end quiet address", name.address ?? "tasks"))));
}

function paths(nodes) {
  if (nodes.every(node => node.state === "unknown")) return [["busy", "Unknown."]];
  const broken = nodes.filter(node => node.state === "ready" && node.brokenPaths.length)
    .map(node => ["bad", `${node.name} cannot reach ${node.brokenPaths.join(", ")}`]);
  return [
    ...broken,
    broken.length ? ["quiet", "Run 'waggle doctor' for the cause."] : ["good", "No node reports a broken path to its backends."],
  ];
}

function drawEvent(event) {
  return element("li", "event", quiet(new Date(event.time * 1000).toLocaleTimeString()),
    element("span", event.bad ? "bad" : "", event.text), event.count > 1 && quiet(`${event.count} times`));
}

function drawTask(task) {
  // The last report of a node that is down says nothing about its tasks.
  const state = task.isLive && task.isLost ? "lost" : task.state;
  return element("li", "",
    link("service", task.service, task.name), quiet(task.image), task.nodeID ? link("node", task.nodeID, task.node ?? "removed") : quiet("no node"),
    quiet(task.addresses.join(" ")), taskMood(task.reason && state === "running" ? "" : state, state), quiet(task.age), element("span", "", task.reason));
}

function drawHome(home) {
  return element("li", "",
    line(element("strong", "", home.task), `${home.volumes.join(", ")} on ${home.node}`, home.pinned && quiet("pinned"),
      element("span", `end ${home.state.startsWith("node") ? "bad" : "quiet"}`, home.state)),
    home.others.map(other => element("p", other.kind === "earlier" ? "bad" : "quiet", `${other.kind} data is on ${other.node}`)));
}

function drawOpenService({ service, schedule, build }) {
  return element("li", "", serviceLine(service), drawUpdate(service), drawFaults(service),
    build && line(quiet("local build"), build),
    schedule && line(quiet("schedule"), `${schedule.text} (${schedule.zone})`,
      schedule.last && [quiet("last run"), date(schedule.last)], schedule.next && [quiet("next"), date(schedule.next)]));
}

function drawDetails(swarm) {
  const details = swarm.openService ?? swarm.openNode;
  const service = swarm.services.find(one => one.name === view().get("service"));
  const node = swarm.nodes.find(one => one.id === view().get("node"));
  const subject = service ? { service, schedule: details?.schedule, build: details?.build } : node;
  show("subject", subject ? [subject] : [], service ? drawOpenService : drawNode, "It does not exist any more.");
  const down = new Set(swarm.nodes.filter(one => one.state === "down").map(one => one.id));
  const tasks = (details?.tasks ?? []).map(task => ({ ...task, age: age(task.since), isLost: down.has(task.nodeID) }));
  const more = (details?.taskCount ?? 0) - tasks.length;
  const drawRow = row => row === HEADINGS ? element("li", "headings", HEADINGS.map(quiet))
    : row === more ? element("li", "quiet", `and ${more} more`) : drawTask(row);
  show("tasks", tasks.length ? [HEADINGS, ...tasks, ...more ? [more] : []] : [], drawRow, "No tasks.");
  show("homes", details?.homes ?? [], drawHome, "No local volumes.");
  show("history", details?.events ?? [], drawEvent, "No events yet.");
}

function drawSwarm(swarm) {
  const filter = (view().get("filter") ?? "").trim().toLowerCase();
  const matches = (...texts) => texts.some(text => text?.toLowerCase().includes(filter));
  const services = swarm.services.filter(service => matches(service.name, service.stack))
    .sort((one, other) => serviceRank(one) - serviceRank(other));
  const nodes = swarm.nodes.filter(node => matches(node.name));
  const empty = text => filter ? "Nothing matches the filter." : text;
  show("nodes", nodes.length || !services.length ? nodes : swarm.nodes, drawNode, empty("No nodes."));
  show("services", services, drawService, empty("No services yet. Create one with docker service create."));
  show("networks", swarm.networks.filter(network => matches(network.name, ...network.names.map(one => one.name))), drawNetwork, empty("No networks."));
  show("paths", paths(swarm.nodes), ([kind, text]) => element("p", kind, text));
  show("askers", [...swarm.services.filter(service => service.running), ...swarm.networks].map(one => one.name), name => new Option(name));
  show("events", swarm.events.filter(event => matches(event.text)), drawEvent, empty("No events yet."));
}

// The problems of this manager, of services, and of the other nodes, each once.
function allProblems(swarm) {
  const ofNodes = swarm.nodes.filter(node => node.name !== swarm.node)
    .flatMap(node => nodeFaults(node).map(text => `${node.name}: ${text}`));
  return [...swarm.problems, ...swarm.swarmProblems, ...ofNodes];
}

function verdict(swarm) {
  const number = allProblems(swarm).length;
  if (number) return ["bad", `${count(number, "problem")}.`];
  const down = swarm.nodes.filter(node => node.state !== "ready" && node.availability !== "drain").length;
  const short = swarm.services.filter(service => ["bad", "busy"].includes(serviceMood(service))).length;
  const doubts = [down && `${count(down, "node")} not ready`, short && `${count(short, "service")} at work or changing`].filter(Boolean);
  if (doubts.length) return ["busy", `No lasting problem; ${doubts.join(", ")}.`];
  return swarm.nodes.some(node => node.state === "ready" && !node.faults) ? ["busy", "No known problem."] : ["good", "No problems."];
}

function draw(swarm) {
  const running = swarm.nodes.reduce((sum, node) => sum + (node.tasks.running ?? 0), 0);
  const tasks = swarm.nodes.every(node => node.state === "unknown") ? "tasks unknown" : count(running, "running task");
  const figures = [count(swarm.nodes.length, "node"), count(swarm.services.length, "service"), tasks];
  show("summary", [`${figures.join(", ")}, seen from ${swarm.node}`], text => text);
  if (byID("details").hidden) drawSwarm(swarm);
  else drawDetails(swarm);
}

async function get(path) {
  const response = await fetch(path, { signal: AbortSignal.timeout(5000) })
    .catch(() => { throw new Error("'waggle ui' does not answer"); });
  const body = await response.json();
  if (!response.ok) throw new Error(body.message);
  return body;
}

async function refresh() {
  const query = `${view()}`;
  let problems, answer;
  try {
    const swarm = await get(`overview?${query}`);
    if (query !== `${view()}`) return;
    draw(newest = swarm);
    [problems, answer] = [allProblems(swarm), verdict(swarm)];
    document.body.className = "";
  } catch (error) {
    [problems, answer] = [[`Lost the daemon: ${error.message}. The page shows the last known state.`], ["bad", "Unknown."]];
    document.body.className = "stale";
  }
  const more = problems.length - ALERTS_MAX;
  show("verdict", [answer], ([kind, text]) => element("strong", kind, text));
  show("alerts", more > 1 ? [...problems.slice(0, ALERTS_MAX), `and ${more} more`] : problems, text => element("p", "", text));
}

async function refreshRemote() {
  const query = view();
  const routes = query.has("service") ? ["logs", "checks"] : query.has("node") ? ["problems"] : [];
  await Promise.all(routes.map(route => showRemote(route, query)));
}

async function showRemote(route, query) {
  const lines = await get(`${route}?${query}`).catch(error => [error.message]);
  if (`${query}` !== `${view()}`) return;
  if (route !== "problems") show(route, [lines.join("\n") || "None."], text => text);
  else show("problems", lines, text => element("li", "bad", text), "None.");
}

async function poll(step, milliseconds) {
  await step();
  setTimeout(poll, document.hidden ? 5000 : milliseconds, step, milliseconds);
}

function openView() {
  const kind = ["service", "node"].find(key => view().has(key));
  byID("swarm").hidden = byID("filter").hidden = Boolean(kind);
  byID("details").hidden = !kind;
  for (const section of document.querySelectorAll("[data-view]")) section.hidden = section.dataset.view !== kind;
  byID("filter").value = view().get("filter") ?? "";
  document.title = [view().get("service"), "Waggle"].filter(Boolean).join(" · ");
  shown.clear();
  for (const id of ["subject", "tasks", "homes", "history", "checks", "logs", "problems"]) byID(id).replaceChildren();
}

addEventListener("hashchange", () => {
  openView();
  refresh();
  refreshRemote();
});
byID("filter").addEventListener("input", ({ target }) => {
  history.replaceState(null, "", `#${target.value && new URLSearchParams({ filter: target.value })}`);
  if (newest) draw(newest);
});
byID("explain").addEventListener("submit", async event => {
  event.preventDefault();
  const query = new URLSearchParams(new FormData(event.target));
  byID("explanation").textContent = await get(`${query.get("sandbox") ? "explain" : "zone"}?${query}`)
    .then(report => report.text, error => error.message);
});
openView();
poll(refresh, POLL_MILLISECONDS);
poll(refreshRemote, SLOW_POLL_MILLISECONDS);

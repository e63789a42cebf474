// Shows the daemon's overview twice a second. Text only ever becomes text nodes, never markup.
"use strict";

const POLL_MILLISECONDS = 400;
const MOODS = {
  running: "good", complete: "good", ready: "good", completed: "good",
  failed: "bad", rejected: "bad", orphaned: "bad", down: "bad", paused: "bad", "rollback paused": "bad",
  shutdown: "quiet", remove: "quiet",
};
const shown = new Map();

function element(tag, className, ...children) {
  const node = document.createElement(tag);
  if (className) node.className = className;
  node.append(...children.flat().filter(child => child || child === 0));
  return node;
}

const line = (...children) => element("div", "line", ...children);
const quiet = text => element("span", "quiet", text);
const mood = (state, text = state) => element("span", MOODS[state] ?? "busy", text);
const count = (number, noun) => `${number} ${noun}${number === 1 ? "" : "s"}`;

// Draws a list again only if it has changed, so that a selection stays.
function show(id, items, draw, empty) {
  const key = JSON.stringify(items);
  if (shown.get(id) === key) return;
  shown.set(id, key);
  const nodes = items.length || !empty ? items.map(draw) : [element("li", "quiet", empty)];
  document.getElementById(id).replaceChildren(...nodes);
}

function drawNode(node) {
  const tasks = Object.entries(node.tasks).filter(([state]) => state !== "shutdown")
    .map(([state, number]) => mood(state, `${number} ${state}`));
  return element("li", "",
    line(element("strong", "", node.name), element("span", "end", mood(node.state))),
    line(quiet(node.role), node.availability !== "active" && mood(node.availability)),
    line(tasks.length ? tasks : quiet("no tasks")),
    node.problem && element("p", "bad", node.problem));
}

function drawUpdate({ update, desired }) {
  if (!update?.state || update.state === "completed") return null;
  const bar = Object.assign(element("progress"), { max: Math.max(desired, 1), value: update.current });
  bar.setAttribute("aria-label", "updated tasks");
  return line(mood(update.state), bar, `${update.current} of ${desired} updated`, quiet(update.message));
}

function drawService(service) {
  const isJob = service.mode.endsWith("job");
  const state = isJob || service.running >= service.desired ? "good" : service.running ? "busy" : "bad";
  const tasks = isJob ? `${service.running} running, ${service.completed} completed` : `${service.running}/${service.desired}`;
  const more = service.problemCount - service.problems.length;
  return element("li", "",
    line(element("strong", "", service.name), quiet(service.image), quiet(service.mode), element("span", `end ${state}`, tasks)),
    drawUpdate(service),
    service.problems.map(task => line(quiet(task.task), mood(task.state), task.reason)),
    service.homes.flatMap(home => home.others.map(other => line(quiet(home.task),
      element("span", other.kind === "earlier" ? "bad" : "", `${other.kind} data of ${other.volumes.join(", ")} is on ${other.node}`),
      quiet(`its home is ${home.node}`)))),
    more > 0 && quiet(`and ${more} more`));
}

function drawNetwork(network) {
  return element("li", "",
    line(element("strong", "", network.name), quiet(network.subnets.join(", ")), network.encrypted && mood("ready", "encrypted")),
    network.names.map(name => line(name.name, quiet(name.aliases.join(", ")), element("span", "end quiet", name.address ?? "tasks"))));
}

function paths(nodes) {
  const broken = nodes.filter(node => node.state === "ready" && node.brokenPaths.length)
    .map(node => ["bad", `${node.name} cannot reach ${node.brokenPaths.join(", ")}`]);
  const older = nodes.filter(node => !node.probes).map(node => node.name);
  return [
    ...broken,
    broken.length ? ["quiet", "Run 'waggle doctor' for the cause."] : ["good", "No node reports a broken path to its backends."],
    ...older.length ? [["quiet", `Not probed: ${older.join(", ")}`]] : [],
  ];
}

function draw(swarm) {
  const running = swarm.nodes.reduce((sum, node) => sum + (node.tasks.running ?? 0), 0);
  const figures = [count(swarm.nodes.length, "node"), count(swarm.services.length, "service"), count(running, "running task")];
  show("summary", [`${figures.join(", ")}, seen from ${swarm.node}`], text => text);
  show("nodes", swarm.nodes, drawNode);
  show("services", swarm.services, drawService, "No services yet. Create one with docker service create.");
  show("networks", swarm.networks, drawNetwork, "No networks.");
  show("paths", paths(swarm.nodes), ([kind, text]) => element("p", kind, text));
  show("askers", [...swarm.services, ...swarm.networks].map(one => one.name), name => new Option(name));
  show("events", swarm.events, event =>
    element("li", "line", quiet(new Date(event.time * 1000).toLocaleTimeString()), event.text), "No events yet.");
}

async function get(path) {
  const response = await fetch(path, { signal: AbortSignal.timeout(5000) })
    .catch(() => { throw new Error("'waggle ui' does not answer"); });
  const body = await response.json();
  if (!response.ok) throw new Error(body.message);
  return body;
}

async function poll() {
  let problems;
  try {
    const swarm = await get("overview");
    draw(swarm);
    problems = swarm.problems;
    document.body.className = "";
  } catch (error) {
    problems = [`Lost the daemon: ${error.message}. The page shows the last known state.`];
    document.body.className = "stale";
  }
  show("alerts", problems, text => element("p", "", text));
  setTimeout(poll, document.hidden ? 5000 : POLL_MILLISECONDS);
}

document.getElementById("explain").addEventListener("submit", async event => {
  event.preventDefault();
  const query = new URLSearchParams(new FormData(event.target));
  document.getElementById("explanation").textContent =
    await get(`explain?${query}`).then(report => report.text, error => error.message);
});
poll();

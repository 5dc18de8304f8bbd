// The operator's view: the venue's activity and its cluster's members, polled once a second.

import { cells, find, make, Rows, write } from "./dom.js";
import { abbreviated, grouped, humanized } from "./format.js";
import { pause } from "./gateway.js";
import { LineChart } from "./lines.js";

const POLL_MS = 1_000;
const SAMPLES_MAX = 320;
const STAGES = {
  all: "From stamp to response",
  gather: "waiting for the disk",
  commit: "committing to disk",
  wake: "notifying the node",
  "http request": "HTTP request",
  "fix all": "FIX order to execution report",
  "fix venue": "round trip to the node",
};
const NUMERIC_COLUMNS = ["Term", "Position", "Lag", "Value", "Rate", "p50", "p99", "p99.9"];

const rate = (value) => `${abbreviated(value)}/s`;

/** Formats a duration, such as 250 µs or 1.2 ms. */
function duration(us) {
  if (us === null || us === undefined) return "–";
  const [size, unit] = us < 1e3 ? [1, "µs"] : us < 1e6 ? [1e3, "ms"] : [1e6, "s"];
  return `${(us / size).toFixed(unit !== "µs" && us < 10 * size ? 1 : 0)} ${unit}`;
}

/** Returns the number of commands by which a process lags behind the last stamped one. */
const lag = ({ positions }, name) => Math.max((positions.stamped ?? 0) - (positions[name] ?? Infinity), 0);

/** The operator's view. It polls even while hidden, so that its charts have a history. */
export class OperatorView {
  constructor(gateway) {
    this.gateway = gateway;
    this.samples = [];
    const charts = find("#venue .charts");
    const tables = find("#venue .tables");
    const rateOf = (name) => (sample) => sample.per_second[name];
    const latency = (percentile) => (sample) => sample.latency_us.all?.[percentile] ?? 0;
    this.charts = [
      new LineChart(
        charts,
        "Throughput",
        { commands: rateOf("commands"), trades: rateOf("trades"), rejects: rateOf("rejects") },
        rate,
      ),
      new LineChart(
        charts,
        STAGES.all,
        { p50: latency("p50"), p99: latency("p99"), "p99.9": latency("p999") },
        duration,
      ),
      new LineChart(charts, "Commands not yet on disk", { commands: (sample) => lag(sample, "on disk") }, abbreviated),
      new LineChart(
        charts,
        "Lag, in commands",
        { recorder: (sample) => lag(sample, "recorder"), "market data": (sample) => lag(sample, "market data") },
        abbreviated,
      ),
    ];
    this.members = table(tables, "Cluster", "Member", "Role", "State", "Term", "Lag");
    this.members.section.id = "members";
    this.members.section.hidden = true;
    this.leader = make("p");
    this.leader.role = "status";
    this.members.section.firstChild.after(this.leader);
    this.positions = table(tables, "Log", "Process", "Position", "Lag");
    this.latencies = table(tables, "Latency", "Stage", "p50", "p99", "p99.9");
    this.state = table(tables, "Node", "Metric", "Value");
    this.rejects = table(tables, "Rejects", "Reason", "Rate");
    this.clients = table(tables, "FIX clients", "Name", "State", "Reason");
    setInterval(() => this.#poll(), POLL_MS);
    this.#poll();
    this.#watchCluster();
  }

  /** Polls the cluster in its own loop, because an unreachable member delays the response. Ends for a single node. */
  async #watchCluster() {
    for (;;) {
      const cluster = await this.gateway.get("cluster").catch((problem) => ({ nodes: [], error: problem.message }));
      if (!cluster.nodes.length && !cluster.error) break;
      this.#showCluster(cluster);
      await pause(POLL_MS);
    }
    this.members.section.hidden = true;
  }

  #showCluster({ leader, nodes, error }) {
    const number = (value) => (value === null ? "–" : grouped(value));
    const role = (node) => (node.state === "stalled" ? null : node.role) ?? "–"; // a hung member's last role is stale
    this.members.show(
      nodes.map((node) => [`${node.id}`, role(node), node.state, number(node.term), number(node.lag_commands)]),
    );
    const summary = leader ? `Member ${leader} leads.` : "There is no leader.";
    write(this.leader, error ? `The members cannot be queried: ${error}` : summary);
    this.leader.className = leader ? "" : "warning";
    this.members.section.hidden = false;
  }

  async #poll() {
    const activity = await this.gateway.get("activity").catch(() => null); // the page header shows the error
    const sample = activity && { ...activity, time: Date.parse(activity.time) / 1000 };
    if (!sample || sample.time === this.samples.at(-1)?.time) return;
    this.samples = [...this.samples, sample].slice(-SAMPLES_MAX);
    for (const chart of this.charts) chart.show(this.samples);
    const { positions, latency_us: latencies, state, rejects_per_second: rejects, fix_clients: clients } = sample;
    this.positions.show(
      Object.entries(positions).map(([name, position]) => [name, grouped(position), grouped(lag(sample, name))]),
    );
    this.latencies.show(
      Object.entries(STAGES)
        .filter(([name]) => latencies[name])
        .map(([name, label]) => [
          label,
          ...["p50", "p99", "p999"].map((percentile) => duration(latencies[name][percentile])),
        ]),
    );
    this.state.show(Object.entries(state).map(([name, value]) => [humanized(name), grouped(value)]));
    this.rejects.show(Object.entries(rejects).map(([reason, value]) => [humanized(reason), rate(value)]));
    this.clients.show(clients.map((client) => [client.name, client.state, client.why]));
  }
}

/** Creates a table with a title. Each row is a list of texts, the first of which is its key. */
function table(parent, title, ...columns) {
  const classes = columns.map((column) => (NUMERIC_COLUMNS.includes(column) ? "numeric" : ""));
  const section = make("section");
  const element = make("table");
  const head = element.createTHead().insertRow();
  columns.forEach((column, index) => {
    const cell = make("th", classes[index], column);
    cell.scope = "col";
    head.append(cell);
  });
  section.append(make("h3", "", title), element);
  parent.append(section);
  const rows = new Rows(
    element.createTBody(),
    ([key]) => key,
    (row, texts) => cells(row, ...texts.map((text, index) => [text, classes[index]])),
  );
  const show = (items) => {
    section.hidden = !items.length;
    rows.show(items);
  };
  return { section, show };
}

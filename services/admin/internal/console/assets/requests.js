// @ts-check
// The request record: failed, denied, slow and deleting requests, and a live view of all requests.
import { el, fill, get, table, bytes, count, plural } from "./lib.js";
import { link } from "./route.js";
import { refresh, view } from "./view.js";
import { may } from "./user.js";

/**
 * @typedef {Record<string, string | undefined>} Query
 * @typedef {{ key: string, versionId?: string, error?: string }} Touched
 * @typedef {{ node: string, service: string, operation: string, calls: number, failed?: number,
 *   unanswered?: number, micros?: number, longestMicros?: number }} NodeTiming
 * @typedef {{ queueMicros?: number, bodyMicros?: number, nodesMicros?: number, responseMicros?: number,
 *   nodes?: NodeTiming[] }} Timing
 * @typedef {Partial<Record<"subject" | "person" | "name" | "key" | "token" | "address" | "agent" | "bucket" |
 *   "source" | "error" | "message" | "reason" | "cause" | "gateway" | "traceId", string>>} Texts
 * @typedef {Texts & { id: string, time: string, operation: string, status: number, millis?: number,
 *   bytesIn?: number, bytesOut?: number, input?: unknown, kinds?: string[], failedNodes?: string[],
 *   objects?: Touched[], timing?: Timing }} Entry
 * @typedef {{ section: string, dropped?: number, prunedBefore?: string }} Gap
 * @typedef {{ entries: Entry[], next?: string, query?: Query, live?: boolean, skipped?: number, gaps?: Gap[],
 *   warnings?: string[], hosts?: Record<string, string> }} Found
 */

const kinds = [
  ["", "All recorded"],
  ["failed", "Failed"],
  ["denied", "Denied"],
  ["slow", "Slow"],
  ["deleted", "Deletions"],
];
const searchIntervalMs = 15000;
/** The server paces a live view: each poll waits a second. */
const liveIntervalMs = 100;
const liveRows = 200;
/** A search stops after this many empty pages, until the user asks for older requests. */
const pagesAtOnce = 10;

/**
 * @param {HTMLElement} place
 * @param {string[]} path
 */
export default function requests(place, [id]) {
  return id ? explain(place, id) : search(place);
}

/** @param {HTMLElement} place */
async function search(place) {
  const list = el("div", { class: "card" });
  const [id, bucket, prefix, who, status] = [0, 1, 2, 3, 4].map(() =>
    el("input", { spellcheck: "false", autocapitalize: "off" }),
  );
  status.placeholder = "503, 4xx or NoSuchKey";
  const [since, until] = [0, 1].map(() => el("input", { type: "datetime-local" }));
  const kind = el(
    "select",
    {},
    kinds.map(([value, title]) => el("option", { value }, title)),
  );
  /** @param {HTMLInputElement} field */
  const time = (field) => field.value && new Date(field.value).toISOString();
  const filter = () => ({
    kind: kind.value,
    bucket: bucket.value.trim(),
    prefix: prefix.value,
    who: who.value.trim(),
    status: status.value.trim(),
  });

  let load = () => findRequests({});
  /** @type {Promise<{ intervalMs?: number }>} */
  let shown; // the promise of the list's view
  /** @param {() => Promise<Found>} next */
  const show = async (next, intervalMs = searchIntervalMs) => {
    load = next;
    (await shown).intervalMs = intervalMs;
    refresh();
  };
  /** @param {Event} event */
  const submit = (event) => {
    event.preventDefault();
    const query = { ...filter(), since: time(since), until: time(until) };
    if (id.value.trim()) location.hash = link("requests", id.value.trim());
    else show(() => findRequests(query));
  };

  /** @param {Found} found */
  const render = (found) => [
    notices(found),
    table(
      [["Time"], ["Result"], ["Operation"], ["Resource", "name"], ["Identity", "name"], ["Duration"], [""]],
      found.entries.map((e) => row(e, found.live)),
      found.live ? "No request has ended yet." : "No recorded request matches.",
      "stacked",
    ),
    found.next &&
      el(
        "p",
        {},
        el("button", { onclick: () => show(() => findRequests({ ...found.query, until: found.next })) }, "Show older"),
      ),
  ];

  const fields = [
    ["Request id", id],
    ["Kind", kind],
    ["Bucket", bucket],
    ["Object key or prefix", prefix],
    ["Access key or address", who],
    ["Status", status],
    ["From", since],
    ["Until", until],
  ];
  fill(
    place,
    el("h1", {}, "Requests"),
    el(
      "p",
      { class: "dim" },
      "Hangar records failed, denied, slow and deleting requests. The live view shows all requests as they end.",
    ),
    el(
      "form",
      { class: "card fields search", onsubmit: submit },
      fields.map(([title, field]) => el("label", {}, title, field)),
      el("button", { class: "first" }, "Search"),
      may("WatchRequests") &&
        el("button", { type: "button", onclick: () => show(liveView(filter()), liveIntervalMs) }, "Watch live"),
    ),
    list,
  );

  shown = view(list, () => load(), render, searchIntervalMs);
  await shown;
}

/**
 * @param {Query} query
 * @returns {Promise<Found>}
 */
async function findRequests(query) {
  let found = await get("ListRequests", query);
  for (let pages = 1; !found.entries.length && found.next && !found.warnings && pages < pagesAtOnce; pages++) {
    const older = await get("ListRequests", { ...query, until: found.next });
    found = { ...older, gaps: [...(found.gaps ?? []), ...(older.gaps ?? [])] };
  }
  return { ...found, query };
}

/**
 * liveView returns a function that polls a new live view, and returns its latest requests.
 * @param {Query} filter
 * @returns {() => Promise<Found>}
 */
function liveView(filter) {
  let watch = "";
  let skipped = 0;
  /** @type {Entry[]} */
  let entries = [];
  const warnings = new Set();
  return async () => {
    const got = await get("WatchRequests", { ...filter, watch });
    watch = got.watch;
    entries = [...got.entries.toReversed(), ...entries].slice(0, liveRows);
    skipped += got.skipped ?? 0;
    for (const warning of got.warnings ?? []) warnings.add(warning);
    return { live: true, entries, skipped, warnings: [...warnings] };
  };
}

/**
 * notices says which requests a result lacks.
 * @param {Found} found
 */
function notices({ live, skipped, gaps = [], warnings = [] }) {
  const lacking = gaps.flatMap((g) => [
    g.dropped &&
      `The section “${g.section}” lacks ${plural(g.dropped, "request")} of this period, because there were too many.`,
    g.prunedBefore &&
      `The section “${g.section}” begins at ${new Date(g.prunedBefore).toLocaleString()}, because of its size limit.`,
  ]);
  const texts = [
    ...warnings,
    ...lacking,
    skipped && `${plural(skipped, "request")} were skipped. Narrow the view to see all.`,
  ].filter(Boolean);
  return [
    live && el("p", { class: "dim" }, `Live: the latest ${liveRows} requests. Search to stop.`),
    texts.map((text) => el("p", { class: "warn" }, text)),
  ];
}

/** @param {Entry} e */
const identity = (e) => [e.subject && `${e.person || e.subject} as `, e.name || e.key || e.token || "anonymous"];

/** @param {Entry} e */
const result = (e) =>
  el("span", { class: e.error || e.status >= 400 ? "tag bad" : "tag" }, [e.status, e.error].filter(Boolean).join(" "));

/** @param {Entry} e */
function resource({ bucket = "", objects = [] }) {
  if (objects.length > 1) return `${bucket}, ${plural(objects.length, "object")}`;
  return objects.length ? `${bucket}/${objects[0].key}` : bucket;
}

/**
 * @param {Entry} e
 * @param {boolean} [live]
 */
function row(e, live) {
  const recorded = !live || e.kinds;
  return [
    new Date(e.time).toLocaleString(),
    result(e),
    e.operation,
    resource(e),
    [identity(e), e.address && el("span", { class: "dim" }, " " + e.address)],
    [`${count(e.millis ?? 0)} ms`, e.kinds?.includes("slow") && [" ", el("span", { class: "tag warn" }, "slow")]],
    recorded ? el("a", { href: link("requests", e.id) }, e.id) : e.id,
  ];
}

/**
 * @param {HTMLElement} place
 * @param {string} id
 */
async function explain(place, id) {
  const details = el("div", {});
  fill(
    place,
    el(
      "div",
      { class: "head" },
      el("h1", {}, "Request " + id),
      el("a", { class: "end", href: link("requests") }, "All requests"),
    ),
    details,
  );
  await view(
    details,
    () => findRequests({ requestId: id }),
    (found) =>
      found.entries.length
        ? found.entries.map((e) => explanation(e, found.hosts ?? {}))
        : el(
            "div",
            { class: "card" },
            notices(found),
            el(
              "p",
              {},
              found.warnings
                ? "The request was not found in the parts of the record that could be searched."
                : "The record has no request with this id. It has only failed, denied, slow and deleting requests.",
            ),
          ),
    searchIntervalMs,
  );
}

const millis = (micros = 0) => `${(micros / 1000).toFixed(1)} ms`;

/**
 * @param {Entry} e
 * @param {Record<string, string>} hosts
 */
function explanation(e, hosts) {
  /** @param {string} id */
  const node = (id) => id.slice(0, 16) + (hosts[id] ? " on " + hosts[id] : "");
  const facts = [
    ["Recorded as", e.kinds?.join(", ")],
    ["Began", new Date(e.time).toLocaleString()],
    ["Caller", [identity(e), e.name && e.key && ` (${e.key})`]],
    ["Client", [e.address, e.agent].filter(Boolean).join(" ")],
    ["Operation", `${e.operation} ${resource(e)}`],
    ["Source", e.source],
    ["Parameters", e.input && JSON.stringify(e.input)],
    ["Result", result(e)],
    ["Message", e.message],
    ["Reason", e.reason !== e.message && e.reason],
    ["Cause", e.cause],
    ["Failed nodes", e.failedNodes?.map(node).join(", ")],
    ["Transferred", `${bytes(e.bytesIn ?? 0)} in, ${bytes(e.bytesOut ?? 0)} out`],
    ["Gateway", e.gateway],
    ["Trace", e.traceId],
    ["Duration", `${count(e.millis ?? 0)} ms`],
  ];
  /**
   * @param {string} title
   * @param {unknown[]} content
   */
  const card = (title, ...content) => el("div", { class: "card" }, title && el("h2", {}, title), content);
  const { timing: t, objects = [] } = e;
  return [
    card(
      "",
      el(
        "dl",
        { class: "facts" },
        facts
          .filter(([, value]) => value)
          .map(([name, value]) => [el("dt", {}, name), el("dd", { class: "wrap" }, value)]),
      ),
    ),
    t &&
      card(
        "Where the time went",
        table(
          [["Waited for"], ["Time"]],
          [
            ["A request slot", millis(t.queueMicros)],
            ["The client’s body", millis(t.bodyMicros)],
            ["Nodes", millis(t.nodesMicros)],
            ["Sending the response", millis(t.responseMicros)],
          ],
          "",
        ),
        table(
          [["Node", "name"], ["Service"], ["Calls"], ["Failed"], ["Unanswered"], ["Total"], ["Longest"]],
          (t.nodes ?? []).map((n) => [
            node(n.node),
            n.service,
            count(n.calls),
            count(n.failed ?? 0),
            count(n.unanswered ?? 0),
            millis(n.micros),
            `${millis(n.longestMicros)} (${n.operation})`,
          ]),
          "The request called no node.",
          "stacked",
        ),
      ),
    objects.some((o) => objects.length > 1 || o.error || o.versionId) &&
      card(
        "Objects",
        table(
          [["Key", "name"], ["Version", "name"], ["Error"]],
          objects.map((o) => [o.key, o.versionId ?? "", o.error ?? ""]),
          "",
          "stacked",
        ),
      ),
  ];
}

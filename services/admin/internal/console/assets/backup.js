// @ts-check
// The overview's line for each backup destination. The server decides its state.
import { el, post, attempt, bytes, plural, ago } from "./lib.js";
import { icon } from "./chart.js";
import { may } from "./user.js";

/**
 * @typedef {object} Summary
 * @property {string} id
 * @property {string} [name]
 * @property {string} location
 * @property {string} state
 * @property {boolean} [active]
 * @property {string[]} [hosts]
 * @property {string} [next]
 *
 * @typedef {{ result: string, ended: string, objects?: number, bytes?: number, error?: string }} Run
 * @typedef {{ id: string, last?: Run, lastComplete?: Run }} Destination
 * @typedef {{ name: string, subject?: string, message: string }} Problem
 * @typedef {{ backups?: Summary[], problems?: Problem[] }} Health
 */

/** @param {Run} run */
const when = (run) => el("time", { datetime: run.ended, title: new Date(run.ended).toLocaleString() }, ago(run.ended));

/**
 * @param {string} tone
 * @param {unknown} headline
 * @param {unknown} details
 * @param {unknown} [action]
 */
function banner(tone, headline, details, action) {
  const text = [el("p", {}, el("strong", {}, headline)), el("p", { class: "small wrap" }, details)];
  return el("div", { class: "banner backup " + tone }, icon(tone), el("div", {}, text), action);
}

/**
 * lastRun returns the headline and the details of a destination's last run.
 * @param {Summary} summary
 * @param {Partial<Destination>} destination
 */
function lastRun(summary, { last, lastComplete }) {
  const location = el("code", {}, summary.location);
  if (!last) return ["The first backup has not ended yet.", [location, "."]];
  if (last.result === "complete") {
    const contents = `${plural(last.objects || 0, "object")}, ${bytes(last.bytes || 0)}, in `;
    return [
      ["The last backup completed ", when(last), "."],
      [contents, location, "."],
    ];
  }

  const outcome = last.result === "failed" ? "The last backup failed " : "The last backup was incomplete ";
  const earlier = lastComplete
    ? ["The last complete backup ended ", when(lastComplete), "."]
    : "No complete backup has been recorded.";
  return [
    [outcome, when(last), "."],
    [location, `: ${last.error || "no reason was reported"}. `, earlier],
  ];
}

/** @param {Summary} summary */
function toneOf({ state }) {
  if (state === "failed") return "bad";
  return state === "ok" || state === "running" ? "good" : "warn";
}

/**
 * @param {Summary} summary
 * @param {Partial<Destination>} destination
 * @param {Problem[]} problems
 */
function line(summary, destination, problems) {
  const [headline, details] = lastRun(summary, destination);
  const notes = problems
    .filter((p) => p.subject === summary.id && p.name !== "backup-failed")
    .map((p) => ` Warning: ${p.message}.`);
  if (summary.active) notes.push(" A backup is in progress.");
  if (summary.next) notes.push(` Next: ${new Date(summary.next).toLocaleString()}, by ${summary.hosts?.join(" or ")}.`);

  const label = `Back up now to ${summary.name || summary.location}`;
  const properties = {
    type: "button",
    "aria-label": label,
    disabled: summary.active,
    onclick: () => attempt(() => post("StartBackup", { id: summary.id }), "The backup was requested."),
  };
  const button = summary.hosts && may("StartBackup") && el("button", properties, "Back up now");
  const tone = destination.last ? toneOf(summary) : "warn";
  return banner(tone, [summary.name && `${summary.name}: `, headline], [details, notes], button);
}

const advice = () =>
  banner("warn", "No backup has been recorded.", [
    "Replicas do not protect against deletion or the loss of all machines. Set ",
    el("code", {}, "HANGAR_BACKUP_TO"),
    " for daily backups, or run ",
    el("code", {}, "hangar backup DEST --new"),
    ".",
  ]);

/** @param {[Health, { destinations?: Destination[], lastComplete?: Run }]} answers */
export function backupLines([{ backups = [], problems = [] }, { destinations = [], lastComplete }]) {
  const lines = backups.map((s) => line(s, destinations.find((d) => d.id === s.id) || {}, problems));
  return el("section", { "aria-label": "Backups" }, lines.length || lastComplete ? lines : advice());
}

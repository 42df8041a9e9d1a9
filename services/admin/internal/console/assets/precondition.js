// @ts-check
// Every change names the state that the user saw. An action begins with a click on the page, and lasts
// through its dialogs. Its changes carry the revision of the view that was clicked, and the server
// refuses them if their subject has changed since. The error then shows the difference.
import { Failure, el, hooks } from "./lib.js";
import { liveViews } from "./view.js";

/** A change ends when its view shows it, unless the view takes longer than this to load. */
const refreshWaitMs = 15000;
const maxLines = 8;

/** @type {{ revision?: string, view?: ReturnType<typeof liveViews>[0], data?: unknown, lines: string[] }} */
let action = { lines: [] };

/**
 * linesOf returns the statements that an element shows, without its buttons and the figures of nodes.
 * @param {Element} place
 */
function linesOf(place) {
  /** @type {(node: Node) => string} */
  const text = (node) => {
    if (!(node instanceof Element)) return node.textContent ?? "";
    if (node.matches("button, .node .dim.small")) return "";
    const inner = [...node.childNodes].map(text).join("");
    const column = node.getAttribute("data-label");
    if (column) return ` ${column}: ${inner}. `;
    return node.matches("td, div, .row > *") ? ` ${inner} ` : inner;
  };
  const parts = [...place.querySelectorAll("h1, tbody tr, li, p, dd, .node")];
  const term = (/** @type {Element} */ e) => (e.matches("dd") ? e.previousElementSibling?.textContent + ": " : "");
  return parts.map((e) => (term(e) + text(e)).replace(/\s+/g, " ").trim()).filter(Boolean);
}

/**
 * fieldsOf lists the values in JSON with their paths, for changes that the page does not display.
 * @type {(value: unknown, name?: string) => string[]}
 */
const fieldsOf = (value, name = "") =>
  value && typeof value === "object"
    ? Object.entries(value).flatMap(([key, inner]) => fieldsOf(inner, Array.isArray(value) ? name : key))
    : [`${name}: ${value}`];

/** @type {(before: string[], after: string[]) => HTMLElement[]} */
function compare(before, after) {
  /** @type {(tag: string, label: string, lines: string[], others: Set<string>) => HTMLElement[]} */
  const only = (tag, label, lines, others) =>
    lines
      .filter((line) => !others.has(line))
      .slice(0, maxLines)
      .map((line) => el(tag, {}, el("b", {}, label), line));
  return [...only("del", "Was: ", before, new Set(after)), ...only("ins", "Now: ", after, new Set(before))];
}

/**
 * explain adds the difference between the page as it was and as it is to a refusal.
 * @param {Failure} refusal
 * @param {typeof action} seen
 */
function explain(refusal, { view, data, lines }) {
  const shown = view ? compare(lines, linesOf(view.place)) : [];
  const difference = shown.length > 0 || !view ? shown : compare(fieldsOf(data), fieldsOf(view.data));
  const subject = refusal.message.match(/(the [^:]+ changed in the meantime)/)?.[1] ?? refusal.message;
  refusal.message = `This was not saved, because ${subject}. Close this dialog, check the page, and start again.`;
  return Object.assign(refusal, { details: el("span", { class: "difference" }, difference) });
}

/** @param {typeof action.view} view */
const actionOn = (view) => ({
  revision: view?.shown?.revision?.toString(),
  view,
  data: view?.shown?.data,
  lines: view ? linesOf(view.place) : [],
});

/**
 * refreshAll loads all views again, and waits only for the one of an action.
 * @param {typeof action} of
 */
function refreshAll({ view }) {
  const loads = new Map(liveViews().map((v) => [v, v.refresh()]));
  return Promise.race([view && loads.get(view), new Promise((resolve) => setTimeout(resolve, refreshWaitMs))]);
}

/** @param {Event} event */
function beginAction({ target }) {
  if (!(target instanceof Element) || !target.closest("main") || target.closest("dialog")) return;
  const dated = liveViews().filter((v) => v.shown?.revision !== undefined);
  // A control outside of all views holds none of their data, so the newest one applies.
  const view =
    dated.findLast((v) => v.place.contains(target)) ??
    [...dated].sort((a, b) => Number((a.shown?.revision ?? 0n) - (b.shown?.revision ?? 0n))).at(-1);
  action = actionOn(view);
}

/**
 * restartAction bases the running action on the present state. It is for an action that goes on to read
 * that state, and shows its effects before it asks.
 */
export async function restartAction() {
  const { view } = action;
  await view?.refresh();
  action = actionOn(view);
}

for (const type of ["click", "drop", "change", "submit"]) addEventListener(type, beginAction, true);
addEventListener("hashchange", () => (action = { lines: [] }));

/** @param {(revision: string | undefined, onRevision: (revision: string) => void) => Promise<unknown>} send */
hooks.change = async (send) => {
  const current = action;
  /** @param {string} revision the one that was sent, and this change */
  const extend = (revision) => (current.revision &&= revision);
  try {
    const answer = await send(current.revision, extend);
    await refreshAll(current);
    return answer;
  } catch (error) {
    const refreshed = refreshAll(current); // a failed change may have taken effect
    if (!(error instanceof Failure) || error.code !== "OutdatedRevision") throw error;
    await refreshed;
    throw explain(error, current);
  }
};

// @ts-check
// Views: the parts of a page that show the server's state. A view is loaded again periodically and
// after every change, and is marked as out of date when that fails or takes too long.
import { Failure, el, fill, hooks, redraw, replace, ago } from "./lib.js";

const tickMs = 500;
const defaultIntervalMs = 5000;
/** A view is out of date if its refresh is this late. */
const graceMs = 15000;
/** A load that takes longer no longer holds up the next one. */
const abandonMs = 60000;
/** Unchanged data is drawn again after this time, for texts such as "5 minutes ago". */
const redrawMs = 60000;

/** @type {Set<View<any>>} */
const views = new Set();

/** ageNotice is the banner that the frame shows above every page. */
export const ageNotice = el("div", { role: "alert" });

/**
 * The revisions that each running load has received. A response counts for all loads that were running
 * when its request was sent, so none of them gets a revision from before its start.
 * @type {Set<bigint[]>}
 */
const loads = new Set();
hooks.read = () => {
  const running = [...loads];
  return (revision) => running.forEach((received) => received.push(BigInt(revision)));
};

/** Drawing waits during a click or a drag, which would be lost with its element. */
let pressed = false;

/** @template T */
class View {
  /** @type {T | undefined} */
  data;
  /** @type {Error | undefined} */
  failure;
  /** The start of the load whose data is shown. */
  loadedAt = 0;
  /**
   * The data on the screen, and the revision of the control state that it includes.
   * @type {{ data: T, revision?: bigint } | undefined}
   */
  shown;
  /** @type {bigint | undefined} */
  #revision;
  #drawn = { json: "", at: 0 };
  #dueAt = Infinity;
  #started = 0;
  #ended = 0;

  /**
   * @param {HTMLElement} place
   * @param {() => Promise<T>} load
   * @param {(data: T) => unknown} [render]
   * @param {number} [intervalMs]
   */
  constructor(place, load, render, intervalMs = defaultIntervalMs) {
    this.place = place;
    this.load = load;
    this.render = render;
    this.intervalMs = intervalMs;
    place.classList.add("view");
    views.add(this);
  }

  /** refresh loads and draws the view. It never throws: a failure marks the view. */
  async refresh() {
    const turn = ++this.#started;
    const began = Date.now();
    this.#dueAt = began + abandonMs;
    /** @type {bigint[]} */
    const received = [];
    loads.add(received);
    try {
      const data = await this.load().finally(() => loads.delete(received));
      if (turn < this.#ended) return;
      this.data = data;
      this.#revision = received.reduce((a, b) => (a < b ? a : b), received[0]);
      this.failure = undefined;
      this.loadedAt = began;
      this.#draw();
    } catch (error) {
      if (turn < this.#ended) return;
      this.failure = /** @type {Error} */ (error);
      if (!this.loadedAt && this.render) fill(this.place);
    }
    this.#ended = turn;

    // A slow server gets fewer requests.
    const pause = Math.max(this.intervalMs, Math.min(2 * (Date.now() - began), graceMs / 2));
    if (turn === this.#started) this.#dueAt = Date.now() + pause;
    showAges();
  }

  #draw() {
    if (!this.loadedAt) return;
    const data = /** @type {T} */ (this.data);
    const json = this.render ? JSON.stringify(data ?? null) : "";
    const current = json === this.#drawn.json && Date.now() - this.#drawn.at < redrawMs;
    if (this.render && !current) {
      if (pressed && this.#drawn.at) return;
      replace(this.place, this.render(data));
      this.#drawn = { json, at: Date.now() };
    }
    this.shown = { data, revision: this.#revision };
  }

  tick() {
    if (Date.now() >= this.#dueAt) this.refresh();
    else this.#draw();
  }

  get outdated() {
    return Boolean(this.failure) || (this.loadedAt > 0 && Date.now() - this.loadedAt > this.intervalMs + graceMs);
  }
}

/** liveViews returns the views that are still on the page, and forgets the others. */
export function liveViews() {
  for (const v of views) if (!v.place.isConnected) views.delete(v);
  return [...views];
}

function showAges() {
  const all = [...views].filter((v) => v.place.isConnected);
  for (const v of all) v.place.classList.toggle("outdated", v.outdated);
  const outdated = all.filter((v) => v.outdated);
  if (outdated.length === 0) return redraw(ageNotice);

  const reasons = new Set(outdated.map((v) => v.failure?.message ?? "The server has not answered yet."));
  const oldest = Math.min(...outdated.map((v) => v.loadedAt || Infinity));
  const headline = outdated.length === all.length ? "This page is out of date." : "Parts of this page are out of date.";
  const age = oldest < Infinity && ` Last updated at ${new Date(oldest).toLocaleTimeString()} (${ago(oldest)}).`;
  // Loading the page again leads to the sign-in if the session has ended.
  const denied = outdated.some((v) => v.failure instanceof Failure && v.failure.status === 403);
  const retry = denied ? () => dispatchEvent(new Event("hashchange")) : refresh;
  const text = [
    el("p", {}, el("strong", {}, headline), age),
    [...reasons].map((r) => el("p", { class: "small wrap" }, r)),
  ];
  const button = el("button", { onclick: retry }, denied ? "Reload" : "Try again");
  return redraw(ageNotice, el("div", { class: "banner warn age" }, el("div", {}, text), button));
}

/**
 * view keeps an element of the page up to date for as long as it is in the document. It throws if
 * the first load fails. load only reads, and returns JSON. render returns the element's content, and
 * is called when that JSON changes. Without render, load updates the element itself.
 * @template T
 * @param {HTMLElement} place
 * @param {() => Promise<T>} load
 * @param {(data: T) => unknown} [render]
 * @param {number} [intervalMs]
 */
export async function view(place, load, render, intervalMs) {
  const created = new View(place, load, render, intervalMs);
  await created.refresh();
  if (created.loadedAt) return created;
  views.delete(created);
  place.classList.remove("view", "outdated");
  showAges();
  throw created.failure;
}

/**
 * panel is a view in a new element, for a part that must not delay or fail the rest of its page.
 * The caller adds the element to the page before it awaits anything.
 * @template T
 * @param {() => Promise<T>} load
 * @param {(data: T) => unknown} render
 * @param {number} [intervalMs]
 */
export function panel(load, render, intervalMs) {
  const created = new View(el("div", {}), load, render, intervalMs);
  created.refresh();
  return created.place;
}

/** refresh loads all views again. A change through the Admin API does that by itself. */
export async function refresh() {
  await Promise.all(liveViews().map((v) => v.refresh()));
}

setInterval(() => {
  if (document.hidden) return;
  for (const v of liveViews()) v.tick();
  showAges();
}, tickMs);

document.addEventListener("visibilitychange", () => document.hidden || refresh());
addEventListener("online", refresh);
for (const type of ["pointerdown", "drag"]) addEventListener(type, () => (pressed = true), true);
// A menu or a dialog of the browser can swallow pointerup, but not the next move or key.
for (const type of ["pointerup", "pointercancel", "dragend", "keydown"]) {
  addEventListener(type, () => (pressed = false), true);
}
addEventListener("pointermove", (event) => (pressed &&= event.buttons > 0), true);

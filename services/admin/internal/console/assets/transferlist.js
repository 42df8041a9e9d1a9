// @ts-check
// The list of transfers below every page. Results stay until they are dismissed. They are also kept
// in the tab's session storage, because single sign-on loads the page again.
import { Failure, el, fill, own, attempt } from "./lib.js";
import { me, setUser } from "./user.js";
import { Transfer } from "./transfer.js";
import { transferRow } from "./transferrow.js";
import { refresh } from "./view.js";

/** @import { Item, Job, Result } from "./transfer.js" */

/**
 * An Entry has a transfer while it runs or can be retried.
 * @typedef {{ account: string, result: Result, transfer?: Transfer<any>, row?: ReturnType<typeof transferRow> }} Entry
 */

const storageKey = "hangar-transfers";
const redrawInterval = 250; // milliseconds
const maxComplete = 20; // successful transfers in the list
const sessionEnded = "Your session has ended. Sign in again in a new tab, and then retry here.";

const heading = el("span", { "aria-live": "polite" });
const rows = el("ul", {});
const signInLink = el("a", { href: "./", target: "_blank", class: "button", hidden: true }, "Sign in again");
const details = el("details", { open: true }, el("summary", {}, heading), signInLink, rows);
const panel = el("section", { class: "transfers", "aria-label": "Transfers" }, details);

/** @type {Entry[]} newest first */
let entries = load();

/** @returns {Entry[]} */
function load() {
  try {
    return JSON.parse(sessionStorage.getItem(storageKey) ?? "[]");
  } catch (error) {
    console.warn("Earlier transfers cannot be listed:", error);
    return [];
  }
}

// save stores the results as they appear after a reload, which loses the browser's access to local files.
function save() {
  const interrupted = { state: "incomplete", remark: "The page was loaded again. Repeat the action to finish it." };
  const stored = entries.map(({ account, result, transfer }) => ({
    account,
    result: transfer ? { ...result, ...interrupted, remainingKeys: transfer.remainingKeys() } : result,
  }));
  try {
    sessionStorage.setItem(storageKey, JSON.stringify(stored));
  } catch (error) {
    console.warn("The list of transfers will not survive a reload:", error);
  }
}

function draw() {
  const mine = entries.filter((entry) => entry.account === me.account);
  const elements = mine.map((entry) => {
    entry.row ??= transferRow(entry.result, {
      Cancel: () => entry.transfer?.cancel(),
      Retry: () => attempt(() => retry(entry)),
      Dismiss: () => dismiss(entry),
    });
    entry.row.update(entry.transfer);
    return entry.row.element;
  });
  if (elements.length !== rows.children.length || elements.some((e, i) => e !== rows.children[i])) fill(rows, elements);

  const counts = ["running", "incomplete", "complete"].flatMap((state) => {
    const n = mine.filter(({ result }) => result.state === state).length;
    return n > 0 ? `${n} ${state}` : [];
  });
  const text = "Transfers: " + counts.join(", ");
  if (heading.textContent !== text) fill(heading, text);
  heading.classList.toggle(
    "bad",
    mine.some(({ result }) => result.state === "incomplete"),
  );
  signInLink.hidden = !mine.some(({ result }) => result.remark === sessionEnded);
  panel.hidden = mine.length === 0;
}

/** @param {Entry} entry */
function dismiss(entry) {
  entries = entries.filter((other) => other !== entry);
  save();
  draw();
  (panel.hidden ? document.querySelector("main h1") : details.firstChild)?.focus({ preventScroll: true });
}

/** @param {unknown} error */
const isDenial = (error) => error instanceof Failure && error.status === 403;

/**
 * isOutage also covers the answers of a proxy whose server is down.
 * @param {unknown} error
 * @returns {boolean}
 */
const isOutage = (error) => error instanceof Failure && [0, 502, 503, 504].includes(error.status);

/**
 * confirmSession throws unless the server answers, and the account is signed in.
 * Another tab may have replaced the session.
 * @param {string} account
 */
async function confirmSession(account) {
  const identity = await own("me").catch((error) => {
    if (isOutage(error)) throw new Error("The server cannot be reached. Retry when it is back.", { cause: error });
    if (!isDenial(error)) throw error;
  });
  if (identity?.account !== account) throw new Error(sessionEnded);
  setUser(identity);
}

/** @param {Entry} entry */
async function retry(entry) {
  const { transfer } = entry;
  await confirmSession(entry.account);
  if (transfer && (!transfer.job.confirmRetry || (await transfer.job.confirmRetry()))) await run(entry, transfer);
}

/**
 * @param {Entry} entry
 * @param {Transfer<any>} transfer
 */
async function run(entry, transfer) {
  const timer = setInterval(draw, redrawInterval);
  const running = transfer.run();
  save();
  draw();
  await running;
  clearInterval(timer);

  if (entry.result.state === "complete") delete entry.transfer;
  else details.open = true;
  const outdated = entries.filter(({ result }) => result.state === "complete").slice(maxComplete);
  entries = entries.filter((other) => other === entry || !outdated.includes(other));
  save();
  draw();
  if (entry.result.remark === sessionEnded) return;
  await attempt(() => transfer.job.refresh?.());
  await refresh(); // the user may be on another page by now
}

/**
 * startTransfer adds a job to the list, and returns its result after the first run.
 * @template {Item} T
 * @param {Job<T>} job
 */
export async function startTransfer(job) {
  const { account } = me;
  const transfer = new Transfer(job, async (error) => {
    if (isDenial(error) || isOutage(error)) await confirmSession(account);
  });
  const entry = { account, result: transfer.result, transfer };
  entries.unshift(entry);
  await run(entry, transfer);
  return entry.result;
}

// transferList returns the list of the user who has just signed in, and cancels the transfers of others.
export function transferList() {
  for (const entry of entries) {
    if (entry.account !== me.account) entry.transfer?.cancel();
  }
  draw();
  return panel;
}

addEventListener("pagehide", save);
addEventListener("beforeunload", (event) => {
  if (!entries.some(({ result }) => result.state === "running")) return;
  event.preventDefault();
  event.returnValue = true; // for Chrome before version 119
});

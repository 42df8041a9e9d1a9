// @ts-check
// One row in the list of transfers.
import { el, fill, redraw, replace, bytes, count, span, named, copy } from "./lib.js";

/** @import { Result, Transfer } from "./transfer.js" */

const maxNamesInLine = 5;

/** @param {Result} result */
const remainingOf = ({ total, done, skipped, failed }) => total - done - skipped - failed;

/**
 * namesOf lists some of n items. All but the first few are folded away.
 * @param {string} label
 * @param {string[]} keys
 * @param {number} n
 */
function namesOf(label, keys, n) {
  if (keys.length === 0) return null;
  const first = [label, ": ", keys.slice(0, maxNamesInLine).map((key, i) => [i > 0 && ", ", named(key)])];
  if (n <= maxNamesInLine) return el("div", {}, first);

  const others = keys.slice(maxNamesInLine).map((key) => el("div", {}, named(key)));
  const unlisted = n > keys.length && `${count(n - keys.length)} more are not listed.`;
  return el("details", {}, el("summary", {}, first, ` (and ${count(n - maxNamesInLine)} more)`), others, unlisted);
}

/** @param {Result} result */
function summaryOf(result) {
  const { verb, state, total, done, skipped, failed, remark } = result;
  if (total === 0) return state === "complete" ? "There were no files." : remark;

  const others = { skipped, failed, remaining: state === "running" ? 0 : remainingOf(result) };
  const counts = Object.entries(others).flatMap(([name, n]) => (n > 0 ? `, ${count(n)} ${name}` : []));
  return `${count(done)} of ${count(total)} ${verb}${counts.join("")}. ${remark}`;
}

/**
 * fractionOf counts bytes, or else files.
 * @param {Transfer<any>} transfer
 */
function fractionOf({ result, bytes, totalBytes }) {
  const files = (result.done + result.skipped + result.failed) / result.total;
  return totalBytes > 0 ? bytes / totalBytes : files;
}

/** @param {Transfer<any>} transfer */
function amountOf(transfer) {
  const { totalBytes, started } = transfer;
  if (transfer.bytes === 0) return "";

  const seconds = ((totalBytes / transfer.bytes - 1) * (Date.now() - started)) / 1000;
  return `${bytes(transfer.bytes)} of ${bytes(totalBytes)}${seconds > 30 ? `, ${span(seconds)} left` : ""} · `;
}

/**
 * transferRow returns an element, and a function that updates it. The buttons are never replaced, so
 * that a click or the focus is not lost during an update.
 * @param {Result} result
 * @param {Record<"Cancel" | "Retry" | "Dismiss", () => void>} actions
 */
export function transferRow(result, actions) {
  /** @param {keyof typeof actions} name */
  const button = (name) => el("button", { class: "plain", onclick: actions[name] }, name);
  const cancel = button("Cancel");
  const retry = button("Retry");
  const dismiss = button("Dismiss");
  const summary = el("span", {});
  const bar = el("progress", { "aria-label": "Progress" });
  const status = el("div", { class: "dim small line" });
  const firstFailure = el("summary", {});
  const otherFailures = el("div", {});
  const failures = el("details", { class: "small" }, firstFailure, otherFailures);
  const onlyFailure = el("div", { class: "small" });
  const head = el(
    "div",
    { class: "item" },
    el("span", { class: "wrap" }, el("strong", {}, result.title), " ", summary),
    el("span", { class: "end" }, cancel, retry, dismiss),
  );
  const names = el("div", { class: "small" });
  const element = el("li", {}, head, bar, status, onlyFailure, failures, names);

  let namesDrawn = "";
  /** @param {Transfer<any>} [transfer] */
  const drawNames = (transfer) => {
    const stalled = transfer?.stalled;
    const { skippedKeys = [], remainingKeys = [] } = result; // a result from before an upgrade has neither
    const remaining = stalled ? transfer.remainingKeys() : remainingKeys;
    const state = [result.state, result.skipped, remaining.length, remainingOf(result)].join();
    if (state === namesDrawn) return;
    namesDrawn = state;

    const hasUnlisted = result.failed > result.failures.length || remainingOf(result) > remaining.length;
    replace(
      names,
      namesOf(stalled ? "Waiting" : "Remaining", remaining, remainingOf(result)),
      namesOf("Skipped", skippedKeys, result.skipped),
      result.state === "incomplete" &&
        transfer &&
        hasUnlisted &&
        copy(() => transfer.missingKeys().join("\n"), "Copy all missing names"),
    );
  };

  let failuresDrawn = -1;
  const drawFailures = () => {
    const [first, ...others] = result.failures.map(({ key, message }) => [named(key), ": ", message]);
    const unlisted = result.failed - result.failures.length;
    fill(onlyFailure, others.length === 0 && first);
    fill(firstFailure, others.length > 0 && [first, ` (and ${count(result.failed - 1)} more)`]);
    fill(
      otherFailures,
      others.map((line) => el("div", {}, line)),
      unlisted > 0 && `${count(unlisted)} more are not listed.`,
    );
    failures.hidden = others.length === 0;
    failuresDrawn = result.failed;
  };

  /** @param {Transfer<any>} [transfer] */
  const update = (transfer) => {
    const running = result.state === "running";
    const focused = [cancel, retry, dismiss].find((b) => b === document.activeElement);
    element.className = result.state;
    for (const part of [cancel, bar, status]) part.hidden = !running;
    retry.hidden = running || !transfer;
    dismiss.hidden = running;
    if (focused?.hidden) (running ? cancel : dismiss).focus();

    redraw(summary, summaryOf(result));
    summary.className = result.state === "incomplete" ? "bad" : "dim";
    if (failuresDrawn !== result.failed) drawFailures();
    drawNames(transfer);
    if (!running || !transfer) return;

    fill(status, amountOf(transfer), transfer.status);
    const fraction = fractionOf(transfer);
    if (fraction > 0) bar.value = fraction;
    else bar.removeAttribute("value");
  };
  return { element, update };
}

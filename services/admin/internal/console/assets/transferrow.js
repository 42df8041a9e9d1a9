// @ts-check
// One row in the list of transfers.
import { el, fill, redraw, bytes, count, span, named } from "./lib.js";

/** @import { Result, Transfer } from "./transfer.js" */

/** @param {Result} result */
function summaryOf({ verb, state, total, done, skipped, failed, remark }) {
  if (total === 0) return state === "complete" ? "There were no files." : remark;

  const others = { skipped, failed, remaining: state === "running" ? 0 : total - done - skipped - failed };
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
  const element = el("li", {}, head, bar, status, onlyFailure, failures);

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
    if (!running || !transfer) return;

    fill(status, amountOf(transfer), transfer.status);
    const fraction = fractionOf(transfer);
    if (fraction > 0) bar.value = fraction;
    else bar.removeAttribute("value");
  };
  return { element, update };
}

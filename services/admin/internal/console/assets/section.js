// @ts-check
// The cards and buttons of the pages about people.
import { el, attempt } from "./lib.js";

/**
 * section returns a card with a heading, and an optional control beside the heading.
 * @param {string} title
 * @param {unknown} control
 * @param {unknown[]} content
 */
export function section(title, control, ...content) {
  const heading = el("div", { class: "row" }, el("h2", {}, title), control && el("span", { class: "end" }, control));
  return el("section", { class: "card" }, heading, content);
}

/**
 * button returns a button that reports the failure of its action.
 * @param {string} text
 * @param {() => unknown} action
 * @param {Record<string, string>} [attributes]
 */
export const button = (text, action, attributes) =>
  el("button", { ...attributes, onclick: () => attempt(action) }, text);

/**
 * rowButton is a button in a table. Screen readers also get the subject of its row.
 * @param {string} text
 * @param {string} subject
 * @param {() => unknown} action
 */
export const rowButton = (text, subject, action) =>
  button(text, action, { class: "plain", "aria-label": `${text} ${subject}` });

/** @param {unknown[]} content */
export const remark = (...content) => el("p", { class: "dim wrap" }, content);

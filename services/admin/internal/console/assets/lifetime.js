// @ts-check
// The durations that are offered for keys and share links.
import { plural } from "./lib.js";

const minute = 60;
export const hour = 60 * minute;
export const day = 24 * hour;
export const week = 7 * day;

const usual = new Map([
  [hour, "an hour"],
  [day, "a day"],
  [week, "a week"],
  [30 * day, "30 days"],
  [90 * day, "90 days"],
  [365 * day, "a year"],
]);

/** @type {[number, string][]} */
const units = [
  [day, "day"],
  [hour, "hour"],
  [minute, "minute"],
];

/** @param {number} seconds */
export function durationText(seconds) {
  const [length, unit] = units.find(([length]) => seconds % length === 0) ?? [1, "second"];
  return usual.get(seconds) ?? plural(seconds / length, unit);
}

/**
 * durations returns the usual durations below a limit, and the limit rounded down to a whole unit.
 * @param {number} maxSeconds
 */
export function durations(maxSeconds) {
  const unit = units.find(([length]) => length <= maxSeconds);
  if (!unit) throw new Error("Your access is about to expire. Sign in again first.");

  const longest = maxSeconds - (maxSeconds % unit[0]);
  return [...usual.keys()].filter((seconds) => seconds < longest).concat(longest);
}

/** @param {string | number} time */
export const dateText = (time) => new Date(time).toLocaleString(undefined, { dateStyle: "medium", timeStyle: "short" });

import assert from "node:assert/strict";
import { test } from "node:test";
import { newestEntries } from "../assets/auditpages.js";

const week = 7 * 864e5;

/** reader lists ascending times as ListAuditEntries does, 256 at a time. */
const reader =
  (times) =>
  async ({ since, until, after = "-1" }) => {
    const inPeriod = (time) => time >= Date.parse(since) && (!until || time < Date.parse(until));
    const rest = times.filter((time) => inPeriod(time) && time > Number(after));
    const entries = rest.slice(0, 256);
    return { entries, next: rest.length > entries.length ? String(entries.at(-1)) : "" };
  };

for (const [name, count, apartMs, endsMsAgo] of [
  ["an empty log", 0, 1, 0],
  ["a short log", 20, 60000, 0],
  ["a steady log", 5000, 100000, 0],
  ["a burst two days ago", 3000, 2, 2 * 864e5],
  ["a server whose clock is ahead", 1000, 500, -60000],
]) {
  test(`pages list ${name} completely, newest first`, async () => {
    const now = Date.now();
    const times = Array.from({ length: count }, (_, i) => now - endsMsAgo - (count - i) * apartMs);
    let page = await newestEntries(reader(times), now - week);
    assert.equal(page.entries[0], times.at(-1));

    const all = [...page.entries];
    while (page.olderThan) {
      page = await newestEntries(reader(times), now - week, page.olderThan);
      all.push(...page.entries);
    }
    assert.deepEqual(all, times.toReversed());
  });
}

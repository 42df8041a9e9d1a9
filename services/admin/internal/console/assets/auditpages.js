// @ts-check
// Finds the newest entries of the audit log, which the Admin API lists oldest first.

const enough = 200;
const maxRequests = 40;
const shortestMs = 1000;

/**
 * newestEntries reads backwards in periods that fit into one response. It returns the entries newest
 * first, and the time before which more may follow.
 * @template T
 * @param {(parameters: Record<string, string>) => Promise<{ entries: T[], next?: string }>} read
 * @param {number} since
 * @param {number} [until] absent for the end of the log, whatever the server's clock says
 * @returns {Promise<{ entries: T[], olderThan?: number }>}
 */
export async function newestEntries(read, since, until) {
  /** @type {T[]} */
  let entries = [];
  let end = until ?? Date.now();
  let length = Math.max(end - since, shortestMs);
  for (let requests = 0; requests < maxRequests && entries.length < enough; requests++) {
    const start = Math.max(since, end - length);
    const period = { since: new Date(start).toISOString(), ...(until && { until: new Date(until).toISOString() }) };
    let page = await read(period);
    if (page.next && length > shortestMs) {
      length = Math.max(Math.floor(length / 8), shortestMs);
      continue;
    }

    let found = page.entries;
    while (page.next) {
      page = await read({ ...period, after: page.next });
      found = found.concat(page.entries);
    }
    entries = entries.concat([...found].reverse());
    if (start === since) return { entries };
    end = until = start;
    length *= 4;
  }
  return { entries, olderThan: end };
}

// The list of object versions that no replica can read.
import { el, fill, get, table, bytes, count } from './lib.js';
import { may } from './user.js';

const maxRows = 200;
const maxPages = 200;
// The search reads every version, so the card shows the first findings after this time.
const searchMillis = 5000;

function version(o) {
  if (o.uploadId) return 'unfinished upload';
  if (o.historyEntries) return `unknown (${count(o.historyEntries)} in the history)`;
  return `${o.versionId} (${o.isLatest ? 'current' : 'noncurrent'})`;
}

// lostObjects returns a card with the lost versions, or null if none is found.
async function lostObjects() {
  const found = new Map();
  const errors = [];
  let after = '';
  let pages = 0;
  const deadline = Date.now() + searchMillis;
  do {
    const page = await get('ListLostObjects', { after });
    for (const o of page.objects) found.set(JSON.stringify([o.bucket, o.key, o.versionId, o.uploadId]), o);
    errors.push(...(page.errors || []));
    after = page.next;
  } while (after && found.size < maxRows && ++pages < maxPages && (found.size === 0 || Date.now() < deadline));
  if (found.size === 0) return null;
  const rows = [...found.keys()].sort().map((id) => found.get(id)).map((o) => [o.bucket, o.key, version(o), bytes(o.size)]);
  return el('section', { class: 'card', 'aria-label': 'Lost objects' }, el('h2', {}, 'Lost objects'),
    el('p', {}, 'No replica can read these versions. Restore a backup, upload them again, or attach a disk that has them and run hangar recover. To give them up, run ', el('code', {}, 'hangar object lost --delete'), '.'),
    table([['Bucket', 'name'], ['Key', 'name'], ['Version', 'name'], ['Size', 'number']], rows),
    Boolean(after) && el('p', { class: 'warn' }, `These are the first ${count(found.size)}. `, el('code', {}, 'hangar object lost'), ' lists all.'),
    errors.map((e) => el('p', { class: 'warn' }, 'The list may be incomplete: ' + e)));
}

// lostPanel returns a place for the card, and a function that keeps it in step with the cluster's health.
export function lostPanel() {
  const place = el('div', {});
  let shown = '';
  const follow = async (health) => {
    const loss = (health.problems || []).filter((p) => p.name === 'lost-data').map((p) => p.message).join();
    if (loss === shown || !may('ListLostObjects')) return;
    shown = loss;
    try {
      fill(place, loss ? await lostObjects() : null);
    } catch (e) {
      shown = null; // try again at the next call
      fill(place, el('p', { class: 'bad' }, 'The lost objects cannot be listed: ' + e.message));
    }
  };
  return { place, follow };
}

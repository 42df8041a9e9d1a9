// Point-in-time restore: previews the rewind of a bucket, asks, and runs it page by page.
import { el, fill, post, count, plural, form, confirm, dialog, named } from './lib.js';
import { dateTime } from './versions.js';

const maxNames = 10;

// allPages sums up the outcomes of all pages. Closing the dialog that shows the status stops it.
async function allPages(request, status) {
  const groups = new Map();
  let page = { started: request.started };
  let seen = 0;
  do {
    if (!status.isConnected) throw new Error('The rewind was stopped. It is safe to repeat.');
    fill(status, `${request.dryRun ? 'Counting' : 'Rewinding'}: ${plural(seen, 'file')}. Keep this page open.`);
    page = await post('RewindBucket', { ...request, started: page.started, after: page.next }).finally(() => fill(status));
    for (const g of page.outcomes || []) {
      const sum = groups.get(g.reason) || { count: 0, items: [] };
      groups.set(g.reason, { ...g, count: sum.count + g.count, items: sum.items.concat(g.items || []).slice(0, maxNames) });
      seen += g.count;
    }
  } while (page.next);
  return { ...page, outcomes: [...groups.values()] };
}

const summary = ({ outcomes, incompleteBefore }) => [
  outcomes.length === 0 && 'No files.',
  ...outcomes.map((g) => [el('span', { class: g.status === 'failed' && 'bad' }, `${plural(g.count, 'file')} ${g.reason}`),
    g.items.map((i) => el('div', { class: 'small' }, named(i.name), i.detail && ': ' + i.detail)),
    g.items.length > 0 && g.count > g.items.length && `and ${count(g.count - g.items.length)} more`]),
  incompleteBefore && el('span', { class: 'warn' }, `The history is incomplete before ${dateTime(incompleteBefore)}: files that were overwritten or deleted earlier may be missing.`),
].filter(Boolean);

export async function rewind(bucketId, name, folder, again) {
  const status = el('p', { class: 'dim', role: 'status' });
  let started; // kept for a second attempt, which must not rewind the writes since the first
  const result = await form(`Rewind ${name}`, [
    ['to', 'Restore the files as they were at', { type: 'datetime-local', step: 1, required: true }, 'In the time zone of this browser.'],
    ['prefix', 'Only names that begin with', { value: folder, spellcheck: 'false' }, 'Empty for the whole bucket.'],
  ], 'Preview', async ({ to, prefix }) => {
    const request = { bucketId, to: new Date(to).toISOString(), prefix };
    const preview = await allPages({ ...request, started, dryRun: true }, status);
    if (!await confirm(`Rewind to ${dateTime(to)}?`, [...summary(preview), 'No version is removed, so you can undo this.'], 'Rewind', true)) return false;
    ({ started } = preview);
    return allPages({ ...request, started }, status);
  }, status);
  if (result) {
    await dialog('Result of the rewind', (close) => [el('ul', {}, summary(result).map((line) => el('li', {}, line))),
      el('p', {}, `To undo it, rewind to ${dateTime(result.started)}.`), el('div', { class: 'row' }, el('button', { class: 'first', onclick: () => close() }, 'Done'))]);
  }
  if (started) again();
}

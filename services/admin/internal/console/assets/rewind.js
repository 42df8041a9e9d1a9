// Point-in-time restore: previews the rewind of a bucket, asks, and runs it page by page.
import { el, fill, get, post, query, bytes, count, plural, form, confirm, dialog, named, table, attempt } from './lib.js';
import { may } from './user.js';
import { dateTime } from './text.js';
import { panel } from './view.js';

const maxNames = 10;

// allPages sums up the outcomes of all pages. Closing the dialog that shows the status stops it.
async function allPages(request, status) {
  const groups = new Map();
  let page = { started: request.started };
  let seen = 0;
  const totals = { addedVersions: 0, addedBytes: 0, recentWrites: 0 };
  do {
    if (!status.isConnected) throw new Error('The rewind was stopped. It is safe to repeat.');
    fill(status, `${request.dryRun ? 'Counting' : 'Rewinding'}: ${plural(seen, 'file')}. Keep this page open.`);
    page = await (request.dryRun ? query : post)('RewindBucket', { ...request, started: page.started, after: page.next }).finally(() => fill(status));
    if (page.noMatch && request.prefix) throw new Error('No file name begins with that text.');
    for (const name of Object.keys(totals)) totals[name] += page[name] || 0;
    for (const g of page.outcomes || []) {
      const sum = groups.get(g.reason) || { count: 0, items: [] };
      groups.set(g.reason, { ...g, count: sum.count + g.count, items: sum.items.concat(g.items || []).slice(0, maxNames) });
      seen += g.count;
    }
  } while (page.next);
  return { ...page, ...totals, outcomes: [...groups.values()] };
}

const summary = ({ outcomes, incompleteBefore }) => [
  outcomes.length === 0 && 'No files.',
  ...outcomes.map((g) => [el('span', { class: g.status === 'failed' && 'bad' }, `${plural(g.count, 'file')} ${g.reason}`),
    g.items.map((i) => el('div', { class: 'small' }, named(i.name), i.detail && ': ' + i.detail)),
    g.items.length > 0 && g.count > g.items.length && el('div', { class: 'small' }, `and ${count(g.count - g.items.length)} more`)]),
  incompleteBefore && el('span', { class: 'warn' }, `The history is incomplete before ${dateTime(incompleteBefore)}: files that were overwritten or deleted earlier may be missing.`),
].filter(Boolean);

const previewLines = (preview) => [
  ...summary(preview),
  preview.addedVersions > 0 && `${plural(preview.addedVersions, 'new version')} with ${bytes(preview.addedBytes)} will count towards quotas.`,
  preview.recentWrites > 0 && el('span', { class: 'warn' }, `Clients may still be writing: ${plural(preview.recentWrites, 'file')} changed in the last minute. Stop them first.`,
    preview.activeKeys && [' Active keys: ', named(preview.activeKeys.join(', '))]),
  'No version is removed, so you can undo this.',
];

const showResult = (result) => dialog('Result of the rewind', (close) => [
  el('ul', {}, summary(result).map((line) => el('li', {}, line))),
  el('p', {}, result.job ? `The settings page of the bucket lists this rewind as ${result.job}, and can undo it.` : `To undo it, rewind to ${dateTime(Date.parse(result.started) - 1000)}. That also takes back all other writes after that time.`),
  el('div', { class: 'row' }, el('button', { class: 'first', onclick: () => close() }, 'Done'))]);

// rewinds returns a view that lists, resumes and undoes the recorded rewinds. It is empty without any.
export function rewinds(bucketId) {
  if (!may('ListRewinds')) return null;

  const status = el('p', { class: 'dim', 'aria-live': 'polite' });
  const run = async (action, id) => {
    const request = { bucketId, [action.toLowerCase()]: id };
    const preview = await allPages({ ...request, dryRun: true }, status);
    if (!await confirm(`${action} the rewind ${id}?`, previewLines(preview), action, true)) return;
    await showResult(await allPages({ ...request, started: preview.started }, status));
  };
  const button = (action, job) => may('RewindBucket') && el('button', { class: 'plain', onclick: () => attempt(() => run(action, job.id)) }, action);
  const row = (job) => [job.id, [job.undoes ? `before ${job.undoes}` : dateTime(job.to), job.prefix && [' in ', named(job.prefix)]],
    `${job.state}, ${plural(job.changed, 'file')}`, [job.state !== 'complete' && button('Resume', job), button('Undo', job)]];
  return panel(() => get('ListRewinds', { bucketId }),
    (jobs) => jobs?.length > 0 && el('section', { class: 'card' }, el('h2', {}, 'Rewinds'), table([['ID'], ['To', 'name'], ['State'], ['']], jobs.map(row), '', 'stacked'), status));
}

// endOfSecond returns the last millisecond of a second, and waits if that is the present second.
async function endOfSecond(time) {
  const end = new Date(Date.parse(time) + 999);
  const left = end - Date.now();
  if (left >= 0 && left < 1000) await new Promise((resume) => { setTimeout(resume, left + 1); });
  return end;
}

export async function rewind(bucketId, name, folder, again) {
  const status = el('p', { class: 'dim', 'aria-live': 'polite' });
  let started; // kept for a second attempt, which must not rewind the writes since the first
  const result = await form(`Rewind ${name}`, [
    ['to', 'Restore the files as they were at', { type: 'datetime-local', step: 1, required: true }, 'In the time zone of this browser. Versions that are listed with this second are included.'],
    ['prefix', 'Only names that begin with', { value: folder, spellcheck: 'false' }, 'Empty for the whole bucket.'],
  ], 'Preview', async ({ to, prefix }) => {
    const request = { bucketId, to: (await endOfSecond(to)).toISOString(), prefix };
    const preview = await allPages({ ...request, started, dryRun: true }, status);
    if (!await confirm(`Rewind to ${dateTime(to)}?`, previewLines(preview), 'Rewind', true)) return false;
    ({ started } = preview);
    return allPages({ ...request, started }, status);
  }, status);
  if (result) await showResult(result);
  if (started) again?.();
}

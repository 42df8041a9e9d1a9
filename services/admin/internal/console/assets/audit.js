// The audit log: changes to the cluster, and the S3 requests that gateways record.
import { el, fill, get, table, dialog, attempt } from './lib.js';
import { refresh, view } from './view.js';
import { newestEntries } from './auditpages.js';
import { may } from './user.js';

const hour = 36e5;
const spans = [['Last hour', hour], ['Last 24 hours', 24 * hour], ['Last 7 days', 7 * 24 * hour], ['Last 30 days', 30 * 24 * hour], ['Last 365 days', 365 * 24 * hour]];
const intervalMs = 15000;

export default async function audit(place) {
  const list = el('div', { class: 'card' });
  const log = el('select', {}, el('option', { value: 'changes' }, 'Changes'), el('option', { value: 'requests' }, 'S3 requests'));
  const span = el('select', {}, spans.map(([title, length], i) => el('option', { value: length, selected: i === 2 }, title)));
  const [who, bucket, operation] = [0, 1, 2].map(() => el('input', { spellcheck: 'false', autocapitalize: 'off' }));
  const asked = () => ({ span: Number(span.value), query: { log: log.value, who: who.value.trim(), bucket: bucket.value.trim(), operation: operation.value.trim() } });
  let filter = asked();
  const load = async () => {
    const { query, span: length, until } = filter;
    const read = (more) => get('ListAuditEntries', { ...query, ...more });
    const [found, names] = await Promise.all([newestEntries(read, Date.now() - length, until), subjectNames()]);
    return { query, until, names, ...found };
  };
  const search = (next) => { filter = next; refresh(); };
  const turnTo = (until, text) => el('button', { onclick: () => search({ ...filter, until }) }, text);
  const render = ({ query, until, names, entries, olderThan }) => [until && el('p', {}, `Entries before ${new Date(until).toLocaleString()}. `, turnTo(undefined, 'Show the newest')),
    table([['Time'], ['Identity', 'name'], ['Operation'], ['Resource', 'name'], ['']], entries.map((e) => row(e, names)),
      query.log === 'requests' ? 'No entries. Gateways record the requests of access keys only with HANGAR_AUDIT_REQUESTS.' : 'No entries.', 'stacked'),
    olderThan && el('div', { class: 'row pages' }, turnTo(olderThan, 'Show older'))];
  fill(place, el('div', { class: 'head' }, el('h1', {}, 'Audit log'), may('ListDenials') && el('button', { class: 'end', onclick: denials }, 'Denied requests')),
    el('form', { class: 'card fields search', onsubmit: (e) => { e.preventDefault(); search(asked()); } },
      [['Log', log], ['Time', span], ['Key, token or address', who], ['Bucket', bucket], ['Operation', operation]].map(([title, field]) => el('label', {}, title, field)), el('button', { class: 'first' }, 'Search')), list);
  await view(list, load, render, intervalMs);
}

// denials shows why recent requests were denied. The request record has them even if requests are not audited.
const denials = () => dialog('Denied requests', (close) => {
  const [list, id] = [el('div', {}), el('input', { spellcheck: 'false' })];
  const search = () => attempt(async () => {
    const { entries, warnings = [] } = await get('ListDenials', { requestId: id.value });
    fill(list, warnings.map((w) => el('p', { class: 'warn' }, w)), table([['Time'], ['Identity', 'name'], ['Operation'], ['Resource', 'name'], ['Reason', 'name']],
      entries.reverse().map((e) => [...row(e).slice(0, 4), e.reason]), 'The request record has no such denial.', 'stacked'));
  });
  search();
  return [el('form', { class: 'fields search', onsubmit: (e) => { e.preventDefault(); search(); } }, el('label', {}, 'Request id', id), el('button', { class: 'first' }, 'Search')),
    list, el('div', { class: 'row' }, el('button', { onclick: () => close() }, 'Close'))];
}, true);

// subjectNames returns the names of access keys and admin tokens, by the name of their record.
async function subjectNames() {
  const lists = await Promise.all([['key', 'ListKeys'], ['token', 'ListAdminTokens']].map(async ([kind, operation]) =>
    may(operation) ? (await get(operation)).map((subject) => [`${kind}.${subject.id}`, subject.name]) : []));
  return Object.fromEntries(lists.flat());
}

// subjects lists the records that an entry has changed, and the key that it was about. A deleted key or
// token has its name in the entry.
function subjects({ changes = [], input, bucket }, names) {
  const keyId = input?.body?.accessKeyId;
  const records = new Set([...changes.map((c) => c.record), ...keyId ? ['key.' + keyId] : []]);
  return [...records].flatMap((record) => {
    const [, kind, id] = record.match(/^(key|token)\.(.*)/) ?? [];
    if (!kind) return bucket ? [] : record;
    const renamed = changes.find((c) => c.record === record && c.field === 'name');
    const name = renamed?.after || renamed?.before || names[record];
    return name ? `${kind} ${name} (${id})` : `${kind} ${id}`;
  });
}

function row(e, names = {}) {
  const objects = e.objects || [];
  const about = e.lost ? `${e.lost} entries were lost`
    : [e.bucket && e.bucket + (objects.length === 1 ? '/' + objects[0].key : objects.length ? `, ${objects.length} objects` : ''), ...subjects(e, names)].filter(Boolean).join(', ');
  return [new Date(e.time).toLocaleString(), [e.subject && [el('span', { title: e.subject }, e.person || e.subject), ' as '], e.name || e.key || e.token || 'anonymous', e.address && el('span', { class: 'dim' }, ' ' + e.address)],
    [e.operation, e.error && [' ', el('span', { class: 'tag bad' }, e.error)]], about, el('button', { class: 'plain', 'aria-label': 'Details of ' + e.operation, onclick: () => details(e) }, 'Details')];
}

const value = (v) => v === undefined ? 'none' : JSON.stringify(v);

const details = ({ changes, ...rest }) => dialog(rest.operation, (close) => [
  changes && table([['Setting', 'name'], ['Before', 'name'], ['After', 'name']], changes.map((c) => [c.record + ' ' + c.field, value(c.before), value(c.after)]), 'No setting changed.', 'stacked'),
  el('pre', { tabindex: 0 }, JSON.stringify(rest, null, 2)), el('div', { class: 'row' }, el('button', { class: 'first', onclick: () => close() }, 'Close'))], true);

// The audit log: changes to the cluster, and the S3 requests that gateways record.
import { el, fill, get, table, dialog, attempt } from './lib.js';
import { refresh, view } from './view.js';
import { may } from './user.js';

const hour = 36e5;
const spans = [['Last hour', hour], ['Last 24 hours', 24 * hour], ['Last 7 days', 7 * 24 * hour], ['Last 30 days', 30 * 24 * hour], ['Last 365 days', 365 * 24 * hour]];
const enough = 500; // entries, and pages, until somebody asks for more
const pagesAtOnce = 20;
const intervalMs = 15000;

export default async function audit(place) {
  const list = el('div', { class: 'card' });
  const log = el('select', {}, el('option', { value: 'changes' }, 'Changes'), el('option', { value: 'requests' }, 'S3 requests'));
  const span = el('select', {}, spans.map(([title, length], i) => el('option', { value: length, selected: i === 2 }, title)));
  const [who, bucket, operation] = [0, 1, 2].map(() => el('input', { spellcheck: 'false', autocapitalize: 'off' }));
  const asked = () => ({ log: log.value, since: new Date(Date.now() - span.value).toISOString(), who: who.value.trim(), bucket: bucket.value.trim(), operation: operation.value.trim(), after: '' });
  let filter = asked();
  const load = async () => {
    const query = filter;
    let entries = [];
    let next = query.after;
    for (let pages = 0; pages === 0 || next && entries.length < enough && pages < pagesAtOnce; pages++) {
      const page = await get('ListAuditEntries', { ...query, after: next });
      [entries, next] = [entries.concat(page.entries), page.next];
    }
    return { query, entries, next };
  };
  const search = (query) => { filter = query; refresh(); };
  const render = ({ query, entries, next }) => [next && el('p', {}, 'Newer entries follow these. ', el('button', { onclick: () => search({ ...query, after: next }) }, 'Show newer')),
    table([['Time'], ['Identity', 'name'], ['Operation'], ['Resource', 'name'], ['']], entries.toReversed().map(row),
      query.log === 'requests' ? 'No entries. Gateways record the requests of access keys only with HANGAR_AUDIT_REQUESTS.' : 'No entries.', 'stacked')];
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

function row(e) {
  const objects = e.objects || [];
  const about = e.lost ? `${e.lost} entries were lost`
    : e.bucket ? e.bucket + (objects.length === 1 ? '/' + objects[0].key : objects.length ? `, ${objects.length} objects` : '') : [...new Set((e.changes || []).map((c) => c.record))].join(', ');
  return [new Date(e.time).toLocaleString(), [e.subject && [el('span', { title: e.subject }, e.person || e.subject), ' as '], e.name || e.key || e.token || 'anonymous', e.address && el('span', { class: 'dim' }, ' ' + e.address)],
    [e.operation, e.error && [' ', el('span', { class: 'tag bad' }, e.error)]], about, el('button', { class: 'plain', 'aria-label': 'Details of ' + e.operation, onclick: () => details(e) }, 'Details')];
}

const value = (v) => v === undefined ? 'none' : JSON.stringify(v);

const details = ({ changes, ...rest }) => dialog(rest.operation, (close) => [
  changes && table([['Setting', 'name'], ['Before', 'name'], ['After', 'name']], changes.map((c) => [c.record + ' ' + c.field, value(c.before), value(c.after)]), 'No setting changed.', 'stacked'),
  el('pre', { tabindex: 0 }, JSON.stringify(rest, null, 2)), el('div', { class: 'row' }, el('button', { class: 'first', onclick: () => close() }, 'Close'))], true);

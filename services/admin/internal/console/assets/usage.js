// How much each bucket and key was used, and when.
import { el, fill, get, bytes, count, table } from './lib.js';
import { refresh, view } from './view.js';
import { bar } from './chart.js';
import { label } from './keys.js';

const hour = 36e5;
const spans = [['Last 24 hours', 24 * hour, 'hour'], ['Last 7 days', 7 * 24 * hour, 'day'], ['Last 30 days', 30 * 24 * hour, 'day'], ['Last 365 days', 365 * 24 * hour, 'day']];
const most = 100; // rows of buckets and of keys
const intervalMs = 60000;
const keyOf = (row) => ({ id: row.accessKeyId, name: row.keyName });

export default async function usage(place) {
  const report = el('div', {});
  const span = el('select', { onchange: () => refresh() }, spans.map(([title], i) => el('option', { value: i, selected: i === 2 }, title)));
  let only = { filter: {}, name: '' }; // a bucket or a key, as GetUsage takes it
  const narrow = (filter, name) => { only = { filter, name }; refresh(); };
  const choice = (name, filter) => Object.values(filter)[0] ? el('button', { class: 'plain', onclick: () => narrow(filter, name) }, name) : name;
  const load = async () => {
    const [, length, step] = spans[span.value];
    const { filter, name } = only;
    const answers = await Promise.all(['bucket', 'key', step].map((by) => get('GetUsage', { by, since: new Date(Date.now() - length).toISOString(), ...filter })));
    return { name, step, rows: answers.map((a) => a.rows) };
  };
  const render = ({ name, step, rows: [buckets, keys, times] }) => {
    const allKeys = keys.map(keyOf);
    return [name && el('p', {}, 'Only ', el('b', {}, name), ' ', el('button', { class: 'plain', onclick: () => narrow({}, '') }, 'Show all')),
      section('By bucket', 'Bucket', buckets.slice(0, most), (r) => choice(r.bucket || r.bucketId?.slice(0, 16) || 'no bucket', { bucket: r.bucketId })),
      section('By key', 'Key', keys.slice(0, most), (r) => choice(label(keyOf(r), allKeys) || 'anonymous', { key: r.accessKeyId })),
      section('By ' + step, step === 'day' ? 'Day (UTC)' : 'Hour (UTC)', [...times].reverse(), (r) => r.start.slice(0, step === 'day' ? 10 : 16).replace('T', ' '))];
  };
  fill(place, el('div', { class: 'head' }, el('h1', {}, 'Usage'), el('label', { class: 'end' }, el('span', { class: 'hide' }, 'Time'), span)),
    el('p', { class: 'dim' }, 'Writes appear within a minute; small numbers of reads may take longer. hangar usage lists all rows.'), report);
  await view(report, load, render, intervalMs);
}

function section(title, head, rows, name) {
  const top = Math.max(1, ...rows.map((r) => r.requests));
  const stores = rows.some((r) => r.storedBytes !== undefined);
  return el('section', { class: 'card' }, el('h2', {}, title),
    table([[head, 'name'], ['Requests', 'number'], ['Share', 'optional'], ['Failed', 'number optional'], ['In', 'number'], ['Out', 'number'], ...(stores ? [['Stored', 'number']] : [])],
      rows.map((r) => [name(r), count(r.requests), bar('', r.requests / top), count(r.failed), bytes(r.bytesIn), bytes(r.bytesOut), ...(stores ? [bytes(r.storedBytes)] : [])]), 'No usage in this period.', 'stacked'));
}

// Lists that may be long: searched, sorted, and shown a page at a time. What costs something
// to know of a row is asked for as it is shown.
import { el, fill, replace, count, table, attempt, get, own, s3, xml, textOf } from './lib.js';
import { link } from './route.js';
import { inScope, may, me } from './user.js';

// The scope of an admin token gives access to files by these names. Gateways enforce it.
export const mayReadFiles = () => me.kind === 'key' || inScope('ReadObjects') || inScope('GetKeyInfo');

// ownBuckets lists the buckets of an access key. S3 omits those in which a policy grants only a
// folder, and refuses the listing if there are no others.
export async function ownBuckets() {
  const doc = await s3({ method: 'GET', bucket: '' }).then(xml, async (e) => {
    if (e.code !== 'AccessDenied') throw e;
    await own('me'); // fails if the session has ended
    return null;
  });

  const listed = [...doc?.querySelectorAll('Bucket') ?? []].map((b) => ({ name: textOf(b, 'Name'), created: textOf(b, 'CreationDate') }));
  return listed.concat(Object.keys(me.folders ?? {}).filter((name) => !listed.some((b) => b.name === name)).map((name) => ({ name, created: '' })));
}

// bucketNames lists the buckets by the names that S3 requests of this session can use.
export const bucketNames = async () => me.kind === 'key' ? (await ownBuckets()).map((b) => b.name) : (await get('ListBuckets')).map((b) => b.globalAliases[0] || b.id);

// bucketPage is where the name of a bucket leads: to its files, or to its settings for a token without file access.
export const bucketPage = (id) => mayReadFiles() ? link('buckets', id, 'files') : link('buckets', id);

const atOnce = 50; // rows whose details one request asks for
const { compare } = new Intl.Collator('en', { numeric: true });
const remembered = {}; // by what is listed: whoever comes back finds the list as it was

// details caches the answers of ListBucketsInfo or ListKeysInfo for the rows of a list. The load of
// the list's view calls reload, which asks again for the rows on show.
export function details(operation, idOf) {
  const infos = new Map();
  let current = new Set(); // the ids that were loaded since the last reload
  let shown = [];
  const load = async (ids) => {
    const answers = ids.length > 0 && may(operation) ? await get(operation, { ids: ids.join(), access: true }) : [];
    for (const info of answers) infos.set(idOf(info), info);
    for (const id of ids) current.add(id);
    return answers;
  };
  return {
    get: (id) => infos.get(id),
    learn(rows, onShow) { // older answers suffice for the order of the other rows
      const ids = rows.map((r) => r.id);
      if (onShow) shown = ids;
      return load(ids.filter((id) => !(onShow ? current : infos).has(id)));
    },
    reload(rows) {
      const existing = new Set(rows.map((r) => r.id));
      current = new Set();
      return load(shown.filter((id) => existing.has(id)));
    },
  };
}

// browse shows rows. Each column is { title, class, cell, by }: by is what its order follows,
// and learns says that this has to be asked for first. found is what a search looks at, and
// learn asks for details of some rows at once.
export function browse(name, rows, { columns, found, learn = () => Promise.resolve([]), none, first, pageSize = atOnce }) {
  const state = remembered[`${me.kind} ${me.name} ${name}`] ??= { search: '', at: 0, column: first, down: false };
  const view = el('div', {});
  const progress = el('span', { class: 'dim small', 'aria-live': 'polite' });
  let turn = 0;

  const learnAll = async (some, mine) => {
    for (let i = 0; i < some.length && mine === turn; i += atOnce) {
      if (some.length > atOnce) fill(progress, `Counting ${count(i)} of ${count(some.length)}…`);
      await learn(some.slice(i, i + atOnce));
    }
  };

  const head = (c, i) => c.by ? [el('button', { class: 'plain', onclick: () => {
    state.down = state.column === i ? !state.down : Boolean(c.learns); // the largest first
    state.column = i;
    state.at = 0;
    attempt(draw);
  } }, c.title, state.column === i && el('span', { 'aria-hidden': 'true' }, state.down ? ' ↓' : ' ↑')), c.class, state.column === i && (state.down ? 'descending' : 'ascending')] : [c.title, c.class];

  const show = (some, fit) => {
    const from = state.at;
    const turnTo = (at, text) => el('button', { disabled: at < 0 || at >= fit.length, onclick: () => { state.at = at; attempt(draw); } }, text);
    replace(view, table(columns.map(head), some.map((r) => columns.map((c) => c.cell(r))), none),
      fit.length > pageSize && el('div', { class: 'row pages' }, turnTo(from - pageSize, 'Previous'), el('span', { class: 'dim small' }, `${count(from + 1)} to ${count(from + some.length)} of ${count(fit.length)}`), turnTo(from + pageSize, 'Next')));
  };

  async function draw() {
    const mine = ++turn;
    const part = state.search.toLowerCase();
    const fit = rows.filter((r) => found(r).some((text) => text.toLowerCase().includes(part)));
    if (!columns[state.column]?.by) state.column = first; // the scope of a token may have changed
    const { by, learns } = columns[state.column];
    const unordered = learns && fit.some((r) => by(r) === undefined);
    if (unordered && !view.childElementCount) show(fit.slice(0, pageSize), fit); // until the order is known
    if (unordered) await learnAll(fit, mine);
    if (mine !== turn) return;
    fill(progress, `${count(fit.length)} of ${count(rows.length)}`);
    const order = fit.map((r) => [by(r) ?? 0, r]).sort(([a], [b]) => (typeof a === 'string' ? compare(a, b) : a - b) * (state.down ? -1 : 1)).map(([, r]) => r);
    if (state.at >= fit.length) state.at = 0;
    const some = order.slice(state.at, state.at + pageSize);
    show(some, fit);
    const learned = await learn(some, true);
    if (learned.length > 0 && mine === turn) show(some, fit);
  }

  attempt(draw);
  return [(rows.length > Math.min(8, pageSize) || state.search) && el('div', { class: 'tools' }, el('input', { type: 'search', placeholder: 'Search', 'aria-label': 'Search ' + name, value: state.search, oninput: (e) => { state.search = e.target.value.trim(); state.at = 0; attempt(draw); } }), progress), view];
}

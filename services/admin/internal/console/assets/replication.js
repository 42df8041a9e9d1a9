// Replication of a bucket: its targets, how far each is behind, and what cannot be copied.
import { el, post, bytes, ago, span, plural, form, confirm, attempt, table, named, note } from './lib.js';
import { tagLines } from './text.js';
import { may } from './user.js';

const tones = { blocked: 'tag bad', incomplete: 'tag warn', ahead: 'tag warn', standby: 'tag warn', off: 'tag warn' };
const keeps = {
  replicas: 'keeps every version, under the same id', history: 'keeps versions, under ids of its own',
  latest: 'has no versioning: overwriting an object here also overwrites its copy',
};

const behind = (s) => !s.waiting ? '–' : `${s.estimated ? 'about ' : ''}${plural(s.waiting, 'change')}, ${bytes(s.behindBytes)}, ${s.behindSeconds < 60 ? 'less than a minute' : span(s.behindSeconds)}`;

const selection = (rule) => [rule.prefix && `prefix ${rule.prefix}`, ...tagLines(rule.tags).map((t) => 'tag ' + t), rule.onlyNew && 'only new'].filter(Boolean).join(', ') || 'all';

// details are the sentences about one target.
function details(s) {
  const c = s.comparing;
  return el('div', {},
    s.mode && el('p', { class: 'dim small' }, named(s.target.name), ` ${keeps[s.mode]}.`, s.mutual && ' The target replicates back.', s.target.opened && ` Encrypted objects are decrypted for the target, which ${s.target.acceptPlaintext ? 'may store them in plaintext' : 'has to encrypt them again'}.`),
    ...(s.limitations ?? []).map((text) => el('p', { class: 'warn' }, named(s.target.name), `: ${text}.`)),
    s.problem && el('p', { class: 'warn' }, 'Cannot replicate to ', named(s.target.name), ` (first seen ${ago(s.problemSince)}): ${s.problem}`),
    c && s.state !== 'off' && el('p', {}, `${s.compared ? 'Comparing' : 'First copy'}: ${plural(c.versions, 'version')} done, at most ${bytes(s.uncomparedBytes)} to go.`),
    s.ahead > 0 && el('p', { class: 'warn' }, named(s.target.name), ' has newer data than this bucket. Fetch copies it back.'),
    s.refused > 0 && el('p', { class: 'warn' }, `${plural(s.refused, 'change')} cannot be copied to `, named(s.target.name), '.'),
    s.refused > 0 && table([['Object', 'name'], ['Why', 'name']], s.refusals.slice(0, 10).map((r) => [r.key, r.reason])));
}

async function add(bucketId) {
  const set = await form('Replicate to another store', [
    ['url', 'Bucket of the other store', { required: true, placeholder: 'https://s3.example.org/photos', spellcheck: 'false' }, 'The bucket has to exist. With versioning on both sides, old versions are copied too.'],
    ['key', 'Access key of the other store', { required: true, spellcheck: 'false', autocomplete: 'off' }],
    ['secret', 'Secret key', { required: true, type: 'password', autocomplete: 'off' }],
    ['prefix', 'Only keys that begin with', { spellcheck: 'false' }, 'Empty for the whole bucket.'],
    ['mbit', 'Limit in Mbit/s', { type: 'number', min: 0.1, step: 'any' }, 'Empty for no limit.'],
    ['deletes', 'Replicate permanent deletions of versions', { type: 'checkbox' }, 'Otherwise the target keeps every version.'],
    ['plaintext', 'Allow plaintext copies of encrypted objects', { type: 'checkbox' }, 'Otherwise the target has to encrypt them too.'],
  ], 'Replicate', (v) => {
    const limit = v.mbit ? { send: { bitsPerSecond: Math.round(v.mbit * 1e6) } } : undefined;
    return post('SetReplicationTarget', { url: v.url.trim(), accessKeyId: v.key.trim(), secretAccessKey: v.secret, limit, acceptPlaintext: v.plaintext || undefined, rule: { prefix: v.prefix, deleteMarkers: true, deletes: v.deletes } }, { bucketId });
  });
  if (set) note(['Replication has begun', ...set.limitations ?? []].join('. ') + '.', !!set.limitations);
}

async function remove(bucketId, t) {
  if (await confirm('End the replication?', [['Changes are no longer copied to ', named(t.url), '.'], 'Existing copies are kept.'], 'End', true)) {
    await attempt(() => post('RemoveReplicationTarget', { name: t.name }, { bucketId }), ['Replication to ', named(t.name), ' ended.']);
  }
}

// replication is the card of a bucket's page.
export function replication(bucketId, { targets, failure }) {
  const button = (text, label, onclick) => el('button', { class: 'plain', 'aria-label': label, onclick }, text);
  const row = ({ target: t, ...s }) => [t.url, t.rules?.map(selection).join('; ') || 'none', el('span', { class: tones[s.state] || 'tag' }, s.state), behind(s), plural(s.copiedVersions ?? 0, 'version'), ago(s.compared?.ended), [
    may('CompareReplicationTarget') && button('Compare', 'Compare ' + t.name, () => attempt(() => post('CompareReplicationTarget', { name: t.name }, { bucketId }), 'The comparison has begun.')),
    s.ahead > 0 && may('CompareReplicationTarget') && button('Fetch', 'Fetch from ' + t.name, () => attempt(() => post('CompareReplicationTarget', { name: t.name, resolve: 'fetch' }, { bucketId }), 'Fetching has begun.')),
    may('RemoveReplicationTarget') && button('End', 'End replication to ' + t.name, () => remove(bucketId, t))]];
  return el('section', { class: 'card' }, el('h2', {}, 'Replication'), failure ? el('p', { class: 'warn' }, failure) : [
    table([['Target', 'name'], ['Objects', 'name narrow'], ['State'], ['Behind'], ['Copied'], ['Compared'], ['']], targets.map(row), 'The bucket is not copied to another store.', 'stacked'), targets.map(details),
    may('SetReplicationTarget') && el('div', { class: 'row' }, el('button', { onclick: () => add(bucketId) }, 'Replicate to another store'))]);
}

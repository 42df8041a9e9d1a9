// Encryption at rest: the state of the cluster, and the default of a bucket.
import { el, get, post, bytes, count, plural, ago, form, table, note, named } from './lib.js';
import { view } from './view.js';
import { may } from './user.js';
import { icon } from './chart.js';

const command = (text) => el('code', {}, text);

// summary returns the tone, the headline and the details of a GetSealStatus response.
function summary(s) {
  const problems = [s.obstacle, s.lacking?.length > 0 && `Without the root key: ${s.lacking.join(', ')}.`,
    s.refused?.length > 0 && [`${plural(s.refused.length, 'record')} of the control state ignored: see `, command('hangar seal status'), '.']].filter(Boolean);
  if (!s.keyring && s.keys.length === 0) {
    return ['warn', 'Encryption at rest is off', [...problems, ['To turn it on, create a root key with ', command('hangar seal key new seal.key'), ' and set HANGAR_SEAL_KEY_FILE on every server, gateway and admin process. Keep a copy of the key: without it, no object can be read.']]];
  }
  if (!s.keyring) return ['warn', 'Encryption at rest is not fully set up', problems];
  if (problems.length > 0 || s.keys.some((k) => k.missing)) return ['bad', 'Encryption at rest needs attention', problems];
  if (!s.oldData.finished || !s.secretsSealed) return ['warn', 'New objects are encrypted; existing data may still be in plaintext', []];
  return ['good', 'All objects and secrets are encrypted at rest', []];
}

function existingData({ oldData: d, secretsSealed }) {
  const state = d.finished ? 'encrypted' : d.paused ? 'paused' : d.waiting ? `${count(d.left)} left in plaintext, waiting for the next pass` : `being encrypted: ${count(d.bucketsDone)} of ${plural(d.buckets, 'bucket')}, ${bytes(d.bytes)}`;
  return el('section', { class: 'card' }, el('h2', {}, 'Existing data'),
    el('dl', { class: 'facts' }, el('dt', {}, 'Objects'), el('dd', {}, state), el('dt', {}, 'Secret keys'), el('dd', {}, secretsSealed ? 'encrypted' : 'not all encrypted yet')), d.problem && el('p', { class: 'warn' }, d.problem));
}

const keyState = (k) => k.missing ? el('span', { class: 'tag bad' }, 'missing') : k.retired ? el('span', { class: 'tag warn' }, 'retired') : el('span', { class: 'tag good' }, 'active');

export default async function encryption(place) {
  await view(place, () => get('GetSealStatus'), (s) => {
    const [tone, headline, details] = summary(s);
    return [el('div', { class: 'head' }, el('h1', {}, 'Encryption')), el('div', { class: 'banner ' + tone }, icon(tone), el('div', {}, el('p', {}, el('strong', {}, headline)), details.length > 0 && el('ul', {}, details.map((d) => el('li', {}, d))))),
      s.keyring && existingData(s),
      s.keys.length > 0 && el('section', { class: 'card' }, el('h2', {}, 'Keys'),
        table([['Key', 'name'], ['State'], ['Versions', 'number optional'], ['Created', 'optional when']], s.keys.map((k) => [k.name || 'root key ' + k.id, keyState(k), count(k.versions), ago(k.created)])),
        el('p', { class: 'dim small' }, 'Choose the default key of a bucket in its settings. ', command('hangar seal key create NAME'), ' creates a named key.'))];
  });
}

const kms = 'aws:kms';
const rootKey = 'SSE-S3 with the root key';
const namedKey = (name) => `SSE-KMS with the key ${name}`;
const keyOf = (setting) => setting?.algorithm === kms ? setting.key || 'default' : '';

async function editDefault(b, name, status) {
  const now = b.settings.encryption;
  const usable = status.keys.filter((k) => k.name && !k.retired && !k.missing).map((k) => k.name);
  const choices = [...new Set(['', ...usable, keyOf(now)])].map((k) => [k, k ? namedKey(k) : rootKey, k === keyOf(now)]);
  await form('Default encryption of ' + name, [['key', 'Encrypt new objects by', choices, 'Applies to uploads that ask for no encryption of their own. Existing objects keep their key.']], 'Save', async ({ key }) => {
    if (key === keyOf(now)) return;
    await post('UpdateBucket', { settings: { encryption: { ...now, algorithm: key ? kms : 'AES256', key: key || undefined } } }, { id: b.id });
    note(['Default encryption of ', named(name), ' changed.']);
  });
}

// bucketEncryption returns the card for the settings page of a bucket.
export function bucketEncryption(b, name, status) {
  const title = el('h2', {}, 'Default encryption');
  if (status.failure) return el('section', { class: 'card' }, title, el('p', { class: 'warn' }, status.failure));
  const key = keyOf(b.settings.encryption);
  return el('section', { class: 'card' }, el('div', { class: 'row' }, title,
    status.keyring && may('UpdateBucket') && el('button', { class: 'end', 'aria-label': 'Change Default encryption', onclick: () => editDefault(b, name, status) }, 'Change')),
  el('p', {}, status.keyring ? key ? namedKey(key) : rootKey : [summary(status)[1] + '. ', el('a', { href: '#/buckets/encryption' }, 'Details')],
    b.settings.encryption?.blocked === 'SSE-C' && ' (SSE-C is blocked)'));
}

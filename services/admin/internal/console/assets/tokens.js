// Admin tokens: who may use the Admin API, and for what.
import { el, get, post, ago, form, confirm, dialog, attempt, copy, table, named } from './lib.js';
import { view } from './view.js';
import { may } from './user.js';

// scopes are what people ask for; any list of operations will do. The first is preselected.
const scopes = [['ReadOnly', 'Read only, without secrets or files'], ['*', 'Everything'], ['ListBuckets GetBucketInfo ReadObjects WriteObjects', 'Read and write files'], ['Metrics', 'Metrics only'], ['', 'Custom']];
const words = (scope) => scope.includes('*') ? 'everything' : scope.join() === 'Metrics' ? 'metrics only' : scope.join() === 'ReadOnly' ? 'read only' : scope.join(', ');

export default async function tokens(place) {
  const create = async () => {
    const t = await form('New admin token', [['name', 'Name', { required: true }, 'The person or script that uses the token.'], ['kind', 'Scope', scopes], ['scope', 'Operations of the Admin API', { required: true, spellcheck: 'false', placeholder: 'ListBuckets GetBucketInfo' }, 'Names separated by spaces. ReadObjects and WriteObjects give access to files.'],
      ['days', 'Expires after days', { type: 'number', min: 1 }, 'Empty: never.']], 'Create', (v) => {
      const body = { name: v.name, scope: (v.kind || v.scope).split(/[\s,]+/).filter(Boolean) };
      if (v.days) body.expiration = new Date(Date.now() + v.days * 864e5).toISOString();
      return post('CreateAdminToken', body);
    }, undefined, ({ kind, scope }) => scope.show(kind.read() === ''));
    if (!t) return;
    await dialog('Copy the token: it is shown only once', (close) => [el('pre', { tabindex: 0 }, t.secretToken), el('p', { class: 'dim' }, 'For the command line: HANGAR_ADMIN_TOKEN. The token also signs in at this console.'), el('div', { class: 'row' }, copy(t.secretToken), el('button', { class: 'first', onclick: () => close() }, 'Done'))]);
  };
  await view(place, () => get('ListAdminTokens'), (all) => [el('div', { class: 'head' }, el('h1', {}, 'Admin tokens'), may('CreateAdminToken') && el('button', { class: 'first end', onclick: create }, 'New token')),
    el('p', { class: 'dim' }, 'For the people and scripts that manage the cluster. Applications use access keys.'),
    el('div', { class: 'card' }, table([['Name', 'name'], ['Scope', 'name'], ['Expires', 'optional'], ['']], all.map((t) => [t.name || t.id, words(t.scope),
      t.expired ? el('span', { class: 'tag bad' }, 'expired') : t.expiration ? ago(t.expiration) : 'never', t.id && may('DeleteAdminToken') && el('button', { class: 'plain bad', 'aria-label': 'Revoke ' + (t.name || t.id), onclick: async () => {
        if (await confirm('Revoke the token?', [['Clients that use ', named(t.name || t.id), ' are refused at once.'], 'Links that were shared with the token stop working.'], 'Revoke', true)) {
          await attempt(() => post('DeleteAdminToken', undefined, { id: t.id }), ['Token ', named(t.name || t.id), ' revoked.']);
        }
      } }, 'Revoke')]), undefined, 'stacked'))]);
}

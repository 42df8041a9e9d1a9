// Event notifications: the targets and their backlogs, and the notifications of a bucket.
import { el, get, post, count, ago, form, confirm, table, attempt, note, named } from './lib.js';
import { view } from './view.js';
import { may } from './user.js';

const noTargets = 'No targets are defined. The operator sets them in HANGAR_EVENT_TARGETS.';

export default async function events(place) {
  await view(place, () => get('ListEventRoutes'), ({ targets, routes }) => [el('div', { class: 'head' }, el('h1', {}, 'Events')),
    el('section', { class: 'card' }, el('h2', {}, 'Backlog'),
      table([['Bucket or log', 'name'], ['Target'], ['Waiting', 'number'], ['Since', 'optional'], ['State']], routes.map((r) => [
        (r.globalAliases[0] || r.name || r.bucketId.slice(0, 16)) + (r.ended ? ' (ended)' : ''), r.target, count(r.waiting), r.oldest ? ago(r.oldest) : '',
        !r.known || r.problem ? el('span', { class: 'bad' }, r.known ? 'failing: ' + r.problem : 'no admin process knows the target') : 'delivering']), 'No bucket sends events. Add a notification in the settings of a bucket.', 'stacked')),
    el('section', { class: 'card' }, el('h2', {}, 'Targets'), table([['Target', 'name'], ['']], targets.map((t) => [t,
      may('SendTestEvent') && el('button', { class: 'plain', 'aria-label': 'Send a test event to ' + t, onclick: () => attempt(() => post('SendTestEvent', { target: t }), [named(t), ' accepted a test event.']) }, 'Send a test')]), noTargets))]);
}

const eventTypes = [['s3:ObjectCreated:*', 'Object created', true], ['s3:ObjectRemoved:*', 'Object deleted', true], ['s3:LifecycleExpiration:*', 'Object expired by a lifecycle rule'], ['s3:ObjectTagging:*', 'Tags changed']];

// A target is KIND:NAME in the Admin API, and arn:hangar:sqs::NAME:KIND in a notification.
const arnOf = (target) => 'arn:hangar:sqs::' + target.split(':').reverse().join(':');
const targetOf = (arn) => arn.split(':').slice(4).reverse().join(':');

async function update({ id, settings }, change) {
  const all = change(settings.notifications || []);
  await post('UpdateBucket', { settings: { notifications: all.length > 0 ? all : null } }, { id });
}

async function add(b) {
  const { targets } = await get('ListEventRoutes');
  if (targets.length === 0) throw new Error(noTargets);
  await form('New event notification', [['target', 'Target', targets.map((t) => [t, t]), 'The operator defines targets in HANGAR_EVENT_TARGETS.'],
    ...eventTypes.map(([type, label, checked]) => [type, label, { type: 'checkbox', checked }]),
    ['prefix', 'Key prefix', { placeholder: 'incoming/', spellcheck: 'false' }, 'Empty for all objects.'], ['suffix', 'Key suffix', { placeholder: '.jpg', spellcheck: 'false' }]], 'Add', async (v) => {
    const chosen = eventTypes.map(([type]) => type).filter((type) => v[type]);
    if (chosen.length === 0) throw new Error('Choose at least one event type.');
    await update(b, (all) => [...all, { id: 'console-' + Date.now().toString(36), arn: arnOf(v.target), events: chosen, prefix: v.prefix || undefined, suffix: v.suffix || undefined }]);
    note(['Notification to ', named(v.target), ' added.']);
  });
}

async function remove(b, n) {
  if (!await confirm('Remove the notification?', [[named(targetOf(n.arn)), ' is no longer notified of these events.']], 'Remove', true)) return;
  await update(b, (all) => all.filter((other) => other.id !== n.id));
  note(['Notification to ', named(targetOf(n.arn)), ' removed.']);
}

// notifications returns the card for the settings page of a bucket.
export function notifications(b) {
  const row = (n) => [targetOf(n.arn), n.events.join(', '), n.prefix || n.suffix ? `${n.prefix || ''}*${n.suffix || ''}` : 'all',
    may('UpdateBucket') && el('button', { class: 'plain bad', 'aria-label': 'Remove the notification to ' + targetOf(n.arn), onclick: () => attempt(() => remove(b, n)) }, 'Remove')];
  return el('section', { class: 'card' }, el('div', { class: 'row' }, el('h2', {}, 'Event notifications'),
    may('UpdateBucket') && may('ListEventRoutes') && el('button', { class: 'end', onclick: () => attempt(() => add(b)) }, 'Add a notification')),
  table([['Target', 'name'], ['Events', 'name'], ['Keys', 'name'], ['']], (b.settings.notifications || []).map(row), 'The bucket sends no events.', 'stacked'));
}

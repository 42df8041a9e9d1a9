// @ts-check
// Deleting a bucket, together with its files.
import { el, get, post, bytes, plural, form, confirm, dialog, note, named } from './lib.js';
import { go } from './route.js';
import { may } from './user.js';
import { runJob } from './job.js';

const maxNames = 10;

// empty deletes all versions page by page, and returns the counts and some versions that remain.
async function empty(bucket, signal, show) {
  const result = { deleted: 0, kept: 0, examples: [] };
  let after;
  do {
    if (signal.aborted) throw new Error(`Stopped after ${plural(result.deleted, 'version')}. The bucket and its other files remain.`);
    const page = await post('EmptyBucket', { bucketId: bucket.id, after });
    for (const group of page.outcomes || []) {
      result[group.status === 'failed' ? 'kept' : 'deleted'] += group.count;
      if (group.status === 'failed') result.examples = result.examples.concat(group.items).slice(0, maxNames);
    }

    show(`${plural(result.deleted, 'version')} deleted`, 'Keep this page open.', result.deleted / (bucket.objects + bucket.noncurrentVersions));
    after = page.next;
  } while (after);
  return result;
}

function confirmEmptying(bucket, name) {
  const reads = (text) => {
    if (text.trim() !== name) throw new Error('This is not the name of the bucket.');
    return text;
  };
  return form('Delete the bucket and all its files?', [['name', 'Name of the bucket', { required: true, autocomplete: 'off', autocapitalize: 'off', spellcheck: 'false', reads }, 'Type it to confirm.']],
    'Empty and delete', undefined, el('ul', {},
      el('li', {}, named(name), ` is deleted permanently, with its ${plural(bucket.objects, 'file')} and all old versions (${bytes(bucket.bytes + bucket.noncurrentBytes)}).`),
      bucket.settings.objectLock && el('li', {}, 'Versions under retention or a legal hold are kept, and the bucket then stays. All other versions are deleted.')));
}

const showKept = ({ deleted, kept, examples }) => dialog('The bucket was not deleted', (close) => [
  el('p', {}, `${plural(deleted, 'version')} deleted. ${plural(kept, 'version')} could not be deleted, including:`),
  el('ul', {}, examples.map((item) => el('li', {}, named(item.name), ': ', item.detail))),
  el('div', { class: 'row' }, el('button', { class: 'first', onclick: () => close() }, 'Done'))]);

/**
 * deleteBucket asks once, and then empties and deletes a bucket.
 * @param {string} id
 * @param {string} name
 */
export async function deleteBucket(id, name) {
  const page = location.hash;
  const bucket = await get('GetBucketInfo', { id });

  if (may('EmptyBucket') && (bucket.objects > 0 || bucket.settings.versioning)) {
    if (!await confirmEmptying(bucket, name)) return;
    const result = await runJob('Emptying ' + name, (signal, show) => empty(bucket, signal, show));
    if (result.kept > 0) {
      await showKept(result);
      return;
    }
  } else if (!await confirm('Delete the bucket?', [[named(name), ' has to be empty.'], 'Aliases and settings of the bucket are deleted too.'], 'Delete', true)) return;

  await post('DeleteBucket', undefined, { id });
  note(['Bucket ', named(name), ' deleted.']);
  if (location.hash === page) go('buckets');
}

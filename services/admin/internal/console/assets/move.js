// @ts-check
// Rename, move and copy. S3 has no rename, so a move is a copy followed by a conditional delete.
import { el, bytes, count, plural, form, dialog, note, named } from './lib.js';
import { filesOf, measure, covers, parentOf } from './listing.js';
import { bucketNames } from './list.js';
import { permissionsOf } from './permissions.js';
import { overwriteGuard } from './overwrite.js';
import { copyFile, deleteIfUnchanged } from './copy.js';
import { runJob } from './job.js';

/** @import { Entry } from './listing.js' */
/** @typedef {{ bucket: string, can: Awaited<ReturnType<typeof permissionsOf>> }} Bucket */
/** @typedef {Bucket & { prefix: string, reload: () => Promise<void> }} Folder */

const parallelFiles = 4;
const maxFailuresShown = 20;
// After this many failures in a row, the remaining files would most likely fail too.
const maxFailuresInARow = 50;

const verbs = {
  Rename: { running: 'Renaming', done: 'renamed', removes: true },
  Move: { running: 'Moving', done: 'moved', removes: true },
  Copy: { running: 'Copying', done: 'copied', removes: false },
};

const nameOf = (entry) => entry.key.slice(parentOf(entry.key).length);
const failedCondition = (e) => e.code === 'PreconditionFailed' || e.code === 'ConditionalRequestConflict';

// Transfer copies or moves a selection. Each of its entries has the field target, which is its new key.
class Transfer {
  done = 0;
  skipped = 0;
  failed = 0;
  failedInARow = 0;
  failures = [];

  /**
   * @param {typeof verbs.Move} verb
   * @param {Bucket} from
   * @param {Bucket} to
   * @param {(Entry & { target: string })[]} selection
   */
  constructor(verb, from, to, selection) {
    this.verb = verb;
    this.from = from;
    this.to = to;
    this.selection = selection;
    this.guard = overwriteGuard(to.can.versioned, selection.length > 1 || selection[0].folder);
  }

  // isSource reports whether writing a key would change the selection itself.
  isSource(key) {
    return this.from.can.id === this.to.can.id && this.selection.some((entry) => covers(entry, key));
  }

  // check refuses a destination that cannot work.
  check() {
    const overlap = this.selection.find((entry) => this.isSource(entry.target));
    if (overlap) throw new Error(`${overlap.target} is the source itself, or inside it. Choose another name or folder.`);

    const clash = this.selection.find((entry) => this.selection.some((other) => other !== entry && other.target === entry.target));
    if (clash) throw new Error(`Several selected items would become ${clash.target}. Select only one of them.`);

    const denied = this.selection.find((entry) => !this.to.can[entry.folder ? 'below' : 'on']('PutObject', entry.target));
    if (denied) throw new Error(`You have no permission to write ${denied.target} in ${this.to.bucket}.`);
  }

  /**
   * @param {AbortSignal} signal
   * @param {import('./job.js').Show} show
   */
  async run(signal, show) {
    const total = await measure(this.from.bucket, this.selection, signal, (sum) => show('Counting…', plural(sum.files, 'file')));
    const report = (file, copied) => {
      signal.throwIfAborted();
      const finished = this.done + this.skipped + this.failed;
      show([file.key, copied > 0 && `: ${bytes(copied)} of ${bytes(file.size)}`], `${count(finished)} of ${plural(total.files, 'file')}`, finished / total.files);
    };

    for await (const files of filesOf(this.from.bucket, this.selection, signal)) {
      const worker = async () => {
        while (files.length > 0 && !signal.aborted && this.failedInARow < maxFailuresInARow) await this.attemptFile(files.shift(), report);
      };
      await Promise.all(Array.from({ length: parallelFiles }, worker));

      signal.throwIfAborted();
      if (this.failedInARow >= maxFailuresInARow) throw new Error('Too many files failed.');
    }
  }

  async attemptFile(file, report) {
    try {
      report(file, 0);
      if (await this.transferFile(file, (copied) => report(file, copied))) this.done++;
      else this.skipped++;
      this.failedInARow = 0;
    } catch (e) {
      this.failed++;
      this.failedInARow++;
      if (this.failed <= maxFailuresShown) this.failures.push([named(file.key), ': ', failedCondition(e) ? 'The file has changed meanwhile, and stays where it is.' : e.message]);
    }
  }

  /**
   * @param {Entry} file
   * @param {(copied: number) => void} report
   */
  async transferFile(file, report) {
    const entry = this.selection.find((e) => covers(e, file.key));
    const source = { ...file, bucket: this.from.bucket };
    const target = { bucket: this.to.bucket, key: entry.target + file.key.slice(entry.key.length) };
    if (this.isSource(target.key)) throw new Error(`Its new name, ${target.key}, is inside the source.`);

    if (!await this.guard(target.key, (conditions) => copyFile(source, target, conditions, report))) return false;
    if (!this.verb.removes) return true;

    try {
      await deleteIfUnchanged(source);
    } catch (e) {
      const reason = failedCondition(e) ? 'it has changed meanwhile, so both files are kept.' : 'deleting the original failed: ' + e.message;
      throw new Error('It was copied, but ' + reason, { cause: e });
    }
    return true;
  }

  // showResult reports the outcome. interruption says why the transfer ended early, if it did.
  showResult(interruption) {
    const summary = `${plural(this.done, 'file')} ${this.verb.done}${this.skipped ? `, ${count(this.skipped)} skipped` : ''}${this.failed ? `, ${count(this.failed)} failed` : ''}.`;
    if (!interruption && !this.failed) {
      note(summary);
      return;
    }

    dialog(`Not all files were ${this.verb.done}`, (close) => [el('p', {}, summary, interruption && ` ${interruption} The other files are unchanged.`),
      el('ul', {}, this.failures.map((line) => el('li', {}, line))),
      el('div', { class: 'row' }, el('button', { class: 'first', onclick: () => close() }, 'Done'))]);
  }
}

// destinationFields returns the form fields for the new bucket, folder and name.
async function destinationFields(action, { bucket, prefix }, selection) {
  const name = selection.length === 1 && ['name', 'Name', { required: true, spellcheck: 'false', value: nameOf(selection[0]).replace(/\/$/, '') }];
  if (action === 'Rename') return [name];

  const buckets = [...new Set([bucket, ...await bucketNames()])];
  return [buckets.length > 1 && ['bucket', 'Bucket', buckets.map((b) => [b, b, b === bucket])],
    ['folder', 'Folder', { value: prefix, spellcheck: 'false', autocapitalize: 'off' }, 'Such as photos/2026. It need not exist yet. Empty for the top level.'], name];
}

// targetOf returns the new key of an entry for the values of the form.
function targetOf(entry, values, prefix) {
  let folder = values.folder ?? parentOf(entry.key);
  if (values.folder && folder !== prefix) folder = folder.split('/').filter(Boolean).map((part) => part + '/').join('');
  if (values.name?.includes('/')) throw new Error('A name cannot contain a slash. Use Move to change the folder.');

  const target = folder + (values.name ? values.name + (entry.key.endsWith('/') ? '/' : '') : nameOf(entry));
  if (/(^|\/)\.\.?(\/|$)/.test(target)) throw new Error('Write the whole path, without . and .. as names.');
  return target;
}

/**
 * transfer asks for a destination, and runs the action Rename, Move or Copy.
 * @param {keyof typeof verbs} action
 * @param {Folder} folder
 * @param {Entry[]} selection
 */
export async function transfer(action, folder, selection) {
  const verb = verbs[action];
  const subject = selection.length === 1 ? nameOf(selection[0]) : plural(selection.length, 'item');
  const caveat = verb.removes && el('p', { class: 'dim' }, 'Share links to the old name stop working.', folder.can.versioned && ' Old versions stay under the old name.');

  const job = await form(`${action} ${subject}`, await destinationFields(action, folder, selection), action, async (values) => {
    const bucket = values.bucket || folder.bucket;
    const planned = new Transfer(verb, folder, { bucket, can: await permissionsOf(bucket) }, selection.map((entry) => ({ ...entry, target: targetOf(entry, values, folder.prefix) })));
    planned.check();
    return planned;
  }, caveat);
  if (!job) return;

  job.showResult(await runJob(`${verb.running} ${subject}`, (signal, show) => job.run(signal, show).catch((e) => signal.aborted ? 'Stopped.' : e.message)));
  await folder.reload();
}

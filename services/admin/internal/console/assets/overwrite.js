// @ts-check
// Asks before a write replaces a file that has no history. The write itself is conditional, so a
// file that appears at the last moment is protected too.
import { el, dialog, named } from './lib.js';

const onlyIfAbsent = { 'If-None-Match': '*' };

function ask(key, several) {
  return dialog('Replace the file?', (close) => {
    const all = el('input', { type: 'checkbox' });
    const answer = (replace) => () => close({ replace, all: all.checked });
    return [el('p', { class: 'wrap' }, named(key), ' already exists. Versioning is not enabled for the bucket, so its content would be lost permanently.'),
      several && el('label', { class: 'check' }, all, el('span', {}, 'Do the same for all other existing files')),
      el('div', { class: 'row' }, el('button', { class: 'danger', onclick: answer(true) }, 'Replace'), el('button', { autofocus: true, onclick: answer(false) }, 'Skip'))];
  });
}

/**
 * overwriteGuard returns a function that writes one file of a job, and reports whether it did. Its
 * argument write sends the given headers with the request that creates the file.
 * @param {boolean} versioned
 * @param {boolean} several
 * @returns {(key: string, write: (headers: Record<string, string>) => Promise<void>) => Promise<boolean>}
 */
export function overwriteGuard(versioned, several) {
  let standing = versioned ? { replace: true } : null; // the answer for all remaining files
  let queue = Promise.resolve(false);

  const mayReplace = async (key) => {
    const answer = standing ?? await ask(key, several) ?? { replace: false, all: true };
    if (answer.all) standing = answer;
    return answer.replace;
  };

  return async (key, write) => {
    if (!standing?.replace) {
      try {
        await write(onlyIfAbsent);
        return true;
      } catch (e) {
        if (e.condition !== 'If-None-Match') throw e;
      }

      queue = queue.then(() => mayReplace(key)); // one question at a time
      if (!await queue) return false;
    }
    await write({});
    return true;
  };
}

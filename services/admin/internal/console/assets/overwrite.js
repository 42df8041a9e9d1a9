// @ts-check
// Asks before a transfer replaces a file. The writes are conditional, so a file that appears or
// changes at the last moment is protected too.
import { el, dialog, named } from "./lib.js";
import { nullVersionOf, stateOf } from "./filestate.js";
import { permissionsOf } from "./permissions.js";
import { dateTime } from "./text.js";
import { Changed } from "./write.js";

/** @import { State } from "./filestate.js" */
/** @typedef {{ replace: boolean, all: boolean }} Answer */

const emptyETag = '"d41d8cd98f00b204e9800998ecf8427e"';

/**
 * consequenceOf says what replacing or deleting a file does to its content.
 * @param {string} versioning the bucket's status
 */
export function consequenceOf(versioning) {
  if (versioning === "Enabled") return "Versioning is enabled, so the present content stays as an old version.";
  if (versioning === "Suspended") {
    return "Versioning is suspended, so content that was written without versioning is lost permanently, even if it is an old version.";
  }
  return "The bucket has no versioning, so the present content is lost permanently.";
}

/**
 * @param {string} key
 * @param {State | null} existing null for a deleted file with an old version at risk
 * @param {string} versioning
 * @param {boolean} several
 * @returns {Promise<Answer | undefined>}
 */
function ask(key, existing, versioning, several) {
  return dialog("Replace the file?", (/** @type {(answer: Answer) => void} */ close) => {
    const all = el("input", { type: "checkbox" });
    /** @param {boolean} replace */
    const answer = (replace) => () => close({ replace, all: all.checked });
    const fact = existing ? " already exists" : " is deleted, but has an old version";
    return [
      el("p", { class: "wrap" }, named(key), fact, existing?.modified && `, from ${dateTime(existing.modified)}`, "."),
      el("p", {}, consequenceOf(versioning)),
      several && el("label", { class: "check" }, all, el("span", {}, "Do the same for all other existing files")),
      el(
        "div",
        { class: "row" },
        el("button", { class: "danger", onclick: answer(true) }, "Replace"),
        el("button", { autofocus: true, onclick: answer(false) }, "Skip"),
      ),
    ];
  });
}

// OverwriteGuard writes the files of one transfer to a bucket.
export class OverwriteGuard {
  /** @type {Answer | null} the answer for all remaining files */
  #standing = null;
  /** @type {Promise<unknown>} ends when no question is open */
  #questions = Promise.resolve();

  /**
   * @param {string} bucket
   * @param {string} versioning
   * @param {boolean} several
   */
  constructor(bucket, versioning, several) {
    this.bucket = bucket;
    this.versioning = versioning;
    this.several = several;
  }

  /**
   * write reports whether the file is stored, or was skipped.
   * @param {{ key: string, size: number }} file
   * @param {(seen: State | null) => Promise<unknown>} send
   */
  async write({ key, size }, send) {
    const target = { bucket: this.bucket, key };
    const atRisk = this.versioning === "Suspended" && (await nullVersionOf(target))?.etag;
    try {
      if (!atRisk) return await send(null).then(() => true);
    } catch (error) {
      if (!(error instanceof Changed)) throw error;
    }

    const existing = await stateOf(target);
    const isFolder = key.endsWith("/") && size === 0;
    if (isFolder && existing && [emptyETag, ""].includes(existing.etag)) return true;
    if ((existing || (atRisk && atRisk !== emptyETag)) && !(await this.#mayReplace(key, existing))) return false;
    await send(existing);
    return true;
  }

  /**
   * @param {string} key
   * @param {State | null} existing
   */
  #mayReplace(key, existing) {
    const question = async () => {
      if (this.#standing) return this.#standing.replace;
      this.versioning = (await permissionsOf(this.bucket)).versioning;
      const answer = (await ask(key, existing, this.versioning, this.several)) ?? { replace: false, all: true };
      if (answer.all) this.#standing = answer;
      return answer.replace;
    };
    const answered = this.#questions.then(question, question);
    this.#questions = answered;
    return answered;
  }
}

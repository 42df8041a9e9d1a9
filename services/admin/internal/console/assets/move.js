// @ts-check
// Rename, move and copy. S3 has no rename, so a move is a copy followed by a conditional delete.
import { Failure, el, form, confirm, named } from "./lib.js";
import { copyFile } from "./copy.js";
import { stateOf } from "./filestate.js";
import { FolderPicker } from "./folderpicker.js";
import { bucketNames } from "./list.js";
import { covers, listPage, parentOf } from "./listing.js";
import { checkSteps } from "./movecheck.js";
import { OverwriteGuard } from "./overwrite.js";
import { permissionsOf } from "./permissions.js";
import { allFiles, describe, leftBehind, nameOf } from "./selection.js";
import { messageOf } from "./transfer.js";
import { startTransfer } from "./transferlist.js";
import { Changed, remove } from "./write.js";

/** @import { Entry } from "./listing.js" */
/** @import { Step } from "./movecheck.js" */
/** @import { Bucket, Folder } from "./selection.js" */

const verbs = { Rename: "renamed", Move: "moved", Copy: "copied" };

// MoveJob copies or moves a selection. The target of each entry is its new key.
class MoveJob {
  /** @type {Map<Step, string>} the ETags of the copies whose originals still exist */
  #copies = new Map();

  /**
   * @param {keyof typeof verbs} action
   * @param {Folder} from
   * @param {Bucket} to
   * @param {Step[]} selection
   */
  constructor(action, from, to, selection) {
    const [{ target, folder }] = selection;
    this.title = `${action} ${describe(selection)} to ${to.bucket}/${selection.length > 1 ? parentOf(target) : target}`;
    this.verb = verbs[action];
    this.refresh = from.reload;
    this.action = action;
    this.removes = action !== "Copy";
    this.from = from;
    this.to = to;
    this.selection = selection;
    this.guard = new OverwriteGuard(to.bucket, to.can.versioning, selection.length > 1 || folder);
  }

  /**
   * isSource reports whether writing a key would change the selection itself.
   * @param {string} key
   */
  isSource(key) {
    return this.from.can.id === this.to.can.id && this.selection.some((entry) => covers(entry, key));
  }

  // checkDestination throws for the mistakes that can be corrected in the form.
  checkDestination() {
    const seen = new Set();
    for (const { target, folder } of this.selection) {
      if (this.isSource(target))
        throw new Error(`${target} is the source itself, or inside it. Choose another name or folder.`);
      if (seen.has(target)) throw new Error(`Several selected items would become ${target}. Select only one of them.`);
      if (!this.to.can[folder ? "below" : "on"]("PutObject", target)) {
        throw new Error(`You have no permission to write ${target} in ${this.to.bucket}.`);
      }
      seen.add(target);
    }
  }

  /**
   * merges returns a finding for each folder that exists at the destination. A user who may not list
   * it is still asked about each file that would be replaced.
   * @param {AbortSignal} signal
   */
  async merges(signal) {
    const findings = [];
    for (const { target } of this.selection.filter((entry) => entry.folder)) {
      try {
        const { entries } = await listPage(this.to.bucket, target, { limit: 1, signal });
        if (entries.length > 0)
          findings.push([
            named(target),
            " already exists, so the folders would be merged. No file is replaced without a further question.",
          ]);
      } catch (error) {
        if (!(error instanceof Failure && error.code === "AccessDenied")) throw error;
      }
    }
    return findings;
  }

  /**
   * @param {AbortSignal} signal
   * @param {(status: string) => void} show
   */
  async list(signal, show) {
    /** @type {Step[]} */
    const steps = [];
    for (const entry of this.selection) {
      for (const file of await allFiles(this.from.bucket, [entry], { signal, show })) {
        const target = entry.target + file.key.slice(entry.key.length);
        steps.push({ ...file, target, obstacle: this.isSource(target) ? "The new name is inside the source." : "" });
      }
    }

    const findings = [...(await this.merges(signal)), ...(await checkSteps(this, steps, signal, show))];
    signal.throwIfAborted();
    if (findings.length === 0) return steps;
    if (steps.length > 0 && steps.every((step) => step.obstacle))
      throw new Error(`Nothing was ${this.verb}. ${steps[0].obstacle}`);

    show("Waiting for your answer");
    if (await confirm(`${this.title}?`, findings, `${this.action} anyway`, true)) return steps;
    throw new Error(`Canceled. Nothing was ${this.verb}.`);
  }

  /**
   * @param {Step} step
   * @param {AbortSignal} signal
   * @param {import("./transfer.js").Report} report
   */
  async process(step, signal, report) {
    if (step.obstacle) throw new Error(step.obstacle);
    if (!(await this.#copy(step, signal, report))) return false;

    try {
      if (this.removes) await remove({ bucket: this.from.bucket, key: step.key }, step, signal);
    } catch (error) {
      signal.throwIfAborted();
      const reason =
        error instanceof Changed
          ? "it has changed meanwhile, so both files are kept."
          : `deleting the original failed: ${messageOf(error)}`;
      throw new Error("It was copied, but " + reason, { cause: error });
    }
    this.#copies.delete(step);
    return true;
  }

  /**
   * copy reports whether the copy exists. It accepts the copy of an earlier attempt, if that is unchanged.
   * @param {Step} step
   * @param {AbortSignal} signal
   * @param {import("./transfer.js").Report} report
   */
  async #copy(step, signal, report) {
    const source = { ...step, bucket: this.from.bucket };
    const target = { bucket: this.to.bucket, key: step.target };
    if (this.#copies.has(step) && this.#copies.get(step) === (await stateOf(target))?.etag) return true;

    try {
      return await this.guard.write({ key: target.key, size: step.size }, async (seen) => {
        this.#copies.set(step, await copyFile(source, target, seen, { signal, report }));
      });
    } catch (error) {
      const sourceChanged = error instanceof Failure && error.code === "PreconditionFailed";
      throw sourceChanged ? new Error("The original has changed meanwhile, and stays where it is.") : error;
    }
  }

  async complete() {
    return this.removes ? leftBehind(this.from.bucket, this.selection) : "";
  }
}

/**
 * newName returns the typed name, or else the old one.
 * @param {Entry} entry
 * @param {string} [typed]
 */
function newName({ key }, typed) {
  if (!typed) return nameOf(key);
  if (typed.includes("/")) throw new Error("A name cannot contain a slash. Use Move to change the folder.");
  if (typed === "." || typed === "..") throw new Error("Choose a name other than . and ..");
  return key.endsWith("/") ? typed + "/" : typed;
}

/**
 * transfer asks for a destination, and runs the action Rename, Move or Copy.
 * @param {keyof typeof verbs} action
 * @param {Folder} folder
 * @param {Entry[]} selection
 */
export async function transfer(action, folder, selection) {
  const picker =
    action === "Rename"
      ? null
      : new FolderPicker([...new Set([folder.bucket, ...(await bucketNames())])], folder.prefix);
  const value = nameOf(selection[0].key).replace(/\/$/, "");
  const fields = selection.length === 1 ? [["name", "Name", { required: true, spellcheck: "false", value }]] : [];
  const versions = folder.can.versioning && " Old versions stay under the old name.";
  const caveat = action !== "Copy" && el("p", { class: "dim" }, "Share links to the old name stop working.", versions);

  /** @param {{ name?: string }} values */
  const plan = async ({ name }) => {
    const bucket = picker?.bucket ?? folder.bucket;
    const entries = selection.map((entry) => ({
      ...entry,
      target: (picker?.prefix ?? parentOf(entry.key)) + newName(entry, name),
    }));
    const from = { ...folder, can: await permissionsOf(folder.bucket) };
    const job = new MoveJob(action, from, { bucket, can: await permissionsOf(bucket) }, entries);
    job.checkDestination();
    return job;
  };

  /** @type {MoveJob | undefined} */
  const job = await form(`${action} ${describe(selection)}`, fields, action, plan, [caveat, picker?.elements]);
  if (job) await startTransfer(job);
}

// @ts-check
// Rename, move and copy. S3 has no rename, so a move is a copy followed by a conditional delete.
import { Failure, el, form, confirm } from "./lib.js";
import { copyFile, deleteIfUnchanged } from "./copy.js";
import { FolderPicker } from "./folderpicker.js";
import { bucketNames } from "./list.js";
import { covers, parentOf } from "./listing.js";
import { checkSteps } from "./movecheck.js";
import { overwriteGuard } from "./overwrite.js";
import { permissionsOf } from "./permissions.js";
import { allFiles, describe, nameOf } from "./selection.js";
import { messageOf } from "./transfer.js";
import { startTransfer } from "./transferlist.js";

/** @import { Entry } from "./listing.js" */
/** @import { Step } from "./movecheck.js" */
/** @import { Bucket, Folder } from "./selection.js" */

const verbs = { Rename: "renamed", Move: "moved", Copy: "copied" };

/** @param {unknown} error */
const failedCondition = (error) =>
  error instanceof Failure && ["PreconditionFailed", "ConditionalRequestConflict"].includes(error.code);

// MoveJob copies or moves a selection. The target of each entry is its new key.
class MoveJob {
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
    this.guard = overwriteGuard(to.can.versioned, selection.length > 1 || folder);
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

    const findings = await checkSteps(this, steps, signal, show);
    signal.throwIfAborted();
    if (findings.length === 0) return steps;
    if (steps.every((step) => step.obstacle)) throw new Error(`Nothing was ${this.verb}. ${steps[0].obstacle}`);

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
    const source = { ...step, bucket: this.from.bucket };
    const target = { bucket: this.to.bucket, key: step.target };
    /** @param {number} copied */
    const beforePart = (copied) => {
      signal.throwIfAborted();
      report(copied);
    };

    try {
      if (!(await this.guard(target.key, (conditions) => copyFile(source, target, conditions, beforePart))))
        return false;
    } catch (error) {
      throw failedCondition(error) ? new Error("The file has changed meanwhile, and stays where it is.") : error;
    }

    try {
      if (this.removes) await deleteIfUnchanged(source);
    } catch (error) {
      const reason = failedCondition(error)
        ? "it has changed meanwhile, so both files are kept."
        : `deleting the original failed: ${messageOf(error)}`;
      throw new Error("It was copied, but " + reason, { cause: error });
    }
    return true;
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
  const versions = folder.can.versioned && " Old versions stay under the old name.";
  const caveat = action !== "Copy" && el("p", { class: "dim" }, "Share links to the old name stop working.", versions);

  /** @param {{ name?: string }} values */
  const plan = async ({ name }) => {
    const bucket = picker?.bucket ?? folder.bucket;
    const entries = selection.map((entry) => ({
      ...entry,
      target: (picker?.prefix ?? parentOf(entry.key)) + newName(entry, name),
    }));
    const job = new MoveJob(action, folder, { bucket, can: await permissionsOf(bucket) }, entries);
    job.checkDestination();
    return job;
  };

  /** @type {MoveJob | undefined} */
  const job = await form(`${action} ${describe(selection)}`, fields, action, plan, [caveat, picker?.elements]);
  if (job) await startTransfer(job);
}

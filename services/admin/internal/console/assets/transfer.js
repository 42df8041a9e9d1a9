// @ts-check
// The state of one transfer: an upload, move, copy, deletion, restore or ZIP download of many files.

/** @typedef {{ key: string, size: number }} Item */
/** @typedef {(bytes: number, status?: string) => void} Report */

/**
 * A Job is the work of a transfer.
 * @template {Item} T
 * @typedef {object} Job
 * @property {string} title
 * @property {string} verb completes "3 of 5 …"
 * @property {(signal: AbortSignal, show: (status: string) => void) => Promise<T[]>} list
 * @property {(item: T, signal: AbortSignal, report: Report) => Promise<boolean>} process returns false for a skipped item
 * @property {() => Promise<string>} [complete] runs when every item is done, and returns a remark
 * @property {() => Promise<boolean>} [confirmRetry]
 * @property {() => Promise<void>} [refresh] shows the changes after each run
 */

/**
 * A Result describes a transfer, and can be stored as JSON.
 * @typedef {object} Result
 * @property {string} title
 * @property {string} verb
 * @property {"running" | "complete" | "incomplete"} state
 * @property {number} total
 * @property {number} done
 * @property {number} skipped
 * @property {number} failed
 * @property {string} remark
 * @property {{ key: string, message: string }[]} failures the first of the failed items
 * @property {string[]} skippedKeys the first of the skipped items
 * @property {string[]} remainingKeys the first of the items without an outcome, when a run has ended
 */

export const parallelItems = 3;
// After this many failures in a row, the remaining items would most likely fail too.
export const maxFailuresInARow = 50;
const maxListed = 200;
// A run without progress for this long names its remaining items.
export const stallTime = 5000; // milliseconds

/** @param {unknown} error */
export const messageOf = (error) => (error instanceof Error ? error.message : String(error));

/**
 * inParallel calls work for each item, a few at a time. After an error it starts no further item,
 * and throws the first error when the running ones have ended.
 * @template T
 * @param {T[]} items
 * @param {(item: T, index: number) => Promise<void>} work
 */
export async function inParallel(items, work) {
  /** @type {unknown[]} */
  const errors = [];
  const queue = items.entries();
  const worker = async () => {
    for (const [index, item] of queue) {
      if (errors.length > 0) return;
      await work(item, index).catch((error) => errors.push(error));
    }
  };

  await Promise.all(Array.from({ length: parallelItems }, worker));
  if (errors.length > 0) throw errors[0];
}

/** @template {Item} T */
export class Transfer {
  /** @type {Set<T> | null} the items that are neither done nor skipped; null until they are listed */
  #pending = null;
  /** @type {Map<T, number>} the bytes transferred of each running item */
  #running = new Map();
  /** @type {Set<T>} the items that have failed in this run */
  #failed = new Set();
  #progressedAt = 0;
  #endedBytes = 0;
  #failuresInARow = 0;
  #stop = new AbortController();

  // The status, the start and the bytes refer to the current run.
  status = "";
  started = 0;
  totalBytes = 0;

  /**
   * @param {Job<T>} job
   * @param {(error: unknown) => Promise<void>} checkFatal throws the cause of an error that should end the run
   */
  constructor(job, checkFatal) {
    this.job = job;
    this.checkFatal = checkFatal;
    const { title, verb } = job;
    /** @type {Result} */
    this.result = {
      title,
      verb,
      state: "incomplete",
      total: 0,
      done: 0,
      skipped: 0,
      failed: 0,
      remark: "",
      failures: [],
      skippedKeys: [],
      remainingKeys: [],
    };
  }

  get bytes() {
    return [...this.#running.values()].reduce((sum, n) => sum + n, this.#endedBytes);
  }

  get stalled() {
    return this.result.state === "running" && this.#running.size > 0 && Date.now() - this.#progressedAt > stallTime;
  }

  /** missingKeys returns all items that have failed or remain. */
  missingKeys() {
    return [...(this.#pending ?? [])].map((item) => item.key);
  }

  /** remainingKeys returns the first items that are neither done, skipped nor failed. */
  remainingKeys() {
    const keys = [];
    for (const item of this.#pending ?? []) {
      if (!this.#failed.has(item) && keys.push(item.key) === maxListed) break;
    }
    return keys;
  }

  cancel() {
    this.#stop.abort();
  }

  // run processes the pending items, so a second call is a retry. Errors go to the result.
  async run() {
    const { result } = this;
    if (result.state !== "incomplete") return;
    Object.assign(result, { state: "running", failed: 0, failures: [], remainingKeys: [], remark: "" });
    this.#failed.clear();
    this.#stop = new AbortController();
    this.status = "Starting…";

    try {
      const pending = await this.#list();
      await this.#processAll(pending);
      if (pending.size === 0) result.remark = (await this.job.complete?.()) ?? "";
      result.state = pending.size === 0 ? "complete" : "incomplete";
    } catch (error) {
      result.remark = this.#stop.signal.aborted ? "Canceled." : messageOf(error);
      result.state = "incomplete";
    }
    result.remainingKeys = this.remainingKeys();
  }

  async #list() {
    if (!this.#pending) {
      try {
        this.#pending = new Set(await this.job.list(this.#stop.signal, (status) => (this.status = status)));
      } catch (error) {
        await this.checkFatal(error);
        throw error;
      }
      this.result.total = this.#pending.size;
    }
    return this.#pending;
  }

  /** @param {Set<T>} pending */
  async #processAll(pending) {
    const items = [...pending];
    this.started = Date.now();
    this.#progressedAt = this.started;
    this.totalBytes = items.reduce((sum, item) => sum + item.size, 0);
    this.#endedBytes = 0;
    this.#failuresInARow = 0;

    await inParallel(items, async (item) => {
      this.#stop.signal.throwIfAborted();
      if (this.#failuresInARow >= maxFailuresInARow) throw new Error("Stopped after too many failures in a row.");

      const succeeded = await this.#process(item);
      pending.delete(item);
      if (!succeeded) pending.add(item); // at the end, so that a retry reaches the items behind it
    });
  }

  /** @param {T} item */
  async #process(item) {
    const { result } = this;
    let mostBytes = 0;
    /** @type {Report} */
    const report = (bytes, status = item.key) => {
      if (bytes > mostBytes) this.#progressedAt = Date.now();
      mostBytes = Math.max(mostBytes, bytes);
      this.#running.set(item, bytes);
      this.status = status;
    };

    report(0);
    try {
      if (await this.job.process(item, this.#stop.signal, report)) result.done++;
      else if (result.skipped++ < maxListed) result.skippedKeys.push(item.key);
      this.#progressedAt = Date.now();
      this.#failuresInARow = 0;
      return true;
    } catch (error) {
      if (error === this.#stop.signal.reason) throw error;
      await this.checkFatal(error);
      this.#failed.add(item);
      result.failed++;
      this.#failuresInARow++;
      if (result.failed <= maxListed) result.failures.push({ key: item.key, message: messageOf(error) });
      return false;
    } finally {
      this.#running.delete(item);
      this.#endedBytes += item.size;
    }
  }
}

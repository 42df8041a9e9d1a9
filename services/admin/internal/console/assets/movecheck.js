// @ts-check
// Checks every file of a move or copy before the first one is changed.
import { Failure, own, s3, xml, bytes, count, plural, named } from "./lib.js";
import { nullVersionOf } from "./filestate.js";
import { obstacleOf, effectsOf, quotaNeeded } from "./moverules.js";
import { inParallel } from "./transfer.js";

/** @import { BucketFacts, Place } from "./moverules.js" */
/** @import { Bucket } from "./selection.js" */
/** @typedef {{ from: Bucket, to: Bucket, removes: boolean }} Route */
/** @typedef {import("./listing.js").Entry & { target: string, obstacle?: string }} Step */

const batchSize = 100; // the server's limit

/** @type {Record<number, string>} HEAD has no error body, so its status has to explain a failure. */
const unreadable = {
  400: "The console cannot read the original. It may be encrypted with a customer-provided key (SSE-C).",
  403: "You have no permission to read the original.",
  404: "The original no longer exists.",
};

/**
 * @param {Bucket} bucket
 * @param {string[]} keys
 * @returns {Promise<BucketFacts>}
 */
const factsOf = ({ bucket }, keys) => own("preflight", { bucket, keys });

/**
 * hasPublicAcl returns null if the user may not read the ACL.
 * @param {string} bucket
 * @param {string} key
 */
async function hasPublicAcl(bucket, key) {
  try {
    const acl = await xml(await s3({ method: "GET", bucket, key, query: { acl: "" } }));
    return acl.querySelector("Grantee > URI") !== null;
  } catch (error) {
    if (error instanceof Failure && error.status === 403) return null;
    throw error;
  }
}

/**
 * @param {Route} route
 * @param {Step} step
 * @param {Place} source
 * @param {Place} target
 * @returns {Promise<{ obstacle?: string, effects?: string[] }>}
 */
async function inspect({ from: { bucket, can }, removes }, step, source, target) {
  const obstacle = step.obstacle || obstacleOf(removes, source, target, step.target);
  if (obstacle) return { obstacle };

  try {
    const { headers } = await s3({ method: "HEAD", bucket, key: step.key });
    const publicAcl = source.bucket.objectAcls && !source.public && (await hasPublicAcl(bucket, step.key));
    const effects = effectsOf(source, target, headers, publicAcl);
    const erased = removes && can.versioning === "Suspended" && (await nullVersionOf({ bucket, key: step.key }));
    if (erased && erased.etag !== step.etag) {
      effects.push("Versioning is suspended, so an old version that was written without versioning would be erased.");
    }
    return { effects };
  } catch (error) {
    if (error instanceof Failure && unreadable[error.status]) return { obstacle: unreadable[error.status] };
    throw error;
  }
}

/**
 * @param {Route} route
 * @param {Step[]} steps
 */
async function quotaWarnings({ from, to, removes }, steps) {
  const { freeBytes = Infinity, freeObjects = Infinity } = await factsOf(to, []);
  const sizes = steps.filter((step) => !step.obstacle).map((step) => step.size);
  const needed = quotaNeeded(sizes, {
    removesFromTarget: removes && from.can.id === to.can.id,
    versioned: to.can.versioning === "Enabled",
  });

  const shortages = [];
  if (needed.bytes > freeBytes) shortages.push([bytes(needed.bytes), bytes(freeBytes)]);
  if (needed.objects > freeObjects) shortages.push([plural(needed.objects, "file"), count(freeObjects)]);
  return shortages.map(
    ([need, free]) => `This may not finish: it needs room for ${need}, and the bucket's quota leaves ${free}.`,
  );
}

/**
 * checkSteps sets the obstacle of each step that cannot succeed, and returns a line for each finding.
 * @param {Route} route
 * @param {Step[]} steps
 * @param {AbortSignal} signal
 * @param {(status: string) => void} show
 */
export async function checkSteps(route, steps, signal, show) {
  /** @type {Map<string, { example: string, files: number }>} */
  const findings = new Map();
  for (let first = 0; first < steps.length; first += batchSize) {
    show(`Checking: ${count(first)} of ${plural(steps.length, "file")}`);
    const batch = steps.slice(first, first + batchSize);
    const from = await factsOf(
      route.from,
      batch.map((step) => step.key),
    );
    const to = await factsOf(
      route.to,
      batch.map((step) => step.target),
    );

    await inParallel(batch, async (step, i) => {
      signal.throwIfAborted();
      const source = { ...from.objects[i], bucket: from };
      const target = { ...to.objects[i], bucket: to };
      const { obstacle, effects = [] } = await inspect(route, step, source, target);
      step.obstacle = obstacle;
      for (const text of obstacle ? [`Left out. ${obstacle}`] : effects) {
        const { example = step.key, files = 0 } = findings.get(text) ?? {};
        findings.set(text, { example, files: files + 1 });
      }
    });
  }

  const lines = [...findings].map(([text, { example, files }]) => [
    named(example),
    files > 1 && ` and ${count(files - 1)} more`,
    ": ",
    text,
  ]);
  return [...lines, ...(await quotaWarnings(route, steps))];
}

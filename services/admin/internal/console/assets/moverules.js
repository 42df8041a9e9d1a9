// @ts-check
// Predicts the obstacles and side effects of a move or copy.
import { parallelItems } from "./transfer.js";

/** @typedef {{ read: boolean, write: boolean, delete: boolean, readLock: boolean, public: boolean }} Access */

/**
 * BucketFacts is the answer of the console's route "preflight".
 * @typedef {object} BucketFacts
 * @property {Access[]} objects
 * @property {boolean} objectLock
 * @property {boolean} objectAcls
 * @property {string} [kmsKey]
 * @property {number} [freeBytes]
 * @property {number} [freeObjects]
 */

/** @typedef {Access & { bucket: BucketFacts }} Place */

const maxKeyBytes = 1024;

/**
 * obstacleOf returns the reason why a file cannot be moved or copied, or "".
 * @param {boolean} removes
 * @param {Access} source
 * @param {Access} target
 * @param {string} newKey
 */
export function obstacleOf(removes, source, target, newKey) {
  if (new TextEncoder().encode(newKey).length > maxKeyBytes) return "The new path is longer than 1,024 bytes.";
  if (!source.read) return "You have no permission to read the original.";
  if (!target.write) return "You have no permission to write under the new name.";
  if (removes && !source.delete) return "You have no permission to delete the original.";
  return "";
}

/**
 * effectsOf lists the properties of a file that differ under its new name.
 * @param {Place} source
 * @param {Place} target
 * @param {Headers} head the response to HeadObject
 * @param {boolean | null} publicAcl null if the ACL cannot be read
 */
export function effectsOf(source, target, head, publicAcl) {
  const effects = [];
  const retained = Date.parse(head.get("x-amz-object-lock-retain-until-date") ?? "") > Date.now();
  if (retained || head.get("x-amz-object-lock-legal-hold") === "ON") {
    effects.push("The Object Lock stays with the old version, and is not carried over.");
  } else if (source.bucket.objectLock && !source.readLock) {
    effects.push("An Object Lock would not be carried over, and you may not see whether there is one.");
  }

  const kmsKey = head.get("x-amz-server-side-encryption-aws-kms-key-id");
  if (kmsKey && kmsKey !== target.bucket.kmsKey) {
    effects.push(`The KMS key ${kmsKey} is replaced by ${target.bucket.kmsKey ?? "the default encryption"}.`);
  }

  const isPublic = source.public || publicAcl;
  if (target.public && !isPublic) effects.push("Anyone can read the file under its new name.");
  if (!target.public && isPublic) effects.push("Public access is not carried over.");
  if (!target.public && isPublic === null) {
    effects.push("A public ACL would not be carried over, and you may not see whether there is one.");
  }
  return effects;
}

/**
 * quotaNeeded returns the peak growth of the target bucket, if no file is replaced.
 * @param {number[]} sizes
 * @param {{ removesFromTarget: boolean, versioned: boolean }} move
 */
export function quotaNeeded(sizes, { removesFromTarget, versioned }) {
  // Without versions, only the files in progress exist twice. With them, each move adds a delete marker too.
  const added = removesFromTarget && !versioned ? [...sizes].sort((a, b) => b - a).slice(0, parallelItems) : sizes;
  const markers = removesFromTarget && versioned ? Math.max(0, sizes.length - 1) : 0;
  return { bytes: added.reduce((sum, size) => sum + size, 0), objects: added.length + markers };
}

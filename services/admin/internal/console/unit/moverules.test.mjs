import assert from "node:assert/strict";
import { test } from "node:test";
import { effectsOf, obstacleOf, quotaNeeded } from "../assets/moverules.js";

const place = (fields) => ({
  read: true,
  write: true,
  delete: true,
  readLock: true,
  public: false,
  bucket: {},
  ...fields,
});

test("obstacles", () => {
  assert.equal(obstacleOf(true, place(), place(), "ü".repeat(512)), "");
  assert.match(obstacleOf(true, place(), place(), "ü".repeat(513)), /longer/);
  assert.match(obstacleOf(true, place({ delete: false }), place(), "a"), /delete/);
  assert.equal(obstacleOf(false, place({ delete: false }), place(), "a"), "");
  assert.match(obstacleOf(false, place(), place({ write: false }), "a"), /write/);
});

const until = (date) => ({ "x-amz-object-lock-retain-until-date": date });
const kms = { "x-amz-server-side-encryption-aws-kms-key-id": "payroll" };
for (const [name, { source, target, head, acl = false, want = /^$/ }] of Object.entries({
  "a plain file": {},
  retention: { head: until("2999-01-01T00:00:00Z"), want: /Lock stays/ },
  "expired retention": { head: until("2001-01-01T00:00:00Z") },
  "a hidden lock": { source: { readLock: false, bucket: { objectLock: true } }, want: /Lock would not/ },
  "a KMS key": { head: kms, want: /payroll is replaced by the default/ },
  "the target's own KMS key": { head: kms, target: { bucket: { kmsKey: "payroll" } } },
  "a public ACL": { acl: true, want: /Public access/ },
  "a hidden ACL": { acl: null, want: /ACL would not/ },
  "a public target": { target: { public: true }, want: /Anyone/ },
  "a public bucket": { source: { public: true }, target: { public: true } },
})) {
  test(`effects of ${name}`, () => {
    assert.match(effectsOf(place(source), place(target), new Headers(head), acl).join(), want);
  });
}

test("quota", () => {
  const sizes = [1, 100, 20, 3];
  assert.deepEqual(quotaNeeded(sizes, {}), { bytes: 124, objects: 4 });
  assert.deepEqual(quotaNeeded(sizes, { removesFromTarget: true }), { bytes: 123, objects: 3 });
  assert.deepEqual(quotaNeeded(sizes, { removesFromTarget: true, versioned: true }), { bytes: 124, objects: 7 });
});

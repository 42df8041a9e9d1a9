import assert from "node:assert/strict";
import { test } from "node:test";
import { Transfer, inParallel, maxFailuresInARow, parallelItems } from "../assets/transfer.js";

const itemsOf = (length) => Array.from({ length }, (_, n) => ({ n, key: `file${n}`, size: 10 }));
const transferOf = (length, job, checkFatal = async () => {}) =>
  new Transfer({ list: async () => itemsOf(length), ...job }, checkFatal);
const outcome = ({ result }) =>
  `${result.state}: ${result.done} done, ${result.skipped} skipped, ${result.failed} failed`;

test("a retry processes only the failed items, and completes the job once", async () => {
  const seen = [];
  let completed = 0;
  const transfer = transferOf(5, {
    async process({ n }) {
      seen.push(n);
      if (n === 1 && seen.length <= 5) throw new Error("quota");
      return n !== 2;
    },
    complete: () => `completed ${++completed}`,
  });

  await transfer.run();
  assert.equal(outcome(transfer), "incomplete: 3 done, 1 skipped, 1 failed");
  assert.deepEqual(transfer.result.failures, [{ key: "file1", message: "quota" }]);

  await Promise.all([transfer.run(), transfer.run()]);
  assert.equal(outcome(transfer), "complete: 4 done, 1 skipped, 0 failed");
  assert.deepEqual(seen, [0, 1, 2, 3, 4, 1]);
  assert.equal(transfer.result.remark, "completed 1");
});

test("a retry gets past a long series of failures", async () => {
  const bad = maxFailuresInARow + 10;
  const transfer = transferOf(bad + 5, { process: async ({ n }) => n >= bad || assert.fail("denied") });
  await transfer.run();
  assert.match(transfer.result.remark, /too many failures/);
  assert.equal(transfer.result.done, 0);

  await transfer.run();
  assert.equal(transfer.result.done, 5);
});

test("a session that ended before the listing is named as the cause", async () => {
  const transfer = transferOf(1, { list: async () => assert.fail("denied") }, async () => assert.fail("session ended"));
  await transfer.run();
  assert.equal(transfer.result.remark, "session ended");
});

test("a canceled item is no failure, and runs again", async () => {
  let canceled = false;
  const transfer = transferOf(10, {
    async process({ n }, signal) {
      if (n === 4 && !canceled) transfer.cancel();
      signal.throwIfAborted();
      return true;
    },
  });
  await transfer.run();
  assert.equal(outcome(transfer), "incomplete: 4 done, 0 skipped, 0 failed");
  assert.equal(transfer.result.remark, "Canceled.");

  canceled = true;
  await transfer.run();
  assert.equal(outcome(transfer), "complete: 10 done, 0 skipped, 0 failed");
});

test("a fatal error ends the run", async () => {
  let attempts = 0;
  const transfer = transferOf(100, { process: async () => assert.fail(`attempt ${++attempts}`) }, async () =>
    assert.fail("signed out"),
  );
  await transfer.run();
  assert.equal(transfer.result.remark, "signed out");
  assert.equal(attempts, parallelItems);
});

test("a retry repeats a failed listing", async () => {
  let online = false;
  const transfer = transferOf(0, {
    list: async () => (online ? itemsOf(2) : assert.fail("offline")),
    process: async () => true,
  });
  await transfer.run();
  assert.equal(transfer.result.remark, "offline");

  online = true;
  await transfer.run();
  assert.equal(outcome(transfer), "complete: 2 done, 0 skipped, 0 failed");
});

test("progress adds the bytes of running items", async () => {
  const seen = [];
  const transfer = transferOf(2, {
    async process(item, signal, report) {
      report(4);
      return seen.push(transfer.bytes) > 0;
    },
  });
  await transfer.run();
  assert.deepEqual([...seen, transfer.bytes], [4, 8, 20]);
});

test("inParallel waits for running items before it throws", async () => {
  const ended = [];
  const work = async ({ n }) => {
    if (n === 0) throw new Error("first");
    await new Promise(setImmediate);
    ended.push(n);
  };
  await assert.rejects(inParallel(itemsOf(10), work), /first/);
  assert.deepEqual(ended, [1, 2]);
});

import { fork } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { crc32 } from 'node:zlib';
import { LogIndex, NodeId } from '@lockstep/contract/ids';
import { expect, onTestFinished, test } from 'vitest';
import { withStoppedLog } from './force-level-log.ts';
import { entriesPerLogRecordMax } from './limits.ts';
import {
  createModel,
  type LogOperation,
  LogOperationGenerator,
  type LogUnderTest,
  openLogUnderTest,
  runOperation,
  summarizeEntry,
} from './log-operations.fixture.ts';
import { decodeLogIndexFromKey, LogEntryKeyEncoder } from './log-records.ts';
import { iterateLogEntriesAfter } from './log-recovery.ts';
import { threeVoters } from './log-samples.fixture.ts';
import type { StoredLog } from './log-store.ts';
import { createEmptyMemoryLogImage, type MemoryLogImage } from './memory-log.fixture.ts';

const seed = Number(process.env['LOCKSTEP_MODEL_SEED'] ?? 1);
const scale = Number(process.env['LOCKSTEP_MODEL_SCALE'] ?? 1);

/** An operation with the model's result, and the model's contents after it. */
interface Step {
  readonly operation: LogOperation;
  readonly result: unknown;
  readonly image: MemoryLogImage;
}

test.each([1, 3, entriesPerLogRecordMax])(
  `matches the in-memory log through compactions, restarts and kills (seed ${seed}, %i entries per record)`,
  async (recordEntriesMax) => {
    const directory = await mkdtemp(join(tmpdir(), 'log-model-'));
    onTestFinished(() => rm(directory, { recursive: true, force: true }));
    // Small limits make LevelDB compact often.
    const layout = { recordEntriesMax, writeBufferBytes: 1024 * 1024, reclaimBytesMin: 1 };
    const log = { directory, clusterId: 'c1', node: NodeId(1), layout };
    const generator = new LogOperationGenerator(`${seed} ${recordEntriesMax}`);
    let image = createEmptyMemoryLogImage(threeVoters);
    let compactions = 0;
    for (let round = 0; round < 2 * scale; round++) {
      const steps = await generateSteps(generator, image);
      // The kill's timing varies. The remaining steps run afterward, so that the seed still determines every step.
      const completed = await runUntilKilled(log, steps.slice(0, 50), generator.pick(1, 40));
      await runAndCompare(log, steps.slice(completed));
      compactions += (await readFile(join(directory, 'LOG'), 'utf8')).match(/ Compacted /g)?.length ?? 0;
      image = steps.at(-1)?.image ?? image;
      await compareStoppedLog(log, image);
    }
    expect(compactions).toBeGreaterThanOrEqual(5 * scale);
  },
);

async function generateSteps(generator: LogOperationGenerator, initial: MemoryLogImage): Promise<readonly Step[]> {
  const model = createModel(initial);
  const steps: Step[] = [];
  while (steps.length < 200) {
    const operation = generator.generate(steps.at(-1)?.image ?? initial);
    steps.push({ operation, result: await runOperation(model, operation), image: model.durableImage(Infinity) });
  }
  return steps;
}

/**
 * Runs the steps in a child process, and kills it once it has acknowledged `killAfter` of them. Checks that the log
 * holds every acknowledged step, and all or nothing of the next. Returns the number of steps that it holds.
 */
async function runUntilKilled(log: LogUnderTest, steps: readonly Step[], killAfter: number): Promise<number> {
  const child = fork(new URL('./run-operations.fixture.ts', import.meta.url), { serialization: 'advanced' });
  let acknowledged = 0;
  child.on('message', () => {
    if (++acknowledged === killAfter) child.kill('SIGKILL');
  });
  child.send({ log, operations: steps.map(({ operation }) => operation) });
  expect(await once(child, 'close')).toEqual([null, 'SIGKILL']);
  const { store, stored } = await openLogUnderTest(log);
  await store.close();
  const [last, next] = steps.slice(acknowledged - 1, acknowledged + 1).map(({ image }) => summarizeImage(image));
  if (isDeepStrictEqual(summarizeStored(stored), next)) return acknowledged + 1;
  expect(summarizeStored(stored)).toEqual(last);
  return acknowledged;
}

/** Queues several steps at a time, so that reads wait between writes. */
async function runAndCompare(log: LogUnderTest, steps: readonly Step[]): Promise<void> {
  const { store, failure } = await openLogUnderTest(log);
  try {
    for (let at = 0; at < steps.length; at += 8) {
      const queued = steps.slice(at, at + 8);
      const results = Promise.all(queued.map(({ operation }) => runOperation(store, operation)));
      expect(await Promise.race([results, failure])).toEqual(queued.map(({ result }) => result));
    }
  } finally {
    await store.close();
  }
}

/** Compares a scan of the whole log with the model, and `get` with the scan, also for keys that were deleted. */
function compareStoppedLog(log: LogUnderTest, image: MemoryLogImage): Promise<void> {
  return withStoppedLog(log, async ({ database, recovered: { stored } }) => {
    expect(summarizeStored(stored)).toEqual(summarizeImage(image));
    const entries: string[] = [];
    for await (const entry of iterateLogEntriesAfter(database, image.snapshot.index))
      entries.push(summarizeEntry(entry));
    expect(entries).toEqual(image.entries.map(summarizeEntry));
    const scanned = new Map<number, number>();
    for await (const page of database.scan({ gte: Buffer.from('l'), lt: Buffer.from('m') }))
      for (const [key, value] of page) scanned.set(decodeLogIndexFromKey(key), crc32(value));
    const keys = new LogEntryKeyEncoder();
    for (let index = 1; index <= stored.lastIndex + 200; index++) {
      const value = database.get(keys.encode(index));
      expect(value && crc32(value), `CRC of record ${index}`).toBe(scanned.get(index));
    }
  });
}

function summarizeImage(image: MemoryLogImage): object {
  // Recovery raises the commit index to the snapshot's.
  const commit = LogIndex(Math.max(image.hardState.commit, image.snapshot.index));
  return summarizeStored(createModel({ ...image, hardState: { ...image.hardState, commit } }).stored());
}

function summarizeStored(stored: StoredLog): object {
  return { ...stored, tail: stored.tail.map(summarizeEntry) };
}

import { copyFileSync, mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { AuditDeviceWriter } from '@lockstep/contract/audit-device-writer';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { auditLineCharsMax, deviceWriteDeadlineMs } from './limits.ts';
import { openFileWriter } from './file/file-writer.ts';
import { AuditTrail, type AuditTrailOptions, pendingAuditLinesMax } from './trail.ts';
import { sortFilesOldestFirst } from './read-trail.ts';
import { type RecordedChainHead, verifyAuditTrail } from './verify-trail.ts';

let folder: string;
let file: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'lockstep-audit-'));
  file = join(folder, 'audit.log');
});
afterEach(() => rmSync(folder, { recursive: true, force: true }));

const createTrail = (writer: AuditDeviceWriter, change: Partial<AuditTrailOptions> = {}): AuditTrail =>
  new AuditTrail({ writer, wallMs: () => 0, run: 'r1', ...change });
const readLines = (path: string): string[] => readFileSync(path, 'utf8').trimEnd().split('\n');

/** An in-memory device whose writes the test resolves or rejects. */
class ManualWriter implements AuditDeviceWriter {
  readonly kind = 'held';
  readonly lines: string[] = [];
  readonly pending: { readonly resolve: () => void; readonly reject: (error: unknown) => void }[] = [];

  write(line: string): Promise<void> {
    this.lines.push(line);
    return new Promise((resolve, reject) => this.pending.push({ resolve, reject }));
  }

  reopen(): Promise<void> {
    return Promise.resolve();
  }

  close(): Promise<void> {
    return Promise.resolve();
  }
}

describe('failing closed', () => {
  it('rejects the request and withholds the response if the device fails', async () => {
    const full = await openFileWriter('/dev/full');
    const trail = createTrail(full);
    await expect(trail.record('request', '"n":1')).rejects.toMatchObject({ code: 'unavailable' });
    await expect(trail.record('response', '"n":1')).rejects.toMatchObject({ code: 'internal' });
    expect(trail.waitingCount).toBe(0);
    await trail.close();
  });

  it('fails only the writes that exceed their deadline', async () => {
    const writer = new ManualWriter();
    let nowMs = 0;
    let timer: (() => void) | undefined;
    const trail = createTrail(writer, {
      wallMs: () => nowMs,
      after: (_, run) => {
        timer = run;
        return () => undefined;
      },
    });
    const first = trail.record('request', '"n":1');
    nowMs = 1;
    const second = trail.record('request', '"n":2');
    nowMs = deviceWriteDeadlineMs;
    timer?.();
    await expect(first).rejects.toThrow(/within 5000 ms/);
    expect(trail.waitingCount).toBe(1);
    writer.pending[1]?.resolve();
    await second;
    writer.pending[0]?.resolve();
    expect(trail.waitingCount).toBe(0);
  });

  it('rejects writes beyond pendingAuditLinesMax pending lines', async () => {
    const writer = new ManualWriter();
    const trail = createTrail(writer, { after: () => () => undefined });
    const waiting = Array.from({ length: pendingAuditLinesMax }, () => trail.record('request', ''));
    await expect(trail.record('request', '')).rejects.toMatchObject({ code: 'unavailable' });
    for (const settle of writer.pending) settle.resolve();
    await Promise.all(waiting);
    expect(trail.waitingCount).toBe(0);
  });

  it('rejects a line longer than auditLineCharsMax without leaving a gap', async () => {
    const trail = createTrail(await openFileWriter(file));
    await trail.record('request', '"n":1');
    await expect(trail.record('request', `"n":"${'x'.repeat(auditLineCharsMax)}"`)).rejects.toMatchObject({
      code: 'too-large',
    });
    await trail.record('request', '"n":2');
    await trail.close();
    expect(await verifyAuditTrail([file])).toMatchObject({ lines: 2, problemCount: 0 });
  });

  it('rejects writes after close', async () => {
    const trail = createTrail(await openFileWriter(file));
    await trail.close();
    await expect(trail.record('request', '"n":1')).rejects.toThrow(/the audit log is closed/);
  });
});

describe('hash chain', () => {
  it('preserves call order under concurrent writes', async () => {
    const trail = createTrail(await openFileWriter(file));
    await Promise.all(Array.from({ length: 500 }, (_, n) => trail.record('request', `"n":${n}`)));
    await trail.close();
    expect(readLines(file).map((line) => JSON.parse(line).n)).toEqual(Array.from({ length: 500 }, (_, n) => n));
    expect(await verifyAuditTrail([file])).toEqual({
      lines: 500,
      runs: [{ run: 'r1', firstSequence: 1, lastSequence: 500, lost: 0 }],
      problems: [],
      problemCount: 0,
    });
  });

  const changes: readonly { name: string; change: (lines: string[]) => string[]; line: number; problem: RegExp }[] = [
    { name: 'removed', change: (lines) => lines.toSpliced(3, 1), line: 4, problem: /follows a gap of 1: lines 4 to 4/ },
    {
      name: 'changed',
      change: (lines) => lines.with(3, lines[3]!.replace('"n":3', '"n":9')),
      line: 5,
      problem: /that line was modified/,
    },
    {
      name: 'moved',
      change: (lines) => lines.toSpliced(3, 2, lines[4]!, lines[3]!),
      line: 5,
      problem: /has sequence 4 after 5/,
    },
    {
      name: 'repeated',
      change: (lines) => lines.toSpliced(3, 0, lines[2]!),
      line: 4,
      problem: /has sequence 3 after 3/,
    },
    { name: 'garbled', change: (lines) => lines.with(3, 'x'), line: 4, problem: /is not an audit line/ },
    { name: 'prepended', change: (lines) => [lines[5]!, ...lines], line: 2, problem: /has sequence 1 after 6/ },
  ];
  it.each(changes)('detects a $name line', async ({ change, line, problem }) => {
    const trail = createTrail(await openFileWriter(file));
    for (let n = 0; n < 8; n++) await trail.record('request', `"n":${n}`);
    await trail.close();
    writeFileSync(file, `${change(readLines(file)).join('\n')}\n`);
    const report = await verifyAuditTrail([file]);
    expect(report.problems).toContainEqual({ file, line, problem: expect.stringMatching(problem) });
  });

  it('detects a truncated last line', async () => {
    const trail = createTrail(await openFileWriter(file));
    for (let n = 0; n < 3; n++) await trail.record('request', `"n":${n}`);
    await trail.close();
    writeFileSync(file, readFileSync(file).subarray(0, -1));
    expect((await verifyAuditTrail([file])).problems).toEqual([
      { file, line: 3, problem: expect.stringMatching(/truncated/) },
    ]);
  });

  it('continues across rotation, so files verify together and separately', async () => {
    const trail = createTrail(await openFileWriter(file));
    await trail.record('request', '"n":1');
    renameSync(file, `${file}.1`);
    await trail.record('request', '"n":2');
    await trail.reopen();
    await trail.record('request', '"n":3');
    await trail.close();
    expect([readLines(`${file}.1`).length, readLines(file).length]).toEqual([2, 1]);
    expect(await verifyAuditTrail([`${file}.1`, file])).toMatchObject({
      lines: 3,
      problemCount: 0,
      runs: [{ lastSequence: 3 }],
    });
    expect(await verifyAuditTrail([file])).toMatchObject({ lines: 1, problemCount: 0, runs: [{ firstSequence: 3 }] });
    copyFileSync(file, `${file}.2`);
    expect(await verifyAuditTrail([file, `${file}.1`])).toMatchObject({ problemCount: 2 });
  });

  it('verifies each run in a file separately', async () => {
    for (const run of ['r1', 'r2']) {
      const trail = createTrail(await openFileWriter(file), { run });
      await trail.record('request', '"n":1');
      await trail.record('request', '"n":2');
      await trail.close();
    }
    expect(await verifyAuditTrail([file])).toMatchObject({
      lines: 4,
      problemCount: 0,
      runs: [{ run: 'r1' }, { run: 'r2' }],
    });
  });

  it('accepts a gap only if a later line declares it lost', async () => {
    const writer = new ManualWriter();
    const trail = createTrail(writer, { after: () => () => undefined });
    const recorded: Promise<unknown>[] = [];
    const record = (): number => recorded.push(trail.record('request', '"n":1').catch((error: unknown) => error));
    const settle = async (index: number, outcome: 'resolve' | 'reject'): Promise<void> => {
      writer.pending[index]?.[outcome](new Error('full'));
      await recorded[index];
    };
    for (let n = 0; n < 4; n++) record();
    for (const [index, outcome] of (['resolve', 'reject', 'reject', 'resolve'] as const).entries())
      await settle(index, outcome);
    // The next audit line lists lines 2 and 3 as lost, but writing that line also fails.
    record();
    await settle(4, 'reject');
    record();
    await settle(5, 'resolve');
    expect(JSON.parse(writer.lines[5]!).chain.lost).toEqual([
      [2, 3],
      [5, 5],
    ]);
    const accepted = [0, 3, 5].map((index) => writer.lines[index]!);
    writeFileSync(file, accepted.join(''));
    expect(await verifyAuditTrail([file])).toMatchObject({ problemCount: 0, runs: [{ lastSequence: 6, lost: 3 }] });
    writeFileSync(file, accepted.slice(0, 2).join(''));
    expect(await verifyAuditTrail([file])).toMatchObject({ problemCount: 1 });
  });

  it('detects files from another device, unknown runs and injected prefixes', async () => {
    const heads: RecordedChainHead[] = [];
    const writeRun = async (node: string, run: string, wallMs: number): Promise<string> => {
      const path = join(folder, run);
      const trail = createTrail(await openFileWriter(path), { run, wallMs: () => wallMs });
      for (let n = 0; n < 3; n++) await trail.record('request', `"n":${n}`);
      await trail.close();
      const { sequence, hash, timeMs } = trail.head ?? expect.unreachable();
      heads.push({ node, device: 'file', run, sequence, hash, time: new Date(timeMs).toISOString() });
      return path;
    };
    const own = [await writeRun('a', 'a1', 1_000), await writeRun('a', 'a2', 9_000)];
    const others = await writeRun('b', 'b1', 2_000);
    const problems = async (files: readonly string[]): Promise<readonly string[]> =>
      (await verifyAuditTrail(await sortFilesOldestFirst(files), heads)).problems.map(({ problem }) => problem);
    expect(await problems(own)).toEqual([]);
    expect(await problems([...own, others])).toEqual([
      'belongs to device file of node b, unlike other lines: verify one device at a time',
    ]);
    heads.pop();
    expect(await problems([...own, others])).toEqual([
      expect.stringMatching(/^begins run b1, which is unknown to the cluster/),
    ]);
    const [first = '', second = '', third = ''] = readLines(own[1] ?? '');
    writeFileSync(file, [first, `by order of the boss ${second}`, third, ''].join('\n'));
    expect(await problems([...own.slice(0, 1), file])).toEqual([
      expect.stringMatching(/^has a different prefix from the rest of its run/),
    ]);
  });

  it('fails verification of a missing file', async () => {
    await expect(verifyAuditTrail([join(folder, 'none')])).rejects.toMatchObject({ code: 'unavailable' });
  });
});

import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { NodeId } from '@lockstep/contract/ids';
import type { DiskSpace } from '@lockstep/core/disk/free-space';
import { DiskBudget } from '@lockstep/storage/disk-budget';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { createLogger } from '../telemetry/log.ts';
import { BallastFile, ballastFileName, freeSpaceToBallastSizeRatioMin } from './ballast.ts';
import { PeerLogPositionFile, peerLogPositionFileName, peerLogPositionFileBytesMax } from './high-water-mark-file.ts';
import { readQuarantineReason, writeQuarantineReason } from './quarantine-file.ts';

let directory: string;
let logged: string[];
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'lockstep-disk-'));
  logged = [];
});
afterEach(() => rmSync(directory, { recursive: true, force: true }));

const log = createLogger({ node: 'n', wallMs: () => 0, write: (line) => logged.push(line) });
const n2 = NodeId(2);

describe('high-water mark file', () => {
  test.each([
    ['invalid JSON', '{'],
    ['not an object', '[1]'],
    ['a malformed row', '{"2":{"term":1}}'],
    ['a negative number', '{"2":{"term":1,"floor":-1}}'],
    ['too large', ' '.repeat(peerLogPositionFileBytesMax + 1)],
  ])('starts empty and logs an error if unreadable (%s)', async (_name, text) => {
    writeFileSync(join(directory, peerLogPositionFileName), text);
    const file = new PeerLogPositionFile(directory, log);
    expect(file.highWaterMarks.size).toBe(0);
    expect(logged.join()).toContain('high-water-marks-unreadable');
    file.save(n2, { term: 1, floor: 2 });
    await file.close();
    expect(new PeerLogPositionFile(directory, log).highWaterMarks.get(n2)).toEqual({ term: 1, floor: 2 });
  });

  test('keeps the latest mark of each node across a restart', async () => {
    const file = new PeerLogPositionFile(directory, log);
    file.save(n2, { term: 1, floor: 2 });
    file.save(NodeId(3), { term: 4, floor: 9 });
    file.save(n2, { term: 2, floor: 7 });
    await file.close();
    const reopened = new PeerLogPositionFile(directory, log);
    expect([...reopened.highWaterMarks]).toEqual([
      [2, { term: 2, floor: 7 }],
      [3, { term: 4, floor: 9 }],
    ]);
    expect(readdirSync(directory)).toEqual([peerLogPositionFileName]);
    expect(logged).toEqual([]);
  });
});

describe('quarantine file', () => {
  test('round-trips the reason and leaves no temporary file', () => {
    expect(readQuarantineReason(directory)).toBeUndefined();
    writeQuarantineReason(directory, 'its log ends at entry 3');
    expect(readQuarantineReason(directory)).toBe('its log ends at entry 3');
    expect(readdirSync(directory)).toEqual(['QUARANTINED']);
  });
});

describe('ballast file', () => {
  const bytes = 1_500_000;
  const diskBudget = new DiskBudget();
  const space = (freeBytes: number): DiskSpace => ({ level: 'ok', freeBytes, warnBytes: 1_000, stopBytes: 500 });
  const enough = 1_000 + freeSpaceToBallastSizeRatioMin * bytes;

  test('is created only if twice its size is free above the warning threshold', async () => {
    const ballast = new BallastFile({ directory, bytes, diskBudget, log });
    ballast.maybeCreate(space(enough - 1));
    await ballast.close();
    expect(readdirSync(directory)).toEqual([]);
    const another = new BallastFile({ directory, bytes, diskBudget, log });
    another.maybeCreate(space(enough));
    await expect.poll(() => existsSync(join(directory, ballastFileName))).toBe(true);
    expect(readFileSync(join(directory, ballastFileName)).length).toBe(bytes);
    await another.close();
    expect(readdirSync(directory)).toEqual([ballastFileName]);
  });

  test('is not created if its size is zero', async () => {
    const ballast = new BallastFile({ directory, bytes: 0, diskBudget, log });
    ballast.maybeCreate(space(2 ** 40));
    await ballast.close();
    expect(readdirSync(directory)).toEqual([]);
  });

  test('leaves no partial file if the node stops during creation', async () => {
    const ballast = new BallastFile({ directory, bytes: 200 * bytes, diskBudget, log });
    ballast.maybeCreate(space(2 ** 40));
    await ballast.close();
    expect(readdirSync(directory)).toEqual([]);
  });

  test('stops and leaves no partial file if the disk fills up during creation', async () => {
    const shrinking = new DiskBudget(500);
    const ballast = new BallastFile({ directory, bytes: 200 * bytes, diskBudget: shrinking, log });
    ballast.maybeCreate(space(2 ** 40));
    await expect.poll(() => shrinking.reservedBytes, { interval: 1 }).toBeGreaterThan(0);
    shrinking.update([{ areas: ['data'], freeBytes: 500 }]);
    await expect.poll(() => logged.join()).toContain('not enough disk space to continue with the ballast file');
    expect([readdirSync(directory), shrinking.reservedBytes]).toEqual([[], 0]);
  });

  test('logs a creation failure without throwing', async () => {
    const ballast = new BallastFile({ directory: join(directory, 'none'), bytes, diskBudget, log });
    ballast.maybeCreate(space(enough));
    await ballast.close();
    expect(logged.join()).toContain('ballast-failed');
  });
});

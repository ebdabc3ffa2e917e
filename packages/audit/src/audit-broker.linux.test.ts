import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { type AuditDevice, AuditBroker } from './audit-broker.ts';
import { openFileWriter } from './file/file-writer.ts';
import { defaultLineFormat } from './line-format.ts';
import { AuditTrail } from './trail.ts';
import { verifyAuditTrail } from './verify-trail.ts';

let folder: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'lockstep-devices-'));
});
afterEach(() => rmSync(folder, { recursive: true, force: true }));

const failures: string[] = [];
async function openDevice(path: string, form = defaultLineFormat): Promise<AuditDevice> {
  const onFailure = (error: unknown): number => failures.push(String(error));
  return {
    name: path,
    form,
    trail: new AuditTrail({ writer: await openFileWriter(path), wallMs: () => 0, run: path, onFailure }),
  };
}

it('requires at least one device', () => {
  expect(() => new AuditBroker([])).toThrow(expect.objectContaining({ code: 'invalid-input' }));
});

it('succeeds if one device writes the line, and reports the failure of the other', async () => {
  const file = join(folder, 'a.log');
  const devices = new AuditBroker([await openDevice('/dev/full'), await openDevice(file)]);
  for (let n = 0; n < 3; n++) await devices.record('request', () => `"n":${n}`);
  await devices.close();
  expect(await verifyAuditTrail([file])).toMatchObject({ lines: 3, problemCount: 0 });
  expect(devices.failures).toEqual({ request: 3, response: 0 });
  expect(failures[0]).toMatch(/audit file \/dev\/full can't be written/);
});

it('does not wait for a hung device', async () => {
  const done = Promise.withResolvers<undefined>();
  const hang = (): Promise<undefined> => done.promise;
  const writer = { kind: 'socket', write: hang, reopen: hang, close: hang };
  const trail = new AuditTrail({ writer, wallMs: () => 0, run: 'hung', onFailure: () => undefined });
  const devices = new AuditBroker([
    { name: 'hung', form: defaultLineFormat, trail },
    await openDevice(join(folder, 'a.log')),
  ]);
  await devices.record('request', () => '"n":1');
  expect(devices.failures).toEqual({ request: 0, response: 0 });
  done.resolve(undefined);
  await devices.close();
});

it('rejects the request and withholds the response if every device fails', async () => {
  const devices = new AuditBroker([await openDevice('/dev/full'), await openDevice('/dev/full')]);
  await expect(devices.record('request', () => '"n":1')).rejects.toMatchObject({ code: 'unavailable' });
  await expect(devices.record('response', () => '"n":1')).rejects.toMatchObject({ code: 'internal' });
  await devices.close();
});

it('gives each device its own format and hash chain', async () => {
  const files = [join(folder, 'a.log'), join(folder, 'b.log')] as const;
  const devices = new AuditBroker([
    await openDevice(files[0]),
    await openDevice(files[1], { ...defaultLineFormat, showsAccessors: true }),
  ]);
  for (let n = 0; n < 3; n++) await devices.record('request', (form) => `"shows":${form.showsAccessors}`);
  await devices.close();
  for (const [index, file] of files.entries()) {
    expect(await verifyAuditTrail([file])).toMatchObject({ lines: 3, problemCount: 0 });
    expect(JSON.parse(readFileSync(file, 'utf8').split('\n')[0] ?? '').shows).toBe(index === 1);
  }
  expect(devices.heads().map(({ device: name, sequence }) => [name, sequence])).toEqual(files.map((file) => [file, 3]));
});

import { readOwnThreadCpuMs } from '@lockstep/contract/cpu-time.fixture';
import { listLengthMax } from '@lockstep/contract/fields';
import { beforeAll, describe, expect, test } from 'vitest';
import { uriLengthMax } from '../limits.ts';
import { issue, type TestPkiMount, createTestPkiMount, buildTestRoleFields } from '../pki-mount.fixture.ts';

/** Maximum CPU time for which name matching may block the event loop. */
const blockedMsMax = 1_000;

let mount: TestPkiMount;
beforeAll(async () => {
  mount = await createTestPkiMount();
});

describe('name matching takes bounded time', () => {
  const run = 'a'.repeat(uriLengthMax - 2);

  test('with 40 patterns and 30 long URIs that almost match', async () => {
    const allowed_uri_sans = Array.from({ length: 40 }, (_, i) => `*${'a'.repeat(1000 + i)}b${'a'.repeat(500)}*`);
    await mount.request('write', 'roles/slow', buildTestRoleFields({ allowed_uri_sans }));
    const uri_sans = Array.from({ length: 30 }, (_, i) => `u:${run.slice(i)}`);
    const start = readOwnThreadCpuMs();
    await expect(issue(mount, { common_name: 'a.example.com', uri_sans }, 'issue/slow')).rejects.toThrow(
      /is not valid for this role/,
    );
    expect(readOwnThreadCpuMs() - start).toBeLessThan(blockedMsMax);
  });

  test('by rejecting larger inputs before matching', async () => {
    const allowed_uri_sans = Array.from({ length: listLengthMax }, (_, i) => `*${'a'.repeat(300)}${i}`);
    await mount.request('write', 'roles/slow', buildTestRoleFields({ allowed_uri_sans }));
    const uri_sans = Array.from({ length: 30 }, (_, i) => `u:${run.slice(i)}`);
    const start = readOwnThreadCpuMs();
    await expect(issue(mount, { common_name: 'a.example.com', uri_sans }, 'issue/slow')).rejects.toMatchObject({
      code: 'invalid-input',
      message: expect.stringContaining('too many or too long to match against the allowed patterns'),
    });
    expect(readOwnThreadCpuMs() - start).toBeLessThan(blockedMsMax);
  });
});

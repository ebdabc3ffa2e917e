// Interrupts and overlaps key rotations. The engine runs without a node, so that the test decides when its timers fire.
import { randomBytes } from 'node:crypto';
import { LockstepError } from '@lockstep/contract/errors';
import { type EngineHarness, tryEngine } from '@lockstep/contract/try-engine';
import { awsSecrets } from '@lockstep/engine-aws/engine';
import { findStaticRole } from '@lockstep/engine-aws/records';
import { findMotoServerCommand } from '@lockstep/seal/aws-kms/moto.fixture';
import { outboundFetch } from '@lockstep/server/outbound-fetch';
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import { type AwsProxy, buildAwsError, startAwsProxy } from '../../../support/aws-proxy.fixture.ts';
import type { JsonFields } from '../../../support/cluster/test-node.ts';

const motoCommand = findMotoServerCommand();
const hourMs = 3_600_000;
let aws: AwsProxy;
let mount: EngineHarness;
let rootConfig: JsonFields;
let requireStandby: () => Promise<void>;
let root = '';
let user = '';

beforeAll(async () => {
  if (motoCommand !== undefined) aws = await startAwsProxy(motoCommand);
});
afterAll(() => (motoCommand === undefined ? undefined : aws.close()));
beforeEach(async (context) => {
  context.skip(motoCommand === undefined, 'moto is not installed');
  aws.intercept = undefined;
  requireStandby = () => Promise.resolve();
  root = `root-${context.task.id}`;
  user = `user-${context.task.id}`;
  const fetch = (url: string, request = {}): Promise<Response> =>
    outboundFetch(url, request, new AbortController().signal);
  mount = tryEngine(awsSecrets, {
    random: randomBytes,
    startMs: Date.now(),
    fetch,
    cluster: { requireStandby: () => requireStandby() },
  });
  rootConfig = await aws.createRootConfig(root);
  await mount.request('write', 'config/root', rootConfig);
  await aws.iam.createUser({ UserName: user });
});

const createRole = () => mount.request('write', 'static-roles/app', { username: user, rotation_period: '1h' });
const readKey = async (): Promise<JsonFields> => (await mount.request('read', 'static-creds/app')).data ?? {};
const readRootKeyId = async (): Promise<unknown> => (await mount.request('read', 'config/root')).data?.['access_key'];
const runTimersAfter = (ms: number): Promise<unknown> => {
  mount.advance(ms);
  return mount.runDue();
};

/** Runs `action` after the next call number `count` has taken effect. Without one, loses that call's response. */
function interceptCall(count: number, action?: () => Promise<unknown>): void {
  let seen = 0;
  aws.intercept = async (_call, forward) => {
    const response = await forward();
    if (++seen !== count) return response;
    return action && (await action().then(() => response));
  };
}

test.each([3, 4, 5, 6])('the timer finishes a root rotation that lost the response to call %i', async (count) => {
  interceptCall(count);
  await expect(mount.request('write', 'config/rotate-root')).rejects.toMatchObject({ code: 'unavailable' });
  expect((await mount.request('read', 'config/root')).warnings).toEqual([expect.stringContaining('unfinished')]);
  await runTimersAfter(30_000);
  expect(await aws.listKeyIds(root)).toEqual([await readRootKeyId()]);
  expect(await readRootKeyId()).not.toBe(rootConfig['access_key']);
  expect(await runTimersAfter(hourMs)).toEqual([]);
});

test.each([3, 4, 5, 6])(
  'a static role with two keys serves a valid one after losing the response to call %i',
  async (count) => {
    await createRole();
    await runTimersAfter(hourMs);
    const before = await readKey();
    interceptCall(count);
    await expect(mount.request('write', 'rotate-role/app')).rejects.toMatchObject({ code: 'unavailable' });
    expect(await aws.identify(await readKey())).toBeDefined();
    await runTimersAfter(30_000);
    const after = await readKey();
    expect([await aws.identify(before), await aws.listKeyIds(user)]).toEqual([undefined, [after['access_key']]]);
    expect(await aws.identify(after)).toBeDefined();
  },
);

test.each([1, 2, 3, 4, 5, 6])(
  'a rotation that overtakes another at its call %i leaves one valid key',
  async (count) => {
    await createRole();
    for (const path of ['config/rotate-root', 'rotate-role/app']) {
      interceptCall(count, () => mount.request('write', path).catch(() => undefined));
      await mount.request('write', path).catch(() => undefined);
      aws.intercept = undefined;
      await runTimersAfter(30_000);
    }
    const key = await readKey();
    expect([await aws.listKeyIds(root), await aws.listKeyIds(user)]).toEqual([
      [await readRootKeyId()],
      [key['access_key']],
    ]);
    expect(await aws.identify(key)).toBeDefined();
  },
);

test('rotate-role replaces a key that an unfinished rotation has already served', async () => {
  await createRole();
  aws.intercept = async ({ Action }, forward) =>
    Action === 'DeleteAccessKey' ? buildAwsError(403, 'AccessDenied') : await forward();
  await expect(mount.request('write', 'rotate-role/app')).rejects.toThrow('AccessDenied');
  const leaked = await readKey();
  aws.intercept = undefined;
  await mount.request('write', 'rotate-role/app');
  expect([await aws.identify(leaked), await aws.listKeyIds(user)]).toEqual([
    undefined,
    [(await readKey())['access_key']],
  ]);
});

test('a rotation deletes the old key even if IAM does not list it yet', async () => {
  await createRole();
  const body = '<ListAccessKeysResponse><ListAccessKeysResult/></ListAccessKeysResponse>';
  aws.intercept = async ({ Action }, forward) =>
    Action === 'ListAccessKeys' ? { status: 200, body } : await forward();
  for (const path of ['config/rotate-root', 'rotate-role/app']) await mount.request('write', path);
  expect([await aws.listKeyIds(root), await aws.listKeyIds(user)]).toEqual([
    [await readRootKeyId()],
    [(await readKey())['access_key']],
  ]);
});

test('the old key is kept until AWS accepts the new one', async () => {
  let refusals = 0;
  aws.intercept = async ({ Action }, forward) => {
    const ids = await aws.listKeyIds(root);
    if (Action !== 'GetUser' || ids.length < 2 || refusals++ > 0) return await forward();
    expect(await readRootKeyId()).toBe(rootConfig['access_key']);
    return buildAwsError(403, 'InvalidClientTokenId');
  };
  const { data } = await mount.request('write', 'config/rotate-root');
  expect([refusals > 1, await aws.listKeyIds(root)]).toEqual([true, [data?.['access_key']]]);
});

test('a new key is not served until the standby region has it', async () => {
  await createRole();
  const { access_key: before } = await readKey();
  // The standby falls behind once the key is stored.
  const stored = (): boolean => findStaticRole(mount.call().state, 'app')?.keys.rotation?.next !== undefined;
  requireStandby = () =>
    stored() ? Promise.reject(new LockstepError('failed-precondition', 'behind')) : Promise.resolve();
  await expect(runTimersAfter(hourMs)).rejects.toThrow('behind');
  expect(await readKey()).toMatchObject({ access_key: before });
  requireStandby = () => Promise.resolve();
  await runTimersAfter(30_000);
  expect(await aws.listKeyIds(user)).toEqual([before, (await readKey())['access_key']]);
});

test('a rotation starts again if someone has deleted its new key', async () => {
  interceptCall(4);
  await expect(mount.request('write', 'config/rotate-root')).rejects.toThrow();
  await aws.iam.deleteAccessKey({ UserName: root, AccessKeyId: (await aws.listKeyIds(root))[1] });
  await runTimersAfter(hourMs);
  expect(await aws.listKeyIds(root)).toEqual([await readRootKeyId()]);
  expect(await readRootKeyId()).not.toBe(rootConfig['access_key']);
});

test("a root rotation never deletes another of the user's keys, even after a refused attempt", async () => {
  aws.intercept = async ({ Action }, forward) =>
    Action === 'CreateAccessKey' ? buildAwsError(403, 'AccessDenied') : await forward();
  await expect(mount.request('write', 'config/rotate-root')).rejects.toThrow('AccessDenied');
  aws.intercept = undefined;
  const { AccessKey: other } = await aws.iam.createAccessKey({ UserName: root });
  await runTimersAfter(30_000);
  await expect(mount.request('write', 'config/rotate-root')).rejects.toThrow(`second key, ${other?.AccessKeyId}`);
  expect(await aws.listKeyIds(root)).toHaveLength(2);
});

test('writing the original key again keeps the rotated one, which a changed endpoint does not receive', async () => {
  const { data } = await mount.request('write', 'config/rotate-root');
  expect((await mount.request('write', 'config/root', rootConfig)).warnings).toEqual([
    expect.stringContaining('rotated'),
  ]);
  expect(await readRootKeyId()).toBe(data?.['access_key']);
  const moved = { ...rootConfig, iam_endpoint: 'http://127.0.0.1:1' };
  await expect(mount.request('write', 'config/root', moved)).rejects.toThrow('cannot receive the stored key');
});

test('a scheduled rotation keeps the previous key for one period, and deleting the role deletes both', async () => {
  await createRole();
  const first = await readKey();
  await runTimersAfter(hourMs);
  expect([await aws.identify(first), await aws.identify(await readKey())]).toEqual([
    expect.any(String),
    expect.any(String),
  ]);
  await runTimersAfter(hourMs);
  expect([await aws.identify(first), (await aws.listKeyIds(user)).length]).toEqual([undefined, 2]);
  await mount.request('delete', 'static-roles/app');
  expect([await aws.listKeyIds(user), await runTimersAfter(hourMs)]).toEqual([[], []]);
});

test("a lost first key is deleted instead of the user's own", async () => {
  const { AccessKey: own } = await aws.iam.createAccessKey({ UserName: user });
  interceptCall(5);
  await expect(createRole()).rejects.toThrow();
  await expect(readKey()).rejects.toThrow('has no key yet');
  await runTimersAfter(30_000);
  expect(await aws.listKeyIds(user)).toEqual([own?.AccessKeyId, (await readKey())['access_key']]);
});

test("a static role cannot take the mount's user, another role's user, or a user that was created again", async () => {
  const write = (username: string) => mount.request('write', 'static-roles/other', { username, rotation_period: '1h' });
  await expect(write(root)).rejects.toThrow('config/rotate-root');
  await createRole();
  await expect(write(user)).rejects.toThrow('belongs to the static role "app"');
  await aws.iam.deleteAccessKey({ UserName: user, AccessKeyId: String((await readKey())['access_key']) });
  await aws.iam.deleteUser({ UserName: user });
  await aws.iam.createUser({ UserName: user });
  await expect(mount.request('write', 'rotate-role/app')).rejects.toThrow('was replaced');
});

test('a rewind keeps the time until the next rotation, and an overdue key does not appear expired', async () => {
  await createRole();
  mount.advance(hourMs / 2);
  mount.rewind(24 * hourMs);
  expect(await readKey()).toMatchObject({ ttl: 1_800, expiration: new Date(mount.nowMs() + hourMs / 2).toISOString() });
  expect(await runTimersAfter(hourMs / 2 - 1)).toEqual([]);
  expect(await runTimersAfter(1)).toEqual(['static-role/app']);
  mount.advance(3.5 * hourMs);
  expect(await readKey()).toMatchObject({ ttl: 0, expiration: new Date(mount.nowMs() - hourMs / 2).toISOString() });
});

// Plugins, the OIDC provider, AWS and external keys after a promotion. Each test continues from the previous one.
import { execFile } from 'node:child_process';
import { verify, X509Certificate } from 'node:crypto';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { createSoftHsm, hasSoftHsm } from '@lockstep/pkcs11/softhsm.fixture';
import type { ScriptedPlugin } from '@lockstep/plugin-host/scripted-plugin.fixture';
import { findMotoServerCommand } from '@lockstep/seal/aws-kms/moto.fixture';
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import { type AwsProxy, formatPolicy, startAwsProxy } from '../../../support/aws-proxy.fixture.ts';
import { TestCluster } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { enrollUser } from '../../../support/fleet.fixture.ts';
import type { TestClient } from '../../../support/test-client.ts';
import { readRootCrl } from '../../api/external-keys/hierarchy.fixture.ts';
import { configs, expectToSign, mountWithKey } from '../../api/external-keys/signing.fixture.ts';
import {
  getOutcome,
  type Parameters,
  RelyingParty,
  setUpProvider,
} from '../../api/oidc-provider/relying-party.fixture.ts';
import { getInstancePid, isAlive, PluginDirectory, readStatus } from '../../api/plugins/scripted-mounts.fixture.ts';

const motoCommand = findMotoServerCommand();
const resources = new AsyncDisposableStack();
let standby: TestNode;
let plugin: ScriptedPlugin;
let aws: AwsProxy;
let oidc: { readonly app: RelyingParty; readonly user: TestClient; readonly tokens: Parameters };

beforeEach(({ skip }) => skip(motoCommand === undefined || !hasSoftHsm(), 'moto or SoftHSM is not installed'));
afterAll(() => resources.disposeAsync());

beforeAll(async () => {
  if (motoCommand === undefined || !hasSoftHsm()) return;
  const directory = resources.use(new PluginDirectory());
  const hsm = resources.use(await createSoftHsm());
  aws = resources.adopt(await startAwsProxy(motoCommand), (proxy) => proxy.close());
  const settings = { ...hsm.nodeConfig, ...directory.settings };
  const cluster = resources.use(await TestCluster.start({ regions: ['east', 'west'], settings }));
  const primary = cluster.first;
  standby = cluster.getNode(1);

  plugin = await directory.mount(primary, 'acme');
  await primary.data('POST', 'acme/data/a', { is: 'replicated' });
  await primary.data('GET', 'acme/creds/web');

  const root = primary.client;
  await setUpProvider(root);
  const { id, secret, url } = await RelyingParty.register(root, 'app');
  const user = await enrollUser(root, 'ann');
  const tokens = await new RelyingParty(id, secret, url).logIn(user);
  oidc = { app: new RelyingParty(id, secret, url.replace(primary.http, standby.http)), user, tokens };

  await primary.data('POST', 'sys/mounts/aws', { type: 'aws' });
  await primary.data('POST', 'aws/config/root', await aws.createRootConfig('lockstep'));
  await primary.data('POST', 'aws/roles/user', { credential_type: 'iam_user', policy_document: formatPolicy() });
  await primary.data('GET', 'aws/creds/user');

  await hsm.createKey('root');
  await primary.data('POST', `${configs}/hsm`, hsm.externalKeyConfig);
  await mountWithKey(primary, 'ca', 'hsm:root', { label: 'root' });
  await expectToSign(primary, 'ca', 'hsm:root');
  await primary.data('POST', 'ca/roles/web', { allow_any_name: true, key_type: 'ec', ttl: '30m' });
  await revokeNewLeaf(primary);

  await standby.waitUntilServing();
  expect(getOutcome(await oidc.app.readUserinfo(tokens))).toBe(200);
  await primary.process.kill();
  const cli = join(import.meta.dirname, '../../../../scripts/bundle/cli.cjs');
  const args = [cli, 'region', 'promote', '--config', standby.configFile, '-yes-primary-is-stopped'];
  await standby.until('its promotion', () => promisify(execFile)(process.execPath, args));
  await standby.waitUntilServing();
});

async function revokeNewLeaf(node: TestNode): Promise<X509Certificate> {
  const { serial_number, certificate } = await node.data('POST', 'ca/issue/web', { common_name: 'web' });
  await node.data('POST', 'ca/revoke', { serial_number });
  return new X509Certificate(String(certificate));
}

test('a CA with an external key signs, and its CRL has the revocations of both regions', async () => {
  const { publicKey } = new X509Certificate(String((await standby.data('GET', 'ca/cert/ca'))['certificate']));
  expect((await revokeNewLeaf(standby)).verify(publicKey)).toBe(true);
  await expect.poll(async () => (await readRootCrl(standby)).entries).toHaveLength(2);
  const { tbs, signature, nextUpdateMs } = await readRootCrl(standby);
  expect(verify('sha256', tbs, publicKey, signature)).toBe(true);
  expect(nextUpdateMs).toBeGreaterThan(Date.now());
});

test('the OIDC provider refuses an earlier refresh token, and completes a new flow', async () => {
  const { app, user, tokens } = oidc;
  expect(getOutcome(await app.refresh(tokens))).toBe('invalid_grant');
  const refreshed = await app.refresh(await app.logIn(user));
  expect(getOutcome(await app.readUserinfo(refreshed.body))).toBe(200);
});

test('the revocation of an earlier lease deletes its IAM user', async () => {
  expect(await aws.listGeneratedUsers()).toHaveLength(1);
  await standby.data('PUT', 'sys/leases/revoke-prefix/aws/creds', { sync: true });
  expect(await aws.listGeneratedUsers()).toEqual([]);
});

test('a plugin is stopped until an operator resumes, and then serves its entries and revokes an earlier lease', async () => {
  await expect(standby.data('GET', 'acme/data/a')).rejects.toThrow(/400.*lease resume/);
  expect(await readStatus(standby, 'acme/')).toMatchObject({ state: 'stopped' });
  await expect.poll(() => isAlive(getInstancePid(plugin))).toBe(false);
  await standby.data('POST', 'sys/leases/resume', {});
  expect(await standby.data('GET', 'acme/data/a')).toEqual({ is: 'replicated' });
  await standby.data('POST', 'acme/data/b', {});
  expect(plugin.listUsers()).toHaveLength(1);
  await standby.data('PUT', 'sys/leases/revoke-prefix/acme/creds', { sync: true });
  expect(plugin.listUsers()).toEqual([]);
});

import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { createSoftHsm, hasSoftHsm, type SoftHsm } from '@lockstep/pkcs11/softhsm.fixture';
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { parse } from 'yaml';
import { type ClusterFileHarness, openClusterFileHarness } from '../../config/cluster-file/cluster-file.fixture.ts';

const isInstalled = hasSoftHsm();
beforeEach((context) => context.skip(!isInstalled, 'SoftHSM, pkcs11-tool or cc is not installed'));

// The tests share one node and run in order.
describe('a node with a PKCS#11 token', () => {
  let hsm: SoftHsm;
  let cluster: ClusterFileHarness;
  let seal: object;
  beforeAll(async () => {
    if (!isInstalled) return;
    hsm = await createSoftHsm();
    cluster = await openClusterFileHarness();
    seal = { type: 'pkcs11', lib: hsm.library, token_label: hsm.tokenLabel, pin: hsm.pin, key_label: 'aes' };
    await hsm.createKey('aes', 'AES:32');
    await hsm.createKey('rsa', 'rsa:2048');
    await hsm.createKey('root');
  });
  afterAll(async () => {
    await cluster?.close();
    hsm?.[Symbol.dispose]();
  });

  async function restart(settings: unknown): Promise<void> {
    await cluster.node.stop();
    cluster.node.configure({ ...hsm.nodeConfig, seal: settings });
    await cluster.node.start();
  }

  test('adds the seal to a running cluster, and unseals with it alone', async () => {
    const before = { type: 'static', key_file: join(cluster.node.folder, '..', 'seal.key') };
    await restart([before, { ...seal, name: 'bad', key_label: 'root' }, seal]);
    // A status of 403 would make the CLI blame the caller's token.
    expect((await cluster.lockstep('seal add bad')).err).toMatch(/Code: 400.*private key "root" has the wrong type/s);
    hsm.setFault('own-nonce');
    expect(await cluster.lockstep('seal add pkcs11')).toMatchObject({ code: 0 });
    hsm.setFault(undefined);
    await cluster.node.data('DELETE', 'sys/seals/static');
    await restart(seal);
    expect(await cluster.node.data('GET', 'sys/seal-status')).toMatchObject({ type: 'pkcs11', sealed: false });
  });

  test('tests a snapshot and obtains a root token without the node', async () => {
    const { folder, configFile } = cluster.node;
    expect(await cluster.lockstep(`snapshot save ${folder}/a.snapshot`)).toMatchObject({ code: 0 });
    expect(await cluster.lockstep(`snapshot test ${folder}/a.snapshot --config ${configFile}`)).toMatchObject({
      code: 0,
    });
    const { out: token } = await cluster.lockstep(`break-glass --config ${configFile}`);
    expect((await cluster.lockstep('token lookup', undefined, token.trim())).out).toContain('root');
  });

  test('changes to an RSA key', async () => {
    seal = { ...seal, key_label: 'rsa', mechanism: '0x0009' };
    await restart(seal);
    // SoftHSM supports OAEP only with SHA-1.
    expect((await cluster.lockstep('seal add pkcs11')).err).toMatch(/C_DecryptInit returned .*rsa_oaep_hash/);
    seal = { ...seal, rsa_oaep_hash: 'sha1' };
    await restart(seal);
    expect(await cluster.lockstep('seal add pkcs11')).toMatchObject({ code: 0 });
    await hsm.runTool('--delete-object', '--type', 'secrkey', '--label', 'aes');
    await restart(seal);
  });

  test("takes OpenBao's settings, and selects one of a smart card's keys by its ID", async () => {
    for (const id of ['03', '04']) await hsm.createKey('card', 'rsa:2048', '--id', id, '--always-auth');
    // Each restart unseals with the key of the previous step.
    for (const key of [{ key_label: 'card', key_id: '0x03' }, { key_label: undefined, key_id: '04' }, {}]) {
      await restart({ ...seal, ...key, mechanism: 'RSA_PKCS_OAEP' });
      expect(await cluster.lockstep('seal add pkcs11')).toMatchObject({ code: 0 });
    }
  });

  test('selects the token by its serial number', async () => {
    const env = { ...process.env, ...hsm.environment };
    const slots = execFileSync('softhsm2-util', ['--show-slots'], { env, encoding: 'utf8' });
    const serial = /Serial number: +(\w+)/.exec(slots)?.[1];
    const bySerial = { ...seal, token_label: undefined, serial };
    await restart([bySerial, { ...bySerial, name: 'other', serial: '0123' }]);
    expect(await cluster.node.data('GET', 'sys/seal-status')).toMatchObject({ sealed: false });
    expect((await cluster.lockstep('seal add other')).err).toMatch(/0123.*is not present/);
    await restart(seal);
  });

  test('doctor names a node whose token cannot unseal it', async () => {
    hsm.setFault('removed');
    const { code, out } = await cluster.lockstep('doctor');
    hsm.setFault(undefined);
    expect(code).not.toBe(0);
    expect(out).toContain(`${cluster.node.name} could not unseal with this seal after a restart: seal "pkcs11"`);
    expect(out).not.toContain('can be unsealed by pkcs11');
  });

  test('tries a wrong PIN once, although it keeps trying to unseal', async () => {
    const { node } = cluster;
    await node.stop();
    const before = hsm.listCalls('C_Login').length;
    node.configure({ seal: { ...seal, pin: 'canary-pin-wrong' } });
    await node.open();
    await expect.poll(() => node.logged.match(/unseal-failed.*rejected the PIN/g)?.length ?? 0).toBeGreaterThan(1);
    expect(hsm.listCalls('C_Login')).toHaveLength(before + 1);
    expect(node.logged).not.toContain('canary-pin');
    await restart(seal);
  });

  test('refuses a PIN with a final line break, without using one of its attempts', async () => {
    const before = hsm.listCalls('C_Login').length;
    const body = { ...hsm.externalKeyConfig, pin: `${hsm.pin}\n` };
    const { status, text } = await cluster.node.call('POST', 'sys/external-keys/configs/hsm', { body });
    expect(`${status} ${text}`).toMatch(/^400 .*pin must not end with a line break/);
    expect(hsm.listCalls('C_Login')).toHaveLength(before);
  });

  test('a cluster file declares external keys, and doctor signs with them', async () => {
    const { pin, ...config } = hsm.externalKeyConfig;
    const declare = (grants: readonly string[], fields: object = { pin }) => ({
      mounts: { pki: { type: 'pki' }, other: { type: 'pki' } },
      external_keys: { hsm: { ...config, ...fields, keys: { root: { label: 'root', grants } } } },
    });
    expect(await cluster.lockstep('config validate', declare(['pki']))).toMatchObject({ code: 0 });
    expect(JSON.stringify(await cluster.lockstep('config validate', declare([], { pin, lable: 'a' })))).toContain(
      'no field lable',
    );
    const applied = await cluster.lockstep('apply --yes', declare(['pki/', 'other']));
    expect(applied).toMatchObject({ code: 0, out: expect.not.stringContaining(hsm.pin) });
    const { out: exported } = await cluster.lockstep('export');
    expect(parse(exported).external_keys).toEqual(declare(['other', 'pki'], {}).external_keys);
    for (const file of [declare(['pki/', 'other']), exported]) {
      const { code, out, err } = await cluster.lockstep('drift --prune', file);
      expect(code, out + err).toBe(0);
    }
    expect((await cluster.lockstep('apply --yes', declare(['pki'], { serial: '1' }))).err).toContain(
      'a change needs pin',
    );
    expect((await cluster.lockstep('plan', declare(['pki'], { pin, lable: 'a' }))).err).toContain('no field lable');
    expect(await cluster.lockstep('apply --yes', declare(['pki']))).toMatchObject({ code: 0 });
    expect(await cluster.node.data('LIST', 'sys/external-keys/configs/hsm/keys/root/grants')).toEqual({
      keys: ['pki/'],
    });

    await cluster.node.data('POST', 'pki/root/generate/internal', { common_name: 'Root', key_type: 'ec' });
    const inHsm = { ...declare(['pki']), pki: { pki: { common_name: 'Root', external_key_ref: 'hsm:root' } } };
    expect((await cluster.lockstep('plan', inHsm)).err).toContain('the current CA has a software key');

    const ca = { pki: { other: inHsm.pki.pki } };
    const rotation = { objects: { 'other/config/rotation': { next_external_key_ref: 'hsm:root' } } };
    for (const file of [{ ...declare(['pki']), ...ca }, ca, rotation])
      expect(await cluster.lockstep('plan', file)).toMatchObject({
        code: 1,
        err: expect.stringContaining('external key "hsm:root" does not exist or is not granted'),
      });
    const granted = { ...declare(['pki', 'third']), mounts: { third: { type: 'pki' } }, pki: { third: inHsm.pki.pki } };
    expect(await cluster.lockstep('apply --yes', granted)).toMatchObject({ code: 0 });
    expect((await cluster.lockstep('plan', { pki: granted.pki })).err).toBe('');
    expect((await cluster.lockstep('plan', { ...granted, ...declare(['pki']) })).err).toContain(
      'third: its CA cannot sign',
    );

    const { name } = cluster.node;
    expect((await cluster.lockstep('doctor')).out).toContain(`external key hsm:root signs on ${name}`);
    await hsm.deleteKey('root');
    await hsm.createKey('root');
    await expect
      .poll(async () => (await cluster.lockstep('doctor')).out, { interval: 1_000 })
      .toContain(`${name} failed the check of external key "hsm:root": the signature does not match`);
  });

  test("logs the start and the end of a key's outage once", async () => {
    const { node } = cluster;
    await hsm.createKey('logged');
    await node.data('POST', 'sys/external-keys/configs/hsm/keys/logged', { label: 'logged' });
    await node.data('POST', 'sys/external-keys/configs/hsm/keys/logged/grants/other');
    const body = { common_name: 'Root', external_key_ref: 'hsm:logged' };
    const generateRoot = async () => (await node.call('POST', 'other/root/generate/kms', { body })).status;
    hsm.setFault('removed');
    expect([await generateRoot(), await generateRoot()]).toEqual([503, 503]);
    hsm.setFault(undefined);
    expect(await generateRoot()).toBe(200);
    expect(node.logged.match(/external-key-\w+(?=.*hsm:logged)/g)).toEqual([
      'external-key-failing',
      'external-key-recovered',
    ]);
  });
});

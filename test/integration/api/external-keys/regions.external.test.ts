import { generateKeyPairSync } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createSoftHsm, hasSoftHsm } from '@lockstep/pkcs11/softhsm.fixture';
import { expect, test } from 'vitest';
import { TestCluster } from '../../../support/cluster/test-cluster.ts';
import { configs, expectToSign, mountWithKey, readError } from './signing.fixture.ts';

test('each region unseals and signs with its own token', async (context) => {
  context.skip(!hasSoftHsm(), 'SoftHSM, pkcs11-tool or cc is not installed');
  using east = await createSoftHsm('east', 'east-pin');
  using west = await createSoftHsm('west', 'west-pin');
  const seal = [east, west].map(({ library: lib, tokenLabel: name, pin }) => ({
    type: 'pkcs11',
    name,
    lib,
    token_label: name,
    pin,
    key_label: 'seal',
  }));
  const libraries = { softhsm: east.library, other: west.library };
  // Both tokens are visible to both nodes. Each has its own library, so that it can fail alone.
  const environment = { SOFTHSM2_CONF: east.environment.SOFTHSM2_CONF };
  await east.createToken('west', west.pin);
  const settings = { seal, pkcs11_libraries: libraries, pkcs11_environment: environment };
  await using cluster = await TestCluster.create({ isInProcess: true, regions: ['east', 'west'], settings });
  const { privateKey, publicKey } = generateKeyPairSync('rsa', { modulusLength: 2048 });
  const keyFile = join(cluster.directory, 'root.der');
  writeFileSync(keyFile, privateKey.export({ type: 'pkcs8', format: 'der' }));
  for (const { tokenLabel, pin } of [east, west]) {
    const login = ['--token-label', tokenLabel, '--pin', pin];
    await east.createKey('seal', 'AES:32', ...login);
    await east.runTool('--write-object', keyFile, '--type', 'privkey', '--label', 'root', '--sensitive', ...login);
  }
  await cluster.start();
  const primary = cluster.getNode(0);
  const standby = cluster.getNode(1);
  await primary.data('POST', `${configs}/hsm`, east.externalKeyConfig);
  const pem = publicKey.export({ type: 'spki', format: 'pem' });
  await mountWithKey(primary, 'pki', 'hsm:root', { label: 'root', public_key: pem });

  const region = { lib: 'other', token_label: 'west', pin: west.pin };
  expect(await readError(primary, 'POST', `${configs}/hsm/regions/west`, { ...region, pin: 'wrong' })).toMatch(
    new RegExp(`rejected the PIN.*tried on ${standby.name}`),
  );
  await primary.data('POST', `${configs}/hsm/regions/west`, region);
  expect(await primary.data('GET', `${configs}/hsm/regions/west`)).toEqual({ ...region, pin: '(redacted)' });

  east.setFault('removed');
  await standby.stop();
  await standby.start();
  await expectToSign(standby, 'pki', 'hsm:root');
  expect(await standby.data('GET', 'sys/external-keys/health')).toMatchObject({
    keys: [{ errors: [{ node: primary.name, error: expect.stringContaining('CKR_DEVICE_REMOVED') }] }],
  });
});

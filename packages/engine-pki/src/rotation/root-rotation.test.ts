import { X509Certificate } from 'node:crypto';
import { describe, expect, test } from 'vitest';
import { openssl } from '../openssl.fixture.ts';
import { getStringField } from '../pki-mount.fixture.ts';
import {
  dayMs,
  describeCrl,
  getSerial,
  issueLeaf,
  listIds,
  read,
  readIssuerId,
  readRoots,
  TestNamespace,
  writeWebRole,
} from './rotation.fixture.ts';
import { rotationGauge } from './status.ts';

const untrusted = /unable to get local issuer|self-signed certificate in/;

test('prepares, activates and retires a root on schedule', async () => {
  const space = new TestNamespace();
  const root = await space.mountRoot();
  const oldId = await readIssuerId(root);
  const oldRoots = await readRoots(root);
  await space.pass(29 * dayMs);
  expect(await read(root, 'rotation')).toMatchObject({ stage: 'active', next_step: 'prepare' });

  await space.pass(dayMs);
  expect(await read(root, 'rotation')).toMatchObject({
    stage: 'prepared',
    issuer_id: oldId,
    next_step: 'activate',
    delayed_by: '',
  });
  const roots = await readRoots(root);
  expect(roots).toEqual([oldRoots[0], expect.any(String)]);
  // Operators append the file to other bundles, so its last line must be complete.
  expect(String((await root.request('read', 'trust-bundle/pem')).raw?.body)).toBe(`${roots.join('\n')}\n`);
  const oldLeaf = await issueLeaf(root);

  await space.pass(10 * dayMs);
  expect(await read(root, 'rotation')).toMatchObject({
    stage: 'active',
    retiring: [{ issuer_id: oldId, time: '2030-03-02T00:00:00Z' }],
  });
  const leaf = await issueLeaf(root);
  for (const trusted of [oldRoots, roots.slice(1), roots]) space.verify(leaf, trusted);

  await root.request('write', 'revoke', { serial_number: oldLeaf.serial });
  const crl = getStringField(await read(root, `issuer/${oldId}/crl`), 'crl');
  expect(() => space.verify(oldLeaf, roots, crl)).toThrow('certificate revoked');

  await space.pass(20 * dayMs);
  expect(await listIds(root, 'keys')).toHaveLength(3);
  expect((await issueLeaf(root)).chain).toEqual([roots[1]]);
  await space.pass(dayMs);
  expect(await listIds(root, 'issuers')).not.toContain(oldId);
  expect(await listIds(root, 'keys')).toHaveLength(2);
  expect(await readRoots(root)).toEqual([roots[1], expect.any(String)]);
  expect((await issueLeaf(root)).chain).toEqual([roots[1]]);
});

test('rotates an imported RSA root, and keeps its constraints and its OCSP service', async () => {
  const space = new TestNamespace();
  space.nowMs = Date.now() + 60_000;
  const bundle = openssl(
    'req -x509 -newkey rsa:2048 -sha384 -nodes -keyout - -days 60 -subj /CN=Old/O=Example -addext nameConstraints=critical,permitted;DNS:example.com -addext subjectAltName=DNS:ca.example.org',
  );
  const root = space.mount('root');
  await root.request('write', 'issuers/import/bundle', { pem_bundle: bundle });
  await writeWebRole(root, 20);
  const oldLeaf = await issueLeaf(root);
  const oldRoots = await readRoots(root);
  await root.request('write', 'config/rotation', { enabled: true, ttl: '60d' });
  await root.request('write', 'rotation/start');
  await root.request('write', 'rotation/activate');
  space.verify(oldLeaf, await readRoots(root));
  space.verify(await issueLeaf(root), oldRoots);
  const text = openssl('x509 -in pem -noout -text', {
    pem: getStringField(await read(root, 'cert/ca'), 'certificate'),
  });
  expect(text).toMatch(
    /sha384WithRSA[^]*Subject: CN ?= ?Old, O ?= ?Example, serialNumber[^]*Permitted:\s+DNS:example.com/,
  );

  await root.request('write', 'revoke', { serial_number: oldLeaf.serial });
  const files = { issuer: oldRoots.join(), leaf: oldLeaf.certificate };
  const request = openssl('ocsp -issuer issuer -cert leaf -no_nonce -reqout -', files, 'base64url');
  const { raw } = await root.request('read', `ocsp/${request}`);
  expect(openssl('ocsp -respin response -noverify -resp_text', { response: raw?.body ?? '' })).toContain(
    'Cert Status: revoked',
  );
});

test('a late successor waits for verifiers, and certificates are shortened meanwhile', async () => {
  const space = new TestNamespace();
  const root = await space.mountRoot();
  const oldId = await readIssuerId(root);
  await space.pass(50 * dayMs);
  expect(await read(root, 'rotation')).toMatchObject({
    issuer_id: oldId,
    next_step_time: '2030-02-25T00:00:00Z',
    delayed_by: expect.stringContaining('fetch the new root'),
  });
  expect((await issueLeaf(root)).notAfterMs).toBe(Date.UTC(2030, 2, 2));
});

test('replaces an expired root in one step', async () => {
  const space = new TestNamespace();
  const root = await space.mountRoot();
  await space.pass(200 * dayMs);
  space.verify(await issueLeaf(root), await readRoots(root));
  expect(await listIds(root, 'issuers')).toHaveLength(1);
});

test('after a restore, the sequence increases and a new root waits again', async () => {
  const space = new TestNamespace();
  const root = await space.mountRoot();
  await space.pass(30 * dayMs);
  const before = await read(root, 'trust-bundle');
  space.advance(11 * dayMs);
  root.markRollback();
  await space.pass(0);
  expect(Number((await read(root, 'trust-bundle'))['sequence'])).toBeGreaterThan(
    Number(before['sequence']) + 11 * dayMs,
  );
  expect(await read(root, 'rotation')).toMatchObject({
    stage: 'prepared',
    delayed_by: expect.stringContaining('fetch'),
  });
});

describe('commands', () => {
  test('start prepares one successor however often it runs, and activate needs one', async () => {
    const root = await new TestNamespace().mountRoot();
    await expect(root.request('write', 'rotation/activate')).rejects.toThrow('prepare one with rotation/start');
    const concurrent = await root.decide('write', 'rotation/start');
    const { data } = await root.request('write', 'rotation/start');
    expect(root.record(concurrent).kind).toBe('conflict');
    expect((await root.request('write', 'rotation/start')).data).toEqual(data);
    expect((await root.request('write', 'rotation/activate')).data).toMatchObject({
      issuer_id: data?.['next_issuer_id'],
    });
    await expect(root.request('write', 'rotation/activate')).rejects.toThrow('no signed successor');
  });

  test('a root with a path length is activated early only by force', async () => {
    const root = await new TestNamespace().mountRoot(60, { max_path_length: 1 });
    expect((await root.request('write', 'rotation/start')).warnings).toEqual([
      expect.stringContaining('max_path_length'),
    ]);
    await expect(root.request('write', 'rotation/activate')).rejects.toThrow('force=true');
    await root.request('write', 'rotation/activate', { force: true });
  });

  test('taint replaces the root at once, and drops it and its cross-signer after the grace period', async () => {
    const space = new TestNamespace();
    const root = await space.mountRoot();
    const firstId = await readIssuerId(root);
    await root.request('write', 'rotation/start');
    await root.request('write', 'rotation/activate');
    const stolenId = await readIssuerId(root);
    const forged = await issueLeaf(root);
    const oldRoots = await readRoots(root);

    const { data } = await root.request('write', 'rotation/taint', { issuer_ref: 'default' });
    expect(data?.['tainted']).toEqual(
      [stolenId, firstId].map((id) => ({ issuer_id: id, time: '2030-01-01T00:10:00Z' })),
    );
    const leaf = await issueLeaf(root);
    space.verify(leaf, oldRoots);
    space.verify(forged, await readRoots(root));
    await expect(
      root.request('write', `issuer/${stolenId}/issue/web`, { common_name: 'a.example.com' }),
    ).rejects.toThrow('may not issue');

    await space.pass(600_000);
    const roots = await readRoots(root);
    expect(roots).toHaveLength(1);
    space.verify(leaf, roots);
    expect(() => space.verify(forged, roots)).toThrow(untrusted);
    expect((await issueLeaf(root)).chain).toEqual(roots);
    expect(await describeCrl(root, firstId)).toContain(getSerial(forged.chain[0]));
  });

  test('a taint is completed although rotation is disabled', async () => {
    const space = new TestNamespace();
    const root = await space.mountRoot();
    await root.request('write', 'rotation/taint', { issuer_ref: 'default' });
    await root.request('write', 'config/rotation', { enabled: false });
    await space.pass(100 * dayMs);
    expect(await read(root, 'rotation')).toMatchObject({ stage: 'disabled', tainted: [] });
    expect(await listIds(root, 'keys')).toHaveLength(2);
    await expect(root.request('write', 'rotation/start')).rejects.toThrow('rotation is not enabled');
  });
});

describe("an operator's changes", () => {
  test('a deleted successor is prepared again', async () => {
    const space = new TestNamespace();
    const root = await space.mountRoot();
    await space.pass(30 * dayMs);
    const deleted = getStringField(await read(root, 'rotation'), 'next_issuer_id');
    await root.request('delete', `issuer/${deleted}`);
    await space.pass(0);
    const status = await read(root, 'rotation');
    expect(status['stage']).toBe('prepared');
    expect(status['next_issuer_id']).not.toBe(deleted);
  });

  test('rotation follows another default issuer, and drops the successor of the former', async () => {
    const space = new TestNamespace();
    const root = await space.mountRoot();
    await space.pass(30 * dayMs);
    await root.request('write', 'root/rotate/internal', { common_name: 'Other', key_type: 'ec', ttl: '60d' });
    await root.request('write', 'root/replace');
    await space.pass(15 * dayMs);
    expect(await read(root, 'rotation')).toMatchObject({ stage: 'active', next_step: 'prepare' });
    expect(new X509Certificate((await issueLeaf(root)).certificate).issuer).toBe('CN=Other');
  });

  test('a mount without an issuer is blocked until it has one', async () => {
    const space = new TestNamespace();
    const root = space.mount('root');
    const { warnings } = await root.request('write', 'config/rotation', { enabled: true, ttl: '60d' });
    expect(warnings).toEqual([expect.stringContaining('no default issuer')]);
    expect(await rotationGauge.read(root.state.readable, space.nowMs)).toMatchObject({ blocked: 1, active: 0 });
    await root.request('write', 'root/generate/internal', { common_name: 'Root', key_type: 'ec', ttl: '60d' });
    await space.pass(0);
    expect(await rotationGauge.read(root.state.readable, space.nowMs)).toMatchObject({ blocked: 0, active: 1 });
    expect(await rotationGauge.read(root.state.readable, space.nowMs + 31 * dayMs)).toMatchObject({
      overdue: 1,
      active: 0,
    });
  });
});

describe('rules', () => {
  test.each([
    ['config/rotation', { ttl: '59d' }, 'at most 472h0m0s in roles/web'],
    ['config/rotation', { ttl: 0 }, 'ttl must be set to at least 12s'],
    ['config/rotation', { ttl: '87601h' }, 'max_lease_ttl'],
    ['config/rotation', { enabled: null }, 'enabled must not be null'],
    ['config/rotation', { parent: '' }, 'parent must be "self", "external" or'],
    ['config/rotation', { parent: 'external' }, 'parent must be "self"'],
    ['config/rotation', { parent: 'root/' }, 'parent must be another mount'],
    ['roles/long', { max_ttl: '21d' }, 'max_ttl must be set to at most 480h0m0s'],
    ['roles/unlimited', { ttl: '1h' }, 'max_ttl must be set to at most 480h0m0s'],
    [
      'config/urls',
      { crl_distribution_points: 'http://pki.example.com/crl' },
      '{{issuer_id}} in each of the crl_distribution_points',
    ],
    ['config/urls', { issuing_certificates: 'http://pki.example.com/{{issuer_id}}' }, 'enable_templating=true'],
    ['rotation/taint', { issuer_ref: 'missing' }, 'unable to find PKI issuer'],
  ])('refuses %s %j', async (path, fields, message) => {
    const root = await new TestNamespace().mountRoot();
    const before = root.state.entries();
    await expect(root.request('write', path, fields)).rejects.toThrow(message);
    expect(root.state.entries()).toEqual(before);
  });

  test('refuses to rotate a mount whose CRL URL names no issuer', async () => {
    const root = new TestNamespace().mount('root');
    await root.request('write', 'config/urls', { crl_distribution_points: 'http://pki.example.com/crl' });
    await expect(root.request('write', 'config/rotation', { enabled: true, ttl: '60d' })).rejects.toThrow(
      '{{issuer_id}}',
    );
  });

  test('warns about a CRL URL of the default issuer, which its successor does not inherit', async () => {
    const root = await new TestNamespace().mountRoot();
    await root.request('write', 'issuer/default', { crl_distribution_points: 'http://pki.example.com/crl' });
    expect((await root.request('read', 'rotation')).warnings).toEqual([
      expect.stringContaining('its own crl_distribution_points'),
    ]);
  });

  test('warns about a role that names an issuer', async () => {
    const root = await new TestNamespace().mountRoot(60, { issuer_name: 'first' });
    const warnings = [expect.stringContaining('fail when it expires: pinned;')];
    expect((await root.request('write', 'roles/pinned', { issuer_ref: 'first' })).warnings).toEqual(warnings);
    expect((await root.request('read', 'rotation')).warnings).toEqual(warnings);
  });
});

import { X509Certificate } from 'node:crypto';
import type { EngineHarness } from '@lockstep/contract/try-engine';
import { beforeEach, describe, expect, test } from 'vitest';
import {
  issue,
  type RawFields,
  type TestPkiMount,
  getStringField,
  createTestPkiMount,
  buildTestRoleFields,
} from '../pki-mount.fixture.ts';

let mount: TestPkiMount;
beforeEach(async () => {
  mount = await createTestPkiMount();
});

const getSerial = (values: RawFields): string => getStringField(values, 'serial_number');
async function readRevocationTime(engine: EngineHarness, serial: string): Promise<unknown> {
  return (await engine.request('read', `cert/${serial}`)).data?.['revocation_time'];
}

describe('rejects a revocation', () => {
  test.each([
    ['without a serial or certificate', {}, 'The serial number or certificate to revoke must be provided.'],
    [
      'of an empty serial',
      { serial_number: '', certificate: '' },
      'The serial number or certificate to revoke must be provided.',
    ],
    ['with both a serial and a certificate', { serial_number: 'aa', certificate: 'x' }, 'not both'],
    ['of an unknown serial', { serial_number: 'aa:bb' }, 'certificate with serial aa:bb not found.'],
    ['of a non-hexadecimal serial', { serial_number: 'xyz' }, 'serial_number must be hexadecimal bytes'],
    ['of a serial with an odd number of digits', { serial_number: 'abc' }, 'serial_number must be hexadecimal bytes'],
    [
      'of a serial of 129 characters',
      { serial_number: 'a'.repeat(129) },
      'serial_number must be at most 128 characters long',
    ],
    ['of a malformed certificate', { certificate: 'x' }, 'certificate must be a PEM block'],
  ])('%s', async (_, fields, message) => {
    await expect(mount.request('write', 'revoke', fields)).rejects.toMatchObject({
      code: 'invalid-input',
      message: expect.stringContaining(message),
    });
  });

  test('of the issuer itself', async () => {
    await expect(mount.request('write', 'revoke', { serial_number: getSerial(mount.root) })).rejects.toThrow(
      /^adding issuer \(id: .*\) to its own CRL is not allowed$/,
    );
  });

  test('of a certificate from another CA with the same name', async () => {
    const otherMount = await createTestPkiMount();
    const { certificate } = await issue(otherMount, { common_name: 'a.example.com' });
    await expect(mount.request('write', 'revoke', { certificate })).rejects.toThrow(
      'no issuer of this mount has signed it',
    );
  });

  test('of an expired certificate with only a warning', async () => {
    const created = await issue(mount, { common_name: 'a.example.com', ttl: '1h' });
    mount.advance(2 * 3_600_000);
    const reply = await mount.request('write', 'revoke', { serial_number: created['serial_number'] });
    expect(reply.data).toBeUndefined();
    expect(reply.warnings?.[0]).toContain('already expired; refusing to add to CRL');
  });
});

describe('a revocation', () => {
  test('uses the log’s time and is idempotent', async () => {
    const created = await issue(mount, { common_name: 'a.example.com' });
    expect(await readRevocationTime(mount, getSerial(created))).toBe(0);
    mount.advance(90_500);
    const seconds = Math.floor(mount.nowMs() / 1000);
    const first = await mount.request('write', 'revoke', { serial_number: getSerial(created) });
    expect(first.data).toEqual({
      revocation_time: seconds,
      revocation_time_rfc3339: '2026-01-01T00:01:30Z',
      state: 'revoked',
    });
    mount.advance(60_000);
    expect(await mount.request('write', 'revoke', { serial_number: getSerial(created) })).toEqual(first);
    expect(await readRevocationTime(mount, getSerial(created))).toBe(seconds);
    expect((await mount.request('list', 'certs/revoked')).data?.['keys']).toEqual([getSerial(created)]);
  });

  test.each([
    ['hyphens', (serial: string) => serial.replaceAll(':', '-')],
    ['upper case', (serial: string) => serial.toUpperCase()],
    ['no separators', (serial: string) => serial.replaceAll(':', '')],
  ])('accepts a serial with %s', async (_, form) => {
    const created = await issue(mount, { common_name: 'a.example.com' });
    await mount.request('write', 'revoke', { serial_number: form(getSerial(created)) });
    expect(await readRevocationTime(mount, form(getSerial(created)))).not.toBe(0);
  });

  test('accepts the certificate instead of its serial', async () => {
    const created = await issue(mount, { common_name: 'a.example.com' });
    await mount.request('write', 'revoke', { certificate: created['certificate'] });
    expect(await readRevocationTime(mount, getSerial(created))).not.toBe(0);
  });

  test.each(['ec', 'ed25519', 'rsa'])(
    'accepts and stores an unstored certificate from an issuer of type %s',
    async (key_type) => {
      const freshMount = await createTestPkiMount({
        root: { key_type },
        role: buildTestRoleFields({ no_store: true }),
      });
      const created = await issue(freshMount, { common_name: 'a.example.com' });
      await expect(freshMount.request('read', `cert/${getSerial(created)}`)).rejects.toMatchObject({
        code: 'not-found',
      });
      await freshMount.request('write', 'revoke', { certificate: created['certificate'] });
      expect((await freshMount.request('read', `cert/${getSerial(created)}`)).data?.['certificate']).toBe(
        created['certificate'],
      );
      expect(await readRevocationTime(freshMount, getSerial(created))).not.toBe(0);
    },
  );
});

describe('certificates are read', () => {
  test('as JSON, DER and PEM', async () => {
    const created = await issue(mount, { common_name: 'a.example.com' });
    const serial = getSerial(created).replaceAll(':', '-');
    const der = await mount.request('read', `cert/${serial}/raw`);
    const pem = await mount.request('read', `cert/${serial}/raw/pem`);
    expect(der.raw?.contentType).toBe('application/pkix-cert');
    expect(pem.raw?.contentType).toBe('application/pem-certificate-chain');
    expect(Buffer.from(pem.raw?.body ?? []).toString()).toBe(created['certificate']);
    expect(new X509Certificate(der.raw?.body ?? '').toString().trim()).toBe(created['certificate']);
    expect((await mount.request('read', `cert/${serial}`)).data).toMatchObject({
      certificate: created['certificate'],
      issuer_id: mount.root['issuer_id'],
    });
  });

  test('only by a valid, known serial', async () => {
    await expect(mount.request('read', 'cert/aa:bb')).rejects.toMatchObject({ code: 'not-found' });
    await expect(mount.request('read', 'cert/zz')).rejects.toMatchObject({ code: 'invalid-input' });
  });

  test('as a paginated list', async () => {
    const serials = [getSerial(mount.root)];
    for (let i = 0; i < 4; i++) serials.push(getSerial(await issue(mount, { common_name: 'a.example.com' })));
    serials.sort();
    expect((await mount.request('list', 'certs')).data?.['keys']).toEqual(serials);
    const first = await mount.request('list', 'certs', { limit: 2 });
    expect(first.data?.['keys']).toEqual(serials.slice(0, 2));
    expect(first.warnings).toHaveLength(1);
    const rest = await mount.request('list', 'certs', { after: serials[1], limit: 3 });
    expect(rest.data?.['keys']).toEqual(serials.slice(2));
    expect(rest.warnings).toBeUndefined();
    await expect(mount.request('list', 'certs', { limit: 100_001 })).rejects.toThrow('limit must be from 0 to 100000');
    await expect(mount.request('list', 'certs/revoked', { after: 'aa' })).rejects.toThrow('after is not supported');
  });
});

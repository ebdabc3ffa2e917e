import { randomBytes } from 'node:crypto';
import type { Call, CallOrigin, LoginGrant } from '@lockstep/contract/engine';
import { LockstepError, type ErrorCode } from '@lockstep/contract/errors';
import { TimeMs } from '@lockstep/contract/ids';
import { type TriedEngine, type TryEngineOptions, tryEngine } from '@lockstep/contract/try-engine';
import { nameConstraints } from '@lockstep/x509/extensions';
import { beforeAll, describe, expect, it } from 'vitest';
import { cert } from './engine.ts';
import { textExtension, TrialAuthority } from './trial-authority.fixture.ts';

const nowMs = Date.UTC(2026, 0, 1);
let root: TrialAuthority;
let web: TrialAuthority;
beforeAll(async () => {
  root = await TrialAuthority.root('root', nowMs);
  web = await root.issue({
    commonName: 'web',
    ocspServer: 'http://ocsp.example/',
    extensions: [textExtension('1.2.3.4', 'blue'), textExtension('1.2.3.5', 'green')],
  });
});

type Shown = { -readonly [K in keyof CallOrigin]: CallOrigin[K] };

/** Creates a mount with one role, and a function that logs in with a certificate chain. */
async function withRole(
  role: { readonly [field: string]: unknown } = {},
  fetch?: Call['fetch'],
): Promise<{
  readonly tried: TriedEngine;
  readonly as: (...way: readonly TrialAuthority[]) => Promise<LoginGrant>;
  readonly from: Shown;
}> {
  const from: Shown = { address: '127.0.0.1', certificate: undefined };
  const options: TryEngineOptions = {
    random: randomBytes,
    startMs: nowMs,
    from,
    ...(fetch === undefined ? {} : { fetch }),
  };
  const tried = tryEngine(cert, options);
  await tried.request('write', 'certs/web', { certificate: root.pem, ...role });
  const as = async (...[holder, ...authorities]: readonly TrialAuthority[]): Promise<LoginGrant> => {
    Object.assign(from, { certificate: holder?.der, authorities: authorities.map(({ der }) => der) });
    return await tried.logIn('login', {});
  };
  return { tried, as, from };
}

const refused = { code: 'invalid-input', message: 'invalid certificate or no client certificate supplied' };

describe('a role', () => {
  it.each<[{ readonly [field: string]: unknown }, string]>([
    [{ required_extensions: 'nonsense' }, 'required_extensions has "nonsense"'],
    [{ required_extensions: ['1.2.3'] }, 'required_extensions has "1.2.3"'],
    [{ allowed_metadata_extensions: 'a.b' }, 'allowed_metadata_extensions has "a.b"'],
    [{ ocsp_ca_certificates: 'x' }, 'ocsp_ca_certificates must hold certificates'],
    [{ ocsp_servers_override: 'file:///x' }, 'ocsp_servers_override must be addresses'],
  ])('rejects %j', async (fields, message) => {
    const { tried } = await withRole();
    const asked = tried.request('write', 'certs/web', fields);
    await expect(asked).rejects.toMatchObject({ code: 'invalid-input', message: expect.stringContaining(message) });
  });

  it.each<[readonly string[], boolean]>([
    [['1.2.3.4:blue', '1.2.3.5:gr*'], true],
    [['1.2.3.4:green'], false],
    [['1.2.3.6:*'], false],
    [[`hex:1.2.3.4:0c04${Buffer.from('blue').toString('hex')}`], true],
    [['hex:1.2.3.4:0C04*'], true],
    [['hex:1.2.3.4:05*'], false],
  ])('with required_extensions %j allows the login: %s', async (required_extensions, isIn) => {
    const { as } = await withRole({ required_extensions });
    if (isIn) expect((await as(web)).alias?.name).toBe('web');
    else await expect(as(web)).rejects.toMatchObject(refused);
  });

  it('copies the configured extensions to token metadata, and to alias metadata only if enabled', async () => {
    const { tried, as } = await withRole({ allowed_metadata_extensions: '1.2.3.4' });
    const told = {
      cert_name: 'web',
      common_name: 'web',
      '1-2-3-4': 'blue',
      subject_key_id: expect.stringMatching(/^..:/),
    };
    expect(await as(web)).toMatchObject({ metadata: told, alias: { metadata: {} } });
    await tried.request('write', 'config', { enable_identity_alias_metadata: true });
    expect((await as(web)).alias?.metadata).toMatchObject(told);
  });
});

describe('a chain with client-supplied intermediates', () => {
  it('is accepted only if it reaches a trusted root and satisfies all CA constraints', async () => {
    const { as } = await withRole();
    const issuing = await root.issue({ commonName: 'issuing', isAuthority: true, pathLength: 0 });
    const below = await issuing.issue({ commonName: 'below' });
    expect((await as(below, issuing)).alias?.name).toBe('below');
    await expect(as(below)).rejects.toMatchObject(refused);
    const third = await issuing.issue({ commonName: 'third', isAuthority: true });
    await expect(as(await third.issue({ commonName: 'x' }), third, issuing)).rejects.toMatchObject(refused);
    await expect(as(await web.issue({ commonName: 'x' }), web)).rejects.toMatchObject(refused);
    const some = { dns: ['example.com'], emails: [], uris: [], networks: [] };
    const bounds = nameConstraints(some, { ...some, dns: [] });
    const bound = await root.issue({
      commonName: 'bound',
      isAuthority: true,
      extensions: bounds === undefined ? [] : [bounds],
    });
    await as(await bound.issue({ commonName: 'x.example.com' }), bound);
    await expect(as(await bound.issue({ commonName: 'x.example.org' }), bound)).rejects.toMatchObject(refused);
  });

  it('shares one work limit between all roles, and counts a CA that they share once', async () => {
    const { tried, as } = await withRole();
    const names = Array.from({ length: 60 }, (_, index) => `certs/a${index}`);
    for (const name of names) await tried.request('write', name, { certificate: root.pem, allowed_names: 'other' });
    await as(web);
    for (const name of names)
      await tried.request('write', name, { certificate: (await TrialAuthority.root('root', nowMs)).pem });
    await as(web);
    // Without an authority key identifier, every CA of that name is a candidate.
    await expect(as(await TrialAuthority.root('root', nowMs))).rejects.toThrow('too complex');
  });
});

it('rejects a certificate that embeds a trusted one as PEM text', async () => {
  const { as } = await withRole();
  const attacker = await TrialAuthority.root('attacker', nowMs);
  const wrapper = await attacker.issue({ commonName: 'x', extensions: [textExtension('1.2.3', `\n${web.pem}\n`)] });
  await expect(as(wrapper)).rejects.toMatchObject(refused);
});

describe('a revocation list', () => {
  it.each<[string, () => Promise<string>]>([
    ['is not signed', async () => (await TrialAuthority.root('root', nowMs)).crl([], nowMs + 1)],
    ['has another issuer', async () => (await TrialAuthority.root('other', nowMs)).crl([], nowMs + 1)],
    ['is older', () => root.crl([], nowMs + 1, nowMs - 1_000)],
    ['is dated in the future', () => root.crl([], nowMs + 1, nowMs + 86_400_000)],
  ])('is not replaced by a download that %s', async (message, replacement) => {
    let published = await root.crl([web], nowMs + 1);
    const { tried, as } = await withRole({}, () => Promise.resolve(new Response(published)));
    await tried.request('write', 'crls/own', { url: 'http://crl.example/' });
    published = await replacement();
    tried.advance(60_000);
    await expect(tried.runDue()).rejects.toThrow(message);
    await expect(as(web)).rejects.toMatchObject(refused);
  });

  it('is stored with a warning if no role has its issuer', async () => {
    const issuing = await root.issue({ commonName: 'issuing', isAuthority: true });
    const { tried } = await withRole({}, async () => new Response(await issuing.crl([], nowMs + 1)));
    const { warnings } = await tried.request('write', 'crls/own', { url: 'http://crl.example/' });
    expect(warnings).toEqual([expect.stringContaining('not verified')]);
  });

  it('rejects only its own issuer\'s listed certificates, until it is deleted', async () => {
    const { tried, as } = await withRole();
    const foreign = await TrialAuthority.root('foreign', nowMs);
    await tried.request('write', 'crls/foreign', { crl: await foreign.crl([web], nowMs + 1) });
    expect((await as(web)).alias?.name).toBe('web');
    await tried.request('write', 'crls/own', { crl: await root.crl([web], nowMs + 1) });
    await expect(as(web)).rejects.toMatchObject(refused);
    expect((await tried.request('list', 'crls')).data).toEqual({ keys: ['foreign', 'own'] });
    const serial = BigInt(`0x${web.parsed.serial}`).toString();
    expect((await tried.request('read', 'crls/own')).data).toEqual({ serials: { [serial]: {} } });
    await tried.request('delete', 'crls/own');
    expect((await as(web)).alias?.name).toBe('web');
    await expect(tried.request('read', 'crls/own')).rejects.toMatchObject({ code: 'invalid-input' });
  });

  it('is refetched from its URL when due, and stays in effect if the fetch fails', async () => {
    let published: string | undefined = await root.crl([], nowMs + 3_600_000);
    const { tried, as } = await withRole({}, (url) => {
      if (published === undefined) return Promise.reject(new LockstepError('unavailable', `no answer from ${url}`));
      return Promise.resolve(new Response(published));
    });
    await tried.request('write', 'crls/own', { url: 'http://crl.example/' });
    published = await root.crl([web], nowMs + 7_200_000);
    expect([await tried.runDue(), (await as(web)).alias?.name]).toEqual([[], 'web']);
    tried.advance(3_600_000);
    expect(await tried.runDue()).toEqual(['crl/own']);
    await expect(as(web)).rejects.toMatchObject(refused);
    published = undefined;
    tried.advance(3_600_000);
    await expect(tried.runDue()).rejects.toMatchObject({ code: 'unavailable' });
    await expect(as(web)).rejects.toMatchObject(refused);
  });

  it.each<[{ readonly [field: string]: unknown }, string]>([
    [{}, "one of 'crl' or 'url' must be provided"],
    [{ crl: 'nonsense' }, 'crl: malformed DER'],
  ])('is rejected for invalid input %j', async (fields, message) => {
    const { tried } = await withRole();
    const asked = tried.request('write', 'crls/own', fields);
    await expect(asked).rejects.toMatchObject({ code: 'invalid-input', message: expect.stringContaining(message) });
  });
});

describe('an OCSP responder', () => {
  type Says = 'good' | 'unknown' | 'revoked' | 'nothing' | 'nonsense' | 'other signer';
  const responder =
    (says: () => Says, other: TrialAuthority): Call['fetch'] =>
    (url, { body } = {}) => {
      const said = says();
      if (said === 'nothing') return Promise.reject(new LockstepError('unavailable', `no answer from ${url}`));
      if (said === 'nonsense') return Promise.resolve(new Response('nonsense'));
      const status = said === 'revoked' ? { revokedAtMs: nowMs - 1_000 } : said === 'unknown' ? said : 'good';
      const signer = said === 'other signer' ? other : root;
      return Promise.resolve(new Response(new Uint8Array(signer.ocsp(Buffer.from(body ?? ''), status))));
    };

  it.each<[Says, boolean, boolean]>([
    ['good', true, true],
    ['revoked', false, false],
    ['unknown', false, false],
    ['nothing', false, true],
    ['nonsense', false, true],
    ['other signer', false, true],
  ])('with outcome "%s" allows the login: %s; with ocsp_fail_open: %s', async (says, isIn, isInByFailure) => {
    const other = await TrialAuthority.root('root', nowMs);
    for (const [ocsp_fail_open, wanted] of [
      [false, isIn],
      [true, isInByFailure],
    ] as const) {
      const { as } = await withRole(
        { ocsp_enabled: true, ocsp_fail_open },
        responder(() => says, other),
      );
      const entered = await as(web).then(
        () => true,
        () => false,
      );
      expect([ocsp_fail_open, entered]).toEqual([ocsp_fail_open, wanted]);
    }
  });

  it('is trusted only by the role that configures it, until that role changes', async () => {
    const other = await TrialAuthority.root('other', nowMs);
    const { tried, as } = await withRole(
      { ocsp_enabled: true, ocsp_ca_certificates: other.pem },
      responder(() => 'other signer', other),
    );
    await as(web);
    await tried.request('write', 'certs/strict', { certificate: root.pem, ocsp_enabled: true });
    await expect(tried.logIn('login', { name: 'strict' })).rejects.toMatchObject(refused);
    await tried.request('write', 'certs/web', { ocsp_ca_certificates: root.pem });
    await expect(as(web)).rejects.toMatchObject(refused);
  });

  it('is trusted for one day if its response has no nextUpdate', async () => {
    const { tried, as } = await withRole({ ocsp_enabled: true }, (_url, { body } = {}) =>
      Promise.resolve(new Response(new Uint8Array(root.ocsp(Buffer.from(body ?? ''), 'good', false)))),
    );
    tried.advance(86_400_000);
    await as(web);
    tried.advance(300_000);
    await expect(as(web)).rejects.toMatchObject(refused);
  });

  it('revokes with an outdated response, despite ocsp_fail_open', async () => {
    const { tried, as } = await withRole(
      { ocsp_enabled: true, ocsp_fail_open: true },
      responder(() => 'revoked', root),
    );
    tried.advance(2 * 86_400_000);
    await expect(as(web)).rejects.toMatchObject(refused);
  });

  it('is queried again only after nextUpdate, and ocsp_query_all_servers queries all responders', async () => {
    let says: Says = 'good';
    const asked: string[] = [];
    const { tried, as } = await withRole({ ocsp_enabled: true }, (url, request) => {
      asked.push(url);
      return responder(() => says, root)(url, request);
    });
    await as(web);
    says = 'revoked';
    await as(web);
    expect(asked).toEqual(['http://ocsp.example/']);
    tried.advance(86_400_000);
    await expect(as(web)).rejects.toMatchObject(refused);
    const servers = ['http://a.example/', 'http://b.example/'];
    await tried.request('write', 'certs/web', { ocsp_servers_override: servers, ocsp_query_all_servers: true });
    await expect(as(web)).rejects.toMatchObject(refused);
    expect(asked.slice(-2)).toEqual(servers);
  });
});

describe('a renewal', () => {
  it('requires the original key unless disable_binding is set', async () => {
    const { tried, as, from } = await withRole();
    const { payload } = await as(web);
    const renew = async (): Promise<ErrorCode | 'renewed'> => {
      const held = { payload, issuedMs: TimeMs(nowMs), expiresMs: 0, incrementSeconds: 0 };
      try {
        await cert.renew?.(tried.call(), held);
        return 'renewed';
      } catch (error) {
        if (error instanceof LockstepError) return error.code;
        throw error;
      }
    };
    expect(await renew()).toBe('renewed');
    from.certificate = (await root.issue({ commonName: 'web' })).der;
    expect(await renew()).toBe('denied');
    from.certificate = undefined;
    expect(await renew()).toBe('invalid-input');
    await tried.request('write', 'config', { disable_binding: true });
    expect(await renew()).toBe('renewed');
    await tried.request('write', 'crls/own', { crl: await root.crl([web], nowMs + 1) });
    expect(await renew()).toBe('failed-precondition');
  });
});

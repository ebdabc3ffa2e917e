import { createHash, randomBytes } from 'node:crypto';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { AuthReply, Caller, Operation, Reply } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { LogIndex, TimeMs } from '@lockstep/contract/ids';
import { MemoryState } from '@lockstep/contract/memory-state';
import { emptyIdentity } from '@lockstep/contract/identity-template';
import { Secret } from '@lockstep/contract/secret';
import { isExpectationMet, type EngineHarness, tryEngine } from '@lockstep/contract/try-engine';
import { createRootToken } from './create-root-token.ts';
import { createTokenEngine } from './engine.ts';
import { findInvalidatedTokens, findExpiredTokens } from './sweep-tokens.ts';
import { tokenDefaults } from './facts.ts';
import { type TokenFact, tokenFacts } from './facts.generated.ts';
import { revokedTokenCleanupPrefix, saltStorageKey } from './keys.ts';
import { tokenAncestorsMax, batchTokenLengthMax, policiesPerTokenMax, tokenLengthMax } from './limits.ts';
import { metaKeysMax } from './token-metadata.ts';
import { tokenUsesMax } from './create-fields.ts';
import { authenticateToken, isTokenAlive, lookupToken, type Token, buildTokenUsedFact } from './lookup.ts';
import { deriveTokenId } from './token-id.ts';

/** A token engine without auth methods, so login tokens cannot be renewed. */
const tokenEngine = createTokenEngine({
  timeOffsetMs: () => 0,
  applySources: (token) => token,
  describeOrigin: () => new Uint8Array(0),
  identityPolicies: () => [],
  isEntityEnabled: () => true,
  unknownPolicies: (_namespace, names) => names.filter((name) => name === 'misspelled'),
  resolveAliasEntity: (_call, name) => ({ entityId: `entity of ${name}`, facts: [] }),
  renewLogin: () => Promise.reject(new Error('no login method')),
  sealToken: (record) => Buffer.from(record).reverse(),
  openToken: (sealed) => Buffer.from(sealed).reverse(),
});

type Body = { readonly [name: string]: unknown };

/** A token store with a root token, and methods to make requests with any token. */
class TokenFixture {
  readonly options: { random: (size: number) => Buffer; caller?: Caller; presentedToken?: Secret; mountPath: string } =
    {
      random: randomBytes,
      mountPath: 'auth/token/',
    };
  readonly harness: EngineHarness;
  readonly root: string;
  /** Grants sudo to every caller on every path. */
  hasSudo = false;

  constructor() {
    this.harness = tryEngine(tokenEngine, this.options);
    const created = createRootToken({ random: randomBytes, nowMs: this.harness.nowMs() });
    this.harness.record({ facts: created.facts, reply: {} });
    this.root = created.token.revealText();
  }

  find(token: string): Token | undefined {
    return authenticateToken(this.harness.state.readable, Secret.fromText(token), this.harness.nowMs());
  }

  authenticateAs(token: string): void {
    const found = this.find(token);
    if (found === undefined) throw new LockstepError('denied', 'permission denied');
    this.options.caller = {
      tokenId: found.id,
      accessor: found.accessor,
      hasRecord: true,
      provenance: [],
      satisfiedMfa: [],
      displayName: found.displayName,
      policies: found.policies,
      isRoot: found.policies.includes('root'),
      hasSudo: this.hasSudo || found.policies.includes('root'),
      entityId: '',
      identity: emptyIdentity,
      hasAccessUnder: () => true,
    };
    this.options.presentedToken = Secret.fromText(token);
  }

  async requestAs(token: string, operation: Operation, path: string, body: Body = {}): Promise<Reply> {
    this.authenticateAs(token);
    return await this.harness.request(operation, path, body);
  }

  async create(token: string, body: Body = {}, path = 'create'): Promise<AuthReply> {
    const { auth } = await this.requestAs(token, 'write', path, body);
    if (auth === undefined) throw new Error('no auth in the reply');
    return auth;
  }

  async captureError(token: string, operation: Operation, path: string, body: Body = {}): Promise<string> {
    try {
      await this.requestAs(token, operation, path, body);
    } catch (error) {
      if (error instanceof LockstepError) return `${error.code}: ${error.message}`;
      throw error;
    }
    return 'no refusal';
  }
}

async function withUser(body: Body = { policies: ['web', 'db'] }): Promise<{ store: TokenFixture; user: string }> {
  const store = new TokenFixture();
  return { store, user: (await store.create(store.root, body)).clientToken };
}

describe("a token's entity", () => {
  it.each(['service', 'batch'])('comes from an entity_alias that the role allows: %s', async (type) => {
    const { store, user } = await withUser();
    await store.requestAs(store.root, 'write', 'roles/nomad', { allowed_entity_aliases: 'Job-*,ann', orphan: true });
    const created = await store.create(user, { entity_alias: 'job-7', type }, 'create/nomad');
    expect(created.entityId).toBe('entity of job-7');
  });

  it('is empty for an orphan without an alias', async () => {
    const { store } = await withUser();
    expect((await store.create(store.root, { no_parent: true })).entityId).toBe('');
  });
});

describe("a token's holder", () => {
  it('cannot prevent revoke-orphan by renewing the token', async () => {
    const { store, user } = await withUser();
    const revocation = await store.harness.decide('write', 'revoke-orphan', { token: user });
    await store.requestAs(user, 'write', 'renew-self');
    expect(store.harness.record(revocation).kind).toBe('applied');
  });

  it.each(['revoke-orphan', 'renew', 'renew-accessor'])('cannot prevent %s by using the token', async (path) => {
    const { store, user } = await withUser({ policies: ['web'], num_uses: 5 });
    const { id, accessor } = store.find(user)!;
    const decision = await store.harness.decide('write', path, { token: user, accessor });
    store.harness.record({ facts: [tokenFacts.encode({ type: 'tokenUsed', id })], reply: {} });
    expect(store.harness.record(decision).kind).toBe('applied');
  });

  it('does not keep its children through revoke-orphan if its parent is revoked first', async () => {
    const { store, user } = await withUser();
    const { clientToken: token } = await store.create(user);
    const revocation = await store.harness.decide('write', 'revoke-orphan', { token });
    await store.requestAs(store.root, 'write', 'revoke', { token: user });
    expect(store.harness.record(revocation).kind).toBe('conflict');
  });
});

describe('create rejects', () => {
  it.each<[Body, string]>([
    [{ policies: ['admin'] }, 'invalid-input: child policies must be subset of parent'],
    [{ policies: ['web', 'root'] }, 'invalid-input: child policies must be subset of parent'],
    [{ policies: 'web,admin' }, 'invalid-input: child policies must be subset of parent'],
    [{ policies: ['Root'] }, 'invalid-input: child policies must be subset of parent'],
    [{ policies: ['ｒoot'] }, 'invalid-input: policies must be ascii letters'],
    [{ policies: ['root\u0000'] }, 'invalid-input: policies must not contain a NUL'],
    [{ policies: 5 }, 'invalid-input: child policies must be subset of parent'],
    [{ policies: { a: 'b' } }, 'invalid-input: policies must be a list'],
    [{ id: 'mine' }, 'invalid-input: root or sudo privileges required to specify token id'],
    [{ no_parent: true }, 'invalid-input: root or sudo privileges required to create orphan token'],
    [{ period: '1h' }, 'invalid-input: root or sudo privileges required to create periodic token'],
    [{ type: 'batch', no_parent: true }, 'invalid-input: root or sudo privileges required to create orphan token'],
    [{ type: 'batch', num_uses: 2 }, 'invalid-input: batch tokens cannot have "num_uses" set'],
    [{ type: 'other' }, 'invalid-input: type must be one of service, batch'],
    [{ entity_alias: 'me' }, "invalid-input: 'entity_alias' is only allowed in combination with token role"],
    [{ bound_cidrs: '10.0.0.0/33' }, 'invalid-input: bound_cidrs has'],
    [{ ttl: '-1s' }, 'invalid-input: ttl must not be negative'],
    [{ ttl: '99999999999h' }, 'invalid-input: ttl is longer than'],
    [{ num_uses: -1 }, 'invalid-input: num_uses must be from 0'],
    [{ num_uses: 1.5 }, 'invalid-input: num_uses must be a whole number'],
    [{ num_uses: tokenUsesMax + 1 }, 'invalid-input: num_uses must be from 0'],
    [{ meta: { k: 'v'.repeat(513) } }, 'invalid-input: meta: each value must be at most 512'],
    [{ meta: { ['k'.repeat(129)]: 'v' } }, 'invalid-input: meta: each key must be 1 to 128'],
  ])('%j', async (body, message) => {
    const { store, user } = await withUser();
    expect(await store.captureError(user, 'write', 'create', body)).toContain(message);
  });

  it('the root policy from a non-root caller with sudo', async () => {
    const { store, user } = await withUser();
    store.hasSudo = true;
    expect(await store.captureError(user, 'write', 'create', { policies: ['root'] })).toBe(
      'invalid-input: root tokens may not be created without parent token being root',
    );
  });

  it('an orphan with policies that the caller lacks', async () => {
    const { store, user } = await withUser();
    expect(await store.captureError(user, 'write', 'create-orphan', { policies: ['other'] })).toBe(
      'invalid-input: child policies must be subset of parent',
    );
  });

  it.each(['service', 'batch'])('children of a limited-use token: %s', async (type) => {
    const { store, user } = await withUser({ policies: ['web'], num_uses: 5 });
    expect(await store.captureError(user, 'write', 'create', { type })).toBe(
      'invalid-input: restricted use token cannot generate child tokens',
    );
  });

  it('an entity alias that the role does not allow', async () => {
    const { store, user } = await withUser();
    await store.requestAs(store.root, 'write', 'roles/nomad', { allowed_entity_aliases: 'Job-*,ann', orphan: true });
    for (const entity_alias of ['bob', 'annie', 'my-job-1'])
      expect(await store.captureError(user, 'write', 'create/nomad', { entity_alias })).toBe(
        "invalid-input: invalid 'entity_alias' value",
      );
  });

  it('sudo-only fields even when a role is used', async () => {
    const { store, user } = await withUser();
    await store.requestAs(store.root, 'write', 'roles/plain', { allowed_policies: 'web' });
    const needs = 'invalid-input: root or sudo privileges required to';
    expect(await store.captureError(user, 'write', 'create/plain', { id: 'mine' })).toBe(`${needs} specify token id`);
    expect(await store.captureError(user, 'write', 'create/plain', { period: '1h' })).toBe(
      `${needs} create periodic token`,
    );
    for (const type of ['service', 'batch'])
      expect(await store.create(user, { no_parent: true, type }, 'create/plain')).toMatchObject({ isOrphan: false });
  });

  it('a child with wider bound CIDRs than its parent', async () => {
    const { store, user } = await withUser({ policies: ['web'], bound_cidrs: '10.1.0.0/16' });
    expect(store.find((await store.create(user)).clientToken)?.boundCidrs).toEqual(['10.1.0.0/16']);
    const narrow = await store.create(user, { bound_cidrs: '10.1.2.0/24' });
    expect(store.find(narrow.clientToken)?.boundCidrs).toEqual(['10.1.2.0/24']);
    expect(await store.captureError(user, 'write', 'create', { bound_cidrs: '0.0.0.0/0' })).toContain('is not within');
  });

  it('a non-expiring root token from an expiring one', async () => {
    const { store, user } = await withUser({ policies: ['root'], ttl: '1h' });
    expect(await store.captureError(user, 'write', 'create')).toBe(
      'invalid-input: expiring root tokens cannot create non-expiring root tokens',
    );
  });

  it('a duplicate or malformed custom ID', async () => {
    const store = new TokenFixture();
    expect((await store.create(store.root, { id: 'chosen' })).clientToken).toBe('chosen');
    expect(await store.captureError(store.root, 'write', 'create', { id: 'chosen' })).toBe(
      'invalid-input: cannot create a token with a duplicate ID',
    );
    for (const id of ['a b', 'a.b', 'é', 'x'.repeat(129)])
      expect(await store.captureError(store.root, 'write', 'create', { id })).toContain('invalid-input: id must be');
  });

  it('policy, metadata and ancestor counts above their limits, but not at them', async () => {
    const store = new TokenFixture();
    const policies = (count: number): string[] => Array.from({ length: count }, (_, i) => `p${i}`);
    const meta = (count: number): Body => Object.fromEntries(policies(count).map((key) => [key, 'v']));
    const bare = { no_default_policy: true };
    expect(
      await store.captureError(store.root, 'write', 'create', { ...bare, policies: policies(policiesPerTokenMax) }),
    ).toBe('no refusal');
    expect(
      await store.captureError(store.root, 'write', 'create', { ...bare, policies: policies(policiesPerTokenMax + 1) }),
    ).toContain('at most 1024');
    expect(await store.captureError(store.root, 'write', 'create', { meta: meta(metaKeysMax) })).toBe('no refusal');
    expect(await store.captureError(store.root, 'write', 'create', { meta: meta(metaKeysMax + 1) })).toContain(
      'at most 64 keys',
    );
    let last = store.root;
    for (let i = 0; i < tokenAncestorsMax; i++) last = (await store.create(last, { policies: ['web'] })).clientToken;
    expect(store.find(last)?.depth).toBe(tokenAncestorsMax);
    expect(await store.captureError(last, 'write', 'create')).toContain(
      'failed-precondition: this token has 16 ancestors',
    );
  });
});

describe('create', () => {
  it('lets a sudo caller set any non-root policy, a period, an ID and no_parent', async () => {
    const { store, user } = await withUser();
    store.hasSudo = true;
    const request = { policies: ['other'], period: '1h', id: 'chosen', no_parent: true };
    expect(await store.create(user, request)).toMatchObject({
      clientToken: 'chosen',
      policies: ['default', 'other'],
      isOrphan: true,
      leaseDurationSeconds: 3_600,
    });
  });

  it('generates a Vault-format token with the requested policies and default', async () => {
    const store = new TokenFixture();
    const auth = await store.create(store.root, {
      policies: ['web', 'db', 'web'],
      meta: { team: 'a' },
      display_name: 'my app!',
      ttl: '1h',
    });
    expect(auth.clientToken).toMatch(/^hvs\.[A-Za-z0-9_-]{44}$/);
    expect(auth).toMatchObject({
      policies: ['db', 'default', 'web'],
      metadata: { team: 'a' },
      leaseDurationSeconds: 3600,
      isRenewable: true,
      isOrphan: false,
      numUses: 0,
    });
    expect(store.find(auth.clientToken)?.displayName).toBe('token-my-app');
  });

  it.each([
    ['My!Token+*#Name', 'token-My-Token---Name'],
    ['a!!', 'token-a-'],
    ['é😀_x', 'token----x'],
    ['', 'token'],
  ])('turns the display name %j into %s, as Vault and OpenBao do', async (given, expected) => {
    const store = new TokenFixture();
    const auth = await store.create(store.root, { display_name: given });
    expect(store.find(auth.clientToken)?.displayName).toBe(expected);
  });

  it("takes the caller's policies when none are given, and never adds a default that the caller lacks", async () => {
    const { store, user } = await withUser();
    expect((await store.create(user)).policies).toEqual(['db', 'default', 'web']);
    const bare = (await store.create(user, { policies: ['web'], no_default_policy: true })).clientToken;
    expect(store.find(bare)?.policies).toEqual(['web']);
    expect((await store.create(bare)).policies).toEqual(['web']);
    expect((await store.create(store.root)).policies).toEqual(['root']);
  });

  // The requested TTL is capped by the mount's maximum (768h) and the token's explicit maximum.
  it.each<[Body, number, number]>([
    [{}, 768 * 3600, 0],
    [{ ttl: '2h' }, 7200, 0],
    [{ ttl: 2_147_484 }, 2_147_484, 0],
    [{ ttl: '1000h' }, 768 * 3600, 1],
    [{ explicit_max_ttl: '1h' }, 3600, 0],
    [{ ttl: '2h', explicit_max_ttl: '1h' }, 3600, 1],
    [{ period: '10m' }, 600, 0],
    [{ period: '10m', ttl: '5h' }, 600, 0],
    [{ period: '10m', explicit_max_ttl: '5m' }, 300, 1],
  ])('%j lives %d s with %d warnings', async (body, seconds, warnings) => {
    const store = new TokenFixture();
    const reply = await store.requestAs(store.root, 'write', 'create', { policies: ['web'], ...body });
    expect(reply.auth?.leaseDurationSeconds).toBe(seconds);
    expect(reply.warnings?.length ?? 0).toBe(warnings);
    const token = reply.auth?.clientToken ?? '';
    store.harness.advance(seconds * 1000 - 1);
    expect(store.find(token)).toBeDefined();
    store.harness.advance(1);
    expect(store.find(token)).toBeUndefined();
  });

  it('revokes the first token on an idempotent retry', async () => {
    const store = new TokenFixture();
    const first = (await store.create(store.root)).clientToken;
    store.authenticateAs(store.root);
    const id = store.find(first)?.id ?? '';
    const route = tokenEngine.routes.find((row) => row.path === 'create');
    expect(route?.onRepeat).toBe('supersede');
    const salt = store.harness.state.readable.get(saltStorageKey) ?? new Uint8Array();
    const again = await route?.handle(
      {
        ...store.harness.call(),
        supersedes: [{ issuedTokenId: id, accessor: 'x' }, undefined],
      },
      Object.fromEntries(Object.entries(route.fields).map(([name, spec]) => [name, spec.initial])) as never,
    );
    if (again === undefined || typeof again.reply === 'function') throw new Error('no reply');
    expect(store.harness.record(again).kind).toBe('applied');
    expect(store.find(first)).toBeUndefined();
    expect(store.find(again.reply.auth?.clientToken ?? '')?.id).toBe(
      deriveTokenId(salt, Secret.fromText(again.reply.auth?.clientToken ?? '')),
    );
  });
});

describe('lookup', () => {
  it('rejects invalid tokens and accessors with a generic error', async () => {
    const { store, user } = await withUser();
    const accessor = store.find(user)?.accessor ?? '';
    expect(await store.captureError(store.root, 'write', 'lookup', { token: 'hvs.nothing' })).toBe('denied: bad token');
    expect(await store.captureError(store.root, 'write', 'lookup', { token: accessor })).toBe('denied: bad token');
    expect(await store.captureError(store.root, 'write', 'lookup-accessor', { accessor: 'nothing' })).toBe(
      'invalid-input: invalid accessor',
    );
    expect(await store.captureError(store.root, 'write', 'lookup-accessor', { accessor: user })).toBe(
      'invalid-input: invalid accessor',
    );
    expect(await store.captureError(store.root, 'write', 'lookup-accessor')).toBe('invalid-input: missing accessor');
    expect(
      await store.captureError(store.root, 'write', 'lookup', { token: 'x'.repeat(batchTokenLengthMax + 1) }),
    ).toContain('invalid-input: token must be');
    expect(store.find(accessor)).toBeUndefined();
    expect(store.find('')).toBeUndefined();
    expect(store.find('x'.repeat(tokenLengthMax + 1))).toBeUndefined();
    expect(store.find(` ${user}`)).toBeUndefined();
    expect(store.find(user.toUpperCase())).toBeUndefined();
  });

  it("returns Vault's response format", async () => {
    const { store, user } = await withUser({ policies: ['web'], ttl: '1h', period: '30m', meta: { a: 'b' } });
    store.harness.advance(1500);
    const { data } = await store.requestAs(store.root, 'write', 'lookup', { token: user });
    expect(data).toEqual({
      accessor: store.find(user)?.accessor,
      creation_time: Date.UTC(2026, 0, 1) / 1000,
      creation_ttl: 1800,
      display_name: 'token',
      entity_id: '',
      expire_time: '2026-01-01T00:30:00.000Z',
      explicit_max_ttl: 0,
      id: user,
      issue_time: '2026-01-01T00:00:00.000Z',
      meta: { a: 'b' },
      num_uses: 0,
      orphan: false,
      path: 'auth/token/create',
      period: 1800,
      policies: ['default', 'web'],
      renewable: true,
      ttl: 1798,
      type: 'service',
    });
    const root = await store.requestAs(store.root, 'read', 'lookup-self');
    expect(root.data).toMatchObject({
      id: store.root,
      expire_time: null,
      ttl: 0,
      renewable: false,
      policies: ['root'],
      orphan: true,
      meta: null,
    });
  });

  it("echoes only the caller's own token", async () => {
    const { store, user } = await withUser();
    expect((await store.requestAs(user, 'read', 'lookup-self')).data?.['id']).toBe(user);
    expect((await store.requestAs(user, 'read', 'lookup-self', { token: store.root })).data?.['id']).toBe(user);
    expect((await store.requestAs(user, 'write', 'lookup')).data?.['id']).toBe(user);
    expect((await store.requestAs(user, 'write', 'renew-self')).auth?.clientToken).toBe(user);
  });

  it('paginates accessors and returns not-found after the last one', async () => {
    const store = new TokenFixture();
    for (let i = 0; i < 4; i++) await store.create(store.root);
    const { data } = await store.requestAs(store.root, 'list', 'accessors');
    const all = data?.['keys'];
    if (!Array.isArray(all)) throw new Error('no list');
    expect(all).toHaveLength(5);
    const page = await store.requestAs(store.root, 'list', 'accessors', { after: all[1], limit: 2 });
    expect(page.data?.['keys']).toEqual(all.slice(2, 4));
    expect((await store.requestAs(store.root, 'list', 'accessors', { limit: -1 })).data).toEqual(data);
    expect(await store.captureError(store.root, 'list', 'accessors', { after: all[4] })).toBe('not-found: ');
  });

  it('has no public route', () => {
    expect(tokenEngine.routes.filter((row) => row.isPublic)).toEqual([]);
  });
});

describe('renew', () => {
  it('rejects a token that is non-renewable, non-expiring or past its maximum TTL', async () => {
    const { store, user } = await withUser({ policies: ['web'], renewable: false });
    const refused = 'failed-precondition: lease not found or lease is not renewable';
    expect(await store.captureError(user, 'write', 'renew-self')).toBe(refused);
    expect(await store.captureError(store.root, 'write', 'renew-self')).toBe(refused);
    expect(await store.captureError(store.root, 'write', 'renew', { token: 'hvs.nothing' })).toBe(
      'invalid-input: token not found',
    );
    const capped = await store.create(store.root, { ttl: '1h', explicit_max_ttl: '1h', policies: ['web'] });
    store.harness.advance(3_599_500);
    expect(await store.captureError(capped.clientToken, 'write', 'renew-self')).toBe(
      'failed-precondition: past the max TTL, cannot renew',
    );
  });

  it('grants the increment, the original TTL or the period, up to the maximum', async () => {
    const store = new TokenFixture();
    const { clientToken } = await store.create(store.root, { ttl: '1h', explicit_max_ttl: '3h', policies: ['web'] });
    store.harness.advance(1800_000);
    expect((await store.requestAs(clientToken, 'write', 'renew-self')).auth?.leaseDurationSeconds).toBe(3600);
    expect(
      (await store.requestAs(clientToken, 'write', 'renew-self', { increment: '10m' })).auth?.leaseDurationSeconds,
    ).toBe(600);
    expect(
      (await store.requestAs(clientToken, 'write', 'renew-self', { increment: 99_999 })).auth?.leaseDurationSeconds,
    ).toBe(9000);
    const periodic = await store.create(store.root, { period: '1h', policies: ['web'] });
    for (let i = 0; i < 1000; i++) {
      store.harness.advance(3_599_000);
      expect(
        (await store.requestAs(periodic.clientToken, 'write', 'renew-self', { increment: 5 })).auth
          ?.leaseDurationSeconds,
      ).toBe(3600);
    }
    store.harness.advance(3600_000);
    expect(await store.captureError(periodic.clientToken, 'write', 'renew-self')).toBe('denied: permission denied');
  });

  // A renewal must not make a token valid again if it was revoked while the renewal was running.
  it('conflicts with a revocation that commits first', async () => {
    const { store, user } = await withUser();
    store.authenticateAs(user);
    const renewal = await store.harness.decide('write', 'renew-self');
    await store.requestAs(store.root, 'write', 'revoke', { token: user });
    expect(store.harness.record(renewal).kind).toBe('conflict');
    expect(store.find(user)).toBeUndefined();
  });
});

describe('revoke', () => {
  it('succeeds for an unknown token, so that it is idempotent', async () => {
    const store = new TokenFixture();
    for (const path of ['revoke', 'revoke-orphan'])
      expect(await store.requestAs(store.root, 'write', path, { token: 'hvs.nothing' })).toEqual({});
    expect(await store.requestAs(store.root, 'write', 'revoke-accessor', { accessor: 'x' })).toEqual({
      warnings: ['No token found with this accessor'],
    });
    expect(await store.captureError(store.root, 'write', 'revoke')).toBe('invalid-input: missing token ID');
  });

  it.each([
    ['revoke', 'token'],
    ['revoke-accessor', 'accessor'],
  ] as const)('%s revokes a token and its descendants, but not orphans', async (path, field) => {
    const { store, user } = await withUser();
    const child = (await store.create(user)).clientToken;
    const grandchild = (await store.create(child)).clientToken;
    const orphan = (await store.create(user, { policies: ['web'] }, 'create-orphan')).clientToken;
    const named = field === 'token' ? user : (store.find(user)?.accessor ?? '');
    expect(await store.requestAs(store.root, 'write', path, { [field]: named })).toEqual({});
    for (const token of [user, child, grandchild]) expect(store.find(token)).toBeUndefined();
    expect(store.find(orphan)).toBeDefined();
  });

  it.each(['revoke', 'revoke-accessor', 'revoke-orphan'])(
    '%s deletes an expired token, and does not revive its children',
    async (path) => {
      const { store, user } = await withUser({ policies: ['web'], ttl: '1h' });
      const child = (await store.create(user, { ttl: '2h' })).clientToken;
      const { id = '', accessor } = store.find(user) ?? {};
      store.harness.advance(3_600_000);
      await store.requestAs(store.root, 'write', path, path === 'revoke-accessor' ? { accessor } : { token: user });
      expect(store.harness.state.readable.get(revokedTokenCleanupPrefix + id)).toHaveLength(0);
      expect(store.find(child)).toBeUndefined();
    },
  );

  it("revoke-self revokes the caller's token", async () => {
    const { store, user } = await withUser();
    await store.requestAs(user, 'write', 'revoke-self');
    expect(await store.captureError(user, 'write', 'revoke-self')).toBe('denied: permission denied');
  });

  it('revoke-orphan revokes only the token and orphans its children', async () => {
    const { store, user } = await withUser();
    const child = (await store.create(user)).clientToken;
    const grandchild = (await store.create(child)).clientToken;
    await store.requestAs(store.root, 'write', 'revoke-orphan', { token: user });
    expect(store.find(user)).toBeUndefined();
    expect((await store.requestAs(store.root, 'write', 'lookup', { token: child })).data?.['orphan']).toBe(true);
    expect((await store.requestAs(store.root, 'write', 'lookup', { token: grandchild })).data?.['orphan']).toBe(false);
    await store.requestAs(store.root, 'write', 'revoke', { token: child });
    expect(store.find(grandchild)).toBeUndefined();
  });

  it.each([0, 2])('revoke-orphan leaves no record after the last of %i children', async (count) => {
    const store = new TokenFixture();
    const listKeys = () =>
      Promise.all(['token/', 'child'].map((prefix) => store.harness.state.readable.keys({ prefix, limit: 9 })));
    const before = await listKeys();
    const tokens = [(await store.create(store.root)).clientToken];
    while (tokens.length <= count) tokens.push((await store.create(tokens[0] ?? '')).clientToken);
    for (const token of tokens) {
      expect(store.find(token)).toBeDefined();
      await store.requestAs(store.root, 'write', 'revoke-orphan', { token });
    }
    expect(await listKeys()).toEqual(before);
  });

  it('revoke-orphan does not count the children of an earlier token with the same ID', async () => {
    const store = new TokenFixture();
    const createChild = async (revocation: string): Promise<string> => {
      await store.create(store.root, { id: 'chosen', policies: ['web'] });
      const { clientToken } = await store.create('chosen');
      await store.requestAs(store.root, 'write', revocation, { token: 'chosen' });
      return clientToken;
    };
    const earlier = await createChild('revoke');
    const later = await createChild('revoke-orphan');
    await store.requestAs(store.root, 'write', 'revoke', { token: earlier });
    expect(store.find(later)).toBeDefined();
  });

  it("reusing a custom ID does not revive the earlier token's children", async () => {
    const store = new TokenFixture();
    await store.create(store.root, { id: 'chosen', policies: ['web'] });
    const child = (await store.create('chosen')).clientToken;
    await store.requestAs(store.root, 'write', 'revoke', { token: 'chosen' });
    await store.create(store.root, { id: 'chosen', policies: ['web'] });
    expect(store.find('chosen')).toBeDefined();
    expect(store.find(child)).toBeUndefined();
  });

  it('children become invalid when their parent expires', async () => {
    const { store, user } = await withUser({ policies: ['web'], ttl: '1h' });
    const child = store.find((await store.create(user, { ttl: '10h' })).clientToken);
    store.harness.advance(3600_000);
    expect(lookupToken(store.harness.state.readable, child?.id ?? '', store.harness.nowMs())).toEqual({
      kind: 'refused',
      reason: 'ancestor',
    });
  });
});

describe('limited-use tokens', () => {
  it('two requests cannot both consume the last use', async () => {
    const { store, user } = await withUser({ policies: ['web'], num_uses: 2 });
    const spend = (): string => {
      const token = store.find(user);
      const use = token === undefined ? undefined : buildTokenUsedFact(token);
      return use === undefined
        ? 'dead'
        : store.harness.record({ facts: [use.fact], expects: [use.expect], reply: {} }).kind;
    };
    const token = store.find(user);
    const stale = token === undefined ? undefined : buildTokenUsedFact(token);
    expect(spend()).toBe('applied');
    expect((await store.requestAs(store.root, 'write', 'lookup', { token: user })).data?.['num_uses']).toBe(1);
    expect(spend()).toBe('applied');
    expect(spend()).toBe('dead');
    expect(stale !== undefined && isExpectationMet(stale.expect, store.harness.state.readable)).toBe(false);
    expect(lookupToken(store.harness.state.readable, token?.id ?? '', store.harness.nowMs())).toEqual({
      kind: 'refused',
      reason: 'used-up',
    });
  });

  it('a request that revokes its own token leaves no counter behind', async () => {
    const { store, user } = await withUser({ policies: ['web'], num_uses: 1 });
    store.authenticateAs(user);
    const token = store.find(user);
    const use = token === undefined ? undefined : buildTokenUsedFact(token);
    const revoking = await store.harness.decide('write', 'revoke-self');
    if (use === undefined) throw new Error('no use to spend');
    const both = { ...revoking, facts: [...(revoking.facts ?? []), use.fact], expects: [use.expect] };
    expect(store.harness.record(both).kind).toBe('applied');
    expect(store.harness.state.entries().filter(([key]) => key.startsWith('uses/'))).toEqual([]);
  });

  it('an unlimited token records no uses', () => {
    const store = new TokenFixture();
    const root = store.find(store.root);
    expect(root === undefined ? 'dead' : buildTokenUsedFact(root)).toBeUndefined();
  });
});

describe('stored state', () => {
  it('contains no token in plaintext or as an unkeyed hash', async () => {
    const { store, user } = await withUser();
    const retained = Buffer.concat(
      store.harness.state.entries().flatMap(([key, value]) => [Buffer.from(key), Buffer.from(value)]),
    );
    for (const token of [store.root, user]) {
      const hash = createHash('sha256').update(token).digest();
      for (const form of [token, token.slice(4), hash.toString('hex'), hash.toString('base64url')])
        expect(retained.includes(form)).toBe(false);
      expect(retained.includes(hash)).toBe(false);
    }
  });

  it('retains only the salt and a cleanup marker after all tokens are revoked', async () => {
    const { store, user } = await withUser({ policies: ['web'], num_uses: 3, period: '1h' });
    const token = store.find(user);
    const use = token === undefined ? undefined : buildTokenUsedFact(token);
    if (use !== undefined) store.harness.record({ facts: [use.fact], expects: [use.expect], reply: {} });
    await store.requestAs(store.root, 'write', 'renew', { token: user });
    await store.requestAs(store.root, 'write', 'revoke', { token: user });
    await store.requestAs(store.root, 'write', 'revoke-self');
    const retained = () => store.harness.state.entries().map(([key]) => key);
    expect(retained()).toEqual([expect.stringMatching(/^ended\//), saltStorageKey]);
    const ids = retained()
      .filter((key) => key.startsWith(revokedTokenCleanupPrefix))
      .map((key) => key.slice(revokedTokenCleanupPrefix.length));
    store.harness.record({ facts: [tokenFacts.encode({ type: 'dependentsCleanedUp', ids })], reply: {} });
    expect(retained()).toEqual([saltStorageKey]);
  });
});

describe('apply', () => {
  const id = fc.constantFrom('a', 'b', 'c', 'd');
  const issued = fc.record({
    type: fc.constant('tokenIssued' as const),
    id,
    accessor: fc.constantFrom('A', 'B', 'C', 'D', 'E'),
    policies: fc.constant(['web']),
    displayName: fc.constant('token'),
    meta: fc.constant([{ key: 'k', value: 'v' }]),
    createdMs: fc.constant(0),
    expiresMs: fc.constantFrom(0, 500, 1500),
    ttlSeconds: fc.constant(1),
    explicitMaxTtlSeconds: fc.constant(0),
    periodSeconds: fc.constant(0),
    numUses: fc.constantFrom(0, 1),
    isRenewable: fc.boolean(),
    path: fc.constant('auth/token/create'),
    parentId: fc.oneof(fc.constant(''), id),
    parentAccessor: fc.constantFrom('A', 'B'),
    depth: fc.constant(0),
    loginMount: fc.constantFrom('', 'm'),
    links: fc.constant([]),
    loginRole: fc.string(),
    satisfiedMfa: fc.array(fc.string()),
    roleUid: fc.string(),
    hasOnlyNamedPolicies: fc.boolean(),
    loginPayload: fc.constant(tokenDefaults.loginPayload),
    maxTtlSeconds: fc.constant(0),
    boundCidrs: fc.constant([]),
    entityId: fc.constant(''),
    role: fc.constant(''),
    namespace: fc.constant(''),
  });
  const fact: fc.Arbitrary<TokenFact> = fc.oneof(
    issued,
    fc.record({
      type: fc.constant('tokenRenewed' as const),
      id,
      expiresMs: fc.constantFrom(1000, 2000),
      renewedMs: fc.constant(1),
    }),
    fc.record({ type: fc.constant('tokenRevoked' as const), id, orphansChildren: fc.boolean() }),
    fc.record({ type: fc.constant('tokenUsed' as const), id }),
    fc.record({ type: fc.constant('tokenDependentAdded' as const), id, namespace: fc.constant('') }),
    fc.record({
      type: fc.constant('tokenSaltGenerated' as const),
      salt: fc.constantFrom(Buffer.from('one'), Buffer.from('two')),
    }),
  );
  const fold = (state: MemoryState, history: readonly TokenFact[]): void =>
    history.forEach((each, at) =>
      state.transact(at + 1, (writable) =>
        tokenEngine.apply(writable, tokenFacts.encode(each), {
          index: LogIndex(at + 1),
          timeMs: TimeMs(at),
          factVersion: 1,
        }),
      ),
    );

  it('is deterministic for any sequence of facts', async () => {
    await fc.assert(
      fc.property(fc.array(fact, { maxLength: 20 }), (history) => {
        const first = new MemoryState();
        const next = new MemoryState();
        fold(first, history);
        fold(next, history);
        expect(first.entries()).toEqual(next.entries());
        for (const known of ['a', 'b', 'c', 'd'])
          expect(typeof isTokenAlive(first.readable, known, 700)).toBe('boolean');
      }),
    );
  });

  it('keeps a revoked token invalid unless it is issued again', async () => {
    await fc.assert(
      fc.property(fc.array(fact, { maxLength: 10 }), fc.array(fact, { maxLength: 10 }), (before, after) => {
        const state = new MemoryState();
        const nonIssuing = after.filter((each) => each.type !== 'tokenIssued');
        fold(state, [...before, { type: 'tokenRevoked', id: 'a', orphansChildren: false }, ...nonIssuing]);
        expect(isTokenAlive(state.readable, 'a', 0)).toBe(false);
      }),
    );
  });

  it('keeps the first salt', () => {
    const state = new MemoryState();
    fold(state, [
      { type: 'tokenSaltGenerated', salt: Buffer.from('one') },
      { type: 'tokenSaltGenerated', salt: Buffer.from('two') },
    ]);
    expect(Buffer.from(state.readable.get(saltStorageKey) ?? []).toString()).toBe('one');
  });
});

describe('the sweeper', () => {
  it('finds only expired tokens, in batches ordered by expiry', async () => {
    const { store } = await withUser();
    const created = [];
    for (const ttl of ['3s', '1s', '2s']) created.push(await store.create(store.root, { ttl, policies: ['default'] }));
    const state = store.harness.state.readable;
    expect((await findExpiredTokens(state, { nowMs: store.harness.nowMs() + 999, from: '', limit: 10 })).facts).toEqual(
      [],
    );
    const nowMs = store.harness.nowMs() + 3_000;
    const next = await findExpiredTokens(state, { nowMs, from: '', limit: 2 });
    expect(next.facts).toHaveLength(2);
    expect(next.expects).toHaveLength(2);
    store.harness.advance(3_000);
    expect(store.harness.record({ ...next, reply: {} }).kind).toBe('applied');
    const [last, first, second] = created.map(({ accessor }) => state.get(`accessor/${accessor}`));
    expect([first, second]).toEqual([undefined, undefined]);
    expect(last).toBeDefined();
    const third = await findExpiredTokens(state, { nowMs, from: next.next, limit: 2 });
    expect(third.facts).toHaveLength(1);
    expect(await findExpiredTokens(state, { nowMs, from: third.next, limit: 0 })).toMatchObject({ next: third.next });
  });

  it('does not count skipped tokens as lag, and reports a page full of them', async () => {
    const { store } = await withUser();
    for (const ttl of ['1s', '2s']) await store.create(store.root, { ttl, policies: ['default'] });
    store.harness.advance(100_000);
    const createdFromMs = store.harness.nowMs();
    await store.create(store.root, { ttl: '1s', policies: ['default'] });
    const range = { nowMs: createdFromMs + 1_500, from: '', createdFromMs };
    const find = (limit: number): Promise<unknown> =>
      findExpiredTokens(store.harness.state.readable, { ...range, limit });
    expect(await find(2)).toMatchObject({ ids: [], isFull: true });
    expect(await find(10)).toMatchObject({ ids: [expect.any(String)], lagMs: 500, isFull: false });
  });

  it('conflicts with a renewal that commits first', async () => {
    const { store } = await withUser();
    const { clientToken } = await store.create(store.root, { ttl: '10s', policies: ['default'] });
    const nowMs = store.harness.nowMs() + 10_000;
    const found = await findExpiredTokens(store.harness.state.readable, { nowMs, from: '', limit: 10 });
    await store.requestAs(clientToken, 'write', 'renew-self');
    expect(store.harness.record({ ...found, reply: {} }).kind).toBe('conflict');
    expect(store.find(clientToken)).toBeDefined();
  });

  it('finds exhausted tokens and descendants of revoked ones, in batches', async () => {
    const { store, user } = await withUser({ policies: ['web'], ttl: '10h' });
    const { state } = store.harness;
    const parent = (await store.create(store.root, { policies: ['root'] })).clientToken;
    const child = (await store.create(parent, { policies: ['root'] })).clientToken;
    const grandchild = (await store.create(child, { policies: ['root'] })).clientToken;
    const once = (await store.create(store.root, { policies: ['root'], num_uses: 1 })).clientToken;
    const [childId, grandchildId, onceId] = [child, grandchild, once].map((token) => store.find(token)?.id ?? '');
    const use = buildTokenUsedFact(store.find(once) ?? expect.unreachable());
    store.harness.record({ facts: use === undefined ? [] : [use.fact], reply: {} });
    await store.requestAs(store.root, 'write', 'revoke', { token: parent });
    const swept: string[] = [];
    let from = '';
    do {
      const found = await findInvalidatedTokens(state.readable, { nowMs: store.harness.nowMs(), from, limit: 2 });
      swept.push(...found.expects.map(({ key }) => key));
      expect(store.harness.record({ ...found, reply: {} }).kind).toBe('applied');
      from = found.next;
    } while (from !== '');
    expect(swept.toSorted()).toEqual([childId, grandchildId, onceId].map((id) => `token/${id}`).toSorted());
    for (const key of swept) expect(state.readable.get(key)).toBeUndefined();
    expect([store.find(user), store.find(store.root)]).not.toContain(undefined);
    const accessors = (await store.requestAs(store.root, 'list', 'accessors')).data?.['keys'];
    expect(accessors).toHaveLength(2);
    expect(
      (await findInvalidatedTokens(state.readable, { nowMs: store.harness.nowMs(), from: '', limit: 9 })).facts,
    ).toEqual([]);
  });

  it('keeps the tombstone left by revoke-orphan', async () => {
    const { store, user } = await withUser();
    const child = (await store.create(user)).clientToken;
    await store.requestAs(store.root, 'write', 'revoke-orphan', { token: user });
    const found = await findInvalidatedTokens(store.harness.state.readable, {
      nowMs: store.harness.nowMs(),
      from: '',
      limit: 9,
    });
    expect(found.facts).toEqual([]);
    expect(store.find(child)).toBeDefined();
  });
});

// The expected values match the behavior of OpenBao 2.7.2.
describe('a token role', () => {
  it.each([
    ['default-batch', {}, 'batch'],
    ['default-batch', { type: 'service' }, 'service'],
    ['default-service', { type: 'batch' }, 'batch'],
    ['service', { type: 'batch' }, 'service'],
    ['batch', { type: 'service' }, 'batch'],
  ])('of type %s, given %j, issues a %s token', async (token_type, body, expected) => {
    const { store, user } = await withUser();
    await store.requestAs(store.root, 'write', 'roles/r', { token_type, orphan: true, renewable: false });
    const { accessor } = await store.create(user, body, 'create/r');
    expect(accessor === '' ? 'batch' : 'service').toBe(expected);
  });

  it.each([
    [0, 5],
    [2, 2],
    [9, 5],
  ])('with 5 uses, given num_uses=%i, grants %i', async (num_uses, expected) => {
    const { store, user } = await withUser();
    await store.requestAs(store.root, 'write', 'roles/r', { token_num_uses: 5 });
    const { clientToken } = await store.create(user, { num_uses }, 'create/r');
    expect(store.find(clientToken)?.numUses).toBe(expected);
  });
});

it('does not issue a batch token that is too long to use', async () => {
  const { store, user } = await withUser();
  const meta = Object.fromEntries(Array.from({ length: 20 }, (_, index) => [`k${index}`, 'x'.repeat(500)]));
  expect(await store.captureError(user, 'write', 'create', { type: 'batch', meta })).toContain(
    'batch token would exceed',
  );
});

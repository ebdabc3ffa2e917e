// Builds certificate revocation lists (RFC 5280 §5) on demand.
//
// The Raft log stores individual revocations, because storing the CRL would rewrite a large value for each one. Every
// node derives the same CRL from the replicated state. A signed CRL is cached until its content or timestamp changes.
import type { Call, Decision } from '@lockstep/contract/engine';
import { assert, LockstepError } from '@lockstep/contract/errors';
import { integerField } from '@lockstep/contract/fields';
import { memoizeParser, type ReadableState } from '@lockstep/contract/state';
import { writeCrl } from '@lockstep/x509/crl';
import {
  buildCrlNumberExtension,
  buildDeltaCrlIndicator,
  buildIssuingDistributionPoint,
} from '@lockstep/x509/extensions';
import { encodePem } from '@lockstep/x509/pem';
import { decodeCrlConfig } from '../apply.ts';
import {
  type ResolvedIssuer,
  findIssuer,
  createNoDefaultIssuerError,
  getIssuerSigningKey,
  resolveIssuerUrls,
} from '../issuers/load-issuer.ts';
import type { IssuerPathParams } from '../certificates/issue-fields.ts';
import { emptyCertificateReply } from '../certificates/read-certificates.ts';
import { crlConfigKey, issuerStorageKey } from '../keys.ts';
import { crlShardCount } from '../limits.ts';
import type { CrlConfig, PkiFact } from '../facts.generated.ts';
import { getCrlSettings } from '../settings/crl-config.ts';
import { getCompleteCrlVersion, getDeltaCrlVersion, type CrlVersion, encodeCrlNumber } from './crl-version.ts';
import { getCrlAndOcspSignatureAlgorithm } from './revocation-algorithm.ts';
import { CrlEntryCache, getRevocationCount } from './revoked-entries.ts';
import { CrlShardCache } from './revoked-shards.ts';

type Kind = 'complete' | 'delta';
/** Selects a CRL: the complete CRL, the delta CRL, or a shard by its number. */
type Scope = Kind | ShardPathParams['shard'];
type Read = (call: Call, values: IssuerPathParams) => Promise<Decision<PkiFact>>;

export interface ShardPathParams {
  readonly shard: number;
}
export const shardPathFields = {
  shard: integerField({ required: true, max: crlShardCount - 1, description: 'CRL shard number' }),
};

export const createCrlDerHandler = (kind: Kind): Read => {
  return async (call, { issuer_ref }) => {
    const crl = await getCurrentCrl(call, kind, issuer_ref ?? 'default');
    return crl === undefined ? { reply: emptyCertificateReply } : toDerResponse(crl);
  };
};

export const createCrlPemHandler = (kind: Kind): Read => {
  return async (call, { issuer_ref }) => {
    const crl = await getCurrentCrl(call, kind, issuer_ref ?? 'default');
    return crl === undefined ? { reply: emptyCertificateReply } : toPemResponse(crl);
  };
};

export async function readCrlShardDer(call: Call, { issuer_ref, shard }: ShardValues): Promise<Decision<PkiFact>> {
  return toDerResponse(await requireShardCrl(call, issuer_ref, shard));
}

export async function readCrlShardPem(call: Call, { issuer_ref, shard }: ShardValues): Promise<Decision<PkiFact>> {
  return toPemResponse(await requireShardCrl(call, issuer_ref, shard));
}

type ShardValues = Required<IssuerPathParams> & ShardPathParams;

async function requireShardCrl(call: Call, ref: string, shard: number): Promise<Crl> {
  const crl = await getCurrentCrl(call, shard, ref);
  if (crl === undefined) throw createNoDefaultIssuerError();
  return crl;
}

const toDerResponse = ({ der }: Crl): Decision<PkiFact> => ({
  reply: { raw: { contentType: 'application/pkix-crl', body: der } },
});
const toPemResponse = (crl: Crl): Decision<PkiFact> => ({
  reply: { raw: { contentType: 'application/x-pem-file', body: crl.pem } },
});

/** A signed CRL. Its PEM form is built on first use and cached, because encoding a large CRL is slow. */
class Crl {
  readonly der: Buffer;
  #pem: Buffer | undefined;

  constructor(der: Buffer) {
    this.der = der;
  }

  get pem(): Buffer {
    this.#pem ??= Buffer.from(encodePem('X509 CRL', this.der));
    return this.#pem;
  }
}

/** Creates a handler that returns the default issuer's CRL as JSON, as `cert/crl` does. */
export const createCrlJsonHandler = (kind: Kind): Read => {
  return async (call) => {
    const crl = await getCurrentCrl(call, kind, 'default');
    if (crl === undefined) throw createNoDefaultIssuerError();
    const certificate = crl.pem.toString();
    return { reply: { data: { certificate, revocation_time: 0, revocation_time_rfc3339: '', issuer_id: '' } } };
  };
};

/** Creates a handler that returns an issuer's CRL as JSON, as `issuer/:issuer_ref/crl` does. */
export const createIssuerCrlHandler = (kind: Kind): Read => {
  return async (call, { issuer_ref = 'default' }) => {
    const crl = await getCurrentCrl(call, kind, issuer_ref);
    const found = findIssuer(call.state, issuer_ref);
    if (crl === undefined || found === undefined) throw new LockstepError('not-found', '');
    const { id, issuer } = found;
    return { reply: { data: { crl: crl.pem.toString(), issuer_id: id, issuer_name: issuer.record.name } } };
  };
};

/** Forces new CRLs with a higher number. */
export function rotateCrl(_call: Call): Decision<PkiFact> {
  return { facts: [{ type: 'crlRotated' }], reply: { data: { success: true } } };
}

/** A node's CRL cache for one issuer, valid until the issuer's record changes. */
interface CrlCache {
  readonly entries: CrlEntryCache;
  readonly shards: CrlShardCache;
  /** Latest signed CRL for each scope: complete, delta and each shard. */
  readonly last: Map<Scope, { readonly version: string; readonly crl: Promise<Crl> }>;
}
const createCache = (): CrlCache => ({ entries: new CrlEntryCache(), shards: new CrlShardCache(), last: new Map() });
const getCache = memoizeParser(() => ({ kept: createCache(), rollbackMs: 0 }));

async function getCurrentCrl(call: Call, scope: Scope, ref: string): Promise<Crl | undefined> {
  const { state } = call;
  const found = findIssuer(state, ref);
  if (found === undefined && ref === 'default') return undefined;
  const bytes = found === undefined ? undefined : state.get(issuerStorageKey(found.id));
  if (found === undefined || bytes === undefined || found.issuer.record.keyId === '')
    throw new LockstepError('not-found', '');
  if (found.issuer.record.mayNotSignCrls)
    throw new LockstepError('failed-precondition', `issuer ${found.id} may not sign CRLs: its usage lacks crl-signing`);
  const cached = getCache(bytes);
  const count = getRevocationCount(state, found.id);
  const isShard = typeof scope === 'number';
  const rollbackMs = call.cluster.rollback().timeMs;
  // A snapshot restore or recovery rolls back the state and reuses revocation sequence numbers, so it invalidates the
  // cache.
  if (
    cached.rollbackMs !== rollbackMs ||
    Math.max(cached.kept.entries.lastOrdinal, cached.kept.shards.lastOrdinal) > count
  ) {
    cached.kept = createCache();
    cached.rollbackMs = rollbackMs;
  }
  const { kept: cache } = cached;
  await (isShard ? cache.shards : cache.entries).catchUp(state, found.id, count);
  const entries = isShard ? cache.shards.getShard(scope) : cache.entries;
  assert(entries !== undefined, 'the shard number must be in range');
  return await getOrSignCrl(call, found, { scope, entries, last: cache.last });
}

/** Returns the cached CRL or signs a new one. Concurrent readers share one signing operation. */
function getOrSignCrl(
  call: Call,
  found: ResolvedIssuer,
  { scope, entries, last }: Pick<CrlCache, 'entries' | 'last'> & { readonly scope: Scope },
): Promise<Crl> {
  // CRL numbers include the time of the last snapshot restore.
  const rollbackMs = call.cluster.rollback().timeMs;
  const stored = decodeCrlConfig(call.state.get(crlConfigKey));
  // Treat a restore or recovery as a forced CRL rebuild, so that the CRL's thisUpdate time never decreases.
  const config = { ...stored, changedAtMs: Math.max(stored.changedAtMs, rollbackMs) };
  const base = getCompleteCrlVersion(config, entries, call.now);
  const delta = scope === 'delta' ? getDeltaCrlVersion(config, entries, call.now) : undefined;
  const distributionPoints = typeof scope === 'number' ? getShardUrls(call.state, found, scope) : [];
  const name = JSON.stringify([base, delta, distributionPoints, rollbackMs]);
  const cached = last.get(scope);
  if (cached?.version === name) return cached.crl;
  const crl = signCrl(call.state, found, { entries, config, base, delta, distributionPoints, rollbackMs }).then(
    (der) => new Crl(der),
  );
  last.set(scope, { version: name, crl });
  crl.catch(() => last.delete(scope));
  return crl;
}

/**
 * Returns the distribution point URLs of one CRL shard. The shard's CRL embeds these URLs, so an attacker cannot
 * substitute another shard's CRL.
 */
function getShardUrls(state: ReadableState, found: ResolvedIssuer, shard: number): readonly string[] {
  const distributionPoints = resolveIssuerUrls(state, found, shard).crlDistributionPoints;
  const others = new Set(resolveIssuerUrls(state, found, (shard + 1) % crlShardCount).crlDistributionPoints);
  const shardUrls = distributionPoints.filter((url) => !others.has(url));
  if (shardUrls.length > 0) return shardUrls;
  throw new LockstepError(
    'failed-precondition',
    `the CRL of issuer ${found.id} is not sharded: no crl_distribution_points with {{crl_shard}} are set for it`,
  );
}

interface CrlParams {
  readonly entries: CrlEntryCache;
  readonly config: CrlConfig;
  readonly base: CrlVersion;
  /** Version of the delta CRL; undefined for a complete CRL. */
  readonly delta: CrlVersion | undefined;
  /** Distribution point URLs of the CRL shard; empty for an unsharded CRL. */
  readonly distributionPoints: readonly string[];
  readonly rollbackMs: number;
}

/** Signs a CRL. A revoked certificate stays listed for one CRL lifetime after it expires (RFC 5280 §3.3). */
async function signCrl(
  state: ReadableState,
  { issuer }: ResolvedIssuer,
  { entries, config, base, delta, distributionPoints, rollbackMs }: CrlParams,
): Promise<Buffer> {
  const key = getIssuerSigningKey(state, issuer);
  const algorithm = getCrlAndOcspSignatureAlgorithm(issuer, key);
  const version = delta ?? base;
  const notAfterSecondsMin = version.atSeconds - config.expirySeconds;
  const after = delta === undefined ? 0 : base.lastOrdinal;
  const listed = entries.slice({ after, lastOrdinal: version.lastOrdinal, notAfterSecondsMin });
  const der = getCrlSettings(config).isDisabled ? Buffer.alloc(0) : listed.der;
  const thisUpdate = Math.max(
    version.atSeconds,
    listed.lastRevokedAtSeconds,
    Math.floor(config.changedAtMs / 1000),
    issuer.certificate.notBeforeMs / 1000,
  );
  entries.compactExpired(notAfterSecondsMin);
  return await writeCrl(
    {
      issuer: issuer.certificate.subject,
      thisUpdateMs: thisUpdate * 1000,
      nextUpdateMs: (thisUpdate + config.expirySeconds) * 1000,
      entries: der,
      extensions: [
        issuer.authorityKeyId,
        buildCrlNumberExtension(encodeCrlNumber(version, rollbackMs)),
        ...(delta === undefined ? [] : [buildDeltaCrlIndicator(encodeCrlNumber(base, rollbackMs))]),
        ...(distributionPoints.length === 0 ? [] : [buildIssuingDistributionPoint(distributionPoints)]),
      ],
    },
    key,
    algorithm,
  );
}

// Builds certificate revocation lists (RFC 5280 §5) on demand.
//
// The Raft log stores individual revocations, because storing the CRL would rewrite a large value for each one. Every
// node derives the same CRL from the replicated state. A signed CRL is cached until its content or timestamp changes.
import type { Call, Decision, Reply } from '@lockstep/contract/engine';
import { assert, LockstepError } from '@lockstep/contract/errors';
import { integerField } from '@lockstep/contract/fields';
import { memoizeParser, type ReadableState } from '@lockstep/contract/state';
import { toSequence } from '@lockstep/x509/ca-time';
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
  getIssuerSigningKey,
  requireIssuer,
  resolveIssuerUrls,
} from '../issuers/load-issuer.ts';
import type { IssuerPathParams } from '../certificates/issue-fields.ts';
import { emptyCertificateReply } from '../certificates/read-certificates.ts';
import { replyIfModified, readLastChangeMs } from '../conditional-read.ts';
import { crlConfigKey, issuerStorageKey } from '../keys.ts';
import { crlEntriesMax, crlShardCount } from '../limits.ts';
import type { CrlConfig, PkiFact } from '../facts.generated.ts';
import { findSharedUrlIssuer } from '../rotation/mount-urls.ts';
import { getCrlSettings } from '../settings/crl-config.ts';
import { getCompleteCrlVersion, getDeltaCrlVersion, type CrlVersion, encodeCrlNumber } from './crl-version.ts';
import { getCrlAndOcspSignatureAlgorithm } from './revocation-algorithm.ts';
import { CrlSources } from './crl-sources.ts';
import type { CrlEntryCache } from './revoked-entries.ts';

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

export const createCrlDerHandler = (kind: Kind): Read => createRawCrlHandler(kind, toDerReply, findSharedUrlIssuer);
export const createCrlPemHandler = (kind: Kind): Read =>
  createRawCrlHandler(kind, toPemReply, ({ state }) => findIssuer(state, 'default'));

function createRawCrlHandler(
  kind: Kind,
  format: (crl: Crl, values: IssuerPathParams) => Reply,
  findDefault: (call: Call) => ResolvedIssuer | undefined,
): Read {
  return async (call, values) => {
    const { issuer_ref: ref } = values;
    const found = ref === undefined ? findDefault(call) : requireIssuer(call.state, ref);
    if (found === undefined) return { reply: emptyCertificateReply };
    return await readCrl(call, found, kind, (crl) => format(crl, values));
  };
}

export async function readCrlShardDer(call: Call, values: ShardValues): Promise<Decision<PkiFact>> {
  return await readCrl(call, requireIssuer(call.state, values.issuer_ref), values.shard, toDerReply);
}

export async function readCrlShardPem(call: Call, values: ShardValues): Promise<Decision<PkiFact>> {
  return await readCrl(call, requireIssuer(call.state, values.issuer_ref), values.shard, (crl) =>
    toPemReply(crl, values),
  );
}

type ShardValues = Required<IssuerPathParams> & ShardPathParams;

const toDerReply = ({ der }: Crl): Reply => ({ raw: { contentType: 'application/pkix-crl', body: der } });
/** As in Vault, PEM ends with a newline only on the `issuer/…` paths. */
const toPemReply = ({ pem }: Crl, { issuer_ref }: IssuerPathParams): Reply => ({
  raw: { contentType: 'application/x-pem-file', body: issuer_ref === undefined ? pem.subarray(0, -1) : pem },
});

/** A signed CRL. Its PEM form is built on first use and cached, because encoding a large CRL is slow. */
class Crl {
  readonly der: Buffer;
  readonly thisUpdateMs: number;
  #pem: Buffer | undefined;

  constructor(der: Buffer, thisUpdateMs: number) {
    this.der = der;
    this.thisUpdateMs = thisUpdateMs;
  }

  get pem(): Buffer {
    this.#pem ??= Buffer.from(`${encodePem('X509 CRL', this.der)}\n`);
    return this.#pem;
  }
}

/** Creates a handler that returns the default issuer's CRL as JSON, as `cert/crl` does. */
export const createCrlJsonHandler = (kind: Kind): Read => {
  return async (call) => {
    const found = requireIssuer(call.state, 'default');
    return await readCrl(call, found, kind, ({ pem }) => ({
      data: { certificate: pem.toString().trimEnd(), revocation_time: 0, revocation_time_rfc3339: '', issuer_id: '' },
    }));
  };
};

/** Creates a handler that returns an issuer's CRL as JSON, as `issuer/:issuer_ref/crl` does. */
export const createIssuerCrlHandler = (kind: Kind): Read => {
  return async (call, { issuer_ref = 'default' }) => {
    const found = requireIssuer(call.state, issuer_ref);
    return await readCrl(call, found, kind, ({ pem }) => ({
      data: { crl: pem.toString(), issuer_id: found.id, issuer_name: found.issuer.record.name },
    }));
  };
};

/** Forces new CRLs with a higher number. */
export function rotateCrl(_call: Call): Decision<PkiFact> {
  return { facts: [{ type: 'crlRotated' }], reply: { data: { success: true } } };
}

/** A node's CRL cache for one issuer, valid until the issuer's record changes. */
interface CrlCache {
  readonly sources: CrlSources;
  /** Latest signed CRL for each scope: complete, delta and each shard. */
  readonly last: Map<Scope, { readonly version: string; readonly crl: Promise<Crl> }>;
}
const createCache = (): CrlCache => ({ sources: new CrlSources(), last: new Map() });
const getCache = memoizeParser(() => ({ kept: createCache(), resetMs: 0 }));

async function readCrl(
  call: Call,
  found: ResolvedIssuer,
  scope: Scope,
  format: (crl: Crl) => Reply,
): Promise<Decision<PkiFact>> {
  const { state } = call;
  const bytes = state.get(issuerStorageKey(found.id));
  assert(bytes !== undefined, 'a resolved issuer must exist');
  if (found.issuer.record.keyId === '') throw new LockstepError('not-found', '');
  if (found.issuer.record.mayNotSignCrls)
    throw new LockstepError('failed-precondition', `issuer ${found.id} may not sign CRLs: its usage lacks crl-signing`);
  const cached = getCache(bytes);
  const resetMs = toSequence(call);
  // A snapshot restore or recovery rolls back the state and reuses revocation sequence numbers, so it invalidates the
  // cache. So does a rewind, which changes revocation dates and makes expired certificates valid.
  if (cached.resetMs !== resetMs) {
    cached.kept = createCache();
    cached.resetMs = resetMs;
  }
  const { kept: cache } = cached;
  const sources = await cache.sources.load(call, found, typeof scope === 'number' ? scope : undefined);
  const crl = await getOrSignCrl(call, found, { scope, sources, last: cache.last });
  return replyIfModified(call, crl.thisUpdateMs, () => format(crl));
}

/** Returns the cached CRL or signs a new one. Concurrent readers share one signing operation. */
function getOrSignCrl(
  call: Call,
  found: ResolvedIssuer,
  { scope, sources, last }: Pick<CrlCache, 'last'> & Pick<CrlParams, 'sources'> & { readonly scope: Scope },
): Promise<Crl> {
  const resetMs = toSequence(call);
  const stored = decodeCrlConfig(call.state.get(crlConfigKey));
  // A restore, recovery or rewind forces a rebuild.
  const config = { ...stored, changedAtMs: readLastChangeMs(call) };
  const base = getCompleteCrlVersion(config, sources, call.now);
  const delta = scope === 'delta' ? getDeltaCrlVersion(config, sources, call.now) : undefined;
  const distributionPoints = typeof scope === 'number' ? getShardUrls(call.state, found, scope) : [];
  const name = JSON.stringify([base, delta, distributionPoints, resetMs]);
  const cached = last.get(scope);
  if (cached?.version === name) return cached.crl;
  const crl = signCrl(call, found, { sources, config, base, delta, distributionPoints, resetMs });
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
  readonly sources: readonly CrlEntryCache[];
  readonly config: CrlConfig;
  readonly base: CrlVersion;
  /** Version of the delta CRL; undefined for a complete CRL. */
  readonly delta: CrlVersion | undefined;
  /** Distribution point URLs of the CRL shard; empty for an unsharded CRL. */
  readonly distributionPoints: readonly string[];
  readonly resetMs: number;
}

/** Signs a CRL. A revoked certificate stays listed for one CRL lifetime after it expires by the stable time (RFC 5280 §3.3). */
async function signCrl(
  { state, now, cluster }: Call,
  { issuer }: ResolvedIssuer,
  { sources, config, base, delta, distributionPoints, resetMs }: CrlParams,
): Promise<Crl> {
  const key = getIssuerSigningKey(state, issuer);
  const algorithm = getCrlAndOcspSignatureAlgorithm(issuer, key);
  const version = delta ?? base;
  const gapSeconds = Math.max(0, Math.floor((now - cluster.time().stableMs) / 1000));
  const notAfterSecondsMin = version.atSeconds - gapSeconds - config.expirySeconds;
  const listed = sources.map((entries, at) => {
    const after = delta === undefined ? 0 : (base.lastOrdinals[at] ?? 0);
    return entries.slice({ after, lastOrdinal: version.lastOrdinals[at] ?? 0, notAfterSecondsMin });
  });
  const { isDisabled, entriesMax = 0 } = getCrlSettings(config);
  const included = isDisabled ? [] : listed;
  const count = included.reduce((sum, part) => sum + part.count, 0);
  if (count > (entriesMax || crlEntriesMax))
    throw new LockstepError(
      'failed-precondition',
      `revocation list size (${count}) exceeds configured maximum (${entriesMax || crlEntriesMax}): raise max_crl_entries in config/crl, or see {{crl_shard}} in config/urls`,
    );
  const thisUpdate = Math.max(
    version.atSeconds,
    ...listed.map((part) => part.lastRevokedAtSeconds),
    Math.floor(config.changedAtMs / 1000),
    issuer.certificate.notBeforeMs / 1000,
  );
  for (const entries of sources) entries.compactExpired(notAfterSecondsMin);
  const der = await writeCrl(
    {
      issuer: issuer.certificate.subject,
      thisUpdateMs: thisUpdate * 1000,
      nextUpdateMs: (thisUpdate + config.expirySeconds) * 1000,
      entries: Buffer.concat(included.map((part) => part.der)),
      extensions: [
        issuer.authorityKeyId,
        buildCrlNumberExtension(encodeCrlNumber(version, resetMs)),
        ...(delta === undefined ? [] : [buildDeltaCrlIndicator(encodeCrlNumber(base, resetMs))]),
        ...(distributionPoints.length === 0 ? [] : [buildIssuingDistributionPoint(distributionPoints)]),
      ],
    },
    key,
    algorithm,
  );
  return new Crl(der, thisUpdate * 1000);
}

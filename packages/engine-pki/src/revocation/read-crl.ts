// Certificate revocation lists (RFC 5280 §5), built on read.
//
// A revocation is one small fact, whatever the CRL's size. The CRL is derived from the state and the log's time, so
// every node builds the same one and includes every acknowledged revocation. Storing CRLs in the log would instead
// rewrite an unbounded value for each revocation. A read scans only new revocations, and copies and signs the entries
// once per change or per minute.
import type { Call, Decision } from '@lockstep/contract/engine';
import { assert, LockstepError } from '@lockstep/contract/errors';
import { type FieldSpec, integerField } from '@lockstep/contract/fields';
import { memoise, type ReadableState } from '@lockstep/contract/state';
import { writeCrl } from '@lockstep/x509/crl';
import { crlNumber, deltaCrlIndicator, issuingDistributionPoint } from '@lockstep/x509/extensions';
import { pem } from '@lockstep/x509/pem';
import { crlConfigOf } from '../apply.ts';
import { type FoundIssuer, findIssuer, noDefaultIssuer, signingKeyOf, urlsOf } from '../issuers/load-issuer.ts';
import type { IssuerInPath } from '../certificates/issue-fields.ts';
import { emptyReply } from '../certificates/read-certificates.ts';
import { crlConfigKey, issuerKey } from '../keys.ts';
import { crlShards } from '../limits.ts';
import type { CrlConfig, PkiFact } from '../facts.generated.ts';
import { settingsOf } from '../settings/crl-config.ts';
import { completeEdition, deltaEdition, type Edition, editionNumber } from './crl-edition.ts';
import { revocationAlgorithm } from './revocation-algorithm.ts';
import { RevokedEntries, revocationCount } from './revoked-entries.ts';
import { RevokedShards } from './revoked-shards.ts';

type Kind = 'complete' | 'delta';
/** A CRL kind or a shard number. A shard's CRL is complete for the certificates that refer to it. */
type Scope = Kind | ShardInPath['shard'];
type Read = (call: Call, values: IssuerInPath) => Promise<Decision<PkiFact>>;

export interface ShardInPath {
  readonly shard: number;
}
export const shardInPath: { readonly shard: FieldSpec<number> } = {
  shard: integerField({ required: true, max: crlShards - 1, description: 'CRL shard number' }),
};

export const readCrlDer = (kind: Kind): Read => {
  return async (call, { issuer_ref }) => {
    const crl = await currentCrl(call, kind, issuer_ref ?? 'default');
    return crl === undefined ? { reply: emptyReply } : derOf(crl);
  };
};

export const readCrlPem = (kind: Kind): Read => {
  return async (call, { issuer_ref }) => {
    const crl = await currentCrl(call, kind, issuer_ref ?? 'default');
    return crl === undefined ? { reply: emptyReply } : pemOf(crl);
  };
};

export async function readShardDer(call: Call, { issuer_ref, shard }: ShardValues): Promise<Decision<PkiFact>> {
  return derOf(await shardCrl(call, issuer_ref, shard));
}

export async function readShardPem(call: Call, { issuer_ref, shard }: ShardValues): Promise<Decision<PkiFact>> {
  return pemOf(await shardCrl(call, issuer_ref, shard));
}

type ShardValues = Required<IssuerInPath> & ShardInPath;

async function shardCrl(call: Call, ref: string, shard: number): Promise<Crl> {
  const crl = await currentCrl(call, shard, ref);
  if (crl === undefined) throw noDefaultIssuer();
  return crl;
}

const derOf = ({ der }: Crl): Decision<PkiFact> => ({
  reply: { raw: { contentType: 'application/pkix-crl', body: der } },
});
const pemOf = (crl: Crl): Decision<PkiFact> => ({
  reply: { raw: { contentType: 'application/x-pem-file', body: crl.pem } },
});

/** A signed CRL. The PEM form is built lazily and cached, because for 100,000 entries it costs as much as signing. */
class Crl {
  readonly der: Buffer;
  #pem: Buffer | undefined;

  constructor(der: Buffer) {
    this.der = der;
  }

  get pem(): Buffer {
    this.#pem ??= Buffer.from(pem('X509 CRL', this.der));
    return this.#pem;
  }
}

/** Creates a handler that returns the default issuer's CRL as JSON, as `cert/crl` does. */
export const readCrlJson = (kind: Kind): Read => {
  return async (call) => {
    const crl = await currentCrl(call, kind, 'default');
    if (crl === undefined) throw noDefaultIssuer();
    const certificate = crl.pem.toString();
    return { reply: { data: { certificate, revocation_time: 0, revocation_time_rfc3339: '', issuer_id: '' } } };
  };
};

/** Creates a handler that returns an issuer's CRL as JSON, as `issuer/:issuer_ref/crl` does. */
export const readIssuerCrl = (kind: Kind): Read => {
  return async (call, { issuer_ref = 'default' }) => {
    const crl = await currentCrl(call, kind, issuer_ref);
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
interface Kept {
  readonly entries: RevokedEntries;
  readonly shards: RevokedShards;
  /** Latest signed CRL for each scope: complete, delta and each shard. */
  readonly last: Map<Scope, { readonly edition: string; readonly crl: Promise<Crl> }>;
}
const noneKept = (): Kept => ({ entries: new RevokedEntries(), shards: new RevokedShards(), last: new Map() });
const keptOf = memoise(() => ({ kept: noneKept(), rollbackMs: 0 }));

async function currentCrl(call: Call, scope: Scope, ref: string): Promise<Crl | undefined> {
  const { state } = call;
  const found = findIssuer(state, ref);
  if (found === undefined && ref === 'default') return undefined;
  const bytes = found === undefined ? undefined : state.get(issuerKey(found.id));
  if (found === undefined || bytes === undefined || found.issuer.record.keyId === '')
    throw new LockstepError('not-found', '');
  if (found.issuer.record.mayNotSignCrls)
    throw new LockstepError('failed-precondition', `issuer ${found.id} may not sign CRLs: its usage lacks crl-signing`);
  const known = keptOf(bytes);
  const count = revocationCount(state, found.id);
  const isShard = typeof scope === 'number';
  const rollbackMs = call.cluster.rollback().timeMs;
  // Sequence numbers are reused after a rollback, so the cached entries are invalid even if the count has caught up.
  if (known.rollbackMs !== rollbackMs || Math.max(known.kept.entries.through, known.kept.shards.through) > count) {
    known.kept = noneKept();
    known.rollbackMs = rollbackMs;
  }
  const { kept } = known;
  await (isShard ? kept.shards : kept.entries).catchUp(state, found.id, count);
  const entries = isShard ? kept.shards.of(scope) : kept.entries;
  assert(entries !== undefined, 'the shard number must be in range');
  return await makeCrl(call, found, { scope, entries, last: kept.last });
}

/** Returns the cached CRL or signs a new one. Concurrent readers share one signing operation. */
function makeCrl(
  call: Call,
  found: FoundIssuer,
  { scope, entries, last }: Pick<Kept, 'entries' | 'last'> & { readonly scope: Scope },
): Promise<Crl> {
  // Earlier builds ignore rollbacks, and all nodes must produce the same numbers.
  const rollbackMs = call.factVersion >= 4 ? call.cluster.rollback().timeMs : 0;
  const stored = crlConfigOf(call.state.get(crlConfigKey));
  // A rollback rebuilds the CRLs, so that thisUpdate does not go backwards either.
  const config = { ...stored, changedAtMs: Math.max(stored.changedAtMs, rollbackMs) };
  const base = completeEdition(config, entries, call.now);
  const delta = scope === 'delta' ? deltaEdition(config, entries, call.now) : undefined;
  const places = typeof scope === 'number' ? placesOf(call.state, found, scope) : [];
  const name = JSON.stringify([base, delta, places, rollbackMs]);
  const known = last.get(scope);
  if (known?.edition === name) return known.crl;
  const crl = signList(call.state, found, { entries, config, base, delta, places, rollbackMs }).then(
    (der) => new Crl(der),
  );
  last.set(scope, { edition: name, crl });
  crl.catch(() => last.delete(scope));
  return crl;
}

/**
 * Returns the distribution point URLs specific to a shard. They scope its CRL, so that another shard's CRL cannot be
 * substituted.
 */
function placesOf(state: ReadableState, found: FoundIssuer, shard: number): readonly string[] {
  const places = urlsOf(state, found, shard).crlDistributionPoints;
  const others = new Set(urlsOf(state, found, (shard + 1) % crlShards).crlDistributionPoints);
  const own = places.filter((place) => !others.has(place));
  if (own.length > 0) return own;
  throw new LockstepError(
    'failed-precondition',
    `the CRL of issuer ${found.id} is not sharded: no crl_distribution_points with {{crl_shard}} are set for it`,
  );
}

interface List {
  readonly entries: RevokedEntries;
  readonly config: CrlConfig;
  readonly base: Edition;
  /** Version of the delta CRL; undefined for a complete CRL. */
  readonly delta: Edition | undefined;
  /** URLs of the shard; empty for an unsharded CRL. */
  readonly places: readonly string[];
  readonly rollbackMs: number;
}

/**
 * Signs a CRL. An entry is dropped only after it has appeared in a CRL issued after the certificate's expiry (RFC 5280
 * §3.3).
 */
async function signList(
  state: ReadableState,
  { issuer }: FoundIssuer,
  { entries, config, base, delta, places, rollbackMs }: List,
): Promise<Buffer> {
  const key = signingKeyOf(state, issuer);
  const algorithm = revocationAlgorithm(issuer, key);
  const edition = delta ?? base;
  const endingFrom = edition.atSeconds - config.expirySeconds;
  const after = delta === undefined ? 0 : base.through;
  const listed = entries.slice({ after, through: edition.through, endingFrom });
  const der = settingsOf(config).isDisabled ? Buffer.alloc(0) : listed.der;
  const thisUpdate = Math.max(
    edition.atSeconds,
    listed.lastRevokedAtSeconds,
    Math.floor(config.changedAtMs / 1000),
    issuer.certificate.notBeforeMs / 1000,
  );
  entries.forgetEnded(endingFrom);
  return await writeCrl(
    {
      issuer: issuer.certificate.subject,
      thisUpdateMs: thisUpdate * 1000,
      nextUpdateMs: (thisUpdate + config.expirySeconds) * 1000,
      entries: der,
      extensions: [
        issuer.authorityKeyId,
        crlNumber(editionNumber(edition, rollbackMs)),
        ...(delta === undefined ? [] : [deltaCrlIndicator(editionNumber(base, rollbackMs))]),
        ...(places.length === 0 ? [] : [issuingDistributionPoint(places)]),
      ],
    },
    key,
    algorithm,
  );
}

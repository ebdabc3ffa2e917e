// Certificate revocation lists (RFC 5280 §5), made when they are read.
//
// A revocation is one small fact whatever the list's length; the list is a function of the state and the log's time, so every node
// makes the same one, and a reader on any node sees each revocation that was acknowledged before. A list in the log would cost its
// whole length for each revocation, and be a value without bound. What a read costs: the keys that are new since the last one, one
// copy of the entries and one signature for each change or minute; else nothing.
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
/** A shard's list is complete for the certificates that name it. */
type Scope = Kind | ShardInPath['shard'];
type Read = (call: Call, values: IssuerInPath) => Promise<Decision<PkiFact>>;

export interface ShardInPath {
  readonly shard: number;
}
export const shardInPath: { readonly shard: FieldSpec<number> } = {
  shard: integerField({ required: true, max: crlShards - 1, description: 'which of the lists of an issuer' }),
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

/** Written as PEM once, and only where somebody wants it: with a hundred thousand entries that takes as long as signing. */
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

/** As `cert/crl` has it: within the envelope. */
export const readCrlJson = (kind: Kind): Read => {
  return async (call) => {
    const crl = await currentCrl(call, kind, 'default');
    if (crl === undefined) throw noDefaultIssuer();
    const certificate = crl.pem.toString();
    return { reply: { data: { certificate, revocation_time: 0, revocation_time_rfc3339: '', issuer_id: '' } } };
  };
};

/** As `issuer/:issuer_ref/crl` has it. */
export const readIssuerCrl = (kind: Kind): Read => {
  return async (call, { issuer_ref = 'default' }) => {
    const crl = await currentCrl(call, kind, issuer_ref);
    const found = findIssuer(call.state, issuer_ref);
    if (crl === undefined || found === undefined) throw new LockstepError('not-found', '');
    const { id, issuer } = found;
    return { reply: { data: { crl: crl.pem.toString(), issuer_id: id, issuer_name: issuer.record.name } } };
  };
};

/** A new CRL with a higher number, although nothing has changed. */
export function rotateCrl(_call: Call): Decision<PkiFact> {
  return { facts: [{ type: 'crlRotated' }], reply: { data: { success: true } } };
}

/** What a node keeps of an issuer's lists between reads, for as long as the issuer's state is unchanged. */
interface Kept {
  readonly entries: RevokedEntries;
  readonly shards: RevokedShards;
  /** By scope, and so as many as there are shards, and two. */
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
  assert(entries !== undefined, 'a shard is checked as a field');
  return await makeCrl(call, found, { scope, entries, last: kept.last });
}

/** Who comes while a list is being signed waits for the same one. */
function makeCrl(
  call: Call,
  found: FoundIssuer,
  { scope, entries, last }: Pick<Kept, 'entries' | 'last'> & { readonly scope: Scope },
): Promise<Crl> {
  // Earlier builds ignore rollbacks, and all nodes must produce the same numbers.
  const rollbackMs = call.factVersion >= 4 ? call.cluster.rollback().timeMs : 0;
  const stored = crlConfigOf(call.state.get(crlConfigKey));
  // A rollback rebuilds the lists, so that thisUpdate does not go backwards either.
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

/** What the certificates of a shard name as the places of their list, so that no other list is taken for it. */
function placesOf(state: ReadableState, found: FoundIssuer, shard: number): readonly string[] {
  const places = urlsOf(state, found, shard).crlDistributionPoints;
  const others = new Set(urlsOf(state, found, (shard + 1) % crlShards).crlDistributionPoints);
  const own = places.filter((place) => !others.has(place));
  if (own.length > 0) return own;
  throw new LockstepError(
    'failed-precondition',
    `issuer ${found.id} has one CRL: no crl_distribution_points with {{crl_shard}} are set for it`,
  );
}

interface List {
  readonly entries: RevokedEntries;
  readonly config: CrlConfig;
  readonly base: Edition;
  /** Absent for a complete list. */
  readonly delta: Edition | undefined;
  /** Where a shard's list is; none for a list of all. */
  readonly places: readonly string[];
  readonly rollbackMs: number;
}

/** An entry leaves only after a list of a later time than its certificate's end has had it (RFC 5280 §3.3). */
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

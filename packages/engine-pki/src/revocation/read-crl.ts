// Builds certificate revocation lists (RFC 5280 §5) on demand.
//
// The Raft log stores individual revocations, because storing the CRL would rewrite a large value for each one. Every
// node derives the same CRL from the replicated state. A signed CRL is cached until its content or timestamp changes.
// Only the CRLs of external keys are stored; see `external-keys/sign-stored-crls.ts`.
import { type Call, createRouteFactory, type Decision, type Reply, type Route } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { integerField } from '@lockstep/contract/fields';
import { memoizeParser } from '@lockstep/contract/state';
import { toSequence } from '@lockstep/x509/ca-time';
import { writeCrl } from '@lockstep/x509/crl';
import { decodeCrlConfig } from '../apply.ts';
import {
  type ResolvedIssuer,
  findIssuer,
  getIssuerSigningKey,
  hasExternalKey,
  requireIssuer,
} from '../issuers/load-issuer.ts';
import { issuerPathFields, type IssuerPathParams, withIssuerRef } from '../certificates/issue-fields.ts';
import { emptyCertificateReply } from '../certificates/read-certificates.ts';
import { replyIfModified, readLastChangeMs } from '../conditional-read.ts';
import { type CrlScope, readSignedCrl } from '../external-keys/records.ts';
import { crlConfigKey } from '../keys.ts';
import { crlShardCount } from '../limits.ts';
import type { PkiFact } from '../facts.generated.ts';
import { findSharedUrlIssuer } from '../rotation/mount-urls.ts';
import { getCompleteCrlVersion, getDeltaCrlVersion } from './crl-version.ts';
import { getCrlAndOcspSignatureAlgorithm } from './revocation-algorithm.ts';
import { Crl, type CrlCache, getCrlCache } from './crl-cache.ts';
import { buildCrlContent, type CrlParams, requireShardUrls } from './crl-content.ts';

/** Time after the start of a run within which its CRLs are stored. */
const storedCrlDelayMsMax = 60_000;

type Kind = 'complete' | 'delta';
type Read = (call: Call, values: IssuerPathParams) => Promise<Decision<PkiFact>>;

export interface ShardPathParams {
  readonly shard: number;
}
const shardPathFields = {
  shard: integerField({ required: true, max: crlShardCount - 1, description: 'CRL shard number' }),
};

const createCrlDerHandler = (kind: Kind): Read => createRawCrlHandler(kind, toDerReply, findSharedUrlIssuer);
const createCrlPemHandler = (kind: Kind): Read =>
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

async function readCrlShardDer(call: Call, values: ShardValues): Promise<Decision<PkiFact>> {
  return await readCrl(call, requireIssuer(call.state, values.issuer_ref), values.shard, toDerReply);
}

async function readCrlShardPem(call: Call, values: ShardValues): Promise<Decision<PkiFact>> {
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

/** Creates a handler that returns the default issuer's CRL as JSON, as `cert/crl` does. */
const createCrlJsonHandler = (kind: Kind): Read => {
  return async (call) => {
    const found = requireIssuer(call.state, 'default');
    return await readCrl(call, found, kind, ({ pem }) => ({
      data: { certificate: pem.toString().trimEnd(), revocation_time: 0, revocation_time_rfc3339: '', issuer_id: '' },
    }));
  };
};

/** Creates a handler that returns an issuer's CRL as JSON, as `issuer/:issuer_ref/crl` does. */
const createIssuerCrlHandler = (kind: Kind): Read => {
  return async (call, { issuer_ref = 'default' }) => {
    const found = requireIssuer(call.state, issuer_ref);
    return await readCrl(call, found, kind, ({ pem }) => ({
      data: { crl: pem.toString(), issuer_id: found.id, issuer_name: found.issuer.record.name },
    }));
  };
};

const route = createRouteFactory<PkiFact>();

export const readCrlRoutes: readonly Route<PkiFact>[] = [
  route.harmless({
    operation: 'read',
    path: 'crl',
    summary: "Read the default issuer's CRL in DER",
    fields: {},
    isPublic: true,
    handle: createCrlDerHandler('complete'),
  }),
  route.harmless({
    operation: 'read',
    path: 'crl/pem',
    summary: "Read the default issuer's CRL in PEM",
    fields: {},
    isPublic: true,
    handle: createCrlPemHandler('complete'),
  }),
  route.harmless({
    operation: 'read',
    path: 'crl/delta',
    summary: "Read the default issuer's delta CRL in DER",
    fields: {},
    isPublic: true,
    handle: createCrlDerHandler('delta'),
  }),
  route.harmless({
    operation: 'read',
    path: 'crl/delta/pem',
    summary: "Read the default issuer's delta CRL in PEM",
    fields: {},
    isPublic: true,
    handle: createCrlPemHandler('delta'),
  }),
  route.harmless({
    operation: 'read',
    path: 'cert/crl',
    summary: "Read the default issuer's CRL",
    fields: {},
    isPublic: true,
    handle: createCrlJsonHandler('complete'),
  }),
  route.harmless({
    operation: 'read',
    path: 'cert/delta-crl',
    summary: "Read the default issuer's delta CRL",
    fields: {},
    isPublic: true,
    handle: createCrlJsonHandler('delta'),
  }),
  route.harmless({
    operation: 'read',
    path: 'issuer/:issuer_ref/crl',
    summary: "Read an issuer's CRL",
    fields: issuerPathFields,
    isPublic: true,
    handle: createIssuerCrlHandler('complete'),
  }),
  route.harmless({
    operation: 'read',
    path: 'issuer/:issuer_ref/crl/der',
    summary: "Read an issuer's CRL in DER",
    fields: issuerPathFields,
    isPublic: true,
    handle: createCrlDerHandler('complete'),
  }),
  route.harmless({
    operation: 'read',
    path: 'issuer/:issuer_ref/crl/pem',
    summary: "Read an issuer's CRL in PEM",
    fields: issuerPathFields,
    isPublic: true,
    handle: createCrlPemHandler('complete'),
  }),
  route.harmless({
    operation: 'read',
    path: 'issuer/:issuer_ref/crl/delta',
    summary: "Read an issuer's delta CRL",
    fields: issuerPathFields,
    isPublic: true,
    handle: createIssuerCrlHandler('delta'),
  }),
  route.harmless({
    operation: 'read',
    path: 'issuer/:issuer_ref/crl/delta/der',
    summary: "Read an issuer's delta CRL in DER",
    fields: issuerPathFields,
    isPublic: true,
    handle: createCrlDerHandler('delta'),
  }),
  route.harmless({
    operation: 'read',
    path: 'issuer/:issuer_ref/crl/delta/pem',
    summary: "Read an issuer's delta CRL in PEM",
    fields: issuerPathFields,
    isPublic: true,
    handle: createCrlPemHandler('delta'),
  }),
  route.harmless({
    operation: 'read',
    path: 'issuer/:issuer_ref/crl/shard/:shard/der',
    summary: 'Read a CRL shard (see {{crl_shard}}) in DER',
    fields: withIssuerRef(shardPathFields),
    isPublic: true,
    handle: readCrlShardDer,
  }),
  route.harmless({
    operation: 'read',
    path: 'issuer/:issuer_ref/crl/shard/:shard/pem',
    summary: 'Read a CRL shard in PEM',
    fields: withIssuerRef(shardPathFields),
    isPublic: true,
    handle: readCrlShardPem,
  }),
];

export const rotateCrlRoutes: readonly Route<PkiFact>[] = [
  route.harmless({ operation: 'read', path: 'crl/rotate', summary: 'Rotate the CRLs', fields: {}, handle: rotateCrl }),
  route.harmless({
    operation: 'read',
    path: 'crl/rotate-delta',
    restrictedBy: ['crl/rotate'],
    summary: 'Rotate the CRLs, including delta CRLs',
    fields: {},
    handle: rotateCrl,
  }),
];

/** Forces new CRLs with a higher number. */
function rotateCrl(_call: Call): Decision<PkiFact> {
  return { facts: [{ type: 'crlRotated' }], reply: { data: { success: true } } };
}

export async function readCrl(
  call: Call,
  found: ResolvedIssuer,
  scope: CrlScope,
  format: (crl: Crl) => Reply,
): Promise<Decision<PkiFact>> {
  if (found.issuer.record.keyId === '') throw new LockstepError('not-found', '');
  if (found.issuer.record.mayNotSignCrls)
    throw new LockstepError('failed-precondition', `issuer ${found.id} may not sign CRLs: its usage lacks crl-signing`);
  if (hasExternalKey(call.state, found.issuer)) return readStoredCrl(call, found, scope, format);
  const cache = getCrlCache(call, found);
  const sources = await cache.sources.load(call, found, typeof scope === 'number' ? scope : undefined);
  const crl = await getOrSignCrl(call, found, { scope, sources, last: cache.last });
  return replyIfModified(call, crl.thisUpdateMs, () => format(crl));
}

const wrapStoredCrl = memoizeParser((der) => new Crl(Buffer.from(der), 0));

/** Serves the CRL that the timer has signed, so that no request reaches an HSM or a KMS. */
function readStoredCrl(
  call: Call,
  found: ResolvedIssuer,
  scope: CrlScope,
  format: (crl: Crl) => Reply,
): Decision<PkiFact> {
  if (typeof scope === 'number') requireShardUrls(call.state, found, scope);
  const stored = readSignedCrl(call.state, found.id, scope);
  if (stored === undefined)
    throw new LockstepError(
      'unavailable',
      `the external key of issuer ${found.id} has not signed this CRL yet; try again, and read the mount's rotation if this persists`,
    );
  if (stored.refusal !== '') throw new LockstepError('failed-precondition', stored.refusal);
  // A client can read the previous CRL after `signedAtMs`, while the key is signing.
  return replyIfModified(call, stored.signedAtMs + storedCrlDelayMsMax, () => format(wrapStoredCrl(stored.der)));
}

/** Returns the cached CRL or signs a new one. Concurrent readers share one signing operation. */
function getOrSignCrl(
  call: Call,
  found: ResolvedIssuer,
  { scope, sources, last }: Pick<CrlCache, 'last'> & Pick<CrlParams, 'sources'> & { readonly scope: CrlScope },
): Promise<Crl> {
  const resetMs = toSequence(call);
  const stored = decodeCrlConfig(call.state.get(crlConfigKey));
  // A restore, recovery or rewind forces a rebuild.
  const config = { ...stored, changedAtMs: readLastChangeMs(call) };
  const base = getCompleteCrlVersion(config, sources, call.now);
  const delta = scope === 'delta' ? getDeltaCrlVersion(config, sources, call.now) : undefined;
  const distributionPoints = typeof scope === 'number' ? requireShardUrls(call.state, found, scope) : [];
  const name = JSON.stringify([base, delta, distributionPoints, resetMs]);
  const cached = last.get(scope);
  if (cached?.version === name) return cached.crl;
  const crl = signCrl(call, found, { sources, config, base, delta, distributionPoints, resetMs });
  last.set(scope, { version: name, crl });
  crl.catch(() => last.delete(scope));
  return crl;
}

async function signCrl(call: Call, { issuer }: ResolvedIssuer, params: CrlParams): Promise<Crl> {
  const content = buildCrlContent(call, issuer, params);
  const der = await writeCrl(content, getIssuerSigningKey(call, issuer), getCrlAndOcspSignatureAlgorithm(issuer));
  return new Crl(der, content.thisUpdateMs);
}

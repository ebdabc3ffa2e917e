// Makes the mount's CAs intermediates below a PKI mount, which must have a delegation for it.
// The parent's roots are then the roots of the trust domain. `engine-pki/rotation/serve-child.ts` answers the requests.
import type { DelegatedRequest, ParentFact } from '@lockstep/contract/delegation';
import type { Call } from '@lockstep/contract/engine';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import {
  type FieldValues,
  integerField,
  listField,
  objectField,
  parseFields,
  textField,
} from '@lockstep/contract/fields';
import { memoizeParser } from '@lockstep/contract/state';
import { mapYielding } from '@lockstep/contract/work-budget';
import { spiffeScheme } from '@lockstep/spiffe/spiffe-id';
import * as oids from '@lockstep/x509/oids';
import { type Chain, ChainBuilder } from '@lockstep/x509/path/chain-builder';
import { satisfiesNameConstraints } from '@lockstep/x509/path/name-constraints';
import {
  type PathValidationCertificate,
  parseCertificateForPathValidation,
} from '@lockstep/x509/path/path-certificate';
import { encodePem } from '@lockstep/contract/pem';
import { generateSerial } from '@lockstep/x509/serials';
import type { Config, Issuer } from './facts.generated.ts';
import { generateIssuer, getIssuerTtlSeconds, roundDownToSecond, signX509Svid, writeIssuerCsr } from './issuer.ts';
import { type IssuerSlots, listIssuers } from './records.ts';
import { isMisdatedIssuer } from './retention.ts';

/**
 * Maximum number of the parent's roots. With the JWT keys, they must fit into a bundle that Lockstep itself accepts.
 */
const parentRootsMax = 32;
/** Maximum length of one of the parent's certificates in base64. */
const parentCertificateLengthMax = 96 * 1024;

/** An issuer that has not been recorded yet. */
export interface NewIssuer {
  readonly issuer: Issuer;
  /** The parent's current roots in DER. Empty without a parent. */
  readonly parentRoots: readonly Uint8Array[];
  /** The parent's record of the certificate, which must be committed with the issuer. */
  readonly parentFacts: readonly ParentFact[];
}

/**
 * Generates an issuer, whose certificate is self-signed or signed by the parent.
 *
 * @param predecessor - The issuer that the new one must be able to outlast.
 * @throws {LockstepError} If the parent refuses, or an SVID below its certificate would not verify.
 */
export async function createIssuer(call: Call, config: Config, predecessor?: Issuer): Promise<NewIssuer> {
  if (config.parent === '') return { issuer: await generateIssuer(call, config), parentRoots: [], parentFacts: [] };
  const cas = await readParentCas(call, config, []);
  if (cas.problem !== '') throw new LockstepError('failed-precondition', cas.problem);
  await requireUsefulTerms(call, config, predecessor);
  const generated = await generateIssuer(call, config);
  const data = { csr: encodePem('CERTIFICATE REQUEST', writeIssuerCsr(generated)), ttl: getIssuerTtlSeconds(config) };
  const response = await call.delegation.send(config.parent, { operation: 'write', path: 'delegation/sign', data });
  const certificate = Buffer.from(parseFields(responseFields, response.data).values.certificate, 'base64');
  const issuer = { ...generated, certificate };
  const [, ...chain] = requireSvidChain(call, config, issuer, cas);
  const endMs = Math.min(...chain.map(({ notAfterMs }) => notAfterMs));
  // A CA further up can expire before the parent's own.
  requireLaterEnd(call, config, endMs, predecessor);
  return {
    issuer: { ...issuer, chain: chain.slice(1).map(({ der }) => der), endMs },
    parentRoots: cas.roots.map(({ der }) => der),
    parentFacts: response.facts,
  };
}

async function requireUsefulTerms(call: Call, config: Config, predecessor: Issuer | undefined): Promise<void> {
  const { maxTtlSeconds, notAfterMs } = await read(call, config, { path: 'delegation/terms', data: {} });
  const ttlSeconds = getIssuerTtlSeconds(config);
  if (ttlSeconds > maxTtlSeconds)
    throw fieldError(
      'key_lifetime',
      `must be at most half of ${maxTtlSeconds}s, the max_ttl of the delegation in "${config.parent}"`,
    );
  requireLaterEnd(call, config, notAfterMs, predecessor);
}

/**
 * Throws if the parent's expiry would end a successor no later than its predecessor.
 * Rotation would then repeat without end.
 */
function requireLaterEnd(call: Call, config: Config, notAfterMs: number, predecessor: Issuer | undefined): void {
  const isShortened = notAfterMs < roundDownToSecond(call.now) + 1000 * getIssuerTtlSeconds(config);
  if (isShortened && notAfterMs <= Math.max(predecessor?.endMs ?? 0, call.now))
    throw new LockstepError(
      'failed-precondition',
      `the CA of "${config.parent}" expires at ${new Date(notAfterMs).toISOString()}, so no successor can outlast the current issuer; rotate the parent`,
    );
}

/** Returns the path of a sample SVID, so that a constraint of the parent fails here instead of in workloads. */
function requireSvidChain(call: Call, config: Config, issuer: Issuer, cas: ParentCas): Chain {
  const own = parse(issuer.certificate);
  const spiffeId = `${spiffeScheme}${config.trustDomain}/sample`;
  const validity = { notBeforeMs: call.now, notAfterMs: own.notAfterMs };
  // The sample has the CA's own key, so nobody else could use it.
  const sample = signX509Svid(issuer, {
    serial: generateSerial(call.random),
    spiffeId,
    dnsNames: [],
    publicKey: own.publicKey,
    ...validity,
  });
  const candidates = { ...cas, intermediates: [own, ...cas.intermediates] };
  const [client, server] = [oids.clientAuth, oids.serverAuth].map((purpose) =>
    buildChain(parse(sample), candidates, purpose, call.now),
  );
  if (client !== undefined && server !== undefined) return client;
  throw new LockstepError(
    'failed-precondition',
    `an SVID below "${config.parent}" would not verify; its CAs and the delegation must allow the URI domain ${config.trustDomain}, ` +
      'TLS clients and servers, and one more CA, and no CA may have an ML-DSA key',
  );
}

/**
 * Copies the parent's roots, and shortens the life of each issuer to the time at which the parent stops vouching for
 * it. The schedule then replaces that issuer in time. If the parent has no usable roots, the known ones stay unless it
 * has revoked them.
 */
export async function followParent(
  call: Call,
  config: Config,
  slots: IssuerSlots,
): Promise<IssuerSlots & { readonly problem: string }> {
  const { problem, ...found } = await readParentCas(call, config, listIssuers(slots));
  const known = slots.parentRoots.filter((der) => !found.revoked.includes(toBase64(der)));
  const cas = problem === '' ? found : { ...found, roots: known.map(parse) };
  const shorten = (issuer: Issuer): Issuer => {
    if (isMisdatedIssuer(call, issuer)) return issuer;
    const own = parse(issuer.certificate);
    const isTrusted =
      buildChain(own, { ...cas, intermediates: issuer.chain.map(parse) }, oids.clientAuth, call.now) !== undefined;
    const endMs = isTrusted ? cas.trustEndsMs[toBase64(issuer.certificate)] : call.now;
    return typeof endMs === 'number' && endMs < issuer.endMs ? { ...issuer, endMs: roundDownToSecond(endMs) } : issuer;
  };
  return {
    active: shorten(slots.active),
    next: slots.next !== undefined && shorten(slots.next) === slots.next ? slots.next : undefined,
    retired: slots.retired.map(shorten),
    retained: slots.retained,
    problem,
    parentRoots: cas.roots.map(({ der }) => der),
  };
}

/**
 * Returns `issuers` without those whose certificate or signer the parent has revoked.
 * The timer may not have seen that yet.
 */
export async function omitRevokedIssuers(
  call: Call,
  config: Config,
  issuers: readonly Issuer[],
): Promise<readonly Issuer[]> {
  if (config.parent === '') return issuers;
  const data = { certificates: issuers.map(({ certificate }) => toBase64(certificate)) };
  try {
    const { revoked } = await read(call, config, { path: 'delegation/revoked', data });
    return issuers.filter(({ certificate }) => !revoked.includes(toBase64(certificate)));
  } catch (error) {
    // The parent mount no longer exists.
    if (error instanceof LockstepError && error.code === 'failed-precondition') return issuers;
    throw error;
  }
}

/** Has the parent revoke the certificates of `issuers`, and returns its facts. */
export async function revokeAtParent(
  call: Call,
  { parent }: Config,
  issuers: readonly Issuer[],
): Promise<readonly ParentFact[]> {
  const responses = await mapYielding(parent === '' ? [] : issuers, ({ certificate }) => {
    const data = { certificate: toBase64(certificate) };
    return call.delegation.send(parent, { operation: 'write', path: 'delegation/revoke', data });
  });
  return responses.flatMap(({ facts }) => facts);
}

/** Throws `invalid-input` if a CA above the issuer's SVIDs forbids one of the DNS names. */
export function requirePermittedDnsNames({ certificate, chain }: Issuer, dnsNames: readonly string[]): void {
  for (const { nameConstraints } of chain.length === 0 ? [] : [certificate, ...chain].map(parse)) {
    const forbidden =
      nameConstraints &&
      dnsNames.find((value) => !satisfiesNameConstraints({ form: dnsNameTag, value }, nameConstraints));
    if (forbidden !== undefined)
      throw fieldError('dns_names', `gives "${forbidden}", which the parent's name constraints forbid`);
  }
}

const dnsNameTag = 0x82;
const toBase64 = (der: Uint8Array): string => Buffer.from(der).toString('base64');
const parse = memoizeParser((der) => parseCertificateForPathValidation(der, "the parent's certificate"));

/** The CA certificates that the parent trusts. */
interface ParentCas {
  readonly roots: readonly PathValidationCertificate[];
  readonly intermediates: readonly PathValidationCertificate[];
  /** The revoked CA certificates, in base64. */
  readonly revoked: readonly string[];
  /** By certificate in base64, the time at which an issuer or its signer is revoked. */
  readonly trustEndsMs: { readonly [certificate: string]: unknown };
}

/** Returns the parent's CAs, and the `problem` if its roots cannot be those of the trust domain. */
async function readParentCas(
  call: Call,
  config: Config,
  issuers: readonly Issuer[],
): Promise<ParentCas & { readonly problem: string }> {
  const data = { certificates: issuers.map(({ certificate }) => toBase64(certificate)) };
  const { revoked, trustEndsMs, ...cas } = await read(call, config, { path: 'delegation/issuers', data });
  const roots = await parseUsableCas(cas.roots);
  const problem =
    roots.length === 0 || roots.length > parentRootsMax
      ? `"${config.parent}" must have from 1 to ${parentRootsMax} valid root certificates without an ML-DSA key; import the root of its CA with the sudo capability, or delete unused ones`
      : '';
  return { roots, intermediates: await parseUsableCas(cas.intermediates), revoked, trustEndsMs, problem };
}

/** Omits the CAs that have an ML-DSA key, because SPIFFE's libraries could not read a bundle with one. */
async function parseUsableCas(encoded: readonly string[]): Promise<readonly PathValidationCertificate[]> {
  const cas = await mapYielding(encoded, (text) => parse(Buffer.from(text, 'base64')));
  return cas.filter(({ publicKey }) => publicKey.type !== 'mldsa');
}

/** Returns the shortest valid path, which avoids cross certificates because the bundle has every root. */
function buildChain(
  leaf: PathValidationCertificate,
  { roots, intermediates }: ParentCas,
  purpose: Buffer,
  nowMs: number,
): Chain | undefined {
  const builder = new ChainBuilder({ leaf, intermediates, purpose, nowMs });
  const getEndMs = (chain: Chain): number => Math.min(...chain.map(({ notAfterMs }) => notAfterMs));
  return roots
    .flatMap((root) => builder.build(root))
    .toSorted((a, b) => a.length - b.length || getEndMs(b) - getEndMs(a))[0];
}

/** The members of the parent's responses. Certificates are DER in base64. */
const responseFields = {
  maxTtlSeconds: integerField({ description: "The delegation's max_ttl", default: 0 }),
  notAfterMs: integerField({ description: "Expiry of the parent's default issuer", default: 0 }),
  roots: listField({ description: "The parent's trust anchors", default: [], elementMax: parentCertificateLengthMax }),
  intermediates: listField({
    description: "The parent's valid intermediate CA certificates",
    default: [],
    elementMax: parentCertificateLengthMax,
  }),
  revoked: listField({
    description: "The parent's revoked CA certificates",
    default: [],
    elementMax: parentCertificateLengthMax,
  }),
  trustEndsMs: objectField({ description: "Revocation times of the child's certificates", default: {} }),
  certificate: textField({ description: 'The signed certificate', default: '', max: parentCertificateLengthMax }),
};

async function read(
  call: Call,
  { parent }: Config,
  request: Omit<DelegatedRequest, 'operation'>,
): Promise<FieldValues<typeof responseFields>> {
  const { data } = await call.delegation.send(parent, { operation: 'read', ...request });
  return parseFields(responseFields, data).values;
}

import type { X509Certificate } from 'node:crypto';
import type { Call, Decision, Expect, Held, LoginGrant } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { matchesGlob, requireMatchable } from '@lockstep/contract/glob';
import { restoredTerms } from '@lockstep/contract/token-terms';
import { yieldIfDue } from '@lockstep/contract/work-budget';
import * as oids from '@lockstep/x509/oids';
import { ChainBuilder } from '@lockstep/x509/path/chain-builder';
import { type PathCertificate, parsePathCertificate } from '@lockstep/x509/path/path-certificate';
import { parseUntrustedCertificate } from '@lockstep/x509/untrusted-key';
import type { FoundRole } from '../roles/find-role.ts';
import { roleKey, rolePrefix } from '../roles/role-name.ts';
import { loadAnchors, parseSupported } from './anchors.ts';
import { isGoodByOcsp } from './ask-responders.ts';
import { revocations } from './crls.ts';
import type { CertFact, TrustedCertificate } from './facts.generated.ts';
import { extensionMetadata, hasExtensions } from './holder-extensions.ts';
import { rolesTriedMax } from './limits.ts';
import { type HolderNames, namesOf } from './names-of.ts';
import { readConfig } from './settings.ts';
import { trusted } from './trusted.ts';

/** The certificates that a client presented in its handshake. */
interface Shown {
  readonly leaf: PathCertificate;
  /** The leaf certificate, parsed by node:crypto. */
  readonly holder: X509Certificate;
  readonly names: HolderNames;
  readonly intermediates: readonly PathCertificate[];
  /** Chain builder shared by all roles, so that its work limit applies to the whole request. */
  readonly chains: ChainBuilder;
}

/** Authenticates the client certificate against the named role, or against the first role that matches. */
export async function logIn(call: Call, fields: { readonly name: string }): Promise<Decision<CertFact>> {
  const shown = requireShown(call);
  const keys =
    fields.name === '' ? await call.state.keys({ prefix: rolePrefix, limit: rolesTriedMax }) : [roleKey(fields.name)];
  const pacer = { yieldedAtMs: performance.now() };
  for (const key of keys) {
    await yieldIfDue(pacer);
    const found = trusted.at(call.state, key);
    const expects = found === undefined ? undefined : await trustOf(call, found, shown);
    if (found !== undefined && expects !== undefined)
      return { expects, reply: {}, login: grantOf(call, found.role, shown) };
  }
  throw new LockstepError('invalid-input', 'invalid certificate or no client certificate supplied');
}

function requireShown({ from, now }: Pick<Call, 'from' | 'now'>): Shown {
  if (from?.certificate === undefined) throw new LockstepError('invalid-input', 'client certificate must be supplied');
  return parsePresented(from.certificate, from.authorities ?? [], now);
}

function parsePresented(der: Uint8Array, issuers: readonly Uint8Array[], nowMs: number): Shown {
  const leaf = parsePathCertificate(der, 'client certificate');
  const intermediates = parseSupported(issuers);
  const chains = new ChainBuilder({ leaf, intermediates, purpose: oids.clientAuth, nowMs });
  const holder = parseUntrustedCertificate(der, 'client certificate');
  return { leaf, holder, names: namesOf(holder, leaf.subject), intermediates, chains };
}

/**
 * Verifies the presented chain against a role. Returns the expectations that the result depends on, or undefined if the
 * chain is not trusted.
 */
async function trustOf(
  call: Call,
  { role, unchanged }: FoundRole<TrustedCertificate>,
  { leaf, holder, names, chains }: Shown,
): Promise<readonly Expect[] | undefined> {
  const paths = (await loadAnchors(call.state, roleKey(role.name))).flatMap((anchor) => chains.build(anchor));
  // Patterns are matched only against a certificate that the role's CA has issued.
  if (paths.length === 0 || !hasAllowedNames(names, role) || !hasExtensions(leaf, role.requiredExtensions))
    return undefined;
  const revoked = await revocations(call);
  const path = paths.find((one) => !one.some(revoked.isRevoked));
  if (path === undefined || !(await isGoodByOcsp(call, role, holder, path))) return undefined;
  return [unchanged, revoked.unchanged];
}

function hasAllowedNames(names: HolderNames, role: TrustedCertificate): boolean {
  const { commonName, dns, emails, uris, organizationalUnits } = names;
  const fits = (allowed: readonly string[], present: readonly string[]): boolean => {
    requireMatchable('names', { patterns: allowed, texts: present });
    return allowed.length === 0 || present.some((name) => allowed.some((pattern) => matchesGlob(pattern, name)));
  };
  return (
    fits(role.allowedNames, [commonName, ...dns, ...emails]) &&
    fits(role.commonNames, [commonName]) &&
    fits(role.dnsSans, dns) &&
    fits(role.emailSans, emails) &&
    fits(role.uriSans, uris) &&
    fits(role.organizationalUnits, organizationalUnits)
  );
}

/**
 * Renews a token with the role's current settings. The role must still exist and trust the certificate. Unless
 * `disable_binding` is set, the client must present the key used at login, so a stolen token cannot be renewed.
 */
export async function renewLogin(call: Call, held: Held): Promise<Decision<CertFact>> {
  const [name = '', der = '', ...authorities] = Buffer.from(held.payload).toString().split('\n');
  const decoded = (text: string): Buffer => Buffer.from(text, 'base64');
  const former = parsePresented(decoded(der), authorities.map(decoded), call.now);
  const shown = readConfig(call).renewsWithoutCertificate ? former : requireShown(call);
  if (Buffer.compare(shown.leaf.publicKey.spki, former.leaf.publicKey.spki) !== 0)
    throw new LockstepError('denied', 'client identity during renewal not matching client identity used during login');
  const found = trusted.find(call.state, name);
  const expects = found === undefined ? undefined : await trustOf(call, found, shown);
  if (found === undefined || expects === undefined)
    throw new LockstepError(
      'failed-precondition',
      'the certificate that this token was given for is not trusted any more',
    );
  return { expects, reply: {}, login: grantOf(call, found.role, shown) };
}

function grantOf(call: Call, role: TrustedCertificate, { leaf, holder, names, intermediates }: Shown): LoginGrant {
  const { commonName } = names;
  const metadata = {
    cert_name: role.name,
    common_name: commonName,
    serial_number: BigInt(`0x${holder.serialNumber}`).toString(),
    subject_key_id: withColons(leaf.keyId),
    authority_key_id: withColons(leaf.authorityKeyId),
    ...extensionMetadata(leaf, role.metadataExtensions),
  };
  const certificates = [leaf, ...intermediates].map(({ der }) => Buffer.from(der).toString('base64'));
  return {
    alias: {
      name: commonName === '' ? holder.fingerprint256 : commonName,
      metadata: readConfig(call).hasAliasMetadata ? metadata : {},
    },
    groups: [],
    displayName: role.displayName === '' ? role.name : role.displayName,
    metadata,
    terms: restoredTerms(role.terms),
    payload: Buffer.from([role.name, ...certificates].join('\n')),
  };
}

const withColons = (hex = ''): string => hex.replaceAll(/(..)(?=.)/g, '$1:');

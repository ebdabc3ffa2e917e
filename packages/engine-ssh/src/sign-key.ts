// Validates certificate requests against their role and signs them.
import { hash } from 'node:crypto';
import type { Call, Decision } from '@lockstep/contract/engine';
import { withFieldNameInErrors, LockstepError } from '@lockstep/contract/errors';
import { durationField, integerField, mapField, textField, type FieldValues } from '@lockstep/contract/fields';
import type { JsonObject } from '@lockstep/contract/json';
import { memoizeParser } from '@lockstep/contract/state';
import { commaSeparatedField } from '@lockstep/contract/canonical';
import { extractPublicKey, loadStoredPrivateKey } from '@lockstep/x509/stored-key';
import { chargeWorkBudget } from '@lockstep/contract/work-budget';
import { requireTtlOutsideStep } from '@lockstep/contract/clock-step';
import { type SshCertificateFields, signCertificate, type CaSigner } from './certificate.ts';
import type { Issuer, Role, SshFact } from './facts.generated.ts';
import { generateSshKeyPair, requireIssuer } from './issuers.ts';
import { commaSeparatedListLengthMax, publicKeyLengthMax } from './limits.ts';
import { splitCommaList } from './comma-list.ts';
import { formatPrivateKey } from './private-key.ts';
import { parsePublicKey, toSshPublicKey, type SshPublicKey } from './public-key.ts';
import { readRole } from './records.ts';
import { resolveRoleForCaller } from './templates.ts';
import { roleNameField, fromNameValuePairs } from './write-role.ts';
import { capTtlByAccessGrants } from '@lockstep/contract/access-grant-links';

/** Maximum principals per certificate. Matches OpenSSH's limit. */
export const principalsPerCertificateMax = 256;
/** Maximum critical options or extensions per certificate. */
export const certificateOptionsMax = 64;

type StringMap = { readonly [name: string]: string };

type CertificateRequest = FieldValues<typeof certificateFields>;
const certificateFields = {
  role: roleNameField,
  ttl: durationField({ description: "Certificate TTL; defaults to the role's TTL", default: 0 }),
  valid_principals: commaSeparatedField(
    textField({ description: 'Users or hosts, separated by commas', max: commaSeparatedListLengthMax }),
  ),
  cert_type: textField({ description: 'Certificate type: user or host', default: 'user' }),
  key_id: textField({ description: 'Key ID, which SSH servers log at login', default: '' }),
  critical_options: mapField({ description: 'Critical options to include in the certificate', default: {} }),
  extensions: mapField({ description: 'Extensions to include in the certificate', default: {} }),
};

export type SignRequest = FieldValues<typeof signFields>;
export const signFields = {
  ...certificateFields,
  public_key: textField({ description: 'SSH public key to sign', default: '', max: publicKeyLengthMax }),
};

export type IssueRequest = FieldValues<typeof issueFields>;
export const issueFields = {
  ...certificateFields,
  key_type: textField({ description: 'Key type: rsa, ec or ed25519', default: 'rsa' }),
  key_bits: integerField({ description: 'Key size in bits; 0 selects 4096 for RSA and 256 for EC', default: 0 }),
};

export async function signKey(call: Call, request: SignRequest): Promise<Decision<SshFact>> {
  const role = requireRole(call, request.role);
  if (request.public_key === '')
    throw new LockstepError('invalid-input', 'missing public_key', { field: 'public_key' });
  const key = withFieldNameInErrors('public_key', () => parsePublicKey(request.public_key, 'public_key'));
  return { reply: { data: await issueCertificate(call, role, { ...request, key }) } };
}

/** Generates a key pair and signs its public key. The private key is returned but never stored. */
export async function generateAndSignKey(call: Call, request: IssueRequest): Promise<Decision<SshFact>> {
  const role = requireRole(call, request.role);
  // Validate the request first, because key generation is slow.
  buildCertificateFields(call, role, { ...request, key: undefined });
  const pair = await generateSshKeyPair(call, request);
  const key = toSshPublicKey(extractPublicKey(pair));
  const data = {
    ...(await issueCertificate(call, role, { ...request, key })),
    private_key: formatPrivateKey(pair, { publicBlob: key.blob, check: call.random(4) }),
    private_key_type: request.key_type,
  };
  return { reply: { data }, isSecret: true, isUntracked: true };
}

function requireRole(call: Call, name: string): Role {
  const role = readRole(call.state, name);
  if (role === undefined) throw new LockstepError('invalid-input', `Unknown role: ${name}`, { field: 'role' });
  if (role.keyType !== 'ca')
    throw new LockstepError('invalid-input', `certificates are not allowed by role ${name}: its key_type is otp`);
  return resolveRoleForCaller(call, role);
}

type ParsedSignRequest = CertificateRequest & { readonly key: SshPublicKey };

async function issueCertificate(call: Call, role: Role, request: ParsedSignRequest): Promise<JsonObject> {
  requireKeyLength(role, request.key);
  const fields = buildCertificateFields(call, role, request);
  const issuer = requireIssuer(call, role.issuerRef);
  const signedKey = await signCertificate(call, request.key, fields, createSigner(issuer, role.algorithmSigner));
  return { issuer_id: issuer.id, serial_number: fields.serial.toString(16), signed_key: signedKey };
}

const loadIssuerKey = memoizeParser(loadStoredPrivateKey);

function createSigner({ pkcs8 }: Issuer, signer: string): CaSigner {
  const key = loadIssuerKey(pkcs8);
  const { algorithm, family } = toSshPublicKey(key);
  // Default to SHA-256, because OpenSSH 8.8 and later reject `ssh-rsa` (SHA-1) signatures.
  return { key, algorithm: family !== 'rsa' ? algorithm : signer === 'default' ? 'rsa-sha2-256' : signer };
}

function buildCertificateFields(
  call: Call,
  role: Role,
  request: CertificateRequest & { readonly key: SshPublicKey | undefined },
): SshCertificateFields {
  const type = request.cert_type;
  if (type !== 'user' && type !== 'host')
    throw new LockstepError('invalid-input', "cert_type must be either 'user' or 'host'", { field: 'cert_type' });
  if (!(type === 'user' ? role.allowsUserCertificates : role.allowsHostCertificates))
    throw new LockstepError('invalid-input', `cert_type '${type}' is not allowed by role`, { field: 'cert_type' });
  const now = Math.floor(call.now / 1_000);
  const ttlSeconds = capTtlByAccessGrants(call, resolveTtl(call, role, request.ttl));
  requireTtlOutsideStep(call, ttlSeconds);
  return {
    serial: call.random(8).readBigUInt64BE(),
    type,
    keyId: resolveKeyId(call, role, request),
    principals: withFieldNameInErrors('valid_principals', () =>
      resolvePrincipals(role, type, request.valid_principals),
    ),
    validAfter: Math.max(0, now - role.notBeforeSeconds),
    validBefore: now + ttlSeconds,
    criticalOptions: withFieldNameInErrors('critical_options', () =>
      resolveCriticalOptions(request.critical_options, role),
    ),
    extensions: withFieldNameInErrors('extensions', () => resolveExtensions(request.extensions, role)),
  };
}

function resolvePrincipals(role: Role, type: 'user' | 'host', request: string | undefined): readonly string[] {
  const refuse = (rule: string): never => {
    throw new LockstepError('invalid-input', rule);
  };
  const principals = splitCommaList(request ?? (type === 'user' ? role.defaultUser : ''));
  if (principals.length > principalsPerCertificateMax)
    refuse(`valid_principals must have at most ${principalsPerCertificateMax} entries`);
  if (principals.length === 0)
    return role.allowsEmptyPrincipals
      ? []
      : refuse(
          'refusing to issue unsafe, globally-valid certificate with no principals specified; set valid_principals or default_user',
        );
  const list = type === 'user' ? role.allowedUsers : role.allowedDomains;
  const allowed = splitCommaList(list);
  if (allowed.length === 0) refuse('role is not configured to allow any principals');
  if (list.trim() === '*') return principals;
  chargeWorkBudget('matching valid_principals', 60 * principals.length * allowed.length);
  const isAllowed = (name: string): boolean =>
    type === 'user'
      ? allowed.includes(name)
      : (role.allowsBareDomains && allowed.includes(name)) ||
        (role.allowsSubdomains && allowed.some((domain) => name.endsWith(`.${domain}`)));
  const refused = principals.find((name) => !isAllowed(name));
  if (refused !== undefined) refuse(`${refused} is not a valid value for valid_principals`);
  return principals;
}

function resolveKeyId(
  call: Call,
  role: Role,
  request: Pick<ParsedSignRequest, 'role' | 'key_id'> & { readonly key: ParsedSignRequest['key'] | undefined },
): string {
  if (request.key_id !== '') {
    if (!role.allowsUserKeyIds)
      throw new LockstepError('invalid-input', 'setting key_id is not allowed by role', { field: 'key_id' });
    return request.key_id;
  }
  const name = call.caller?.displayName ?? '';
  const defaultFormat = name === '' ? 'vault-{{public_key_hash}}' : 'vault-{{token_display_name}}-{{public_key_hash}}';
  const values: StringMap = {
    token_display_name: name,
    role_name: request.role,
    public_key_hash: request.key === undefined ? '' : hash('sha256', request.key.blob),
  };
  return (role.keyIdFormat || defaultFormat).replace(/\{\{\s*(\w+)\s*\}\}/g, (whole, part: string) =>
    Object.hasOwn(values, part) ? (values[part] ?? whole) : whole,
  );
}

/**
 * Adds the requested critical options to the role's defaults. Each option restricts the certificate, so an empty
 * `allowed_critical_options` lets a request add any. Changing a default, such as `force-command`, needs an entry.
 */
function resolveCriticalOptions(request: StringMap, role: Role): StringMap {
  const defaults = fromNameValuePairs(role.defaultCriticalOptions);
  const refused = listUnlistedNames(request, role.allowedCriticalOptions, 'critical options').filter((name) =>
    Object.hasOwn(defaults, name) ? request[name] !== defaults[name] : role.allowedCriticalOptions !== '',
  );
  if (refused.length > 0)
    throw new LockstepError(
      'invalid-input',
      `critical options not on allowed list: [${refused.join(' ')}]; add them to the role's allowed_critical_options`,
    );
  return { ...defaults, ...request };
}

/** Returns the requested extensions, or the role's defaults if there are none. Extensions grant permissions. */
function resolveExtensions(request: StringMap, role: Role): StringMap {
  if (Object.keys(request).length === 0) return fromNameValuePairs(role.defaultExtensions);
  const refused = listUnlistedNames(request, role.allowedExtensions, 'extensions');
  if (refused.length > 0)
    throw new LockstepError(
      'invalid-input',
      `extensions [${refused.join(' ')}] are not on allowed list; add them to the role's allowed_extensions`,
    );
  return request;
}

/** Returns the requested names that the comma-separated `list` does not allow. The list `*` allows all. */
function listUnlistedNames(request: StringMap, list: string, noun: string): readonly string[] {
  const names = Object.keys(request);
  if (names.length > certificateOptionsMax)
    throw new LockstepError('invalid-input', `there may be at most ${certificateOptionsMax} ${noun}`);
  if (names.length === 0 || list.trim() === '*') return [];
  const allowed = new Set(splitCommaList(list));
  return names.filter((name) => !allowed.has(name));
}

function resolveTtl({ mount }: Call, role: Role, request: number): number {
  const max = role.maxTtlSeconds || mount.maxLeaseTtlSeconds;
  if (request > max)
    throw new LockstepError('invalid-input', `ttl is larger than maximum allowed ${max}`, { field: 'ttl' });
  return request || Math.min(role.ttlSeconds || mount.defaultLeaseTtlSeconds, max);
}

const aliases: { readonly [family: string]: readonly string[] } = {
  rsa: ['rsa', 'ssh-rsa'],
  ecdsa: ['ecdsa', 'ec'],
  ed25519: ['ed25519', 'ssh-ed25519'],
};

/** Throws `invalid-input` if the role restricts key types and sizes and the key matches none of them. */
function requireKeyLength({ allowedKeyLengths }: Role, { family, algorithm, bits }: SshPublicKey): void {
  if (allowedKeyLengths.length === 0) return;
  const refuse = (rule: string): never => {
    throw new LockstepError('invalid-input', `public_key failed to meet the key requirements: ${rule}`, {
      field: 'public_key',
    });
  };
  const names = [...(aliases[family] ?? []), algorithm];
  const allowed = allowedKeyLengths.filter(({ type }) => names.includes(type)).flatMap((lengths) => lengths.bits);
  if (allowed.length === 0) refuse(`key of type ${family} is not allowed`);
  if (!allowed.includes(bits) && !(allowed.includes(0) && family !== 'rsa'))
    refuse(`key is of an invalid size: ${bits}; allowed sizes: ${allowed.join(', ')}`);
}

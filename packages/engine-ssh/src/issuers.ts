// Manages SSH issuers (CAs). `config/ca`, the path from the single-issuer API, refers to the default issuer.
import type { KeyObject } from 'node:crypto';
import type { Call, Decision } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { booleanField, integerField, textField, type FieldValues } from '@lockstep/contract/fields';
import type { JsonObject } from '@lockstep/contract/json';
import { type PageRequest, slicePage } from '@lockstep/contract/list-page';
import { generateKey } from '@lockstep/x509/generate-key';
import { extractPublicKey, loadStoredPrivateKey } from '@lockstep/x509/stored-key';
import { generateUuid } from '@lockstep/contract/uuid';
import { secretField } from '@lockstep/contract/secret-fields';
import type { Issuer, SshFact } from './facts.generated.ts';
import { roleOrIssuerNameLengthMax, publicKeyLengthMax, rsaBitsMin } from './limits.ts';
import { parsePrivateKey } from './private-key.ts';
import { parsePublicKey, toSshPublicKey, formatPublicKey } from './public-key.ts';
import { type Issuers, readIssuers } from './records.ts';

/** Maximum issuers per mount. The limit is low because every signing request reads the whole issuer list. */
export const issuersPerMountMax = 32;
/** Maximum length of an imported private key, in characters. */
const privateKeyLengthMax = 32 * 1024;

export type AddIssuerRequest = FieldValues<typeof addIssuerFields>;
export const addIssuerFields = {
  private_key: secretField(
    textField({
      display: 'multiline',
      description: 'CA private key in PEM, without a passphrase',
      default: '',
      max: privateKeyLengthMax,
    }),
  ),
  public_key: textField({ description: 'Matching public key in OpenSSH format', default: '', max: publicKeyLengthMax }),
  generate_signing_key: booleanField({
    description: 'Generate the CA key; defaults to true unless private_key is set',
  }),
  key_type: textField({ description: 'Key type: rsa, ec, ed25519 or an SSH algorithm name', default: 'ssh-rsa' }),
  key_bits: integerField({ description: 'Key size in bits; 0 selects 4096 for RSA and 256 for EC', default: 0 }),
  issuer_name: textField({ description: 'Name of the issuer', default: '', max: roleOrIssuerNameLengthMax }),
  set_default: booleanField({ description: 'Make this issuer the default', default: false }),
};
export const issuerRefField = textField({
  description: 'Name or id of an issuer, or default',
  default: 'default',
  max: roleOrIssuerNameLengthMax,
});

/** Generates or imports an issuer. If the key already belongs to an issuer, returns that issuer with a warning. */
export async function addIssuer(
  call: Call,
  request: AddIssuerRequest,
  { isDefault, id = generateUuid(call.random) }: { readonly isDefault: boolean; readonly id?: string },
): Promise<Decision<SshFact>> {
  const before = readIssuers(call.state);
  if (before.issuers.length >= issuersPerMountMax)
    throw new LockstepError(
      'failed-precondition',
      `a mount can have at most ${issuersPerMountMax} issuers; delete unused issuers`,
    );
  requireIssuerName(before, request.issuer_name);
  const pair = await generateOrImportKeyPair(call, request);
  const existing = before.issuers.find(({ pkcs8 }) => Buffer.compare(pkcs8, pair.pkcs8) === 0);
  if (existing !== undefined) {
    const warnings = ['An issuer with the provided public key already exists, returning the existing issuer'];
    return {
      facts: isDefault ? [{ type: 'defaultIssuerSet', id: existing.id }] : [],
      reply: { data: formatIssuer(existing), warnings },
    };
  }
  const issuer: Issuer = { id, name: request.issuer_name, ...pair };
  return {
    facts: [{ type: 'issuerAdded', ...issuer, isDefault: isDefault || before.issuers.length === 0 }],
    reply: { data: formatIssuer(issuer) },
  };
}

async function generateOrImportKeyPair(
  call: Call,
  request: AddIssuerRequest,
): Promise<Pick<Issuer, 'pkcs8' | 'publicKey'>> {
  const refuse = (rule: string): never => {
    throw new LockstepError('invalid-input', rule);
  };
  const { private_key: privateKey, public_key: publicKey } = request;
  if ((privateKey === '') !== (publicKey === ''))
    refuse(
      'only one of public_key and private_key set; both must be set to use, or both must be blank to auto-generate',
    );
  // Reject multi-line public keys. SSH servers trust every line of the CA key file, so an extra line could add an
  // attacker's CA.
  if (/[\r\n]/.test(publicKey.trim())) refuse('public_key must be one line');
  const generates = request.generate_signing_key ?? privateKey === '';
  if (generates && privateKey !== '') refuse('public_key and private_key must not be set when generate_signing_key is');
  if (!generates && privateKey === '') refuse('missing public_key');
  const key = generates ? await generateSshKeyPair(call, request) : parsePrivateKey(privateKey, 'private_key');
  const derivedPublicKey = toSshPublicKey(extractPublicKey(key));
  if (!generates && !parsePublicKey(publicKey, 'public_key').blob.equals(derivedPublicKey.blob))
    refuse('public_key does not match private_key');
  return {
    pkcs8: key.export({ format: 'der', type: 'pkcs8' }),
    publicKey: publicKey.trim().startsWith(derivedPublicKey.algorithm) ? publicKey : formatPublicKey(derivedPublicKey),
  };
}

/** Key types, indexed by SSH algorithm name and by short name. */
const families: { readonly [name: string]: { readonly type: 'rsa' | 'ec' | 'ed25519'; readonly bits?: number } } = {
  rsa: { type: 'rsa' },
  'ssh-rsa': { type: 'rsa' },
  ec: { type: 'ec' },
  ecdsa: { type: 'ec' },
  'ecdsa-sha2-nistp256': { type: 'ec', bits: 256 },
  'ecdsa-sha2-nistp384': { type: 'ec', bits: 384 },
  'ecdsa-sha2-nistp521': { type: 'ec', bits: 521 },
  ed25519: { type: 'ed25519', bits: 0 },
  'ssh-ed25519': { type: 'ed25519', bits: 0 },
};

const rsaBitsDefault = 4096;

/** Generates a key pair of the requested type and size. Rejects weak RSA sizes, as Vault does. */
export async function generateSshKeyPair(
  call: Call,
  request: { readonly key_type: string; readonly key_bits: number },
): Promise<KeyObject> {
  const { key_type: name, key_bits: bits } = request;
  const family = Object.hasOwn(families, name) ? families[name] : undefined;
  if (family === undefined) throw new LockstepError('invalid-input', `unknown ssh key pair algorithm: ${name}`);
  if (family.type === 'rsa' && bits !== 0 && bits < rsaBitsMin)
    throw new LockstepError(
      'invalid-input',
      `refusing to generate weak ${name} key: ${bits} bits < ${rsaBitsMin} bits`,
    );
  const wanted = family.bits ?? (bits || (family.type === 'rsa' ? rsaBitsDefault : family.type === 'ec' ? 256 : 0));
  const { pkcs8 } = await generateKey(call, toKeySpec(family.type, wanted));
  return loadStoredPrivateKey(pkcs8);
}

function toKeySpec(type: 'rsa' | 'ec' | 'ed25519', bits: number) {
  const allowed = type === 'rsa' ? [2048, 3072, 4096] : type === 'ec' ? [256, 384, 521] : [0];
  if (!allowed.includes(bits))
    throw new LockstepError('invalid-input', `key_bits must be one of ${allowed.join(', ')} for keys of type ${type}`);
  return { type, bits };
}

function requireIssuerName({ issuers }: Issuers, name: string): void {
  if (name === '') return;
  if (name === 'default')
    throw new LockstepError('invalid-input', "reserved keyword 'default' can not be used as issuer name");
  if (!/^\w([\w.-]*\w)?$/.test(name))
    throw new LockstepError('invalid-input', 'issuer name contains invalid characters');
  if (issuers.some((issuer) => issuer.name === name || issuer.id === name))
    throw new LockstepError('invalid-input', 'issuer name already in use');
}

export function formatIssuer({ id, name, publicKey }: Issuer): JsonObject {
  return { issuer_id: id, issuer_name: name, public_key: publicKey };
}

/** Resolves an issuer reference (`default`, an ID or a name). Throws `invalid-input` if no issuer matches. */
export function requireIssuer(call: Call, reference: string): Issuer {
  const { defaultId, issuers } = readIssuers(call.state);
  const isDefault = reference === 'default' || reference === '';
  if (isDefault && defaultId === '') throw new LockstepError('invalid-input', 'no default issuer currently configured');
  const found = issuers.find(({ id, name }) => (isDefault ? id === defaultId : id === reference || name === reference));
  if (found === undefined)
    throw new LockstepError('invalid-input', `unable to find issuer for reference: ${reference}`);
  return found;
}

export function listIssuers(call: Call, page: PageRequest): Decision<SshFact> {
  const { defaultId, issuers } = readIssuers(call.state);
  const sorted = slicePage(
    issuers.toSorted((a, b) => (a.id < b.id ? -1 : 1)),
    page,
  );
  const keyInfo = sorted.map(({ id, name, publicKey }) => [
    id,
    { is_default: id === defaultId, issuer_name: name, public_key: publicKey },
  ]);
  return { reply: { data: { keys: sorted.map(({ id }) => id), key_info: Object.fromEntries(keyInfo) } } };
}

export function renameIssuer(
  call: Call,
  request: { readonly issuer_ref: string; readonly issuer_name: string },
): Decision<SshFact> {
  const issuer = requireIssuer(call, request.issuer_ref);
  const name = request.issuer_name;
  if (name !== issuer.name) requireIssuerName(readIssuers(call.state), name);
  return {
    facts: [{ type: 'issuerRenamed', id: issuer.id, name }],
    reply: { data: formatIssuer({ ...issuer, name }) },
  };
}

export function setDefaultIssuer(call: Call, request: { readonly default: string }): Decision<SshFact> {
  const { id } = requireIssuer(call, request.default);
  return { facts: [{ type: 'defaultIssuerSet', id }], reply: { data: { default: id } } };
}

/** Deletes an issuer. As in Vault, deleting an unknown issuer succeeds. */
export function removeIssuer(call: Call, request: { readonly issuer_ref: string }): Decision<SshFact> {
  const { defaultId, issuers } = readIssuers(call.state);
  const reference = request.issuer_ref === 'default' ? defaultId : request.issuer_ref;
  const found = issuers.find(({ id, name }) => id === reference || (name !== '' && name === reference));
  if (found === undefined) return { reply: {} };
  const warning = `Deleted issuer ${found.id}; it was the default. Roles that use the default issuer cannot sign until a new default is set.`;
  return {
    facts: [{ type: 'issuersRemoved', ids: [found.id] }],
    reply: found.id === defaultId ? { warnings: [warning] } : {},
  };
}

export function removeAllIssuers(call: Call): Decision<SshFact> {
  const { issuers } = readIssuers(call.state);
  if (issuers.length === 0) return { reply: {} };
  return {
    facts: [{ type: 'issuersRemoved', ids: issuers.map(({ id }) => id) }],
    reply: { warnings: [`Deleted ${issuers.length} issuers, including default issuer if configured.`] },
  };
}

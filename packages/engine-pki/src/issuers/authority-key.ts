// Generates or looks up the key for a new CA.
import { type Call, type Expect, unchanged } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import type { ReadableState } from '@lockstep/contract/state';
import { generateKey, type KeyPair, keySpec } from '@lockstep/x509/generate-key';
import { publicPartOf } from '@lockstep/x509/import-key';
import { pem } from '@lockstep/x509/pem';
import type { PublicKey } from '@lockstep/x509/public-key';
import { type SigningKey, signingKey } from '@lockstep/x509/sign-der';
import { generateUuid } from '@lockstep/contract/uuid';
import { idOf } from '../apply.ts';
import { typeOf } from '../certificates/issue-certificate.ts';
import type { FormatValues } from '../certificates/issue-fields.ts';
import { authorityKeyKey, authorityKeyPrefix, defaultKeyKey } from '../keys.ts';
import { issuersMax } from '../limits.ts';
import { type CaKey, caKeyCodec, type PkiFact } from '../facts.generated.ts';
import { checkName } from '../roles/names-in-paths.ts';
import type { KeyValues } from './authority-fields.ts';
import { findIssuer } from './load-issuer.ts';

export interface ChosenKey {
  readonly id: string;
  readonly signing: SigningKey;
  readonly name: string;
  readonly publicKey: PublicKey;
  /** Key pair to return to the caller, if an exported key was requested. */
  readonly told: KeyPair | undefined;
  /** Facts that store a new key; empty for an existing key. */
  readonly facts: readonly PkiFact[];
  readonly expects: readonly Expect[];
}

export async function chooseKey(call: Call, values: KeyValues): Promise<ChosenKey> {
  if (values.exported === 'kms')
    throw new LockstepError('invalid-input', 'keys in a KMS are not supported: use internal, exported or existing');
  if (values.exported === 'existing') return existingKey(call.state, await findKey(call.state, values.key_ref));
  return await newKey(call, values);
}

export async function newKey(call: Call, values: Omit<KeyValues, 'key_ref'>): Promise<ChosenKey> {
  const { key_name: name } = values;
  await checkKeyName(call.state, name);
  const spec = keySpec(typeOf(values.key_type), values.key_bits);
  const pair = await generateKey(call, spec);
  const record: CaKey = { name, type: spec.type, bits: spec.bits, pkcs8: pair.pkcs8 };
  const id = generateUuid(call.random);
  const isFirst = call.state.get(defaultKeyKey) === undefined;
  return {
    id,
    name,
    signing: signingKey(record),
    publicKey: pair.publicKey,
    told: values.exported === 'exported' ? pair : undefined,
    facts: [{ type: 'keyAdded', keyId: id, key: record }, ...(isFirst ? [chosen(id)] : [])],
    expects: [],
  };
}

const chosen = (keyId: string): PkiFact => ({ type: 'defaultKeySet', keyId });

function existingKey(state: ReadableState, { id, record }: FoundKey): ChosenKey {
  return {
    id,
    name: record.name,
    signing: signingKey(record),
    publicKey: publicPartOf(record.pkcs8, 'key'),
    told: undefined,
    facts: [],
    expects: [unchanged(state, authorityKeyKey(id))],
  };
}

export interface FoundKey {
  readonly id: string;
  readonly record: CaKey;
}

/** Looks up a key by ID, name or `default`. Throws Vault's error message if it does not exist. */
export async function findKey(state: ReadableState, ref: string): Promise<FoundKey> {
  const id = ref === 'default' ? defaultKeyId(state) : ref;
  const bytes = id === undefined ? undefined : state.get(authorityKeyKey(id));
  if (id !== undefined && bytes !== undefined) return { id, record: caKeyCodec.decode(bytes) };
  const named = ref === 'default' ? undefined : (await allKeys(state)).find(({ record }) => record.name === ref);
  if (named !== undefined) return named;
  const reason =
    ref === 'default' ? 'no default key currently configured' : `unable to find PKI key for reference: ${ref}`;
  throw new LockstepError('invalid-input', reason);
}

/** Returns the ID of the configured default key, falling back to the default issuer's key. */
export function defaultKeyId(state: ReadableState): string | undefined {
  const stored = state.get(defaultKeyKey);
  return stored === undefined ? findIssuer(state, 'default')?.issuer.record.keyId : idOf(stored);
}

export async function allKeys(state: ReadableState): Promise<readonly FoundKey[]> {
  const keys = await state.keys({ prefix: authorityKeyPrefix, limit: issuersMax });
  return keys.flatMap((key) => {
    const bytes = state.get(key);
    return bytes === undefined ? [] : [{ id: key.slice(authorityKeyPrefix.length), record: caKeyCodec.decode(bytes) }];
  });
}

export async function checkKeyName(state: ReadableState, name: string): Promise<void> {
  if (name === '') return;
  checkName('key_name', name);
  if (name === 'default')
    throw new LockstepError('invalid-input', 'key_name must not be "default", which is reserved');
  if ((await allKeys(state)).some(({ record }) => record.name === name))
    throw new LockstepError('invalid-input', `key name "${name}" is already in use`);
}

/** Encodes a private key in the requested response format. */
export function toldKey(key: KeyPair, asked: Pick<FormatValues, 'format' | 'private_key_format'>): string {
  const form = asked.private_key_format === 'pkcs8' ? { label: 'PRIVATE KEY', der: key.pkcs8 } : key.traditional;
  return asked.format === 'der' ? form.der.toString('base64') : pem(form.label, form.der);
}

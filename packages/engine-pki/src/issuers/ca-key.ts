// Generates or looks up the key for a new CA.
import type { Call } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import type { ReadableState } from '@lockstep/contract/state';
import { generateKey, type KeyPair, resolveKeySpec } from '@lockstep/x509/generate-key';
import { derivePublicKey } from '@lockstep/x509/import-key';
import { encodePem } from '@lockstep/x509/pem';
import type { PublicKey } from '@lockstep/x509/public-key';
import { type SigningKey, loadSigningKey } from '@lockstep/x509/sign-der';
import { generateUuid } from '@lockstep/contract/uuid';
import { decodeStoredId } from '../apply.ts';
import { parseKeyType } from '../certificates/issue-certificate.ts';
import type { OutputFormatParams } from '../certificates/issue-fields.ts';
import { caKeyStorageKey, caKeyPrefix, defaultKeyIdStorageKey } from '../keys.ts';
import { issuersPerMountMax } from '../limits.ts';
import { type CaKey, caKeyCodec, type PkiFact } from '../facts.generated.ts';
import { checkResourceName } from '../roles/resource-name.ts';
import type { CaKeyParams } from './ca-fields.ts';
import { createUnknownReferenceError, findIssuer } from './load-issuer.ts';

export interface ResolvedCaKey {
  readonly id: string;
  readonly signing: SigningKey;
  readonly name: string;
  readonly publicKey: PublicKey;
  /** Key pair to return to the caller, if an exported key was requested. */
  readonly exportedKey: KeyPair | undefined;
  /** Facts that store a new key; empty for an existing key. */
  readonly facts: readonly PkiFact[];
}

export async function resolveCaKey(call: Call, values: CaKeyParams): Promise<ResolvedCaKey> {
  if (values.exported === 'kms')
    throw new LockstepError('invalid-input', 'keys in a KMS are not supported: use internal, exported or existing');
  if (values.exported === 'existing') return useExistingKey(await requireCaKeyOfField(call.state, values.key_ref));
  return await createCaKey(call, values);
}

export async function createCaKey(call: Call, values: Omit<CaKeyParams, 'key_ref'>): Promise<ResolvedCaKey> {
  const { key_name: name } = values;
  await checkKeyName(call.state, name);
  const spec = resolveKeySpec(parseKeyType(values.key_type), values.key_bits);
  const pair = await generateKey(call, spec);
  const record: CaKey = { name, type: spec.type, bits: spec.bits, pkcs8: pair.pkcs8 };
  const id = generateUuid(call.random);
  const isFirst = call.state.get(defaultKeyIdStorageKey) === undefined;
  return {
    id,
    name,
    signing: loadSigningKey(record),
    publicKey: pair.publicKey,
    exportedKey: values.exported === 'exported' ? pair : undefined,
    facts: [{ type: 'keyAdded', keyId: id, key: record }, ...(isFirst ? [defaultKeyFact(id)] : [])],
  };
}

const defaultKeyFact = (keyId: string): PkiFact => ({ type: 'defaultKeySet', keyId });

function useExistingKey({ id, record }: StoredCaKey): ResolvedCaKey {
  return {
    id,
    name: record.name,
    signing: loadSigningKey(record),
    publicKey: derivePublicKey(record.pkcs8, 'key'),
    exportedKey: undefined,
    facts: [],
  };
}

export interface StoredCaKey {
  readonly id: string;
  readonly record: CaKey;
}

/** Looks up a key by ID, name or `default`. Throws `not-found` if it does not exist. */
export async function requireCaKey(state: ReadableState, ref: string): Promise<StoredCaKey> {
  const found = await findCaKey(state, ref);
  if (found === undefined) throw createUnknownReferenceError('key', ref);
  return found;
}

/** Looks up a key that a request's body names. Throws `invalid-input` if it does not exist. */
export async function requireCaKeyOfField(state: ReadableState, ref: string): Promise<StoredCaKey> {
  const found = await findCaKey(state, ref);
  if (found === undefined) throw new LockstepError('invalid-input', createUnknownReferenceError('key', ref).message);
  return found;
}

async function findCaKey(state: ReadableState, ref: string): Promise<StoredCaKey | undefined> {
  const id = ref === 'default' ? getDefaultKeyId(state) : ref;
  const bytes = id === undefined ? undefined : state.get(caKeyStorageKey(id));
  if (id !== undefined && bytes !== undefined) return { id, record: caKeyCodec.decode(bytes) };
  return ref === 'default' ? undefined : (await loadCaKeys(state)).find(({ record }) => record.name === ref);
}

/** Returns the ID of the configured default key, falling back to the default issuer's key. */
export function getDefaultKeyId(state: ReadableState): string | undefined {
  const stored = state.get(defaultKeyIdStorageKey);
  return stored === undefined ? findIssuer(state, 'default')?.issuer.record.keyId : decodeStoredId(stored);
}

export async function loadCaKeys(state: ReadableState): Promise<readonly StoredCaKey[]> {
  const keys = await state.keys({ prefix: caKeyPrefix, limit: issuersPerMountMax });
  return keys.flatMap((key) => {
    const bytes = state.get(key);
    return bytes === undefined ? [] : [{ id: key.slice(caKeyPrefix.length), record: caKeyCodec.decode(bytes) }];
  });
}

export async function checkKeyName(state: ReadableState, name: string): Promise<void> {
  if (name === '') return;
  checkResourceName('key_name', name);
  if (name === 'default') throw new LockstepError('invalid-input', 'key_name must not be "default", which is reserved');
  if ((await loadCaKeys(state)).some(({ record }) => record.name === name))
    throw new LockstepError('invalid-input', `key name "${name}" is already in use`);
}

/** Encodes a private key in the requested response format. */
export function formatPrivateKey(
  key: KeyPair,
  options: Pick<OutputFormatParams, 'format' | 'private_key_format'>,
): string {
  const form = options.private_key_format === 'pkcs8' ? { label: 'PRIVATE KEY', der: key.pkcs8 } : key.traditional;
  return options.format === 'der' ? form.der.toString('base64') : encodePem(form.label, form.der);
}

// Handlers that list, generate, rename and delete CA keys. A private key is returned only when it is generated as
// `exported`.
import { type Call, createRouteFactory, type Decision, type Route } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { type FieldSpec, textField } from '@lockstep/contract/fields';
import type { JsonObject } from '@lockstep/contract/json';
import { listPageFields, type PageRequest, slicePage } from '@lockstep/contract/list-page';
import { generateUuid } from '@lockstep/contract/uuid';
import { selectSignatureAlgorithm, signBytesAsync } from '@lockstep/x509/sign-der';
import { getCaPublicKey } from '../external-keys/external-ca-key.ts';
import type { CaKey, PkiFact } from '../facts.generated.ts';
import { issuersPerMountMax, resourceNameLengthMax } from '../limits.ts';
import { loadIssuersAndKeys, checkIssuerAndKeyLimit } from './issuer-chains.ts';
import { type CaKeyParams, caKeyFields } from './ca-fields.ts';
import { loadCaKeys, checkKeyName, getDefaultKeyId, requireCaKey, resolveCaKey, formatPrivateKey } from './ca-key.ts';
import { buildKeyLinkFacts } from './import-bundle.ts';
import { resolveKeyIdentifier } from './key-identifier.ts';

export interface KeyPathParams {
  readonly key_ref: string;
}
const keyPathFields = {
  key_ref: textField({
    required: true,
    max: resourceNameLengthMax,
    description: 'the key: a name, an id, or "default"',
  }),
};

async function listKeys(call: Call, page: PageRequest): Promise<Decision<PkiFact>> {
  const keys = slicePage(await loadCaKeys(call.state), page);
  if (keys.length === 0) throw new LockstepError('not-found', '');
  const defaultId = getDefaultKeyId(call.state);
  const info = keys.map(({ id, record }) => [id, { is_default: id === defaultId, key_name: record.name }] as const);
  return { reply: { data: { keys: keys.map(({ id }) => id), key_info: Object.fromEntries(info) } } };
}

async function readKey(call: Call, { key_ref }: KeyPathParams): Promise<Decision<PkiFact>> {
  const { id, record } = await requireCaKey(call.state, key_ref);
  const publicKey = getCaPublicKey(record);
  const subjectKeyId = Buffer.from(await resolveKeyIdentifier(call.state, { publicKey })).toString('hex');
  return {
    reply: {
      data: {
        key_id: id,
        key_name: record.name,
        ...describeKeyType(record),
        subject_key_id: subjectKeyId.replace(/..(?=.)/g, '$&:'),
      },
    },
  };
}

/** As in OpenBao, all external keys have one type. */
const describeKeyType = ({ type, external }: CaKey): JsonObject =>
  external === undefined ? { key_type: type } : { key_type: 'external-key', external_key_ref: external.reference };

async function renameKey(
  call: Call,
  { key_ref, key_name }: KeyPathParams & { readonly key_name: string },
): Promise<Decision<PkiFact>> {
  const { id, record } = await requireCaKey(call.state, key_ref);
  const data = { key_id: id, key_name, ...describeKeyType(record) };
  if (record.name === key_name) return { reply: { data } };
  await checkKeyName(call.state, key_name);
  return { facts: [{ type: 'keyRenamed', keyId: id, name: key_name }], reply: { data } };
}

/** Deletes a key. Throws if an issuer still uses it. */
async function deleteKey(call: Call, { key_ref }: KeyPathParams): Promise<Decision<PkiFact>> {
  const before = await loadIssuersAndKeys(call.state);
  const existing = before.keys.find(({ id, record }) => id === key_ref || record.name === key_ref);
  if (existing === undefined && key_ref !== 'default') return { reply: {} };
  const { id } = existing ?? (await requireCaKey(call.state, key_ref));
  const dependentIssuer = before.issuers.find(({ issuer }) => issuer.record.keyId === id);
  if (dependentIssuer !== undefined)
    throw new LockstepError('invalid-input', `Failed to Delete Key.  Key in Use by Issuer: ${dependentIssuer.id}`);
  return { facts: [{ type: 'keyDeleted', keyId: id }], reply: {} };
}

type GenerateKeyValues = Omit<CaKeyParams, 'key_ref'>;
const { key_ref: _, ...generateFields } = caKeyFields;
const generateKeyFields: { readonly [K in keyof GenerateKeyValues]: FieldSpec<GenerateKeyValues[K]> } = generateFields;

const route = createRouteFactory<PkiFact>();

export const keyRoutes: readonly Route<PkiFact>[] = [
  route.harmless({
    operation: 'list',
    path: 'keys',
    summary: 'List keys',
    fields: listPageFields,
    handle: listKeys,
  }),
  route.harmless({
    operation: 'read',
    path: 'key/:key_ref',
    summary: "Read a key's metadata",
    fields: keyPathFields,
    handle: readKey,
  }),
  route.reviewed({
    operation: 'write',
    path: 'key/:key_ref',
    summary: 'Rename a key',
    fields: { ...keyPathFields, key_name: caKeyFields.key_name },
    handle: renameKey,
  }),
  route.reviewed({
    operation: 'delete',
    path: 'key/:key_ref',
    summary: 'Delete an unused key',
    fields: keyPathFields,
    handle: deleteKey,
  }),
  route.reviewed({
    operation: 'write',
    path: 'keys/generate/:exported',
    summary: 'Generate a key',
    fields: generateKeyFields,
    handle: generateCaKey,
  }),
];

async function generateCaKey(call: Call, values: GenerateKeyValues): Promise<Decision<PkiFact>> {
  if (values.exported === 'existing')
    throw new LockstepError('invalid-input', 'keys/generate/existing is not supported: use internal, exported or kms');
  const before = await loadIssuersAndKeys(call.state);
  checkIssuerAndKeyLimit(issuersPerMountMax - 1, before);
  const key = await resolveCaKey(call, { ...values, key_ref: '' });
  const isExternal = values.exported === 'kms';
  // With `verify=false`, a reference can claim any public key. A parent revokes a CA for the mount that has its key.
  if (isExternal) {
    const message = Buffer.from(`lockstep key check ${generateUuid(call.random)}`);
    await signBytesAsync(message, key.signing, selectSignatureAlgorithm(key.signing.record));
  }
  const exportedFields =
    key.exportedKey === undefined
      ? {}
      : { private_key: formatPrivateKey(key.exportedKey, { format: 'pem', private_key_format: '' }) };
  return {
    isSecret: key.exportedKey !== undefined,
    facts: [...key.facts, ...(isExternal ? await buildKeyLinkFacts(before.issuers, key) : [])],
    reply: {
      data: {
        key_id: key.id,
        key_name: key.name,
        key_type: key.publicKey.type,
        ...exportedFields,
        ...(isExternal ? { external_key_ref: values.external_key_ref } : {}),
      },
    },
  };
}

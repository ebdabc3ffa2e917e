import type { Call, Decision, Reply } from '@lockstep/contract/engine';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import type { JsonObject } from '@lockstep/contract/json';
import { tryParseDate } from '@lockstep/contract/timestamp';
import type { KvFact, MetadataPair, MetadataWritten } from './facts.generated.ts';
import { hasSecret, readKvConfig, readMetadata, readSecretSettings } from './records.ts';
import { formatSecretMetadata, createNotFoundError } from './replies.ts';
import { requireSecretPath } from './secret-path.ts';
import type { SettingsRequest } from './settings.ts';

/** Maximum number of custom metadata entries, as in OpenBao. */
export const customMetadataKeysMax = 64;
/** Maximum size of a custom metadata key, as in OpenBao. */
export const customMetadataKeyBytesMax = 128;
/** Maximum size of a custom metadata value, as in OpenBao. */
export const customMetadataValueBytesMax = 512;

export function readSecretMetadata(call: Call, request: { readonly path: string }): Decision<KvFact> {
  const path = requireSecretPath(request.path);
  const metadata = readMetadata(call.state, path);
  if (metadata === undefined) throw createNotFoundError();
  return { reply: { data: formatSecretMetadata(metadata, readSecretSettings(call.state, path)) } };
}

export interface MetadataRequest extends SettingsRequest {
  readonly path: string;
  readonly custom_metadata: JsonObject | null | undefined;
  readonly rotation_period: number | undefined;
  readonly rotate_by: string | undefined;
  readonly metadata_cas: number | undefined;
  readonly metadata_cas_required: boolean | undefined;
}

/**
 * Updates a secret's settings, creating the secret if needed. Omitted fields are unchanged, and custom metadata is
 * replaced as a whole.
 */
export function writeSecretMetadata(call: Call, request: MetadataRequest): Decision<KvFact> {
  const path = requireSecretPath(request.path);
  const given = request.custom_metadata;
  const customMetadata = given === undefined ? undefined : checkCountAndSort(parseCustomMetadata(given ?? {}));
  return { facts: [buildMetadataFact(path, request, customMetadata)], reply: warnOfMountLimit(call, request) };
}

/** Like `writeSecretMetadata`, but requires an existing secret and merges custom metadata (null removes a key). */
export function patchSecretMetadata(call: Call, request: MetadataRequest): Decision<KvFact> {
  const path = requireSecretPath(request.path);
  if (readMetadata(call.state, path) === undefined) throw createNotFoundError();
  const given = request.custom_metadata;
  if (given === null) return writeSecretMetadata(call, request);
  return {
    facts: [
      buildMetadataFact(
        path,
        request,
        given === undefined ? undefined : checkCountAndSort(mergeCustomMetadata(call, path, given)),
      ),
    ],
    reply: warnOfMountLimit(call, request),
  };
}

/** Permanently removes a secret with all its versions and settings. */
export function removeSecret(call: Call, request: { readonly path: string }): Decision<KvFact> {
  const path = requireSecretPath(request.path);
  if (!hasSecret(call.state, path)) return { reply: {} };
  return { facts: [{ type: 'secretRemoved', path }], reply: {} };
}

/** As in Vault, a secret's `max_versions` has no effect if that of its mount is larger. */
function warnOfMountLimit({ state, mount }: Call, { max_versions: requested = 0 }: MetadataRequest): Reply {
  if (requested === 0) return {};
  const { maxVersions } = readKvConfig(state);
  if (maxVersions <= requested) return {};
  const warning = `the secret keeps ${maxVersions} versions, not ${requested}, because the larger max_versions applies; to keep fewer, lower it at ${mount.path}config`;
  return { warnings: [warning] };
}

function buildMetadataFact(
  path: string,
  request: MetadataRequest,
  customMetadata: readonly MetadataPair[] | undefined,
): KvFact {
  // Reject these unsupported fields instead of ignoring them, because they request a conditional write.
  if (request.metadata_cas !== undefined || request.metadata_cas_required === true)
    throw new LockstepError('invalid-input', 'metadata_cas and metadata_cas_required are not supported yet');
  return {
    type: 'metadataWritten',
    path,
    maxVersions: request.max_versions,
    isCasRequired: request.cas_required,
    deleteVersionAfterSeconds: request.delete_version_after,
    hasCustomMetadata: customMetadata !== undefined,
    customMetadata: customMetadata ?? [],
    ...parseRotation(request),
  };
}

function parseRotation({
  rotation_period: period,
  rotate_by: date,
}: MetadataRequest): Pick<MetadataWritten, 'rotationPeriodSeconds' | 'rotateByMs'> {
  return { rotationPeriodSeconds: period, rotateByMs: date === undefined ? undefined : parseRotationDate(date) };
}

function parseRotationDate(date: string): number {
  if (date === '') return 0;
  const ms = tryParseDate(date);
  if (ms !== undefined && ms > 0) return ms;
  throw fieldError('rotate_by', 'must be a date such as 2027-03-01');
}

function mergeCustomMetadata(call: Call, path: string, given: JsonObject): readonly MetadataPair[] {
  const retained = readSecretSettings(call.state, path).customMetadata.filter(({ key }) => !Object.hasOwn(given, key));
  return [
    ...retained,
    ...parseCustomMetadata(Object.fromEntries(Object.entries(given).filter(([, value]) => value !== null))),
  ];
}

function parseCustomMetadata(given: JsonObject): readonly MetadataPair[] {
  const refuse = (rule: string): never => {
    throw new LockstepError('invalid-input', `custom_metadata ${rule}`);
  };
  return Object.entries(given).map(([key, member]): MetadataPair => {
    // Vault stores a boolean as "1" or "0".
    const value = typeof member === 'number' || typeof member === 'boolean' ? String(Number(member)) : member;
    if (key === '' || Buffer.byteLength(key) > customMetadataKeyBytesMax)
      refuse(`must have keys of 1 to ${customMetadataKeyBytesMax} bytes`);
    if (typeof value !== 'string') return refuse('must contain only strings, numbers and booleans');
    if (Buffer.byteLength(value) > customMetadataValueBytesMax)
      refuse(`must have values of at most ${customMetadataValueBytesMax} bytes`);
    return { key, value };
  });
}

function checkCountAndSort(pairs: readonly MetadataPair[]): readonly MetadataPair[] {
  if (pairs.length > customMetadataKeysMax)
    throw new LockstepError('invalid-input', `custom_metadata must have at most ${customMetadataKeysMax} keys`);
  return pairs.toSorted((a, b) => (a.key < b.key ? -1 : 1));
}

import type { JsonObject } from '@lockstep/contract/json';
import { fieldError } from '@lockstep/contract/errors';
import type { Namespace } from '@lockstep/engine-system/namespaces/facts.generated';

/** Maximum total length of the keys and values of a namespace's custom metadata, which every list response includes. */
const namespaceMetadataLengthMax = 4_096;

type Metadata = Namespace['customMetadata'];

/** Formats a namespace as OpenBao does. */
export function formatNamespace(record: Namespace): JsonObject {
  const { id, uuid, path, lock, deletion } = record;
  return {
    id,
    uuid,
    path,
    locked: lock !== undefined,
    tainted: deletion !== undefined,
    custom_metadata: formatMetadata(record),
  };
}

export function formatMetadata({ customMetadata }: Namespace): JsonObject {
  return Object.fromEntries(customMetadata.map(({ key, value }) => [key, value]));
}

/** Validates the `custom_metadata` field, and returns its entries sorted by key. */
export function parseNamespaceMetadata(given: JsonObject): Metadata {
  const entries = Object.entries(given).map(([key, value]) => {
    if (typeof value !== 'string') throw fieldError('custom_metadata', 'values must be strings');
    if (key === '' || !key.isWellFormed() || !value.isWellFormed())
      throw fieldError('custom_metadata', 'must be well-formed text, and its keys must not be empty');
    return { key, value };
  });
  if (getMetadataLength(entries) > namespaceMetadataLengthMax)
    throw fieldError('custom_metadata', `must have at most ${namespaceMetadataLengthMax} characters in total`);
  return entries.sort((a, b) => (a.key < b.key ? -1 : 1));
}

export function getMetadataLength(entries: Metadata): number {
  return entries.reduce((sum, { key, value }) => sum + key.length + value.length, 0);
}

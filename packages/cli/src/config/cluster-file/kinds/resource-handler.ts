import type { JsonObject } from '@lockstep/client/client';
import type { ApiClient } from '../../../connection/api.ts';
import { CliError, createLocalError } from '../../../program/failure.ts';
import type { DeclaredResource } from '../declared-resource.ts';
import { lookUpIdentity, needsIdentityLookup, parseNameReference } from '../identity-names.ts';

/** Reads and writes one kind of resource in a cluster file. */
export interface ResourceHandler {
  /** Returns the current state under the cluster file's field names, or undefined if the resource does not exist. */
  readonly read: (api: ApiClient, declared: DeclaredResource) => Promise<JsonObject | undefined>;
  /** Returns the declared fields, plus a default value for each undeclared field that must be reset to its default. */
  readonly addDefaults?: (
    api: ApiClient,
    declared: DeclaredResource,
    current: JsonObject,
  ) => Promise<JsonObject> | JsonObject;
  /** Selects the declared fields to compare with the current state. Defaults to all fields. */
  readonly comparableFields?: (declared: DeclaredResource, current: JsonObject) => JsonObject;
  /** Describes the declared fields that `current` lacks. Returns undefined if the resource can have no such secret. */
  readonly findWriteOnlyFields?: (
    api: ApiClient,
    declared: DeclaredResource,
    current: JsonObject,
  ) => Promise<WriteOnlyFields | undefined> | WriteOnlyFields;
  readonly write: (api: ApiClient, declared: DeclaredResource, current: JsonObject | undefined) => Promise<void>;
}

/** The declared fields of a resource that no read returns. */
export interface WriteOnlyFields {
  /** The request that writes the resource. */
  readonly path: string;
  readonly data: JsonObject;
  /** For a plugin, the version that it registers. */
  readonly version?: string | undefined;
  readonly names: readonly string[];
  /** Those of `names` that every write must carry. The others keep their values if they are omitted. */
  readonly alwaysSent: readonly string[];
  /** Those of `names` that are no secrets, such as the size of a key to generate. */
  readonly options: readonly string[];
  /** True if a write resets the write-only fields that it omits. */
  readonly isReplacedWhole: boolean;
  /** How a file declares a field without a value. Defaults to `''`. */
  readonly emptyValue?: string;
}

/** Resolves a name such as `../pki-root`, in which each leading `../` selects the parent namespace. */
export function resolveAncestorReference(
  api: ApiClient,
  reference: string,
): { readonly owner: ApiClient; readonly name: string } {
  const { levelsUp, name } = parseNameReference(reference);
  if (levelsUp >= api.namespace.split('/').length)
    throw createLocalError(`${reference} refers to the parent of the root namespace`);
  return { owner: api.inNamespace('../'.repeat(levelsUp)), name };
}

/**
 * Paths at which Vault's API returns 400 instead of 404: mounts, external keys, and the default issuer of a PKI or SSH
 * mount.
 */
const absentAs400 = /^sys\/(mounts|auth|external-keys)\/|\/(config\/(ca|issuers)|issuer\/default)$/;

/** Returns the data at an API path, or undefined if it does not exist. */
export async function readIfExists(api: ApiClient, path: string): Promise<JsonObject | undefined> {
  if (needsIdentityLookup(path)) return await lookUpIdentity(api, path);
  try {
    return (await api.call('read', path)).data ?? {};
  } catch (error) {
    if (!(error instanceof CliError)) throw error;
    const isAbsent = error.status === 400 && error.field === undefined && absentAs400.test(path);
    if (error.status === 404 || isAbsent) return undefined;
    throw error;
  }
}

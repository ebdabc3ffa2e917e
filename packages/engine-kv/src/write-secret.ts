import type { Call, Decision } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { integerField } from '@lockstep/contract/fields';
import type { JsonObject } from '@lockstep/contract/json';
import type { Author, KvFact } from './facts.generated.ts';
import { requireSecretVersion } from './read-secret.ts';
import { readKvConfig, readMetadata, readSecretSettings } from './records.ts';
import { encodeSecret, mergePatch } from './secret-json.ts';
import { requireSecretPath } from './secret-path.ts';

export interface WriteRequest {
  readonly path: string;
  readonly data: JsonObject | null | undefined;
  readonly options: JsonObject;
}

/**
 * Writes a new version of a secret. The version number is assigned when the write is applied, so concurrent writes do
 * not conflict. If `options.cas` is set, it must equal the current version (0 if none exists).
 */
export function writeSecret(call: Call, request: WriteRequest): Decision<KvFact> {
  const path = requireSecretPath(request.path);
  const data = encodeSecret(requireData(request));
  requireCas(call, path, parseCas(request.options));
  return buildWriteDecision(path, data, describeAuthor(call, 'update'));
}

/** Creates a new version by patching the latest one (RFC 7396). Throws `not-found` if it is missing or deleted. */
export function patchSecret(call: Call, request: WriteRequest): Decision<KvFact> {
  const path = requireSecretPath(request.path);
  const patch = requireData(request);
  // Check the patch against the size and depth limits before merging it recursively.
  encodeSecret(patch);
  const before = requireSecretVersion(call, { path, version: 0, replyName: undefined });
  const data = encodeSecret(request.data === null ? {} : mergePatch(before.data, patch));
  requireCas(call, path, parseCas(request.options));
  return buildWriteDecision(path, data, describeAuthor(call, 'patch'));
}

function describeAuthor({ caller }: Call, operation: 'update' | 'patch'): Author | undefined {
  if (caller === undefined) return undefined;
  // The readers of a secret must not learn the principals of an ancestor namespace.
  if (caller.isFromOtherNamespace === true) return { actor: '(ancestor namespace)', entityId: '', operation };
  return { actor: caller.displayName, entityId: caller.entityId, operation };
}

function buildWriteDecision(path: string, data: Uint8Array, author: Author | undefined): Decision<KvFact> {
  return {
    facts: [{ type: 'secretWritten', path, data, author }],
    reply: ([version]) => (version === undefined ? {} : { data: version }),
  };
}

function requireData(request: WriteRequest): JsonObject {
  if (request.data === undefined) throw new LockstepError('invalid-input', 'no data provided', { field: 'data' });
  return request.data ?? {};
}

const casField = integerField({ description: 'Expected current version', required: true });

function parseCas(options: JsonObject): number | undefined {
  if (Object.keys(options).some((name) => name !== 'cas'))
    throw new LockstepError('invalid-input', 'options may contain only cas');
  const given = options['cas'];
  // As in Vault, an empty value is 0, so it cannot turn a conditional write into one that overwrites the secret.
  return given === undefined ? undefined : casField.parse('options.cas', given === null || given === '' ? 0 : given);
}

/** Validates a write's check-and-set (`cas`) value. Reads the current version only if there is one to compare. */
function requireCas(call: Call, path: string, cas: number | undefined): void {
  const { state } = call;
  const isRequired = readKvConfig(state).isCasRequired || readSecretSettings(state, path).isCasRequired;
  if (isRequired && cas === undefined)
    throw new LockstepError('failed-precondition', 'check-and-set parameter required for this call');
  if (cas !== undefined && cas !== (readMetadata(state, path)?.currentVersion ?? 0))
    throw new LockstepError('failed-precondition', 'check-and-set parameter did not match the current version');
}

// Decides which references between fields a new version stores. Its data always has the expanded values, so a read
// does not depend on this module.
import type { Call } from '@lockstep/contract/engine';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import {
  describeFollowers,
  expandReferences,
  formatFieldNames,
  listReferencedNames,
  patchReferringSecret,
  type References,
  type ReferringSecret,
  selectHoldingReferences,
} from '@lockstep/contract/field-references';
import type { JsonObject } from '@lockstep/contract/json';
import { ignoreConflicts } from '@lockstep/contract/read-set';
import { describeStaleCopies, findStaleCopies } from '@lockstep/contract/stale-copies';
import { hasDataCapability } from './data-capability.ts';
import { isDeletedOrDestroyed, readEncodedVersions, readReferences } from './records.ts';

/**
 * Maximum length of a secret's values in which the server searches for stale copies. The search blocks the leader's
 * event loop, for seconds if a secret of the largest size consists of URLs.
 */
const searchedLengthMax = 32_768;

/** Maximum JSON size of one version's references. They fit in one transaction together with its data. */
const referencesBytesMax = 256 * 1024;
/** Maximum number of fields that refer to others. A patch expands them all without yielding. */
const referringFieldsMax = 4_096;

/** The first fact version with `SecretWritten.references`. */
const referencesFactVersion = 15;

/** What a write stores, and what the client should know about it. */
export interface NewVersion extends ReferringSecret {
  readonly warnings: readonly string[];
}

/** The fields of a request. */
interface Given {
  readonly data: JsonObject;
  readonly references: JsonObject | undefined;
}

/**
 * Resolves a write of the whole secret. Without references of its own, it stores its data unchanged, and keeps those of
 * the latest version that still hold.
 */
export function resolveWrite(call: Call, path: string, { data, references: given }: Given): NewVersion {
  if (given !== undefined) {
    const references = requireReferences(given);
    const fields = expandReferences({ fields: data, references });
    return dropBeforeUpgrade(call, { fields, references, warnings: [] });
  }
  const state = ignoreConflicts(call.state, 'the kept references hold for the new data, whichever version they are of');
  const latest = readEncodedVersions(state, path)?.decodeLatest();
  const plain = { fields: data, references: {}, warnings: [] };
  if (latest?.hasReferences !== true || isDeletedOrDestroyed(latest, call.now)) return plain;
  return keepHolding(call, path, plain, readReferences(state, path, latest));
}

/** Resolves a patch of `before`. Only a reader can learn whether a patched value equals the stored one. */
export function resolvePatch(call: Call, path: string, before: ReferringSecret, given: Given): NewVersion {
  const patch = { fields: given.data, references: requireReferences(given.references ?? {}) };
  requireReadableTargets(call, path, before, patch);
  const { followers, ...after } = patchReferringSecret(before, patch);
  const staleWarnings = warnOfStaleCopies(call, path, before, after);
  const version = { ...after, warnings: [...describeFollowers(followers), ...staleWarnings] };
  if (given.references !== undefined) return dropBeforeUpgrade(call, version);
  const replaced = Object.entries(before.references).filter(([name]) => !Object.hasOwn(after.references, name));
  return replaced.length === 0 ? version : keepHolding(call, path, version, Object.fromEntries(replaced));
}

/**
 * Encodes references as UTF-8 JSON. Returns undefined if there are none.
 *
 * @throws {LockstepError} `too-large` beyond {@link referringFieldsMax} or {@link referencesBytesMax}.
 */
export function encodeReferences(references: References): Buffer | undefined {
  const count = Object.keys(references).length;
  if (count === 0) return undefined;
  if (count > referringFieldsMax)
    throw new LockstepError('too-large', `at most ${referringFieldsMax} fields may refer to others, not ${count}`);
  const json = Buffer.from(JSON.stringify(references));
  if (json.length > referencesBytesMax)
    throw new LockstepError('too-large', `references must be at most ${referencesBytesMax} bytes of JSON`);
  return json;
}

/** Vault's clients expect the patch to succeed. The warning would confirm a guess, so only a reader gets it. */
function warnOfStaleCopies(
  call: Call,
  path: string,
  before: ReferringSecret,
  after: ReferringSecret,
): readonly string[] {
  const length = Object.values(before.fields).reduce<number>(
    (sum, value) => sum + (typeof value === 'string' ? value.length : 0),
    0,
  );
  if (length > searchedLengthMax || !hasDataCapability(call, path, 'read')) return [];
  const copies = findStaleCopies(before.fields, after);
  return copies.length === 0 ? [] : [`${describeStaleCopies(copies)}, and did not follow the change`];
}

function requireReferences(given: JsonObject): References {
  const entries = Object.entries(given).map(([name, template]) => {
    if (typeof template !== 'string') throw fieldError('references', 'must have only strings as values');
    return [name, template] as const;
  });
  const references = Object.fromEntries(entries);
  // Check the size before any expansion.
  encodeReferences(references);
  return references;
}

/** Otherwise a client could copy a value that it may not read into a field that discloses it, such as a URL. */
function requireReadableTargets(call: Call, path: string, before: ReferringSecret, patch: ReferringSecret): void {
  const isStored = (name: string): boolean =>
    Object.hasOwn(before.fields, name) && !Object.hasOwn(patch.fields, name) && !Object.hasOwn(patch.references, name);
  const target = Object.values(patch.references).flatMap(listReferencedNames).find(isStored);
  if (target !== undefined && !hasDataCapability(call, path, 'read'))
    throw new LockstepError('denied', `a reference to ${target} needs read access, unless the patch sets that field`);
}

/**
 * Adds the `earlier` references that hold for the written values. Whether one holds confirms a guess of its text, so
 * only a reader learns that. A patch would show it too, so a client that may patch but not read keeps none.
 */
function keepHolding(call: Call, path: string, version: NewVersion, earlier: References): NewVersion {
  const mayRead = hasDataCapability(call, path, 'read');
  if (!mayRead && hasDataCapability(call, path, 'patch')) return version;
  const { fields, references, warnings } = version;
  const holding = selectHoldingReferences({ fields, references: earlier });
  const dropped = Object.keys(earlier).filter((name) => Object.hasOwn(fields, name) && !Object.hasOwn(holding, name));
  const warning = `these fields have the values that were sent, and no longer follow other fields: ${formatFieldNames(dropped)}`;
  return {
    fields,
    references: { ...references, ...holding },
    warnings: mayRead && dropped.length > 0 ? [...warnings, warning] : warnings,
  };
}

function dropBeforeUpgrade({ factVersion }: Call, version: NewVersion): NewVersion {
  const names = Object.keys(version.references);
  if (factVersion >= referencesFactVersion || names.length === 0) return version;
  const warning = `${formatFieldNames(names)} will not follow later changes: run lockstep upgrade finish, and write the references again`;
  return { fields: version.fields, references: {}, warnings: [warning] };
}

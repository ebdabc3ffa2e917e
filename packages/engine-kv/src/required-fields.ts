// Keeps a write from removing a field that a service requires. See "Required fields" in docs/design/services.md.
import type { Call } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import type { JsonObject } from '@lockstep/contract/json';
import type { Objection, SecretConsumers } from '@lockstep/contract/secret-consumers';
import type { ReadableState } from '@lockstep/contract/state';
import type { FieldLoss } from './facts.generated.ts';
import { secretVersionStorageKey } from './keys.ts';
import { lostFieldsMax } from './limits.ts';
import { isDeletedOrDestroyed, readMetadata, readSecretSettings } from './records.ts';
import { decodeSecret } from './secret-json.ts';

interface Write {
  readonly path: string;
  readonly data: JsonObject;
  readonly isForced: boolean;
}

export interface FieldCheck {
  /** What the secret lacks after the write. */
  readonly fieldLoss: FieldLoss | undefined;
  readonly reply: { readonly warnings?: readonly string[] };
}

/**
 * Compares a write with the newest version that has data. Returns undefined, and no promise, if no check applies.
 *
 * @throws {LockstepError} `failed-precondition` if a service blocks the write.
 */
export function checkRequiredFields(call: Call, write: Write): Promise<FieldCheck> | undefined {
  const consumers = call.cluster.findSecretConsumers(call.mount.path + write.path);
  return consumers === undefined || isCheckOff(call.state, write.path) ? undefined : check(call, write, consumers);
}

/** Returns the required fields that a secret has lost, if the last loss was at or after `sinceMs`. */
export function listLostFields(state: ReadableState, path: string, sinceMs: number): readonly string[] {
  const loss = isCheckOff(state, path) ? undefined : readMetadata(state, path)?.fieldLoss;
  return loss !== undefined && loss.timeMs >= sinceMs ? loss.removed : [];
}

function listFilledFields(data: JsonObject): ReadonlySet<string> {
  return new Set(Object.keys(data).filter((name) => (data[name] ?? '') !== ''));
}

function isCheckOff(state: ReadableState, path: string): boolean {
  return readSecretSettings(state, path).customMetadata.some(
    ({ key, value }) => key === 'lockstep_field_check' && value === 'off',
  );
}

async function check(call: Call, { path, data, isForced }: Write, consumers: SecretConsumers): Promise<FieldCheck> {
  const { versions = [], fieldLoss: earlier } = readMetadata(call.state, path) ?? {};
  const stored = call.state.get(
    secretVersionStorageKey(path, versions.findLast((one) => !one.isDestroyed)?.version ?? 0),
  );
  const before = listFilledFields(stored === undefined ? {} : decodeSecret(stored));
  const remaining = listFilledFields(data);
  const removed = before.difference(remaining);
  const loss = earlier ?? { removed: [], added: [], timeMs: 0 };
  const isDeleted = versions.slice(-1).some((one) => isDeletedOrDestroyed(one, call.now));
  const mistaken = isDeleted ? removed : new Set(loss.removed.some((name) => remaining.has(name)) ? loss.added : []);
  const objection =
    removed.size === 0 ? undefined : await consumers.findObjection({ removed, remaining, mistaken }, call.caller);
  if (objection === undefined) return { fieldLoss: trimLoss(loss, remaining), reply: {} };
  const message = formatObjection(objection);
  if (objection.isBlocking && !isForced)
    throw new LockstepError('failed-precondition', message, {
      subcode: 'required-field',
      hint: 'nothing was changed; use kv patch to keep the other fields, or --force (options.force) to write anyway',
    });
  const grown = {
    removed: [...loss.removed, ...removed.difference(new Set(loss.added))],
    added: [...loss.added, ...remaining.difference(new Set([...before, ...loss.removed]))],
    timeMs: call.now,
  };
  return { fieldLoss: trimLoss(grown, remaining), reply: { warnings: [message] } };
}

function trimLoss(loss: FieldLoss, remaining: ReadonlySet<string>): FieldLoss | undefined {
  const select = (names: readonly string[], isPresent: boolean): readonly string[] =>
    names.filter((name) => remaining.has(name) === isPresent && name.isWellFormed()).slice(0, lostFieldsMax);
  const removed = select(loss.removed, false);
  return removed.length === 0 ? undefined : { ...loss, removed, added: select(loss.added, true) };
}

function formatObjection({ fields, service }: Objection): string {
  const names = fields.slice(0, lostFieldsMax).map((name) => JSON.stringify(name));
  const list = names.join(', ') + (fields.length > names.length ? ' and more' : '');
  return `this write removes or empties the ${fields.length === 1 ? 'field' : 'fields'} ${list}, which ${service} requires`;
}

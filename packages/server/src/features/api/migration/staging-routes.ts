// The `sys/import/staged` routes, through which `lockstep import vault --raw` fills a mount that awaits its take-over.
import { timingSafeEqual } from 'node:crypto';
import { type Call, createRouteFactory, type Route } from '@lockstep/contract/engine';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { booleanField, listField, objectListField, refuseNulls, textField } from '@lockstep/contract/fields';
import { MountId } from '@lockstep/contract/ids';
import { ReadSet } from '@lockstep/contract/read-set';
import { secretField } from '@lockstep/contract/secret-fields';
import { stagedPrefix } from '@lockstep/contract/take-over';
import type { MountRecord, SystemFact } from '@lockstep/engine-system/facts.generated';
import { readMountTable } from '@lockstep/engine-system/mount-table';
import { storageKeyBytesMax, storageValueBytesMax } from '@lockstep/plugin-host/limits';
import { entryPrefix } from '../../../apply/plugins/records.ts';
import { requestDeadlineMs } from '../../../limits.ts';
import type { LogWriter } from '../../../request/runtime-interfaces.ts';
import { expectWithinQuotas } from '../../../request/quotas/namespace-quotas.ts';
import { getCallScope } from '../../../request/scope.ts';
import { stagedEntriesPerRequestMax } from './limits.ts';
import { isAwaitingTakeOver } from './mount-state.ts';
import { convertEntry, encodeEntryFact, getStateKey, storageFolder } from './staged-entries.ts';

const route = createRouteFactory<SystemFact>();
const common = { path: 'import/staged/:path*', needsSudo: true };
const path = textField({ description: 'Path of the mount, such as ldap or auth/kerberos', required: true });
const keyLengthMax = storageFolder.length + storageKeyBytesMax;

export function createStagingRoutes(runtime: LogWriter): readonly Route<SystemFact>[] {
  return [createListRoute(runtime), createWriteRoute(runtime)];
}

function createListRoute(runtime: LogWriter): Route<SystemFact> {
  return route.harmless({
    ...common,
    operation: 'read',
    summary: 'Read a page of the keys that were imported into a mount that awaits its take-over',
    fields: refuseNulls({ path, after: textField({ description: 'Last key of the previous page', default: '' }) }),
    handle: async (call, { path: at, after }) => {
      const state = runtime.state(MountId(requireWaitingMount(runtime, call, at).id));
      const list = async (prefix: string, folder: string): Promise<readonly string[]> => {
        const from = after !== '' && getStateKey(after).startsWith(prefix) ? `${getStateKey(after)}\0` : prefix;
        const keys = await state.keys({ prefix, from, limit: stagedEntriesPerRequestMax });
        return keys.map((key) => folder + key.slice(prefix.length));
      };
      const staged = after.startsWith(storageFolder) ? [] : await list(stagedPrefix, '');
      return { reply: { data: { keys: staged.length > 0 ? staged : await list(entryPrefix, storageFolder) } } };
    },
  });
}

const entryFields = {
  key: textField({ description: 'leases/ID, static-roles/NAME or storage/KEY', required: true, max: keyLengthMax }),
  value: secretField(
    textField({ description: 'The value in base64', default: '', max: Math.ceil(storageValueBytesMax / 3) * 4 }),
  ),
};

function createWriteRoute(runtime: LogWriter): Route<SystemFact> {
  return route.reviewed({
    ...common,
    operation: 'write',
    summary: 'Import storage entries, static roles and leases into a mount that awaits its take-over',
    fields: refuseNulls({
      path,
      entries: objectListField({
        description: 'Objects with key and value',
        max: stagedEntriesPerRequestMax,
        item: entryFields,
      }),
      deleted: listField({ description: 'Keys to delete', default: [], max: stagedEntriesPerRequestMax }),
      dry_run: booleanField({ description: 'Validate and compare, but change nothing', default: false }),
    }),
    handle: async (call, fields) => {
      const reads = new ReadSet();
      const mount = runtime.trackReads(reads, () => requireWaitingMount(runtime, call, fields.path));
      const id = MountId(mount.id);
      const changes = [
        ...fields.entries.map(({ key, value }) => ({ key, value: parseValue(call, mount, key, value) })),
        ...fields.deleted.map((key) => ({ key, value: undefined })),
      ].filter(({ key, value }) => !isSameValue(runtime.state(id).get(getStateKey(key)), value));
      const { factVersion } = runtime;
      const facts = changes.map(({ key, value }) => ({
        mount: id,
        factVersion,
        fact: encodeEntryFact(mount, key, value),
      }));
      const expects = reads.take(expectWithinQuotas(getCallScope(call)));
      if (!fields.dry_run)
        await runtime.recordFacts({ facts, expects }, performance.now() + requestDeadlineMs, {
          allowedWhenDiskFull: false,
        });
      return { reply: { data: { changed: facts.length > 0, changed_count: facts.length } } };
    },
  });
}

/** @throws {LockstepError} `not-found` without a mount at `at`, and `failed-precondition` if the mount runs. */
function requireWaitingMount(runtime: LogWriter, call: Call, at: string): MountRecord {
  const mount = readMountTable(runtime.state(getCallScope(call).mounts.system)).byPath.get(`${at.replace(/\/$/, '')}/`);
  if (mount === undefined) throw new LockstepError('not-found', `there is no mount at ${at}`);
  if (isAwaitingTakeOver(mount)) return mount;
  throw new LockstepError('failed-precondition', `mount ${mount.path} does not await a take-over`);
}

/** Validates an entry now, because the source Vault has stopped by the time of the take-over. */
function parseValue(call: Call, mount: MountRecord, key: string, encoded: string): Uint8Array {
  const value = Buffer.from(encoded, 'base64');
  const reject = (problem: string): never => {
    throw fieldError('entries', `has the invalid entry "${key}": ${problem}`);
  };
  if (value.toString('base64') !== encoded) reject('value must be base64');
  if (Buffer.byteLength(key) > keyLengthMax || !key.isWellFormed() || key.includes('\0') || key === storageFolder)
    reject(`key must be text of at most ${keyLengthMax} bytes`);
  if (value.length > storageValueBytesMax) reject(`value must have at most ${storageValueBytesMax} bytes`);
  try {
    if (mount.plugin === undefined || !key.startsWith(storageFolder)) convertEntry(call, mount, key, value);
  } catch (error) {
    if (!(error instanceof LockstepError)) throw error;
    reject(error.message);
  }
  return value;
}

function isSameValue(one: Uint8Array | undefined, other: Uint8Array | undefined): boolean {
  if (one === undefined || other === undefined) return one === other;
  return one.length === other.length && timingSafeEqual(one, other);
}

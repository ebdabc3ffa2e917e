// Imports database connections and static roles. The source keeps rotating their passwords until it no longer has them.
import type { JsonObject } from '@lockstep/client/client';
import { toConnectionRequest } from '../kinds.ts';
import { rawImportBatchSize } from '../limits.ts';
import { listNames, type MigrationContext, reportUnenforcedRestriction } from '../migration.ts';
import { reportCaveat, writeObjectToTarget } from '../objects.ts';
import { describeConnectionWithoutTls } from '../plaintext.ts';
import {
  createListedCollection,
  createObjectCollection,
  mapConcurrently,
  type RawEntry,
  type RawImporter,
  type RawMount,
  reportImport,
  sendImport,
  splitIntoBatches,
} from './collection.ts';
import type { StoredObject } from './storage.ts';

/** Minimum time from a switch to the source's next rotation of a static role, for the operator to delete it there. */
const staticRotationMarginMs = 10 * 60_000;

export function createDatabaseImporter(mount: RawMount): RawImporter {
  return {
    collections: [
      createListedCollection(mount, 'config', (name, source) => readConnection(mount, name, source)),
      createObjectCollection(mount, { path: 'roles', is: 'many' }),
      createListedCollection(mount, 'static-roles', (name, source) => readStaticRole(mount, name, source)),
    ],
    checkSwitch: (migration) => reportImminentRotations(migration, mount),
    takeOver: async (migration) => {
      await takeOverDeleted(migration, mount, 'static-roles');
      await takeOverDeleted(migration, mount, 'config');
    },
  };
}

async function readConnection(mount: RawMount, name: string, source: JsonObject): Promise<RawEntry> {
  const details = (await mount.storage.require(`config/${name}`)).object('connection_details').json;
  const wanted = toConnectionRequest(source);
  return {
    state: [source, details],
    isVolatile: true,
    write: async (migration, path) => {
      const body = { ...wanted, ...details, replace: migration.replaces === true };
      const result = await sendImport(migration, `${mount.path}import/config/${name}`, body);
      reportImport(migration, path, result, `${mount.path}root-passwords`);
      if (result.conflict !== '') return;
      // The API masks a password in a URL, so the stored settings replace the returned ones.
      await writeObjectToTarget(migration, { path, wanted, given: details, asRead: toConnectionRequest });
      await reportCaveat(migration, path, describeConnectionWithoutTls);
    },
  };
}

async function readStaticRole(mount: RawMount, name: string, source: JsonObject): Promise<RawEntry> {
  const account = await readStaticAccount(mount, name);
  if (account.json['self_managed_password']) account.reject('has a self-managed password');
  const isKey = source['credential_type'] === 'rsa_private_key';
  const password = isKey
    ? Buffer.from(account.text('private_key'), 'base64').toString()
    : account.textOrEmpty('password');
  const { last_vault_rotation: _, skip_import_rotation: __, ...wanted } = source;
  const credential = { password, last_rotation_ms: account.timeMs('last_vault_rotation') };
  return {
    state: [wanted, credential],
    isVolatile: true,
    write: async (migration, path) => {
      if (password === '')
        return migration.report.addFinding(
          path,
          'failed',
          'the source Vault does not know its password: rotate it there',
        );
      // In a dry run, the role's connection may not exist yet.
      if (!migration.isDryRun || (await mount.to.request('GET', path)) !== undefined) {
        const body = { ...wanted, ...credential, replace: migration.replaces === true };
        const result = await sendImport(migration, `${mount.path}import/static-roles/${name}`, body);
        reportImport(migration, path, result, `${mount.path}static-creds`);
        if (result.conflict !== '') return;
      }
      await writeObjectToTarget(migration, { path, wanted });
    },
  };
}

async function readStaticAccount(mount: RawMount, name: string): Promise<StoredObject> {
  return (await mount.storage.require(`static-role/${name}`)).object('static_account');
}

/**
 * Returns the time at which the source rotates a static role next. OpenBao stores only the last time and the period.
 */
async function readNextRotationMs(mount: RawMount, name: string): Promise<number> {
  const account = await readStaticAccount(mount, name);
  const storedMs = account.json['next_vault_rotation'] === undefined ? 0 : account.timeMs('next_vault_rotation');
  return storedMs || account.timeMs('last_vault_rotation') + account.number('rotation_period') / 1e6;
}

/** After the switch, a rotation in the source would invalidate the password that this cluster serves. */
async function reportImminentRotations(migration: MigrationContext, mount: RawMount): Promise<void> {
  const at = `${mount.path}static-roles`;
  if ((await mount.storage.list('wal/')).length > 0)
    reportUnenforcedRestriction(
      migration,
      at,
      'the source Vault has an unfinished rotation: wait until it has finished',
    );
  await mapConcurrently(await listNames(mount.from, at), mount.parallel, async (name) => {
    const nextMs = await readNextRotationMs(mount, name);
    if (nextMs > migration.getTimeMs() + staticRotationMarginMs) return;
    const reason = `the source Vault rotates it at ${new Date(nextMs).toISOString()}, too soon to hand it over: switch after that`;
    reportUnenforcedRestriction(migration, `${at}/${name}`, reason);
  });
}

/** Takes over the passwords that the source no longer has, and reports the others. */
async function takeOverDeleted(
  migration: MigrationContext,
  mount: RawMount,
  list: 'static-roles' | 'config',
): Promise<void> {
  const at = `${mount.path}${list}`;
  const kept = new Set(await listNames(mount.from, at));
  const deleted = (await listNames(mount.to, at)).filter((name) => !kept.has(name));
  for (const names of splitIntoBatches(deleted, rawImportBatchSize)) {
    const body = list === 'config' ? { connections: names } : { static_roles: names };
    const { isChanged } = await sendImport(migration, `${mount.path}import/take-over`, body);
    migration.report.count(`${at} (rotation)`, isChanged ? 'moved' : 'same', names.length);
  }
  for (const name of kept) {
    const reason =
      list === 'config'
        ? 'the source Vault needs the root password to revoke its leases: when they have ended,'
        : `the source Vault rotates it at ${new Date(await readNextRotationMs(mount, name)).toISOString()}: before then,`;
    migration.report.addFinding(`${at}/${name}`, 'incomplete', `${reason} delete it there and repeat this command`);
  }
}

import { importableObjectsByEngineType } from '../kinds.ts';
import { type MigrationContext, reportUnenforcedRestriction } from '../migration.ts';
import { createObjectCollection, mapConcurrently, type RawImporter, type RawMount } from './collection.ts';
import { StagedEntryCopier, type StagedEntry, toJsonEntry } from './staged-entries.ts';
import type { StoredObject } from './storage.ts';

export function createAwsImporter(mount: RawMount): RawImporter {
  const readSecretKey = (stored: StoredObject) => ({ secret_key: stored.textOrEmpty('secret_key') });
  const objects = (importableObjectsByEngineType['aws'] ?? [])
    .filter(({ unsupportedReason }) => unsupportedReason === undefined)
    .map((kind) => createObjectCollection(mount, kind, kind.path === 'config/root' ? readSecretKey : undefined));
  const staged = new StagedEntryCopier(mount, () => readStaticRoles(mount));
  return {
    collections: [...objects, staged.collection],
    staged,
    checkSwitch: (migration) => reportLegacyRoles(migration, mount),
  };
}

/** Vault serves a role from before its version 0.11 at only one of `creds/` and `sts/`. Its API does not show that. */
async function reportLegacyRoles(migration: MigrationContext, { path, storage, parallel }: RawMount): Promise<void> {
  await mapConcurrently(await storage.list('role/'), parallel, async (name) => {
    const role = (await storage.read(`role/${name}`))?.json;
    // If a role has two types, the path selects one here too.
    if (role?.['prohibit_flexible_cred_path'] === true && [role['credential_types']].flat().length < 2)
      reportUnenforcedRestriction(
        migration,
        `${path}roles/${name}`,
        'both creds/ and sts/ would serve this legacy role',
      );
  });
}

async function readStaticRoles({ storage, parallel }: RawMount): Promise<readonly StagedEntry[]> {
  return await mapConcurrently(await storage.list('static-roles/'), parallel, async (name) => {
    const role = await storage.require(`static-roles/${name}`);
    const key = await storage.require(`static-creds/${name}`);
    if (role.json['assume_role_arn']) role.reject('manages a user of another account, which Lockstep does not support');
    return toJsonEntry(`static-roles/${name}`, {
      username: role.text('username'),
      user_id: role.text('id'),
      rotation_period: Math.round(role.number('rotation_period') / 1e9),
      access_key: key.text('access_key'),
      secret_key: key.text('secret_key'),
      // Older versions of Vault store no schedule. The key is then rotated at the take-over.
      rotate_at_ms: key.json['expiration'] ? key.timeMs('expiration') : 0,
    });
  });
}

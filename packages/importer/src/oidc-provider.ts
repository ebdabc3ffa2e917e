// Imports the OIDC provider. Clients keep their IDs and secrets, providers their issuers, and users their `sub` claims.
import type { JsonObject } from '@lockstep/client/client';
import { getStringArrayField } from '@lockstep/contract/json';
import { mapToTargetIds } from './identity.ts';
import { forEachConcurrently, listNames, type MigrationContext, runImportStepAndReportFailure } from './migration.ts';
import { getStringField } from './migration-client.ts';
import { writeObjectToTarget } from './objects.ts';
import { idTemplate, rewriteAliasAccessors } from './policies.ts';
import { reportImport, sendImport } from './raw/collection.ts';
import { readObjectState } from './records.ts';

const oidc = 'identity/oidc';
const entities = 'identity/entity/name';

/** Does nothing if the source has no client. Call it after the entities and groups are imported. */
export async function importOidcProvider(migration: MigrationContext): Promise<void> {
  await runImportStepAndReportFailure(migration.report, oidc, async () => {
    if ((await listNames(migration.from, `${oidc}/client`)).length === 0) return;
    // Both servers have a key and a provider named `default`. The local provider is unused while it has no client.
    const isUnused = (await listNames(migration.to, `${oidc}/client`)).length === 0;
    await eachObject(migration, `${oidc}/key`, (path, key) => writeObjectToTarget(migration, { path, wanted: key }));
    await eachObject(migration, `${oidc}/scope`, (path, scope) => importScope(migration, path, scope));
    await eachObject(migration, `${oidc}/assignment`, (path, source) => importAssignment(migration, path, source));
    await eachObject(migration, entities, (path, entity) => importSubject(migration, path, entity));
    await eachObject(migration, `${oidc}/provider`, (path, provider) => {
      const overwrites = migration.overwrites || (isUnused && path === `${oidc}/provider/default`);
      return importProvider({ ...migration, overwrites }, path, provider);
    });
    await eachObject(migration, `${oidc}/client`, (path, client) =>
      writeObjectToTarget(migration, { path, wanted: client }),
    );
  });
}

async function eachObject(
  migration: MigrationContext,
  list: string,
  move: (path: string, source: JsonObject) => Promise<unknown>,
): Promise<void> {
  const paths = (await listNames(migration.from, list)).map((name) => `${list}/${name}`);
  await forEachConcurrently(migration, paths, {
    pathOf: (path) => path,
    move: async (path) => {
      const source = await migration.from.request('GET', path);
      if (source !== undefined) await move(path, source);
    },
  });
}

async function importScope(migration: MigrationContext, path: string, scope: JsonObject): Promise<void> {
  const template = await rewriteAliasAccessors(migration, getStringField(scope, 'template'));
  if (idTemplate.test(template) || template.includes('identity.entity.groups.ids'))
    migration.report.addFinding(path, 'incomplete', 'its template uses ids, which change on import');
  await writeObjectToTarget(migration, { path, wanted: { ...scope, template } });
}

async function importAssignment(migration: MigrationContext, path: string, source: JsonObject): Promise<void> {
  if (path === `${oidc}/assignment/allow_all`) return;
  // Vault keeps the ids of deleted members.
  const map = async (kind: 'entity' | 'group'): Promise<readonly string[]> =>
    (await mapToTargetIds(migration, kind, getStringArrayField(source, `${kind}_ids`))).filter((id) => id !== '');
  const wanted = { entity_ids: await map('entity'), group_ids: await map('group') };
  await writeObjectToTarget(migration, { path, wanted });
}

/**
 * An application knows a user by the entity's ID in the source. An entity that only shares the name must not get it.
 */
async function importSubject(migration: MigrationContext, path: string, entity: JsonObject): Promise<void> {
  const target = await migration.to.request('GET', path);
  if (target === undefined || !['imported', 'untracked'].includes(await readObjectState(migration, path))) return;
  const body = { subject: getStringField(entity, 'id'), overwrite: migration.overwrites };
  const result = await sendImport(migration, `identity/import/subjects/${getStringField(target, 'id')}`, body);
  reportImport(migration, path, result, `${oidc}/subjects`);
}

/** A read returns the whole issuer URL, and a write takes only its origin. */
function toProviderRequest(read: JsonObject): JsonObject {
  return { ...read, issuer: URL.parse(getStringField(read, 'issuer'))?.origin ?? '' };
}

async function importProvider(migration: MigrationContext, path: string, provider: JsonObject): Promise<void> {
  if (!(await writeObjectToTarget(migration, { path, wanted: toProviderRequest(provider), asRead: toProviderRequest })))
    return;
  const issuer = getStringField(provider, 'issuer');
  const here = migration.isDryRun ? issuer : getStringField(await migration.to.request('GET', path), 'issuer');
  const reason =
    here === issuer
      ? `its issuer stays ${issuer}: route that address to this cluster`
      : `its issuer changes from ${issuer} to ${here}: change it in each application`;
  migration.report.addFinding(path, 'incomplete', reason);
}

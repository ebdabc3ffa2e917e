import { isDeepStrictEqual } from 'node:util';
import type { JsonObject } from '@lockstep/client/client';
import { LockstepError } from '@lockstep/contract/errors';
import { defaultPolicyText } from '@lockstep/policy/built-in';
import { type CompiledPolicy, compilePolicy, wildcardSyntax } from '@lockstep/policy/compile';
import { reportLocalOnlyPolicies, reportPolicyGains } from './access-gains.ts';
import { parseMounts, ensureTargetMount } from './mounts.ts';
import {
  forEachConcurrently,
  type MigrationContext,
  listNames,
  reportUnenforcedRestriction,
  type Mount,
} from './migration.ts';
import { writeObjectToTarget } from './objects.ts';
import { type MigrationClient, getStringField } from './migration-client.ts';

const acls = 'sys/policies/acl';
const passwords = 'sys/policies/password';
/** Built-in policies that cannot be edited. */
const builtIn: ReadonlySet<string> = new Set(['root', 'response-wrapping']);
/** Paths on which the built-in `default` policies of Vault, OpenBao and Lockstep differ. */
const stockPaths = ['sys/renew', 'sys/control-group/request'];
/** Matches templates that use entity, alias or group ids, which change on import. */
export const idTemplate: RegExp =
  /\{\{\s*identity\.(?:groups\.ids\.|(?:entity|entity\.aliases\.[^.]+|groups\.names\.[^}]+)\.id\s*\}\})/;

const compileOptions = { allowsIneffectiveDeny: true };

/** Imports ACL policies and password policies. */
export async function importPolicies(migration: MigrationContext): Promise<void> {
  const logins = await listAuthMounts(migration.from);
  const accessors = new Map<Mount, Promise<string>>();
  await eachPolicy(migration, acls, async (path) => {
    const stored = await migration.from.request('GET', path);
    let policy = getStringField(stored, 'policy');
    if (policy === '') return;
    if (getStringField(stored, 'expiration') !== '')
      return reportUnenforcedRestriction(
        migration,
        path,
        'it is not copied: it has an expiration, and would be permanent here',
      );
    if (stored?.['cas_required'] === true)
      reportUnenforcedRestriction(migration, path, 'Lockstep does not support cas_required for policies', [
        'cas_required',
      ]);
    for (const login of logins) {
      if (!policy.includes(aliasPrefix(login))) continue;
      const target = accessors.get(login) ?? resolveTargetAliasPrefix(migration, login);
      accessors.set(login, target);
      policy = policy.replaceAll(aliasPrefix(login), await target);
    }
    const compiled = compile(migration, path, policy);
    if (compiled === undefined) return await reportPolicyGains({ ...migration, overwrites: false }, path, policy);
    reportTemplateRisks(migration, path, compiled);
    if (path === `${acls}/default`) {
      // In a dry run, the target's namespace may not exist yet.
      const current = (await readPolicyText(migration.to, path)) || defaultPolicyText;
      const edited = editedPaths(compiled, compilePolicy(current, compileOptions));
      if (edited.length === 0) return;
      await reportPolicyGains(migration, path, policy);
      if (!migration.overwrites)
        return migration.report.addFinding(
          path,
          'differs',
          `the rules for ${edited.join(', ')}; --overwrite takes the old policy`,
        );
    }
    await reportPolicyGains(migration, path, policy);
    await writeAclPolicy(migration, path, { ...stored, policy }, compiled);
  });
  await reportLocalOnlyPolicies(migration);
  await eachPolicy(migration, passwords, async (path) => {
    await importPolicy(migration, path);
  });
}

/** Copies a policy unchanged. Returns whether the source has it. */
export async function importPolicy(migration: MigrationContext, path: string): Promise<boolean> {
  const stored = await migration.from.request('GET', path);
  const policy = stored?.['policy'];
  if (typeof policy !== 'string') return false;
  if (path.startsWith(`${acls}/`)) {
    const compiled = compile(migration, path, policy);
    if (compiled !== undefined) await writeAclPolicy(migration, path, { ...stored }, compiled);
  } else await writeObjectToTarget(migration, { path, wanted: { policy } });
  return true;
}

/** Writes an ACL policy, and reports the `deny` rules that have no effect on either server. */
async function writeAclPolicy(
  migration: MigrationContext,
  path: string,
  { policy, allow_slashes_in_identity_templates: allowsSlashes }: JsonObject,
  { literalWildcardRules }: CompiledPolicy,
): Promise<void> {
  const denied = literalWildcardRules.filter(({ isDeny }) => isDeny).map((rule) => rule.path);
  if (denied.length > 0)
    migration.report.addFinding(
      path,
      'incomplete',
      `the deny on ${denied.join(', ')} has no effect, here or in the source Vault: ${wildcardSyntax}`,
    );
  await writeObjectToTarget(migration, {
    path,
    wanted: { policy, ...(allowsSlashes === true ? { allow_slashes_in_identity_templates: true } : {}) },
    given: denied.length > 0 ? { allow_ineffective_deny_rules: true } : undefined,
  });
}

/**
 * Reports imported `deny` rules that refer to the source Vault's IDs or accessors. They would stop matching once this
 * auth method's users log in through Lockstep.
 */
export async function reportIneffectiveDenyRules(migration: MigrationContext, login: Mount): Promise<void> {
  await eachPolicy(migration, acls, async (path) => {
    for (const { text, isDeny } of compile(migration, path, await readPolicyText(migration.to, path))?.templates ?? [])
      if (isDeny && (idTemplate.test(text) || text.includes(aliasPrefix(login))))
        migration.report.addFinding(
          path,
          'cannot-move',
          `the deny on ${text} needs an id or accessor of the source Vault: rewrite it here`,
        );
  });
}

async function eachPolicy(
  migration: MigrationContext,
  list: string,
  act: (path: string) => Promise<void>,
): Promise<void> {
  const paths = (await listNames(migration.from, list))
    .filter((name) => !builtIn.has(name))
    .map((name) => `${list}/${name}`);
  await forEachConcurrently(migration, paths, { pathOf: (path) => path, move: act });
}

async function readPolicyText(server: MigrationClient, path: string): Promise<string> {
  return getStringField(await server.request('GET', path), 'policy');
}

async function listAuthMounts(server: MigrationClient): Promise<readonly Mount[]> {
  return parseMounts(await server.request('GET', 'sys/auth'), 'auth/');
}

/** Replaces the accessors of the source's auth methods in a template with those of their copies. */
export async function rewriteAliasAccessors(migration: MigrationContext, template: string): Promise<string> {
  let text = template;
  for (const login of await listAuthMounts(migration.from))
    if (template.includes(aliasPrefix(login)))
      text = text.replaceAll(aliasPrefix(login), await resolveTargetAliasPrefix(migration, login));
  return text;
}

function aliasPrefix({ info }: Mount): string {
  return `identity.entity.aliases.${getStringField(info, 'accessor')}.`;
}

/**
 * Returns the policy template prefix `identity.entity.aliases.ACCESSOR.` for an auth method. `ACCESSOR` is the method's
 * accessor on the target cluster, where the method is enabled first if needed. If it cannot be enabled, the source
 * Vault's accessor is used.
 */
async function resolveTargetAliasPrefix(migration: MigrationContext, login: Mount): Promise<string> {
  const find = async () => (await listAuthMounts(migration.to)).find(({ path }) => path === login.path);
  if ((await find()) === undefined) await ensureTargetMount(migration, login);
  const target = await find();
  return aliasPrefix(target?.type === login.type ? target : login);
}

function reportTemplateRisks({ report }: MigrationContext, path: string, { templates }: CompiledPolicy): void {
  for (const { text, isDeny } of templates) {
    // Do not warn about allow rules on `identity/` paths. The import changes identity IDs, but it changes them in both
    // the template and the requested path, so these rules still match.
    if (!isDeny && text.startsWith('identity/')) continue;
    const reasons = [
      ...(idTemplate.test(text) ? ['ids change when clients log in here'] : []),
      ...(text.includes('identity.groups.') ? ['the groups of an old token are unknown here'] : []),
      ...(isDeny ? ['an old token without this value is denied every path that the rule could match'] : []),
    ];
    if (reasons.length > 0) report.addFinding(path, 'incomplete', `${text}: ${reasons.join('; ')}`);
  }
}

/** Returns the paths whose rules differ. The policy texts are not compared, because their comments differ. */
function editedPaths(source: CompiledPolicy, target: CompiledPolicy): readonly string[] {
  const [sourceRules, targetRules] = [source, target].map(({ rules, templates }) =>
    Map.groupBy(
      [...rules.map((rule) => ({ ...rule, text: rule.pattern.text })), ...templates]
        .map(({ text, isDeny, capabilities, constraints: demands }) => ({ text, isDeny, capabilities, demands }))
        .filter(({ text, isDeny }) => isDeny || !stockPaths.includes(text)),
      ({ text }) => text,
    ),
  );
  const paths = new Set([...(sourceRules?.keys() ?? []), ...(targetRules?.keys() ?? [])]);
  return [...paths].filter((path) => !isDeepStrictEqual(sourceRules?.get(path), targetRules?.get(path)));
}

/** Compiles a policy, and adds any error to the import report, even in a dry run. */
function compile({ report }: MigrationContext, path: string, policy: string): CompiledPolicy | undefined {
  try {
    return compilePolicy(policy, compileOptions);
  } catch (error) {
    if (!(error instanceof LockstepError)) throw error;
    report.addFinding(path, 'failed', error.message);
    return undefined;
  }
}

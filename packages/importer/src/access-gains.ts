// Names the access that a token gains through an import. Tokens and roles refer to policies by name, so a policy of
// this cluster applies to them even if it has other rules than the source's.
import { isDeepStrictEqual } from 'node:util';
import type { JsonObject } from '@lockstep/client/client';
import { LockstepError } from '@lockstep/contract/errors';
import { type Acl, buildAcl } from '@lockstep/policy/acl';
import { compilePolicy } from '@lockstep/policy/compile';
import { parsePathPattern } from '@lockstep/policy/rule';
import { getStringArrayField } from '@lockstep/contract/json';
import { loadPolicyFields } from './load-engines.ts';
import { listNames, type MigrationContext } from './migration.ts';
import { getStringField } from './migration-client.ts';
import { readObjectState } from './records.ts';

/** Maximum policies or paths that one finding names. */
const namesPerFindingMax = 20;

const acls = 'sys/policies/acl';

/**
 * Reports what the holders of a policy gain if its text here differs from `source`, the text that an import would
 * write.
 */
export async function reportPolicyGains(migration: MigrationContext, path: string, source: string): Promise<void> {
  const { to, report, overwrites } = migration;
  const local = getStringField(await to.request('GET', path), 'policy');
  if (!report.isFirstCheck(path) || local === '' || local === source) return;
  if (!overwrites) return reportLocalPolicy(migration, path, { source, local });
  const gains = describeGains(local, source);
  if (gains !== '') report.addFinding(path, 'widens', `with --overwrite, its holders here gain ${gains}`);
}

function reportLocalPolicy(
  { report }: MigrationContext,
  path: string,
  { source, local }: { readonly source: string; readonly local: string },
): void {
  const gains = describeGains(source, local);
  if (gains === '') return;
  const separation = path === `${acls}/default` ? '' : '; --rename-policy keeps the two policies apart';
  const remedy = source === '' ? '; the source Vault has no such policy' : separation;
  report.addFinding(path, 'widens', `old tokens and imported roles that name it gain ${gains}${remedy}`);
}

/**
 * Reports the access that writing a role, user, entity or group grants beyond what the source or the current object
 * does.
 */
export async function reportObjectGains(
  migration: MigrationContext,
  path: string,
  { current, desired }: { readonly current: JsonObject | undefined; readonly desired: JsonObject },
): Promise<void> {
  const { from, to, report, sourceId, replaces } = migration;
  if (sourceId === undefined || !/^(?:auth|identity)\//.test(path)) return;
  const policyFields = await loadPolicyFields();
  const listAdded = (fields: readonly string[]): readonly string[] => {
    const held = new Set(fields.flatMap((field) => getStringArrayField(current ?? {}, field)));
    return [...new Set(fields.flatMap((field) => getStringArrayField(desired, field)))].filter(
      (name) => !held.has(name),
    );
  };
  const added = listAdded(policyFields);
  for (const policy of added.filter((name) => name !== 'default').map((name) => `${acls}/${name}`)) {
    if (!report.isFirstCheck(policy)) continue;
    const read = await Promise.all([from, to].map((server) => server.request('GET', policy)));
    const [source = '', local = ''] = read.map((stored) => getStringField(stored, 'policy'));
    reportLocalPolicy(migration, policy, { source, local });
  }
  // During a switch, no client uses the current object.
  if (current === undefined || replaces === true) return;
  const gains = [
    ...(added.length > 0 ? [`grants the policies ${formatNames(added)}`] : []),
    ...(listAdded(['member_entity_ids', 'member_group_ids']).length > 0 ? ['has more members'] : []),
    ...(current['disabled'] === true && desired['disabled'] === false ? ['is enabled'] : []),
  ];
  if (gains.length > 0) report.addFinding(path, 'widens', `with --overwrite, it ${gains.join(' and ')}`);
}

/**
 * Reports the policies that only this cluster has. A token keeps the name of a deleted policy, and would get these
 * rules.
 */
export async function reportLocalOnlyPolicies(migration: MigrationContext): Promise<void> {
  const { from, to, report, sourceId, sourceNamespace = '' } = migration;
  // Only tokens of the root namespace are accepted here.
  if (sourceId === undefined || sourceNamespace !== '') return;
  const shared = new Set(await listNames(from, acls));
  const names: string[] = [];
  for (const name of (await listNames(to, acls)).filter((one) => !shared.has(one))) {
    const path = `${acls}/${name}`;
    const state = await readObjectState(migration, path);
    if (state === 'none') names.push(name);
  }
  if (names.length > 0)
    report.addFinding(
      acls,
      'widens',
      `an old token gains these local policies if it names them: ${formatNames(names)}`,
    );
}

/**
 * Lists the access that the policy text `after` allows and `before` does not. Returns an empty string if there is none.
 */
export function describeGains(before: string, after: string): string {
  const old = buildLiteralAcl(before);
  const next = buildLiteralAcl(after);
  const paths = new Set([...next.rules(), ...old.rules()].map(({ pattern }) => pattern.text));
  const gains = [...paths].flatMap((path) => {
    const was = old.findEffectiveRule(path);
    const is = next.findEffectiveRule(path);
    const added = [...(is?.capabilities ?? [])].filter((name) => was?.capabilities.has(name) !== true);
    if (added.length > 0) return [`${added.join('/')} on ${path}`];
    if (was?.isDeny === true && is?.isDeny !== true) return [`the end of the deny on ${path}`];
    const isRelaxed = was?.constraints !== undefined && !isDeepStrictEqual(was.constraints, is?.constraints);
    return isRelaxed && is?.isDeny === false ? [`other parameters on ${path}`] : [];
  });
  return formatNames(gains);
}

/**
 * Builds an ACL in which a template is a literal path without its accessor.
 * A text that does not compile grants nothing.
 */
function buildLiteralAcl(text: string): Acl {
  try {
    const policy = compilePolicy(text, { allowsIneffectiveDeny: true });
    const literals = policy.templates.map((rule) => ({
      ...rule,
      pattern: parsePathPattern(rule.text.replaceAll(/\.aliases\.[^.]+/g, '.aliases.ACCESSOR')),
    }));
    return buildAcl([{ ...policy, rules: [...policy.rules, ...literals], templates: [] }]);
  } catch (error) {
    if (!(error instanceof LockstepError)) throw error;
    return buildAcl([]);
  }
}

function formatNames(names: readonly string[]): string {
  const more = names.length - namesPerFindingMax;
  return `${names.slice(0, namesPerFindingMax).join(', ')}${more > 0 ? ` and ${more} more` : ''}`;
}

import { isDeepStrictEqual } from 'node:util';
import { LockstepError } from '@lockstep/contract/errors';
import { type CompiledPolicy, compilePolicy } from '@lockstep/policy/compile';
import { type Mount, mountsIn, prepareMount } from './mounts.ts';
import { each, type Move, namesAt, reportLoss } from './move.ts';
import { putObject } from './objects.ts';
import { type Side, textIn } from './side.ts';

const acls = 'sys/policies/acl';
const passwords = 'sys/policies/password';
/** Built-in policies that cannot be edited. */
const builtIn: ReadonlySet<string> = new Set(['root', 'response-wrapping']);
/** Vault's unedited `default` policy grants these, and Lockstep's does not. */
const stockPaths = ['sys/renew', 'sys/control-group/request', 'identity/oidc/provider/+/authorize'];
/** Matches templates that use entity, alias or group ids, which change on import. */
const idTemplate =
  /\{\{\s*identity\.(?:groups\.ids\.|(?:entity|entity\.aliases\.[^.]+|groups\.names\.[^}]+)\.id\s*\}\})/;

/** Imports ACL policies and password policies. */
export async function movePolicies(move: Move): Promise<void> {
  const logins = await loginsOf(move.from);
  const accessors = new Map<Mount, Promise<string>>();
  await eachPolicy(move, acls, async (path) => {
    const stored = await move.from.ask('GET', path);
    let policy = textIn(stored, 'policy');
    if (policy === '') return;
    if (textIn(stored, 'expiration') !== '')
      return reportLoss(move, path, 'it is not copied: it has an expiration, and would be permanent here');
    if (stored?.['cas_required'] === true)
      reportLoss(move, path, 'Lockstep does not support cas_required for policies', ['cas_required']);
    for (const login of logins) {
      if (!policy.includes(aliasesOf(login))) continue;
      const ours = accessors.get(login) ?? aliasesHere(move, login);
      accessors.set(login, ours);
      policy = policy.replaceAll(aliasesOf(login), await ours);
    }
    const compiled = compile(move, path, policy);
    if (compiled === undefined) return;
    nameTemplates(move, path, compiled);
    if (path === `${acls}/default`) {
      const edited = editedPaths(compiled, compilePolicy(await textAt(move.to, path)));
      if (edited.length === 0) return;
      if (!move.overwrites)
        return move.report.find(
          path,
          'differs',
          `the rules for ${edited.join(', ')}; --overwrite takes the old policy`,
        );
    }
    await putObject(move, { path, wanted: { policy } });
  });
  await eachPolicy(move, passwords, async (path) => {
    await movePolicy(move, path);
  });
}

/** Copies a policy unchanged. Returns whether the source has it. */
export async function movePolicy(move: Move, path: string): Promise<boolean> {
  const policy = (await move.from.ask('GET', path))?.['policy'];
  if (typeof policy !== 'string') return false;
  if (!path.startsWith(`${acls}/`) || compile(move, path, policy) !== undefined)
    await putObject(move, { path, wanted: { policy } });
  return true;
}

/** Reports the imported `deny` rules that would stop matching when the clients of this auth method log in here. */
export async function findLostDenies(move: Move, login: Mount): Promise<void> {
  await eachPolicy(move, acls, async (path) => {
    for (const { text, isDeny } of compile(move, path, await textAt(move.to, path))?.templates ?? [])
      if (isDeny && (idTemplate.test(text) || text.includes(aliasesOf(login))))
        move.report.find(
          path,
          'cannot-move',
          `the deny on ${text} needs an id or accessor of the old Vault: rewrite it here`,
        );
  });
}

async function eachPolicy(move: Move, list: string, act: (path: string) => Promise<void>): Promise<void> {
  const paths = (await namesAt(move.from, list)).filter((name) => !builtIn.has(name)).map((name) => `${list}/${name}`);
  await each(move, paths, { pathOf: (path) => path, move: act });
}

async function textAt(side: Side, path: string): Promise<string> {
  return textIn(await side.ask('GET', path), 'policy');
}

async function loginsOf(side: Side): Promise<readonly Mount[]> {
  return mountsIn(await side.ask('GET', 'sys/auth'), 'auth/');
}

function aliasesOf({ about }: Mount): string {
  return `identity.entity.aliases.${textIn(about, 'accessor')}.`;
}

/** Enables the auth method on the target to learn its accessor. Keeps the source's accessor if it cannot be enabled. */
async function aliasesHere(move: Move, login: Mount): Promise<string> {
  const find = async () => (await loginsOf(move.to)).find(({ path }) => path === login.path);
  if ((await find()) === undefined) await prepareMount(move, login, undefined);
  const ours = await find();
  return aliasesOf(ours?.type === login.type ? ours : login);
}

function nameTemplates({ report }: Move, path: string, { templates }: CompiledPolicy): void {
  for (const { text, isDeny } of templates) {
    // The identity API itself uses the new ids.
    if (!isDeny && text.startsWith('identity/')) continue;
    const reasons = [
      ...(idTemplate.test(text) ? ['ids change when clients log in here'] : []),
      ...(text.includes('identity.groups.') ? ['the groups of an old token are unknown here'] : []),
      ...(isDeny ? ['an old token without this value is denied every path that the rule could match'] : []),
    ];
    if (reasons.length > 0) report.find(path, 'incomplete', `${text}: ${reasons.join('; ')}`);
  }
}

/** Returns the paths whose rules differ. The policy texts are not compared, because their comments differ. */
function editedPaths(theirs: CompiledPolicy, ours: CompiledPolicy): readonly string[] {
  const [there, here] = [theirs, ours].map(({ rules, templates }) =>
    Map.groupBy(
      [...rules.map((rule) => ({ ...rule, text: rule.pattern.text })), ...templates]
        .map(({ text, isDeny, capabilities, demands }) => ({ text, isDeny, capabilities, demands }))
        .filter(({ text, isDeny }) => isDeny || !stockPaths.includes(text)),
      ({ text }) => text,
    ),
  );
  const paths = new Set([...(there?.keys() ?? []), ...(here?.keys() ?? [])]);
  return [...paths].filter((path) => !isDeepStrictEqual(there?.get(path), here?.get(path)));
}

/** Compiles a policy and reports any error as a finding, even in a dry run. */
function compile({ report }: Move, path: string, policy: string): CompiledPolicy | undefined {
  try {
    return compilePolicy(policy);
  } catch (fault) {
    if (!(fault instanceof LockstepError)) throw fault;
    report.find(path, 'failed', fault.message);
    return undefined;
  }
}

import { getObjectField } from '@lockstep/contract/json';
import { getStringField, ResponseError } from '../migration-client.ts';
import { checkCredentials } from './check-credentials.ts';
import { checkForwarding, checkSeals } from './check-cluster.ts';
import { checkMfaEnforcements, checkMounts } from './check-mounts.ts';
import { readRequired, reportUnreachableServer, runCheck, type StatusContext } from './migration-status.ts';

/** Maximum namespaces of the source that are checked. */
const namespacesMax = 5_000;

/** Finds the dependencies on the source Vault in all of its namespaces. Changes neither server. */
export async function checkMigration(root: StatusContext, quietSeconds: number): Promise<void> {
  await reportUnreachableServer(root, async () => {
    const uncounted = new Map<string, string>();
    await runCheck(root, 'sys/forwarding/status', 'read and sudo on this path in Lockstep', async () => {
      uncounted.set(await checkForwarding(root, quietSeconds), 'forwarding token');
    });
    await runCheck(root, 'sys/seals', 'read and sudo on this path in Lockstep', () => checkSeals(root));
    await runCheck(root, 'auth/token/lookup-self', 'the default policy in the source Vault', async () => {
      const own = await readRequired(root.from, 'auth/token/lookup-self');
      uncounted.set(getStringField(own, 'accessor'), "this command's token");
    });
    const namespaces = [''];
    // The loop also visits the namespaces that it appends.
    for (const namespace of namespaces) {
      const context = { ...root, namespace };
      await checkMounts(context);
      await checkMfaEnforcements(context);
      await checkCredentials(context, uncounted);
      await runCheck(context, 'sys/namespaces', 'list on this path in the source Vault', async () => {
        namespaces.push(...(await listChildNamespaces(context, namespacesMax - namespaces.length)));
      });
    }
  });
}

/** Lists the child namespaces that can be checked, and reports the others. A Vault without namespaces has none. */
async function listChildNamespaces(
  { from, namespace, status }: StatusContext,
  max: number,
): Promise<readonly string[]> {
  const listed = (await from.request('LIST', `${namespace}sys/namespaces`)) ?? {};
  const names = Array.isArray(listed['keys']) ? listed['keys'].map(String) : [];
  if (names.length > max) throw new ResponseError(413, `there are more than ${namespacesMax} namespaces`);
  return names.flatMap((name) => {
    const path = `${namespace}${name}`;
    if (getObjectField(getObjectField(listed, 'key_info') ?? {}, name)?.['locked'] !== true) return [path];
    status.findings.push({
      kind: 'unchecked',
      path,
      problem: 'the namespace is locked',
      next: 'Unlock it in the source Vault.',
    });
    return [];
  });
}

import { execFileSync } from 'node:child_process';
import type { DirectoryAccess } from '../directory/workload-directory.ts';
import { workloadsPerAgentMax } from '../limits.ts';
import type { ApiProxySpec, SpiffeSpec, WorkloadSpec } from '../workload/options.ts';
import { parseFiles } from './parse-files.ts';
import type { Setting } from './setting.ts';

export const workloadKeys: readonly string[] = [
  'user',
  'group',
  'spiffe',
  'token',
  'api_proxy',
  'files',
  'reload',
  'revocation_delay',
];
export const spiffeKeys: readonly string[] = [
  'role',
  'workload',
  'ttl',
  'federation',
  'login_mount',
  'login_role',
  'login_audience',
];

export const apiProxyKeys: readonly string[] = ['port', 'force_token'];

/** Time limit for the lookup of a user or group, which may ask a directory server. */
const lookupTimeoutMs = 10_000;

/**
 * Parses the mapping from workloads' names to their settings. It looks up users and groups on this machine.
 *
 * @param templateDirectory - The directory to which the paths of templates are relative.
 * @throws {ConfigError}
 */
export function parseWorkloads(workloads: Setting, templateDirectory: string): readonly WorkloadSpec[] {
  const entries = workloads.asEntries();
  if (entries.length > workloadsPerAgentMax) workloads.fail(`must have at most ${workloadsPerAgentMax} workloads`);
  const namesByGroup = new Map<number, string>();
  const namesByPort = new Map<number, string>();
  return entries.map(([name, workload]) => {
    const spec = parseWorkload(name, workload.allowKeys(workloadKeys), templateDirectory);
    const port = spec.apiProxy?.loopback?.port;
    if (port !== undefined) {
      if (namesByPort.has(port))
        workload
          .get('api_proxy')
          .get('port')
          .fail(`is also the port of ${namesByPort.get(port)}`);
      namesByPort.set(port, name);
    }
    if (spec.access.kind !== 'group') return spec;
    const other = namesByGroup.get(spec.access.groupId);
    if (other !== undefined)
      workload.fail(`has the same group as ${other}, so each could use the other's identity and files`);
    namesByGroup.set(spec.access.groupId, name);
    return spec;
  });
}

function parseWorkload(name: string, workload: Setting, templateDirectory: string): WorkloadSpec {
  if (!/^[a-z\d][\w.-]{0,62}$/i.test(name))
    workload.fail('must be named with at most 63 letters, digits and ._-, starting with a letter or digit');
  const [spiffe, token, files, reload, delay] = ['spiffe', 'token', 'files', 'reload', 'revocation_delay'].map(
    (key) => workload.get(key).optional,
  );
  const hasSpiffe = spiffe !== undefined;
  const hasTokenFile = token?.asBoolean() ?? hasSpiffe;
  if (hasTokenFile && !hasSpiffe) token?.fail("needs spiffe; the agent never gives the host's token to a workload");
  const spec = {
    name,
    access: parseAccess(workload),
    spiffe: spiffe && parseSpiffe(spiffe, name),
    files: files === undefined ? [] : parseFiles(files, { hasSpiffe, hasTokenFile, templateDirectory }),
    hasTokenFile,
    apiProxy: parseApiProxy(workload),
    reload: reload && parseReload(reload),
    revocationDelayMs: delay && delay.asSeconds(0) * 1_000,
  };
  return hasSpiffe || spec.files.length > 0 ? spec : workload.fail('needs spiffe or files');
}

function parseApiProxy(workload: Setting): ApiProxySpec | undefined {
  const proxy = workload.get('api_proxy').optional;
  if (proxy === undefined || (!proxy.isMapping && !proxy.asBoolean())) return undefined;
  if (workload.get('spiffe').optional === undefined)
    proxy.fail("needs spiffe; the agent never uses the host's token for a workload's requests");
  if (!proxy.isMapping) return { forcesToken: false };
  const [port, force] = [proxy.allowKeys(apiProxyKeys).get('port').optional, proxy.get('force_token').optional];
  return { forcesToken: force?.asBoolean() ?? false, loopback: port && parseLoopback(port, workload) };
}

function parseLoopback(setting: Setting, workload: Setting): ApiProxySpec['loopback'] {
  const rule = 'a port from 1 to 65535';
  const port = Number(setting.asText(/^[1-9]\d*$/, rule));
  if (port > 65_535) setting.fail(`must be ${rule}`);
  if (process.platform !== 'linux') setting.fail('needs Linux, which tells the user of a connection; use the socket');
  if (workload.get('group').optional !== undefined)
    setting.fail('needs user instead of group, because the port serves one Unix user');
  const user = workload.get('user').optional;
  return { port, userId: Number(user === undefined ? process.geteuid?.() : lookUpUser(user)[2]) };
}

function parseReload(reload: Setting): readonly string[] {
  if (reload.isText) reload.fail('must be a list, such as [systemctl, reload, orders]');
  const [program] = reload.asList();
  // The command runs in the root directory, whereas other paths are relative to the configuration.
  if (/^[^/\s]+\//.test(program?.asText() ?? '')) program?.fail('must be an absolute path, or the name of a program');
  return reload.asList().map((argument) => argument.asText());
}

function parseSpiffe(spiffe: Setting, name: string): SpiffeSpec {
  const get = (key: string): Setting | undefined =>
    spiffe.isText ? undefined : spiffe.allowKeys(spiffeKeys).get(key).optional;
  const path = spiffe.isText ? spiffe : spiffe.allowKeys(spiffeKeys).get('role');
  const [, mount, role] = /^(.+)\/role\/([^/]+)$/.exec(path.asApiPath()) ?? [];
  if (mount === undefined || role === undefined) return path.fail("must be a role's path, such as spiffe/role/hosts");
  const values = get('workload')
    ?.asEntries()
    .map(([key, value]) => [key, value.asText()]);
  return {
    mount,
    role,
    workload: values === undefined ? { name } : Object.fromEntries(values),
    ttlSeconds: get('ttl')?.asSeconds(1),
    isFederated: get('federation')?.asBoolean(),
    login: {
      mount: get('login_mount')?.asApiPath() ?? 'spiffe',
      role: get('login_role')?.asText() ?? '',
      audience: get('login_audience')?.asText() ?? 'lockstep',
    },
  };
}

function parseAccess(workload: Setting): DirectoryAccess {
  const [user, group] = [workload.get('user').optional, workload.get('group').optional];
  if (group !== undefined) {
    user?.fail('cannot be combined with group');
    const name = parseAccountName(group);
    const id = /^\d+$/.test(name) ? name : lookUp('group', name)?.[2];
    if (id === undefined || Number(id) >= 2 ** 32 - 1) return group.fail('is not a group of this machine');
    return { kind: 'group', groupId: Number(id) };
  }
  if (user === undefined) return { kind: 'agent' };
  const [name, , , groupId = ''] = lookUpUser(user);
  // A primary group such as `users` or `nogroup` would give the workload's identity to other users.
  if (lookUp('group', groupId)?.[0] !== name)
    user.fail(`has the primary group ${groupId}, which has another name and may be shared; set group instead`);
  return { kind: 'group', groupId: Number(groupId) };
}

const lookUpUser = (user: Setting): readonly string[] =>
  lookUp('passwd', parseAccountName(user)) ?? user.fail('is not a user of this machine');

const parseAccountName = (setting: Setting): string => setting.asText(/^\w[\w.@$ -]*$/, 'a name or a number');

/** Returns the fields of an entry in `passwd` or `group`, from any source in nsswitch.conf. */
function lookUp(database: 'passwd' | 'group', key: string): readonly string[] | undefined {
  try {
    return execFileSync('getent', [database, key], { encoding: 'utf8', stdio: 'pipe', timeout: lookupTimeoutMs }).split(
      ':',
    );
  } catch {
    return undefined;
  }
}

import { getOperatingSystem } from '@lockstep/platform/operating-system';
import { workloadsPerAgentMax } from '../limits.ts';
import { healthTimeoutSeconds } from '../service/limits.ts';
import type { ApiProxySpec, HealthSpec, ServiceSpec, SpiffeSpec, WorkloadSpec } from '../workload/options.ts';
import { workloadNamePattern, workloadNameRule } from '../workload/workload-name.ts';
import { type Account, findServiceAccount, parseAccount } from './accounts.ts';
import { parseFiles } from '@lockstep/service/delivery/parse-files';
import { parseJsonSettings, type Setting } from '@lockstep/service/delivery/setting';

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

export const serviceKeys: readonly string[] = [
  ...workloadKeys.filter((key) => key !== 'spiffe' && key !== 'files'),
  'health',
  'health_timeout',
];

export interface AgentWorkloads {
  readonly workloads: readonly WorkloadSpec[];
  readonly services: readonly ServiceSpec[];
}

/**
 * Parses the keys `workloads` and `services` of the agent's file. It looks up users and groups on this machine.
 *
 * @param templateDirectory - The directory to which the paths of templates are relative.
 * @throws {ConfigError}
 */
export function parseWorkloads(root: Setting, templateDirectory: string): AgentWorkloads {
  const workloads = root.get('workloads').optional?.asEntries() ?? [];
  const services = listServices(root.get('services'));
  if (workloads.length + services.length > workloadsPerAgentMax)
    root
      .get(services.length === 0 ? 'workloads' : 'services')
      .fail(`must have at most ${workloadsPerAgentMax} workloads and services in all`);
  const reserve = createReservations();
  return {
    workloads: workloads.map(([name, entry]) => reserve(parseWorkload(name, entry, templateDirectory), entry)),
    services: services.map(([name, entry]) => reserve(parseService(name, entry), entry)),
  };
}

export function listServices(services: Setting): ReturnType<Setting['asEntries']> {
  if (services.isMapping) return services.asEntries();
  return services
    .asOptionalList()
    .map((item) => [item.asText(undefined, 'a name; for settings, make services a mapping'), item]);
}

/** Returns a function that refuses an entry with the name, the port or the group of an earlier one. */
function createReservations(): <Spec extends ServiceSpec | WorkloadSpec>(spec: Spec, entry: Setting) => Spec {
  const names = new Set<string>();
  const namesByGroup = new Map<number, string>();
  const namesByPort = new Map<number, string>();
  return (spec, entry) => {
    const { name, access, apiProxy } = spec;
    if (names.has(name)) entry.fail('has the name of another workload or service');
    names.add(name);
    const port = apiProxy?.loopback?.port;
    if (port !== undefined) {
      if (namesByPort.has(port))
        entry
          .get('api_proxy')
          .get('port')
          .fail(`is also the port of ${namesByPort.get(port)}`);
      namesByPort.set(port, name);
    }
    if (access.kind !== 'group') return spec;
    const other = namesByGroup.get(access.groupId);
    if (other !== undefined)
      entry.fail(`has the same group as ${other}, so each could use the other's identity and files`);
    namesByGroup.set(access.groupId, name);
    return spec;
  };
}

function parseWorkload(name: string, workload: Setting, templateDirectory: string): WorkloadSpec {
  workload.allowKeys(workloadKeys);
  if (!workloadNamePattern.test(name)) workload.fail(`must be named with ${workloadNameRule}`);
  const spiffe = workload.get('spiffe').optional;
  const files = workload.get('files').optional;
  const hasSpiffe = spiffe !== undefined;
  const local = parseLocalSettings(workload, { hasSpiffe, account: parseAccount(workload) });
  const spec = {
    ...local,
    name,
    spiffe: spiffe && parseSpiffe(spiffe, name),
    files:
      files === undefined
        ? []
        : parseFiles(files, { hasSpiffe, hasTokenFile: local.hasTokenFile, templateDirectory, allowedWrites: 'any' }),
  };
  return hasSpiffe || spec.files.length > 0 ? spec : workload.fail('needs spiffe or files');
}

/** @param entry - An item of a list, a key without a value, or a mapping. */
function parseService(name: string, entry: Setting): ServiceSpec {
  if (!workloadNamePattern.test(name)) entry.fail(`must be named with ${workloadNameRule}`);
  const hasSettings = !entry.isText || !['', name].includes(entry.asText(/^/));
  const service = hasSettings ? entry.allowKeys(serviceKeys) : parseJsonSettings({});
  const hasAccount = (service.get('user').optional ?? service.get('group').optional) !== undefined;
  const account = hasAccount ? parseAccount(service) : findServiceAccount(name);
  const { note, isUserRefused } = account;
  const local = parseLocalSettings(service, { hasSpiffe: true, account });
  const hasTokenFile = service.get('token').optional?.asBoolean();
  return { ...local, hasTokenFile, name, service: name, health: parseHealth(service), note, isUserRefused };
}

function parseHealth(service: Setting): HealthSpec | undefined {
  const [health, timeout] = ['health', 'health_timeout'].map((key) => service.get(key).optional);
  if (health === undefined) return timeout?.fail('needs health');
  const seconds = timeout?.asSeconds(healthTimeoutSeconds.min) ?? healthTimeoutSeconds.default;
  if (seconds > healthTimeoutSeconds.max) timeout?.fail(`must be at most ${healthTimeoutSeconds.max}s`);
  return { command: parseCommand(health, '[systemctl, is-active, orders]'), timeoutMs: seconds * 1_000 };
}

/** Parses the settings that only the machine's own file can have. */
function parseLocalSettings(
  workload: Setting,
  { hasSpiffe, account }: { readonly hasSpiffe: boolean; readonly account: Account },
): Omit<WorkloadSpec, 'name' | 'spiffe' | 'files'> {
  const [token, reload, delay] = ['token', 'reload', 'revocation_delay'].map((key) => workload.get(key).optional);
  const hasTokenFile = token?.asBoolean() ?? hasSpiffe;
  if (hasTokenFile && !hasSpiffe) token?.fail("needs spiffe; the agent never gives the host's token to a workload");
  return {
    access: account.access,
    hasTokenFile,
    apiProxy: parseApiProxy(workload.get('api_proxy').optional, hasSpiffe, account),
    reload: reload && parseCommand(reload, '[systemctl, reload, orders]'),
    revocationDelayMs: delay && delay.asSeconds(0) * 1_000,
  };
}

function parseApiProxy(proxy: Setting | undefined, hasSpiffe: boolean, account: Account): ApiProxySpec | undefined {
  if (proxy === undefined || (!proxy.isMapping && !proxy.asBoolean())) return undefined;
  if (!hasSpiffe) proxy.fail("needs spiffe; the agent never uses the host's token for a workload's requests");
  if (!proxy.isMapping) return { forcesToken: false };
  const port = proxy.allowKeys(apiProxyKeys).get('port').optional;
  const force = proxy.get('force_token').optional;
  return { forcesToken: force?.asBoolean() ?? false, loopback: port && parseLoopback(port, account) };
}

function parseLoopback(setting: Setting, { userId }: Account): ApiProxySpec['loopback'] {
  const rule = 'a port from 1 to 65535';
  const port = Number(setting.asText(/^[1-9]\d*$/, rule));
  if (port > 65_535) setting.fail(`must be ${rule}`);
  if (getOperatingSystem() !== 'linux')
    setting.fail('needs Linux, which tells the user of a connection; use the socket');
  return { port, userId: userId ?? setting.fail('needs user instead of group, because the port serves one Unix user') };
}

function parseCommand(command: Setting, example: string): readonly string[] {
  if (command.isText) command.fail(`must be a list, such as ${example}`);
  const [program] = command.asList();
  // The command runs in the root directory, whereas other paths are relative to the configuration.
  if (/^[^/\s]+\//.test(program?.asText() ?? '')) program?.fail('must be an absolute path, or the name of a program');
  return command.asList().map((argument) => argument.asText());
}

function parseSpiffe(spiffe: Setting, name: string): SpiffeSpec {
  const get = (key: string): Setting | undefined =>
    spiffe.isText ? undefined : spiffe.allowKeys(spiffeKeys).get(key).optional;
  const path = spiffe.isText ? spiffe : spiffe.allowKeys(spiffeKeys).get('role');
  const values = get('workload')
    ?.asEntries()
    .map(([key, value]) => [key, value.asText()]);
  return {
    ...parseSpiffeRolePath(path),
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

export function parseSpiffeRolePath(path: Setting): Pick<SpiffeSpec, 'mount' | 'role'> {
  const [, mount, role] = /^(.+)\/role\/([^/]+)$/.exec(path.asApiPath()) ?? [];
  if (mount === undefined || role === undefined) return path.fail("must be a role's path, such as spiffe/role/hosts");
  return { mount, role };
}

import { readdirSync, readFileSync } from 'node:fs';

/**
 * Returns the reason why a kubelet could change this machine, or undefined if isolate.sh has taken effect. It reads the
 * mount table, because a test by writing would itself change a setting.
 */
export function findIsolationGap(): string | undefined {
  if (process.platform !== 'linux') return 'a kubelet needs Linux';
  // A later mount hides an earlier one at the same path. See proc_pid_mountinfo(5).
  const mounts = new Map(
    readFileSync('/proc/self/mountinfo', 'utf8')
      .trim()
      .split('\n')
      .map((line) => {
        const [, , , , path = '', options = ''] = line.split(' ');
        const [type = '', source] = line.split(' - ')[1]?.split(' ') ?? [];
        return [path, { type, source, isReadOnly: options.split(',').includes('ro') }];
      }),
  );
  if (!mounts.has('/proc/sys')) return '/proc/sys is writable';
  for (const [path, { type, isReadOnly }] of mounts)
    if (!isReadOnly && (/^(\/proc)?\/sys(\/|$)/.test(path) || type.startsWith('cgroup'))) return `${path} is writable`;
  // A container also has read-only trees, but not these directories and this network.
  const shared = ['/var/lib', '/var/log', '/run'].find((path) => mounts.get(path)?.source !== 'lockstep-isolation');
  if (shared !== undefined) return `${shared} is the machine's`;
  const routes = readFileSync('/proc/self/net/route', 'utf8').trim().split('\n').slice(1);
  if (routes.length > 0) return 'the network is not limited to loopback';
  return readdirSync('/var/lib').length === 0 ? undefined : '/var/lib is in use';
}

import { spawnSync } from 'node:child_process';
import { networkInterfaces } from 'node:os';

/**
 * Starts this program again in a network namespace that has only loopback, unless it already runs in one. Plugins and
 * cloud SDKs contact a metadata address by default, and `loopback-only.mjs` cannot stop a program that is not Node.js.
 *
 * Call it before the program starts anything. It exits with code 2 if the machine cannot create the namespace.
 */
export function isolateNetwork(): void {
  if (Object.keys(networkInterfaces()).join() === 'lo') return;
  const args = buildIsolationArgs();
  const { status, error, stderr } = spawnSync('/usr/bin/env', [...args, 'true'], { encoding: 'utf8' });
  if (status === 0) {
    const program = [process.execPath, ...process.execArgv, ...process.argv.slice(1)];
    process.execve?.('/usr/bin/env', ['env', ...args, ...program], process.env);
  }
  console.error(
    `these tests need a network namespace, and so Linux, iproute2, and root or user namespaces: ${error?.message ?? stderr}`,
  );
  process.exit(2);
}

function buildIsolationArgs(): readonly string[] {
  const enableLoopback = ['sh', '-c', 'PATH=$PATH:/usr/sbin:/sbin ip link set lo up && exec "$@"', 'sh'];
  const user = process.getuid?.();
  const group = process.getgid?.();
  if (user === 0) return ['unshare', '--net', ...enableLoopback];
  // The second user namespace restores the user's ids and drops the capabilities, so that file permissions apply as
  // usual.
  const restoreUser = ['unshare', `--map-user=${user}`, `--map-group=${group}`];
  return ['unshare', '--net', '--map-root-user', ...enableLoopback, ...restoreUser];
}

// Builds the container image from a server archive with buildah, and runs it. It needs root, or `SUDO=sudo`.
import { mkdirSync, mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { bash } from '../install/release.fixture.ts';
import { buildImage, getBuildahCommand, sudo } from './image.fixture.ts';

const folder = mkdtempSync(join(tmpdir(), 'lockstep-image-'));
const buildah = getBuildahCommand(folder);

beforeAll(async () => {
  await buildImage(folder);
  await bash(`${buildah} from --pull-never --name node localhost/lockstep`, folder);
});
afterAll(async () => {
  await bash(`${sudo} rm -rf --one-file-system ${folder}`, tmpdir());
});

/** Runs a script in the container. Its network has only loopback, and its processes end with the script. */
async function runInContainer(script: string, options = ''): Promise<string> {
  mkdirSync(join(folder, 'config'), { recursive: true });
  writeFileSync(join(folder, 'config/script'), script);
  const run = `${buildah} run --isolation chroot ${options} --volume ${folder}/config:/etc/lockstep:ro node -- bash -e /etc/lockstep/script`;
  return await bash(
    `${sudo} unshare --net --pid --fork --kill-child --mount-proc sh -ec 'ip link set lo up; ${run}'`,
    folder,
  );
}

test('its default command runs a node as user 1000, which stores a secret and exits with 0 on SIGTERM', async () => {
  const { Entrypoint, Cmd } = JSON.parse(await bash(`${buildah} inspect --type image lockstep`, folder)).OCIv1.config;
  const config = {
    node: { name: 'node-1' },
    data_dir: '/var/lib/lockstep',
    http: { address: '127.0.0.1:8200' },
    peer: { address: '127.0.0.1:8201' },
    grpc: { address: '127.0.0.1:8202' },
    seal: { type: 'shamir' },
    audit: [{ type: 'file', path: '/var/log/lockstep/audit.log' }],
    disk: { ballast_bytes: 0 },
  };
  mkdirSync(join(folder, 'config'), { recursive: true });
  writeFileSync(join(folder, 'config/node.json'), JSON.stringify(config));
  const output = await runInContainer(`
    retry() { for _ in $(seq 100); do "$@" && return; sleep 1; done; return 1; }
    export LOCKSTEP_CACERT=/var/lib/lockstep/identity/ca.pem
    lockstep cluster bootstrap --config /etc/lockstep/node.json >&2
    ${[...Entrypoint, ...Cmd].join(' ')} >&2 &
    retry lockstep init -key-shares=1 -key-threshold=1 -format=json > /tmp/init.json
    retry lockstep unseal -- "$(node -p 'require("/tmp/init.json").unseal_keys_b64[0]')" >&2
    export LOCKSTEP_TOKEN=$(node -p 'require("/tmp/init.json").root_token')
    retry lockstep secrets enable -path=secret kv-v2 >&2
    lockstep kv put secret/app password=stored >&2
    echo "$(id -u) $(lockstep kv get -field=password secret/app)"
    kill -TERM $!
    wait $!`);
  expect(output).toBe('1000 stored\n');
});

test('runs the CSI driver as root, and has the programs that mount its volumes', async () => {
  const script = `
    mkdir -p /tmp/kubelet/{pods,plugins/csi.lockstep,plugins_registry} /tmp/volume
    lockstep csi-driver -node-name=node-1 -kubelet-directory=/tmp/kubelet >&2 &
    until [ -S /tmp/kubelet/plugins_registry/csi.lockstep.sock ]; do kill -0 $!; sleep 0.2; done
    kill -TERM $!
    wait $!
    mount --no-mtab -t tmpfs lockstep /tmp/volume
    stat --file-system --format=%T /tmp/volume
    umount --no-mtab --lazy /tmp/volume`;
  expect(await runInContainer(script, '--user 0:0 --cap-add CAP_SYS_ADMIN')).toBe('tmpfs\n');
});

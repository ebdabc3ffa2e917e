import { type Operation, routesOf } from '@lockstep/contract/engine';
import type { Fields } from '@lockstep/contract/fields';
import { generationFields, initFields, rekeyFields, rotationFields, shareFields, unsealFields } from './seal-fields.ts';
import type { DescribedMount } from './openapi.ts';

const route = routesOf<Uint8Array>();

type Row = readonly [Operation, path: string, summary: string, 'public' | 'sudo' | 'token', Fields?];

/** Documentation for the node-local routes in `node/node-routes.ts`, which have no engine route table. */
const told: readonly Row[] = [
  ['read', 'health', 'Check the health of this node, reported in the status code', 'public'],
  ['read', 'leader', 'Read the current leader', 'public'],
  ['read', 'seal-status', 'Read the seal status and unseal progress of this node', 'public'],
  ['read', 'init', 'Check whether the cluster is initialized', 'public'],
  ['write', 'init', 'Initialize the cluster\'s keys and root token', 'public', initFields],
  ['write', 'unseal', 'Submit an unseal key share', 'public', unsealFields],
  ['write', 'seal', 'Seal this node', 'sudo'],
  ['write', 'step-down', 'Transfer leadership to another node', 'sudo'],
  ['read', 'metrics', 'Read this node\'s metrics in JSON or Prometheus format', 'token'],
  ['read', 'generate-root/attempt', 'Read the progress of root token generation', 'token'],
  ['write', 'generate-root/attempt', 'Start root token generation', 'sudo', generationFields],
  ['write', 'generate-root/update', 'Submit a key share for root token generation', 'sudo', shareFields],
  ['delete', 'generate-root/attempt', 'Cancel root token generation', 'sudo'],
  ['read', 'generate-root-token/attempt', 'Read the progress of root token generation', 'token'],
  ['write', 'generate-root-token/attempt', 'Start root token generation', 'sudo', generationFields],
  ['write', 'generate-root-token/update', 'Submit a key share for root token generation', 'sudo', shareFields],
  ['delete', 'generate-root-token/attempt', 'Cancel root token generation', 'sudo'],
  ...['rekey', 'rekey-recovery-key', 'rotate/root', 'rotate/recovery'].flatMap((at): readonly Row[] => [
    ['read', `${at}/init`, 'Read the progress of a rekey', 'token'],
    ['write', `${at}/init`, 'Start a rekey', 'sudo', rekeyFields],
    ['write', `${at}/update`, 'Submit an old share', 'sudo', shareFields],
    ['delete', `${at}/init`, 'Cancel the rekey', 'sudo'],
    ['read', `${at}/verify`, 'Read the progress of the verification', 'token'],
    ['write', `${at}/verify`, 'Submit a new share to verify it', 'sudo', shareFields],
    ['delete', `${at}/verify`, 'Restart the verification', 'sudo'],
  ]),
  ...['rotate', 'rotate/keyring'].flatMap((at): readonly Row[] => [
    ['write', at, 'Add a new encryption key; old keys still decrypt', 'sudo'],
    ['read', `${at}/config`, 'Read the settings of automatic key rotation', 'sudo'],
    ['write', `${at}/config`, 'Configure automatic key rotation', 'sudo', rotationFields],
  ]),
  ['write', 'rotate/root', 'Replace the root key of a cluster without shares', 'sudo'],
  ['read', 'key-status', 'Read the version and installation time of the active encryption key', 'token'],
  ['read', 'host-info', "Read this node's processors, memory and data disk", 'token'],
  ['read', 'config/state/sanitized', "Read this node's configuration, without secrets", 'token'],
  ['read', 'seals', 'List the configured seals', 'token'],
  ['write', 'seals/:name', 'Add a seal', 'sudo'],
  ['delete', 'seals/:name', 'Remove a seal', 'sudo'],
  ['read', 'storage/raft/snapshot', 'Save a snapshot', 'sudo'],
  ['write', 'storage/raft/snapshot', 'Restore a snapshot', 'sudo'],
  ['write', 'storage/raft/snapshot-force', 'Restore a snapshot from another cluster', 'sudo'],
  ['read', 'events/subscribe/:type', 'Subscribe to events over a WebSocket', 'token'],
  ['write', 'storage/raft/compact', 'Compact the Raft log', 'sudo'],
];

export const nodePaths: DescribedMount = {
  path: 'sys/',
  engine: {
    class: 'secret',
    kind: 'node',
    description: 'node-local endpoints',
    routes: told.map(([operation, path, summary, who, fields = {}]) =>
      route({
        operation,
        path,
        summary,
        fields,
        isPublic: who === 'public',
        needsSudo: who === 'sudo',
        handle: () => {
          throw new Error(`sys/${path} is node-local and must not reach an engine`);
        },
      }),
    ),
  },
};

/** Whether a node serves this exact path itself, for any operation. */
export function isNodePath(path: string): boolean {
  return told.some(([, known]) => path === `sys/${known}`);
}

import { type Operation, routesOf } from '@lockstep/contract/engine';
import type { Fields } from '@lockstep/contract/fields';
import { generationFields, initFields, rekeyFields, rotationFields, shareFields, unsealFields } from './seal-fields.ts';
import type { DescribedMount } from './openapi.ts';

const route = routesOf<Uint8Array>();

type Row = readonly [Operation, path: string, summary: string, 'public' | 'sudo' | 'token', Fields?];

/** What a node answers by itself has no routes of an engine (`node/node-routes.ts`): here it is told, so that it can be found. */
const told: readonly Row[] = [
  ['read', 'health', 'Whether this node serves, by the status of the answer', 'public'],
  ['read', 'leader', 'Who leads', 'public'],
  ['read', 'seal-status', 'Whether this node is sealed, and how many shares it waits for', 'public'],
  ['read', 'init', 'Whether the cluster has its keys', 'public'],
  ['write', 'init', "Make the cluster's keys and its first token", 'public', initFields],
  ['write', 'unseal', 'Give a share', 'public', unsealFields],
  ['write', 'seal', 'Seal this node', 'sudo'],
  ['write', 'step-down', 'Let another node lead', 'sudo'],
  ['read', 'metrics', "This node's measurements, as JSON or in Prometheus' form", 'token'],
  ['read', 'generate-root/attempt', 'How far the making of a root token is', 'token'],
  ['write', 'generate-root/attempt', 'Begin to make a root token from shares', 'sudo', generationFields],
  ['write', 'generate-root/update', 'Give a share for it', 'sudo', shareFields],
  ['delete', 'generate-root/attempt', 'Give it up', 'sudo'],
  ['read', 'generate-root-token/attempt', 'Read the progress of root token generation', 'token'],
  ['write', 'generate-root-token/attempt', 'Begin to make a root token from shares', 'sudo', generationFields],
  ['write', 'generate-root-token/update', 'Give a share for it', 'sudo', shareFields],
  ['delete', 'generate-root-token/attempt', 'Give it up', 'sudo'],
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
  ['read', 'key-status', 'Which key is in use, and since when', 'token'],
  ['read', 'host-info', "Read this node's processors, memory and data disk", 'token'],
  ['read', 'config/state/sanitized', "Read this node's configuration, without secrets", 'token'],
  ['read', 'seals', 'What opens the cluster', 'token'],
  ['write', 'seals/:name', 'Add a seal', 'sudo'],
  ['delete', 'seals/:name', 'Remove a seal', 'sudo'],
  ['read', 'storage/raft/snapshot', 'Save everything in one file', 'sudo'],
  ['write', 'storage/raft/snapshot', 'Restore such a file', 'sudo'],
  ['write', 'storage/raft/snapshot-force', 'Restore one of another cluster', 'sudo'],
  ['read', 'events/subscribe/:type', 'Hear of what happens, over a WebSocket', 'token'],
  ['write', 'storage/raft/compact', "Give back the log's space", 'sudo'],
];

export const nodePaths: DescribedMount = {
  path: 'sys/',
  engine: {
    class: 'secret',
    kind: 'node',
    description: 'what a node answers by itself, sealed or not',
    routes: told.map(([operation, path, summary, who, fields = {}]) =>
      route({
        operation,
        path,
        summary,
        fields,
        isPublic: who === 'public',
        needsSudo: who === 'sudo',
        handle: () => {
          throw new Error(`sys/${path} is answered before any engine is asked`);
        },
      }),
    ),
  },
};

/** Whether a node serves this exact path itself, for any operation. */
export function isNodePath(path: string): boolean {
  return told.some(([, known]) => path === `sys/${known}`);
}

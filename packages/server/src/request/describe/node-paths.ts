import { type Operation, createRouteFactory } from '@lockstep/contract/engine';
import { type Fields, type FieldSpecs, textField } from '@lockstep/contract/fields';
import { NamespaceId, rootNamespace } from '@lockstep/contract/ids';
import {
  breakGlassTokenRequestFields,
  generateRootFields,
  initFields,
  rekeyFields,
  keyRotationFields,
  keyShareFields,
  unsealFields,
} from './seal-fields.ts';
import type { DocumentedMount } from './openapi.ts';

/** Query fields of `sys/metrics`. */
export const metricsFields: FieldSpecs<{ readonly format: string }> = {
  format: textField({
    description: 'Output format: prometheus, or Vault-compatible json',
    default: 'prometheus',
    oneOf: ['prometheus', 'json'],
  }),
} as const;

/** Fields of `sys/loggers` and `sys/loggers/:name`. */
export const loggerFields: FieldSpecs<{ readonly level: string }> = {
  level: textField({ description: 'Log level: trace, debug, info, warn or error', required: true }),
} as const;

/** Query fields of `sys/monitor`. */
export const monitorFields: FieldSpecs<{ readonly log_level: string; readonly log_format: string }> = {
  log_level: textField({ description: 'Lowest level to stream: trace, debug, info, warn or error', default: 'info' }),
  log_format: textField({ description: 'Output format: standard or json', default: 'standard' }),
} as const;

const route = createRouteFactory<Uint8Array>();

type Row = readonly [Operation, path: string, summary: string, 'public' | 'sudo' | 'token', Fields?];

/** Documentation for the node-local routes in `node/node-routes.ts`, which have no engine route table. */
const rows: readonly Row[] = [
  ['read', 'health', 'Check the health of this node, reported in the status code', 'public'],
  ['read', 'leader', 'Read the current leader', 'public'],
  ['read', 'seal-status', 'Read the seal status and unseal progress of this node', 'public'],
  ['read', 'init', 'Check whether the cluster is initialized', 'public'],
  ['write', 'init', "Initialize the cluster's keys and root token", 'public', initFields],
  ['write', 'unseal', 'Submit an unseal key share', 'public', unsealFields],
  ['write', 'seal', 'Seal this node', 'sudo'],
  ['write', 'step-down', 'Transfer leadership to another node', 'sudo'],
  ['read', 'metrics', "Read this node's metrics in JSON or Prometheus format", 'token', metricsFields],
  [
    'write',
    'break-glass',
    'Generate a root token with access to a node and its seal',
    'public',
    breakGlassTokenRequestFields,
  ],
  ['read', 'generate-root/attempt', 'Read the progress of root token generation', 'token'],
  ['write', 'generate-root/attempt', 'Start root token generation', 'sudo', generateRootFields],
  ['write', 'generate-root/update', 'Submit a key share for root token generation', 'sudo', keyShareFields],
  ['delete', 'generate-root/attempt', 'Cancel root token generation', 'sudo'],
  ['read', 'generate-root-token/attempt', 'Read the progress of root token generation', 'token'],
  ['write', 'generate-root-token/attempt', 'Start root token generation', 'sudo', generateRootFields],
  ['write', 'generate-root-token/update', 'Submit a key share for root token generation', 'sudo', keyShareFields],
  ['delete', 'generate-root-token/attempt', 'Cancel root token generation', 'sudo'],
  ...['rekey', 'rekey-recovery-key', 'rotate/root', 'rotate/recovery'].flatMap((prefix): readonly Row[] => [
    ['read', `${prefix}/init`, 'Read the progress of a rekey', 'token'],
    ['write', `${prefix}/init`, 'Start a rekey', 'sudo', rekeyFields],
    ['write', `${prefix}/update`, 'Submit an old share', 'sudo', keyShareFields],
    ['delete', `${prefix}/init`, 'Cancel the rekey', 'sudo'],
    ['read', `${prefix}/verify`, 'Read the progress of the verification', 'token'],
    ['write', `${prefix}/verify`, 'Submit a new share to verify it', 'sudo', keyShareFields],
    ['delete', `${prefix}/verify`, 'Restart the verification', 'sudo'],
  ]),
  ...['rotate', 'rotate/keyring'].flatMap((prefix): readonly Row[] => [
    ['write', prefix, 'Add a new encryption key; old keys still decrypt', 'sudo'],
    ['read', `${prefix}/config`, 'Read the settings of automatic key rotation', 'sudo'],
    ['write', `${prefix}/config`, 'Configure automatic key rotation', 'sudo', keyRotationFields],
  ]),
  ['write', 'rotate/root', 'Replace the root key of a cluster without shares', 'sudo'],
  ['read', 'key-status', 'Read the version and installation time of the active encryption key', 'token'],
  ['read', 'host-info', "Read this node's processors, memory and data disk", 'token'],
  ['read', 'config/state/sanitized', "Read this node's configuration, without secrets", 'token'],
  ['read', 'loggers', "Read the levels of this node's loggers", 'token'],
  ['write', 'loggers', "Set the level of all of this node's loggers", 'token', loggerFields],
  ['delete', 'loggers', "Revert all of this node's loggers to the configured level", 'token'],
  ['read', 'loggers/:name', 'Read the level of a logger', 'token'],
  ['write', 'loggers/:name', 'Set the level of a logger', 'token', loggerFields],
  ['delete', 'loggers/:name', 'Revert a logger to the configured level', 'token'],
  ['read', 'monitor', "Stream this node's log", 'token', monitorFields],
  ['read', 'monitor/recent', "Read this node's latest log lines", 'token'],
  ['read', 'login-failures', "Read this node's latest failed logins, with their reasons", 'sudo'],
  ['read', 'seals', 'List the configured seals', 'token'],
  ['write', 'seals/:name', 'Add a seal', 'sudo'],
  ['delete', 'seals/:name', 'Remove a seal', 'sudo'],
  ['read', 'storage/raft/snapshot', 'Save a snapshot', 'sudo'],
  ['write', 'storage/raft/snapshot', 'Restore a snapshot', 'sudo'],
  ['write', 'storage/raft/snapshot-force', 'Restore a snapshot from another cluster', 'sudo'],
  ['read', 'events/subscribe/:type', 'Subscribe to events over a WebSocket', 'token'],
  ['write', 'storage/raft/compact', 'Compact the Raft log', 'sudo'],
];

export const nodeLocalRouteDescriptions: DocumentedMount = {
  path: 'sys/',
  engine: {
    class: 'secret',
    kind: 'node',
    description: 'node-local endpoints',
    routes: rows.map(([operation, path, summary, access, fields = {}]) =>
      route({
        operation,
        path,
        summary,
        fields,
        isPublic: access === 'public',
        needsSudo: access === 'sudo',
        handle: () => {
          throw new Error(`sys/${path} is node-local and must not reach an engine`);
        },
      }),
    ),
  },
};

/** The node-local routes that work in every namespace. All others act on the whole node or cluster. */
const namespacedPaths = /^sys\/(?:health|seal-status|leader|login-failures|events\/subscribe\/.+)$/s;

export function isNamespacedNodePath(path: string): boolean {
  return namespacedPaths.test(path);
}

/** Returns the node-local routes that are available in a namespace. */
export function describeNodeLocalRoutes(namespace: NamespaceId): DocumentedMount {
  if (namespace === rootNamespace) return nodeLocalRouteDescriptions;
  const { path, engine } = nodeLocalRouteDescriptions;
  return { path, engine: { ...engine, routes: engine.routes.filter((one) => isNamespacedNodePath(path + one.path)) } };
}

/** Whether a node serves this exact path itself, for any operation. */
export function isNodeLocalPath(path: string): boolean {
  return rows.some(([, known]) => path === `sys/${known}`);
}

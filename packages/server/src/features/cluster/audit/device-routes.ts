// The Vault-compatible `sys/audit` routes, covering cluster-wide devices and those in this node's configuration.
import { type Call, type Engine, type Route, createRouteFactory } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { booleanField, mapField, textField } from '@lockstep/contract/fields';
import type { JsonObject } from '@lockstep/contract/json';
import { type AuditFact, auditFacts, type DeviceRecord } from '@lockstep/engine-system/audit/facts.generated';
import { readAuditDevices } from '@lockstep/engine-system/audit/records';
import { mountDescriptionLengthMax } from '@lockstep/engine-system/limits';
import { caBundleLengthMax } from '@lockstep/x509/untrusted-key';
import type { ClusterAuditSearch } from './cluster-search.ts';
import type { NodeAuditDevices } from './node-devices.ts';
import { type AuditPathResolver, createAuditQueryRoute } from './query-route.ts';
import { formatAuditDeviceOptions, type AuditDeviceConfig } from './prepare-device.ts';
import { defineRoutes } from '@lockstep/contract/built-in-route';

/** Maximum number of audit devices. Every audit line is written to each. */
const auditDevicesMax = 16;

export interface AuditRouteOptions {
  /** Devices defined in this node's configuration. */
  readonly configured: readonly AuditDeviceConfig[];
  readonly devices: Pick<NodeAuditDevices, 'try'>;
  /** Returns the HMAC that replaces a value in the audit log. It is the same on all devices and nodes. */
  readonly fingerprint: (text: string) => string;
  readonly search: ClusterAuditSearch;
  readonly resolvePath: AuditPathResolver;
  readonly newId: () => string;
}

const route = createRouteFactory<AuditFact>();
const path = textField({ description: 'Name of the device', required: true, max: 128 });

export function createAuditDeviceRoutes(options: AuditRouteOptions): Engine {
  return defineRoutes<AuditFact>({
    kind: 'audit',
    description: 'audit devices',
    facts: auditFacts,
    routes: [
      listRoute(options),
      enableRoute(options),
      disableRoute(options),
      hashRoute(options),
      createAuditQueryRoute(options.search, options.resolvePath),
    ],
  });
}

function listRoute({ configured }: AuditRouteOptions): Route<AuditFact> {
  // The options of an HTTP device can hold an Authorization header.
  return route.reviewed({
    operation: 'read',
    path: 'audit',
    summary: 'List the audit devices of this node and of the cluster',
    needsSudo: true,
    fields: {},
    handle: ({ state }) => {
      const own = configured.map((device) => {
        const { type, description = '' } = device;
        return toListEntry({
          name: getDeviceName(device),
          type,
          description,
          options: formatAuditDeviceOptions(device),
          isLocal: false,
        });
      });
      const enabled = readAuditDevices(state).map(({ name, kind, description, options, isLocal }) => {
        const byName = Object.fromEntries(options.map(({ key, value }) => [key, value]));
        return toListEntry({ name, type: kind, description, options: byName, isLocal });
      });
      return { reply: { data: Object.fromEntries([...own, ...enabled]) } };
    },
  });
}

function toListEntry(device: {
  readonly name: string;
  readonly type: string;
  readonly description: string;
  readonly options: { readonly [name: string]: string };
  readonly isLocal: boolean;
}): readonly [string, JsonObject] {
  const { name, type, description, options, isLocal } = device;
  return [`${name}/`, { type, description, options, local: isLocal, path: `${name}/` }];
}

function enableRoute(params: AuditRouteOptions): Route<AuditFact> {
  return route.reviewed({
    operation: 'write',
    path: 'audit/:path*',
    changes: 'nothing',
    summary: 'Enable an audit device on every node whose configuration allows it',
    needsSudo: true,
    fields: {
      path,
      type: textField({ description: 'file, http, socket or syslog', required: true, max: 32 }),
      description: textField({
        description: 'Human-readable description of the device',
        default: '',
        max: mountDescriptionLengthMax,
      }),
      options: mapField({
        description: 'Common and type-specific device options',
        default: {},
        valueMax: caBundleLengthMax,
      }),
      local: booleanField({ description: 'Stored for compatibility; has no effect', default: false }),
    },
    handle: async (call, fields) => {
      const { path: name, type: kind, description, options, local: isLocal } = fields;
      requireFreeName(call, params, name);
      if (readAuditDevices(call.state).length >= auditDevicesMax)
        throw new LockstepError('invalid-input', `at most ${auditDevicesMax} audit devices can be enabled`);
      const pairs = Object.entries(options).map(([key, value]) => ({ key, value }));
      const record: DeviceRecord = { name, kind, description, options: pairs, isLocal };
      await params.devices.try(record, buildTestLineFields(params.newId()));
      return { facts: [{ type: 'deviceEnabled', ...record }], reply: {} };
    },
  });
}

function requireFreeName({ state }: Call, { configured }: AuditRouteOptions, name: string): void {
  if (!/^[\w.:@-]+(?:\/[\w.:@-]+)*$/.test(name))
    throw new LockstepError('invalid-input', 'path must be letters, digits, dots, dashes, underscores, ":" and "@"');
  const taken = [...configured.map(getDeviceName), ...readAuditDevices(state).map((device) => device.name)];
  if (taken.some((other) => `${other}/`.startsWith(`${name}/`) || `${name}/`.startsWith(`${other}/`)))
    throw new LockstepError('invalid-input', 'path already in use');
}

/** Returns the JSON fields of the test line that OpenBao writes to a new device. */
function buildTestLineFields(id: string): string {
  const request = { id, operation: 'update', namespace: { id: 'root' }, path: 'sys/audit/test' };
  return `"auth":{"token_type":"default"},"request":${JSON.stringify(request)}`;
}

function disableRoute({ configured }: AuditRouteOptions): Route<AuditFact> {
  return route.reviewed({
    operation: 'delete',
    path: 'audit/:path*',
    summary: 'Disable an audit device on all nodes',
    needsSudo: true,
    fields: { path },
    handle: ({ state }, { path: name }) => {
      if (configured.some((device) => getDeviceName(device) === name))
        throw new LockstepError('invalid-input', 'cannot disable configuration-managed audit device');
      const exists = readAuditDevices(state).some((device) => device.name === name);
      return { facts: exists ? [{ type: 'deviceDisabled', name }] : [], reply: {} };
    },
  });
}

function hashRoute({ configured, fingerprint }: AuditRouteOptions): Route<AuditFact> {
  return route.reviewed({
    operation: 'write',
    path: 'audit-hash/:path*',
    summary: 'Hash a token, accessor or value as it appears in the audit log',
    fields: { path, input: textField({ description: 'Value to hash', default: '', max: hashedLengthMax }) },
    handle: ({ state }, { path: name, input }) => {
      const names = [...configured.map(getDeviceName), ...readAuditDevices(state).map((device) => device.name)];
      if (!names.includes(name)) throw new LockstepError('invalid-input', `unknown audit backend "${name}/"`);
      if (input === '') throw new LockstepError('invalid-input', 'the "input" parameter is empty');
      return { reply: { data: { hash: fingerprint(input) } } };
    },
  });
}

/** Maximum input length for `sys/audit-hash`. No value in a request can be longer. */
const hashedLengthMax = 1024 * 1024;

function getDeviceName({ name = 'file' }: AuditDeviceConfig): string {
  return name;
}

// START HERE: sys/audit. Vault's paths for the devices of a cluster, and for those of this node's configuration.
import { type Call, defineEngine, type Engine, type Route, routesOf, unchanged } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { booleanField, mapField, textField } from '@lockstep/contract/fields';
import type { JsonObject } from '@lockstep/contract/json';
import { type AuditFact, auditFacts, type DeviceRecord } from '@lockstep/engine-system/audit/facts.generated';
import { devicesKey, readDevices } from '@lockstep/engine-system/audit/records';
import { descriptionLengthMax, devicesMax } from '@lockstep/engine-system/limits';
import type { AuditDeviceConfig } from './audit-config.ts';
import type { NodeDevices } from './node-devices.ts';
import { queryRoute } from './query-route.ts';
import { shownOptions } from './prepare-device.ts';

export interface DeviceRouteParts {
  /** By this node's configuration. */
  readonly configured: readonly AuditDeviceConfig[];
  readonly devices: Pick<NodeDevices, 'try'>;
  /** What stands in the audit for a text: the same on all devices and nodes. */
  readonly fingerprintOf: (text: string) => string;
  readonly newId: () => string;
}

const route = routesOf<AuditFact>();
const path = textField({ description: 'Name of the device', required: true, max: 128 });

export function deviceRoutes(of: DeviceRouteParts): Engine {
  return defineEngine<AuditFact>({
    kind: 'audit',
    description: 'where requests are audited',
    facts: auditFacts,
    routes: [listRoute(of), enableRoute(of), disableRoute(of), hashRoute(of), queryRoute(of)],
    apply: () => {
      throw new Error('invariant broken: facts of the audit are applied by its mount');
    },
  });
}

function listRoute({ configured }: DeviceRouteParts): Route<AuditFact> {
  return route({
    operation: 'read',
    path: 'audit',
    summary: 'Where requests are audited: by this node alone, and by the whole cluster',
    needsSudo: true,
    fields: {},
    handle: ({ state }) => {
      const own = configured.map((device) => {
        const { type, description = '' } = device;
        return shown({ name: nameOf(device), type, description, options: shownOptions(device), isLocal: false });
      });
      const enabled = readDevices(state).map(({ name, kind, description, options, isLocal }) => {
        const byName = Object.fromEntries(options.map(({ key, value }) => [key, value]));
        return shown({ name, type: kind, description, options: byName, isLocal });
      });
      return { reply: { data: Object.fromEntries([...own, ...enabled]) } };
    },
  });
}

function shown(device: {
  readonly name: string;
  readonly type: string;
  readonly description: string;
  readonly options: { readonly [name: string]: string };
  readonly isLocal: boolean;
}): readonly [string, JsonObject] {
  const { name, type, description, options, isLocal } = device;
  return [`${name}/`, { type, description, options, local: isLocal, path: `${name}/` }];
}

function enableRoute(of: DeviceRouteParts): Route<AuditFact> {
  return route({
    operation: 'write',
    path: 'audit/:path*',
    summary: 'Have every node write to one more device, within what its configuration allows',
    needsSudo: true,
    fields: {
      path,
      type: textField({ description: 'file, http, socket or syslog', required: true, max: 32 }),
      description: textField({ description: 'For people to read', default: '', max: descriptionLengthMax }),
      options: mapField({ description: "The type's own, and those that every type has", default: {} }),
      local: booleanField({ description: 'Kept as it is given: there is one cluster', default: false }),
    },
    handle: async (call, fields) => {
      const { path: name, type: kind, description, options, local: isLocal } = fields;
      requireFreeName(call, of, name);
      if (readDevices(call.state).length >= devicesMax)
        throw new LockstepError('invalid-input', `at most ${devicesMax} audit devices can be enabled`);
      const pairs = Object.entries(options).map(([key, value]) => ({ key, value }));
      const record: DeviceRecord = { name, kind, description, options: pairs, isLocal };
      await of.devices.try(record, testMembers(of.newId()));
      return {
        facts: [{ type: 'deviceEnabled', ...record }],
        expects: [unchanged(call.state, devicesKey)],
        reply: {},
      };
    },
  });
}

function requireFreeName({ state }: Call, { configured }: DeviceRouteParts, name: string): void {
  if (!/^[\w.-]+(?:\/[\w.-]+)*$/.test(name))
    throw new LockstepError('invalid-input', 'path must be letters, digits, dots, dashes and underscores');
  const taken = [...configured.map(nameOf), ...readDevices(state).map((device) => device.name)];
  if (taken.some((other) => `${other}/`.startsWith(`${name}/`) || `${name}/`.startsWith(`${other}/`)))
    throw new LockstepError('invalid-input', 'path already in use');
}

/** As OpenBao tries a device. */
function testMembers(id: string): string {
  const request = { id, operation: 'update', namespace: { id: 'root' }, path: 'sys/audit/test' };
  return `"auth":{"token_type":"default"},"request":${JSON.stringify(request)}`;
}

function disableRoute({ configured }: DeviceRouteParts): Route<AuditFact> {
  return route({
    operation: 'delete',
    path: 'audit/:path*',
    summary: 'Have no node write to a device any more',
    needsSudo: true,
    fields: { path },
    handle: ({ state }, { path: name }) => {
      if (configured.some((device) => nameOf(device) === name))
        throw new LockstepError('invalid-input', 'cannot disable configuration-managed audit device');
      const isThere = readDevices(state).some((device) => device.name === name);
      return { facts: isThere ? [{ type: 'deviceDisabled', name }] : [], reply: {} };
    },
  });
}

function hashRoute({ configured, fingerprintOf }: DeviceRouteParts): Route<AuditFact> {
  return route({
    operation: 'write',
    path: 'audit-hash/:path*',
    summary: 'What stands in the audit for a token, an accessor or a value',
    fields: { path, input: textField({ description: 'What to look for', default: '', max: hashedLengthMax }) },
    handle: ({ state }, { path: name, input }) => {
      const names = [...configured.map(nameOf), ...readDevices(state).map((device) => device.name)];
      if (!names.includes(name)) throw new LockstepError('invalid-input', `unknown audit backend "${name}/"`);
      if (input === '') throw new LockstepError('invalid-input', 'the "input" parameter is empty');
      return { reply: { data: { hash: fingerprintOf(input) } } };
    },
  });
}

/** As long as a value in a request can be. */
const hashedLengthMax = 1024 * 1024;

function nameOf({ name = 'file' }: AuditDeviceConfig): string {
  return name;
}

import { type Call, createRouteFactory, type Engine, type Route } from '@lockstep/contract/engine';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { refuseNulls, textField } from '@lockstep/contract/fields';
import { parsePolicyName } from '@lockstep/contract/policy-name';
import { type SystemFact, systemFacts } from '@lockstep/engine-system/facts.generated';
import { importRecordKey, importRecordPrefix, readImportRecord } from '@lockstep/engine-system/import-records';
import type { LogWriter, StateReader } from '../../../request/runtime-interfaces.ts';
import { getCallScope } from '../../../request/scope.ts';
import { isSwitchedByForwarding, readMountState } from './mount-state.ts';
import { createStagingRoutes } from './staging-routes.ts';
import { createTakeOverRoute, type InstanceWaiter } from './take-over-route.ts';
import { defineRoutes } from '@lockstep/contract/built-in-route';

/** Maximum import records in one response, about 100 KB. */
const importRecordsPerPageMax = 500;
/** Maximum length of a source Vault's ID in an import record: a cluster ID and a namespace path. */
const importSourceLengthMax = 1_024;

type Runtime = Pick<StateReader, 'state'>;

const route = createRouteFactory<SystemFact>();

/** Returns the `sys/import` routes, through which `lockstep import vault` records what came from the source Vault. */
export function importRecordRoutes(runtime: LogWriter, awaitInstances: InstanceWaiter): Engine {
  return defineRoutes<SystemFact>({
    kind: 'import',
    description: 'records of imported mounts and objects',
    facts: systemFacts,
    standby: { ordinaryWrites: ['import/mounts/*', 'import/objects/*', 'import/staged/*'] },
    routes: [
      ...mountRoutes(runtime),
      listRoute(),
      ...objectRoutes(),
      ...createStagingRoutes(runtime),
      createTakeOverRoute(runtime, awaitInstances),
    ],
  });
}

function mountRoutes(runtime: Runtime): readonly Route<SystemFact>[] {
  const common = { path: 'import/mounts/:path*', needsSudo: true };
  const path = textField({ description: 'Path of the mount, such as secret or auth/approle', required: true });
  const toMountPath = (input: string): string => `${input.replace(/\/$/, '')}/`;
  return [
    route.harmless({
      ...common,
      operation: 'read',
      summary: 'Read the migration state of a mount: none, copied, forwarded, switched or reverted',
      fields: { path },
      handle: (call, fields) => ({
        reply: { data: { state: readMountState(runtime, getCallScope(call), toMountPath(fields.path)) } },
      }),
    }),
    route.reviewed({
      ...common,
      operation: 'write',
      summary: 'Advance the migration state of a mount that is not forwarded; any other change is ignored',
      fields: refuseNulls({
        path,
        state: textField({ description: 'The new state', oneOf: ['copied', 'switched'], required: true }),
      }),
      handle: (call, fields) => {
        const mount = toMountPath(fields.path);
        const current = readMountState(runtime, getCallScope(call), mount);
        if (current !== (fields.state === 'copied' ? 'none' : 'copied')) return { reply: { data: { state: current } } };
        return {
          facts: [{ type: 'importRecorded', path: mount, state: fields.state, source: '', localName: '' }],
          reply: { data: { state: fields.state } },
        };
      },
    }),
    route.reviewed({
      ...common,
      operation: 'delete',
      summary: 'Revert the switch of a mount that was never forwarded, so that an import changes it again',
      fields: { path },
      handle: (call, fields) => {
        const mount = toMountPath(fields.path);
        if (isSwitchedByForwarding(runtime, getCallScope(call), mount))
          throw new LockstepError(
            'failed-precondition',
            `mount ${mount} can be reverted only by forwarding it: write revert=true to sys/forwarding/mounts/${fields.path}`,
          );
        return { facts: deleteRecord(call, mount), reply: {} };
      },
    }),
  ];
}

function listRoute(): Route<SystemFact> {
  return route.harmless({
    operation: 'read',
    path: 'import/objects',
    summary: 'Read a page of import records, in the order of their paths',
    needsSudo: true,
    fields: refuseNulls({
      prefix: textField({ description: 'Return only paths with this prefix', default: '' }),
      after: textField({ description: 'Last path of the previous page', default: '' }),
    }),
    handle: async (call, { prefix, after }) => {
      const from = after > prefix ? `${after}\0` : prefix;
      const range = { prefix: importRecordKey(prefix), from: importRecordKey(from), limit: importRecordsPerPageMax };
      const records = (await call.state.keys(range))
        .flatMap((key) => readImportRecord(call.state, key.slice(importRecordPrefix.length)) ?? [])
        .map(({ path, state, source, localName }) => ({ path, state, source, local_name: localName }));
      return { reply: { data: { records } } };
    },
  });
}

function objectRoutes(): readonly Route<SystemFact>[] {
  const common = { path: 'import/objects/:path*', needsSudo: true };
  const path = textField({ description: 'API path of the object, such as sys/policies/acl/web', required: true });
  return [
    route.harmless({
      ...common,
      operation: 'read',
      summary: 'Read whether an object was imported',
      fields: { path },
      handle: (call, fields) => {
        return { reply: { data: { state: readImportRecord(call.state, fields.path)?.state ?? 'none' } } };
      },
    }),
    route.reviewed({
      ...common,
      operation: 'write',
      summary: 'Record that an object comes from the source Vault',
      fields: refuseNulls({
        path,
        state: textField({ description: 'The new state', oneOf: ['pending', 'imported', 'renamed'], required: true }),
        source: textField({ description: 'ID of the source Vault', default: '', max: importSourceLengthMax }),
        local_name: textField({ description: 'For the state renamed, the name of the copy', default: '' }),
      }),
      handle: (_call, { path: at, state, source, local_name: name }) => {
        if ((state === 'renamed') === (name === ''))
          throw fieldError('local_name', 'must be set if and only if state is renamed');
        const localName = name === '' ? '' : parsePolicyName('local_name', name);
        return { facts: [{ type: 'importRecorded', path: at, state, source, localName }], reply: {} };
      },
    }),
    route.reviewed({
      ...common,
      operation: 'delete',
      summary: 'Delete the import record of an object, but not the object',
      fields: { path },
      handle: (call, fields) => ({ facts: deleteRecord(call, fields.path), reply: {} }),
    }),
  ];
}

function deleteRecord({ state }: Call, path: string): readonly SystemFact[] {
  return readImportRecord(state, path) === undefined ? [] : [{ type: 'importRecordDeleted', path }];
}

// The routes under `sys/services`. `feature.ts` has the terms and the invariants.
import { createRolloutRoutes } from './rollout-routes.ts';
import { createRouteFactory, type Engine, type Route } from '@lockstep/contract/engine';
import {
  bodyField,
  booleanField,
  integerField,
  listField,
  objectField,
  refuseNulls,
  textField,
} from '@lockstep/contract/fields';
import { listPageFields } from '@lockstep/contract/list-page';
import { peersMax } from '@lockstep/service/limits';
import { serviceEngine } from '../../../apply/services/engine.ts';
import { type ServiceFact, serviceFacts } from '../../../apply/services/facts.generated.ts';
import { servicePrefix } from '../../../apply/services/records.ts';
import type { Runtime } from '../../../request/runtime/runtime.ts';
import { getCallScope } from '../../../request/scope.ts';
import { createOwnerRoutes } from './owner-routes.ts';
import { formatService, getServiceEntityTag, listHostGroups, listServices, requireService } from './read-services.ts';
import { deleteService, writeService } from './write-service.ts';
import { defineRoutes } from '@lockstep/contract/built-in-route';
import { parseWrittenDefinition } from '../../../request/teams/service-defaults.ts';

const route = createRouteFactory<ServiceFact>();
const name = textField({ description: 'Name of the service', required: true, max: 256 });

const writeFields = {
  name,
  ...refuseNulls({
    owner: textField({
      description: 'Name of the identity group that owns the service. For TEAM-ENV-*, it defaults to TEAM-ENV',
    }),
    runs_on: objectField({
      description: 'Where the service runs: hosts, kubernetes, github or gitlab, and optionally mount',
    }),
    env_from: listField({ description: 'Secrets whose fields become variables of the same names' }),
    env: objectField({ description: 'Maps a prefix to PATH, or a variable to PATH#FIELD, a value or a template' }),
    require: listField({ description: 'Variables that must be set and not empty' }),
    allow: objectField({ description: 'Maps an API path that the program uses itself to read, update or both' }),
    rollout: objectField({ description: 'Has max_parallel, the number or percentage of hosts that reload together' }),
    files: objectField({ description: "Maps a file's name to its source and format" }),
    peers: listField({ description: 'Services that may call this one', max: peersMax }),
    identity: listField({
      description: 'On hosts, the credentials to deliver even if nothing needs them: svid, token or both',
    }),
    cas: integerField({ description: 'Write only if this is the current version; 0 writes only a new service' }),
    replace_credentials: booleanField({
      description: 'Write a new version, for which agents obtain new tokens, leases and certificates',
      default: false,
    }),
    dry_run: booleanField({ description: 'Change nothing, and return the derived objects', default: false }),
  }),
  body: bodyField({ description: 'The definition. Any other key is an error' }),
};

/** Returns the routes. They use the state of the namespace's service mount. */
export function createServiceRoutes(runtime: Runtime, diagnosisRoutes: readonly Route<never>[]): Engine {
  const routes = defineRoutes<ServiceFact>({
    kind: serviceEngine.kind,
    description: serviceEngine.description,
    facts: serviceFacts,
    standby: { ordinaryWrites: ['services/:name/rollout'] },
    routes: [
      ...createChangeRoutes(runtime),
      ...createReadRoutes(runtime),
      ...createRolloutRoutes(runtime),
      ...createOwnerRoutes(runtime),
      ...diagnosisRoutes,
    ],
  });
  // An impact report applies the facts of an owner record to its overlay.
  return { ...routes, apply: serviceEngine.apply };
}

function createChangeRoutes(runtime: Runtime): readonly Route<ServiceFact>[] {
  return [
    route.reviewed({
      operation: 'write',
      path: 'services/:name',
      issues: 'token',
      changes: 'service',
      summary: 'Create or replace a service, with its policy and roles',
      fields: writeFields,
      exists: (call, fields) => call.state.get(servicePrefix + fields.name) !== undefined,
      handle: (
        call,
        { name: service, dry_run: isDryRun, cas, replace_credentials: replacesCredentials, body, ...definition },
      ) => {
        const unknown = {
          ...body,
          name: undefined,
          dry_run: undefined,
          cas: undefined,
          replace_credentials: undefined,
        };
        const parsed = parseWrittenDefinition(runtime, getCallScope(call), service, { ...unknown, ...definition });
        return writeService(runtime, call, parsed, { isDryRun, cas, replacesCredentials });
      },
    }),
    route.reviewed({
      operation: 'delete',
      path: 'services/:name',
      changes: 'service',
      summary: 'Delete a service with its policy and roles, and revoke its tokens',
      fields: { name },
      isPriority: true,
      handle: (call, fields) => deleteService(runtime, call, fields.name),
    }),
  ];
}

function createReadRoutes(runtime: Runtime): readonly Route<ServiceFact>[] {
  return [
    route.harmless({
      operation: 'read',
      path: 'services/:name',
      summary: 'Read a service, and what is delivered to it',
      fields: { name },
      revalidate: (call, fields) => ({ etag: getServiceEntityTag(runtime, getCallScope(call), fields.name) }),
      handle: (call, fields) => {
        const scope = getCallScope(call);
        const data = formatService(runtime, scope, requireService(runtime, scope, fields.name));
        return { reply: { data, etag: getServiceEntityTag(runtime, scope, fields.name) } };
      },
    }),
    route.harmless({
      operation: 'list',
      path: 'services',
      summary: 'List the services that the token can read',
      fields: listPageFields,
      policyCheck: 'deny-only',
      handle: async (call, page) => ({ reply: { data: await listServices(runtime, call, page) } }),
    }),
    route.harmless({
      operation: 'list',
      path: 'host-groups',
      summary: 'List the host groups, with their services, policies and roles',
      fields: listPageFields,
      handle: async (call, page) => ({ reply: { data: await listHostGroups(runtime, call, page) } }),
    }),
  ];
}

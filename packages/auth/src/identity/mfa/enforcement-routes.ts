import { type Call, createRouteFactory, type Decision, type Route } from '@lockstep/contract/engine';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { type FieldValues, listField, textField } from '@lockstep/contract/fields';
import type { JsonObject } from '@lockstep/contract/json';
import { generateUuid } from '@lockstep/contract/uuid';
import { offerChoicesFrom } from '@lockstep/contract/form-hints';
import type { IdentityFact, MfaEnforcement } from '../facts.generated.ts';
import { readEntity, readGroup } from '../read-identity.ts';
import { rejectAncestorMembers } from './ancestor-members.ts';
import { mfaMethodsMax, mfaNameLengthMax } from './limits.ts';
import type { MfaEngineRuntime } from './mfa-runtime.ts';
import { findMfaMethod, type NamespaceMfaConfig } from './namespaces.ts';

/** Maximum login enforcements per namespace. Every login is matched against all of them. */
const mfaEnforcementsMax = 256;
/** Maximum accessors, types, groups and entities in all enforcements of a namespace. Use a group for more entities. */
const mfaTargetsMax = 10_000;

const route = createRouteFactory<IdentityFact>();
const path = 'mfa/login-enforcement/:name';
const nameField = {
  name: textField({ description: 'Name of the enforcement', required: true, max: mfaNameLengthMax }),
};
const elementMax = mfaNameLengthMax;
const enforcementFields = {
  ...nameField,
  mfa_method_ids: listField({
    description: 'IDs of the methods; a login needs any one of them',
    required: true,
    max: mfaMethodsMax,
    elementMax,
  }),
  auth_method_accessors: listField({ description: 'Accessors of the auth mounts whose logins need MFA', elementMax }),
  auth_method_types: listField({ description: 'Types of the auth mounts whose logins need MFA', elementMax }),
  identity_group_ids: listField({ description: 'Groups whose direct and inherited members need MFA', elementMax }),
  identity_entity_ids: listField({ description: 'Entities that need MFA', elementMax }),
};
type EnforcementInput = FieldValues<typeof enforcementFields>;

export function createEnforcementRoutes(runtime: MfaEngineRuntime): readonly Route<IdentityFact>[] {
  return [
    route.harmless({
      operation: 'list',
      path: 'mfa/login-enforcement',
      summary: 'List the login enforcements',
      fields: {},
      handle: (call) => {
        const [config] = runtime.readConfigs(call);
        const info = Object.fromEntries(config.enforcements.map((one) => [one.name, formatEnforcement(config, one)]));
        return { reply: { data: { keys: Object.keys(info).sort(), key_info: info } } };
      },
    }),
    route.harmless({
      operation: 'read',
      path,
      summary: 'Read a login enforcement',
      fields: nameField,
      handle: (call, { name }) => {
        const [config] = runtime.readConfigs(call);
        const found = config.enforcements.find((one) => one.name === name);
        return { reply: found === undefined ? {} : { data: formatEnforcement(config, found) } };
      },
    }),
    route.reviewed({
      operation: 'write',
      path,
      summary: 'Create or update a login enforcement',
      fields: enforcementFields,
      form: {
        noun: 'MFA enforcement',
        update: 'merge',
        properties: {
          mfa_method_ids: offerChoicesFrom('mfa/method'),
          auth_method_accessors: offerChoicesFrom('/sys/auth'),
          identity_group_ids: offerChoicesFrom('/identity/group/id'),
          identity_entity_ids: offerChoicesFrom('/identity/entity/id'),
        },
      },
      handle: (call, input) => writeEnforcement(runtime, call, input),
    }),
    route.reviewed({
      operation: 'delete',
      path,
      summary: 'Delete a login enforcement',
      fields: nameField,
      handle: (call, { name }) => {
        const found = runtime.readConfigs(call)[0].enforcements.find((one) => one.name === name);
        return { facts: found === undefined ? [] : [{ type: 'mfaEnforcementRemoved', id: found.id }], reply: {} };
      },
    }),
  ];
}

/** Creates or updates an enforcement. As in Vault, an omitted list keeps its value. */
async function writeEnforcement(
  runtime: MfaEngineRuntime,
  call: Call,
  input: EnforcementInput,
): Promise<Decision<IdentityFact>> {
  validateEnforcement(runtime, call, input);
  const [{ enforcements }] = runtime.readConfigs(call);
  const before = enforcements.find(({ name }) => name === input.name);
  const enforcement: MfaEnforcement = {
    id: before?.id ?? generateUuid(call.random),
    name: input.name,
    methodIds: input.mfa_method_ids,
    mountAccessors: input.auth_method_accessors ?? before?.mountAccessors ?? [],
    mountTypes: input.auth_method_types ?? before?.mountTypes ?? [],
    groupIds: input.identity_group_ids ?? before?.groupIds ?? [],
    entityIds: input.identity_entity_ids ?? before?.entityIds ?? [],
  };
  const all = [...enforcements.filter((other) => other !== before), enforcement];
  if (all.length > mfaEnforcementsMax)
    throw new LockstepError('invalid-input', `a namespace has at most ${mfaEnforcementsMax} login enforcements`);
  if (
    all.flatMap((one) => [one.mountAccessors, one.mountTypes, one.groupIds, one.entityIds].flat()).length >
    mfaTargetsMax
  )
    throw new LockstepError(
      'invalid-input',
      `the login enforcements of a namespace list at most ${mfaTargetsMax} targets; put the entities in a group`,
    );
  const listedBefore = new Set(before?.groupIds);
  await rejectAncestorMembers(
    call,
    enforcement.groupIds.filter((id) => !listedBefore.has(id)),
  );
  return { facts: [{ type: 'mfaEnforcementStored', ...enforcement }], reply: {} };
}

/** Rejects a target that does not exist, because a misspelled one would silently leave logins without MFA. */
function validateEnforcement(runtime: MfaEngineRuntime, call: Call, input: EnforcementInput): void {
  if (!/^\w(?:[\w.-]*\w)?$/.test(input.name))
    throw fieldError('name', 'may contain letters, digits, "_", and between them "." and "-"');
  if (input.mfa_method_ids.length === 0) throw fieldError('mfa_method_ids', 'must not be empty');
  const configs = runtime.readConfigs(call);
  const requireAll = (field: Exclude<keyof EnforcementInput, 'name'>, exists: (value: string) => boolean): void => {
    const unknown = input[field]?.find((value) => !exists(value));
    if (unknown !== undefined) throw fieldError(field, `contains "${unknown}", which does not exist`);
  };
  requireAll('mfa_method_ids', (id) => findMfaMethod(configs, id) !== undefined);
  requireAll('auth_method_accessors', (accessor) => call.cluster.loginMount(accessor) !== undefined);
  requireAll('auth_method_types', (type) => runtime.hasAuthType(call, type));
  requireAll('identity_group_ids', (id) => readGroup(call.state, id) !== undefined);
  requireAll('identity_entity_ids', (id) => readEntity(call.state, id) !== undefined);
  const targets =
    input.auth_method_accessors ?? input.auth_method_types ?? input.identity_group_ids ?? input.identity_entity_ids;
  if (targets === undefined && !configs[0].enforcements.some(({ name }) => name === input.name))
    throw new LockstepError(
      'invalid-input',
      'one of auth_method_accessors, auth_method_types, identity_group_ids, identity_entity_ids must be specified',
    );
}

function formatEnforcement(config: NamespaceMfaConfig, enforcement: MfaEnforcement): JsonObject {
  return {
    auth_method_accessors: enforcement.mountAccessors,
    auth_method_types: enforcement.mountTypes,
    id: enforcement.id,
    identity_entity_ids: enforcement.entityIds,
    identity_group_ids: enforcement.groupIds,
    mfa_method_ids: enforcement.methodIds,
    name: enforcement.name,
    namespace_id: config.namespaceId,
    namespace_path: config.namespacePath,
  };
}

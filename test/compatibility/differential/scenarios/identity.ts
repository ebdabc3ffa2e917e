import { tokenVariablesToProbe } from '../probes.ts';
import { type ApiRequest, defineOperation, post, remove, type Scenario } from '../scenario.ts';
import {
  buildEnableAuthRequests,
  jwtRole,
  logIn,
  passwordHashes,
  samplePolicyLists,
  defineTokenRenewalOperation,
} from './steps.ts';

const saveId = (variable: string): Pick<ApiRequest, 'save'> => ({ save: { [variable]: 'data.id' } });
const createEntity = post('identity/entity', { policies: ['reader'] }, saveId('entity'));
const createAlias = (name: string): ApiRequest =>
  post('identity/entity-alias', { name, canonical_id: '$entity', mount_accessor: '$mountAccessor' }, saveId('alias'));
const logInAs = (variable: string, name: string): ApiRequest => logIn(variable, { password: 'first' }, `login/${name}`);
const names = ['ann', 'Ann', 'ANN'];

/** A user gets policies from an entity and its nested internal groups. */
export const entitiesScenario: Scenario = {
  name: 'entities',
  setup: [
    ...buildEnableAuthRequests('userpass'),
    post('auth/$run/users/ann', { password_hash: passwordHashes.first }),
    createEntity,
    createAlias('ann'),
    post('identity/group', { member_entity_ids: ['$entity'] }, saveId('group')),
    post('identity/group', { policies: ['admin'], member_group_ids: ['$group'] }, saveId('parent')),
    logInAs('token', 'ann'),
  ],
  operations: [
    defineOperation('log in', 6, [tokenVariablesToProbe, names], logInAs),
    defineOperation('disable', 3, [[true, 'true', false]], (disabled) =>
      post('identity/entity/id/$entity', { disabled }),
    ),
    defineOperation('replace alias', 3, [names], (name) => [
      remove('identity/entity-alias/id/$alias'),
      createAlias(name),
    ]),
    defineOperation('replace entity', 1, [names], (name) => [
      remove('identity/entity/id/$entity'),
      createEntity,
      createAlias(name),
    ]),
    defineOperation(
      'change policies',
      2,
      [['entity/id/$entity', 'group/id/$group', 'group/id/$parent'], samplePolicyLists],
      (path, policies) => post(`identity/${path}`, { policies }),
    ),
    defineOperation('change members', 1, [[[], ['$entity']]], (ids) =>
      post('identity/group/id/$group', { member_entity_ids: ids }),
    ),
    defineOperation('change subgroups', 1, [[[], ['$group']]], (ids) =>
      post('identity/group/id/$parent', { member_group_ids: ids }),
    ),
    defineOperation('delete group', 1, [['$group', '$parent']], (id) => remove(`identity/group/id/${id}`)),
    defineTokenRenewalOperation(2),
  ],
};

const groupNames = ['ops', 'dev', 'OPS'];
const writeGroupAlias = (path: string, name: string): ApiRequest =>
  post(path, { name, canonical_id: '$group', mount_accessor: '$mountAccessor' }, saveId('alias'));
const logInWithGroups = (variable: string, jwt: string): ApiRequest => logIn(variable, { role: 'web', jwt });

/** A user gets policies from an external group, through a JWT's groups claim and a group alias. */
export const externalGroupsScenario: Scenario = {
  name: 'external-groups',
  setup: [
    ...buildEnableAuthRequests('jwt'),
    post('auth/$run/config', { jwt_validation_pubkeys: ['$keyA'], jwt_supported_algs: ['ES256'] }),
    post('auth/$run/role/web', jwtRole),
    post('identity/group', { type: 'external', policies: ['admin'] }, saveId('group')),
    post('identity/group', { policies: ['reader'], member_group_ids: ['$group'] }),
    writeGroupAlias('identity/group-alias', 'ops'),
    logInWithGroups('token', '$jwtInOps'),
  ],
  operations: [
    defineOperation(
      'log in',
      6,
      [tokenVariablesToProbe, ['$jwtInOps', '$jwtInDev', '$jwtInNoGroup', '$jwtInUpperCase']],
      logInWithGroups,
    ),
    defineOperation('delete alias', 2, [], () => remove('identity/group-alias/id/$alias')),
    defineOperation('create alias', 2, [['dev', 'qa', 'DEV', 'ops']], (name) =>
      writeGroupAlias('identity/group-alias', name),
    ),
    defineOperation('rename alias', 1, [groupNames], (name) => writeGroupAlias('identity/group-alias/id/$alias', name)),
    defineOperation('change policies', 1, [samplePolicyLists], (policies) =>
      post('identity/group/id/$group', { policies }),
    ),
    // A token renewal affects later requests here, because it refreshes the entity's external group memberships.
    defineTokenRenewalOperation(2, { isIndependent: false }),
  ],
};

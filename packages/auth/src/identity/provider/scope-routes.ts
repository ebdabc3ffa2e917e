import { type Call, createRouteFactory, type Decision, type Route } from '@lockstep/contract/engine';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { type FieldValues, textField } from '@lockstep/contract/fields';
import { isLoginPlaceholder } from '@lockstep/contract/identity-template';
import type { IdentityFact } from '../facts.generated.ts';
import { validateClaimsTemplate } from '../oidc/claims.ts';
import { findScope, listNames, listProviders } from './records.ts';
import { createNameField, createReadAndDeleteRoutes, requireStorable, requireUnreferenced } from './resource-routes.ts';

const route = createRouteFactory<IdentityFact>();

const fields = {
  name: createNameField('scope'),
  template: textField({
    display: 'multiline',
    description: 'JSON template for claims, with placeholders such as {{identity.entity.name}}',
  }),
  description: textField({ description: 'Description of the scope' }),
};

function writeScope(call: Call, input: FieldValues<typeof fields>): Decision<IdentityFact> {
  const { name } = input;
  if (name === 'openid') throw new LockstepError('invalid-input', 'the "openid" scope name is reserved');
  requireStorable(call, 'scope', name);
  const before = findScope(call.state, name);
  const template = input.template === undefined ? (before?.template ?? '') : validateClaimsTemplate(input.template);
  if (template.split('{{').slice(1).some(isLoginPlaceholder))
    throw fieldError('template', 'cannot use identity.login, because a client has no login token; use the alias');
  const description = input.description ?? before?.description ?? '';
  return { facts: [{ type: 'oidcScopeStored', name, template, description }], reply: {} };
}

export const scopeRoutes: readonly Route<IdentityFact>[] = [
  route.reviewed({
    operation: 'write',
    path: 'oidc/scope/:name',
    summary: 'Create or update an OIDC scope, which adds claims to ID tokens and to userinfo',
    fields,
    form: { noun: 'scope', update: 'merge' },
    exists: (call, { name }) => findScope(call.state, name) !== undefined,
    handle: writeScope,
  }),
  ...createReadAndDeleteRoutes({
    kind: 'scope',
    exposes: 'nothing',
    format: ({ state }, name) => {
      const scope = findScope(state, name);
      return scope && { template: scope.template, description: scope.description };
    },
    requireDeletable: ({ state }, name) => {
      const users = listProviders(state).filter(({ scopes }) => scopes.includes(name));
      requireUnreferenced(`scope "${name}"`, 'provider', users);
    },
  }),
  route.harmless({
    operation: 'list',
    path: 'oidc/scope',
    summary: 'List OIDC scopes',
    fields: {},
    handle: (call) => ({ reply: { data: { keys: listNames(call.state, 'scope') } } }),
  }),
];

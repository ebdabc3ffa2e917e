// The routes under `sys/users`. A user is a login of `auth/userpass` with its entity.
import { type IdentityFact, identityFacts } from '@lockstep/auth/identity/facts.generated';
import { usernameField } from '@lockstep/auth/roles/username';
import { defineRoutes } from '@lockstep/contract/built-in-route';
import { lowerCaseField } from '@lockstep/contract/canonical';
import { createRouteFactory, type Engine } from '@lockstep/contract/engine';
import { durationField, listField, refuseNulls, textField } from '@lockstep/contract/fields';
import { createPageLimitField, listPageFields } from '@lockstep/contract/list-page';
import { secretField } from '@lockstep/contract/secret-fields';
import type { ConsensusNode } from '@lockstep/core/node';
import { listInvitationMembers } from '../../../request/proven-members.ts';
import type { Runtime } from '../../../request/runtime/runtime.ts';
import { acceptInvitation, inviteToReset, inviteUser, listInvitations } from './invitations.ts';
import { confirmUser } from './confirm-user.ts';
import { invitationsPerPageMax, invitationTtlSecondsDefault } from './limits.ts';
import { removeUser } from './remove-user.ts';

/** Maximum groups, and maximum policies, in an invitation. Each needs a check of the author's policies. */
const invitationGrantsMax = 32;

const route = createRouteFactory<IdentityFact>();
const name = lowerCaseField(usernameField);
const inviteFields = refuseNulls({
  name,
  groups: listField({ description: 'Names of the groups that the user joins', default: [], max: invitationGrantsMax }),
  policies: listField({
    grantsPolicies: 'names',
    description: "Policies of the user's tokens",
    default: [],
    max: invitationGrantsMax,
  }),
  ttl: durationField({
    description: "Lifetime of the invitation, at most one week. It also ends with the caller's token",
    default: invitationTtlSecondsDefault,
  }),
});
const resetFields = { name, ttl: inviteFields.ttl };
const acceptFields = {
  name,
  secret: secretField(textField({ description: "The invitation's secret", required: true })),
  password: secretField(textField({ description: 'The password, from 8 characters to 72 bytes', required: true })),
};

/** Returns the routes. They use the identity store's state. */
export function createUserRoutes(runtime: Runtime, consensus: Pick<ConsensusNode, 'status' | 'problems'>): Engine {
  return defineRoutes<IdentityFact>({
    kind: 'users',
    description: 'invitations, password resets, confirmation and removal of users',
    facts: identityFacts,
    standby: { publicRevocations: ['users/*/accept'] },
    plainAuditFields: ['name', 'groups', 'policies', 'expire_time'],
    routes: [
      route.harmless({
        operation: 'read',
        path: 'users/invitations',
        summary: 'List the pending invitations of users',
        fields: { ...listPageFields, limit: createPageLimitField(invitationsPerPageMax) },
        handle: (call, page) => listInvitations(runtime, call, page),
      }),
      route.reviewed({
        operation: 'write',
        path: 'users/:name/invite',
        issues: 'user-invitation',
        summary: 'Invite a new user. The caller must be allowed to write the user, its entity and its groups',
        fields: inviteFields,
        rejectsUnknownFields: true,
        handle: (call, fields) => inviteUser(runtime, call, fields, listInvitationMembers(consensus)),
      }),
      route.reviewed({
        operation: 'write',
        path: 'users/:name/reset',
        issues: 'user-invitation',
        summary: "Invite a user to choose a new password. The caller must be allowed to set the user's password",
        fields: resetFields,
        rejectsUnknownFields: true,
        handle: (call, fields) => inviteToReset(runtime, call, fields, listInvitationMembers(consensus)),
      }),
      route.reviewed({
        operation: 'write',
        path: 'users/:name/accept',
        summary: "Accept an invitation, which creates the user, or resets the password and ends the user's logins",
        fields: acceptFields,
        rejectsUnknownFields: true,
        isPublic: true,
        provesCredential: true,
        handle: (call, fields) => acceptInvitation(runtime, call, fields),
      }),
      route.reviewed({
        operation: 'write',
        path: 'users/:name/confirm',
        summary:
          "Confirm who holds a login that a team's lead has invited, so that it can get other groups and policies",
        fields: { name },
        needsSudo: true,
        rejectsUnknownFields: true,
        handle: (call, fields) => confirmUser(call, fields.name),
      }),
      route.reviewed({
        operation: 'write',
        path: 'users/:name/remove',
        summary: 'Delete a user with its entity and invitation, and revoke its tokens',
        fields: { name },
        isPriority: true,
        allowedWhenDiskFull: true,
        handle: (call, fields) => removeUser(runtime, call, fields.name),
      }),
    ],
  });
}

// Adds and removes people, so that no administrator has to choose or send a password.
//
// A *user* is a login of `auth/userpass` with its entity. An *invitation* is a secret with which its holder sets the
// password of a new user, or resets that of an existing one.
//
// Invariants:
// - An invitation changes nothing until it is accepted. Its author must be allowed all of its writes, both when she
//   invites and when it is accepted. For a team's invitation (`../team-people`), she must be allowed to add people.
// - Accepting an invitation issues no token, so the next login passes every check.
//
// See also:
// - CLI: `cli/src/access/user`.
// - Tests: `test/integration/access/users`.
// - Guide: docs/access/invite.md.
import type { Feature } from '../../feature.ts';
import { createUserRoutes } from './routes.ts';

export const usersFeature: Feature = {
  records: [{ mount: 'identity', afterRestore: 'reverted', afterPromotion: 'lost', afterNamespaceDeletion: 'deleted' }],
  routes: ({ runtime, consensus }) => [
    { mount: 'identity', engine: createUserRoutes(runtime, consensus), isNamespaced: true },
  ],
};

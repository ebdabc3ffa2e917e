import type { Route } from '@lockstep/contract/engine';
import { textField } from '@lockstep/contract/fields';
import { createImportRoute, type ImportDecision, replaceField } from '@lockstep/contract/import-route';
import { secretField } from '@lockstep/contract/secret-fields';
import { roleNameField } from '../roles/role-name.ts';
import type { UserpassFact } from './facts.generated.ts';
import { getBcryptSalt, requireBcryptHash, users } from './users.ts';

/** Updates a user's password if it changed in the source Vault since the last import, and did not change here. */
export const importPasswordRoute: Route<UserpassFact> = createImportRoute({
  path: 'passwords/:username',
  restrictedBy: ['users/:username', 'users/:username/password'],
  summary: "Import a user's password hash from the storage of another Vault",
  fields: {
    username: roleNameField,
    password_hash: secretField(textField({ description: 'bcrypt hash', required: true })),
    replace: replaceField,
  },
  handle: (call, request): ImportDecision<UserpassFact> => {
    const passwordHash = requireBcryptHash(request.password_hash);
    const user = users.require(call.state, request.username);
    const importedSalt = getBcryptSalt(passwordHash);
    const discardsLocalPassword = request.replace && !user.hasImportedPassword;
    if (user.importedSalt === importedSalt && !discardsLocalPassword) return {};
    if (!user.hasImportedPassword && !request.replace) return { conflict: 'another password was set here' };
    return { facts: [{ type: 'userStored', ...user, passwordHash, importedSalt, hasImportedPassword: true }] };
  },
});
